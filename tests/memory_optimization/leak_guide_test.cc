// Follows "Find a leak" in docs/memory_guide.md.
#include <gtest/gtest.h>

#include <cstdint>
#include <filesystem>
#include <sstream>
#include <string>

#include "tests/memory_optimization/program_output.h"

namespace blixard::memory {
namespace {

class LeakGuideTest : public testing::Test {
 protected:
  static std::string Directory() { return testing::TempDir() + "/leak"; }

  // Runs the guide's line that starts with `program`.
  static ProgramOutput RunFromGuide(const std::string& program) {
    const std::string guide = ReadWholeFile("docs/memory_guide.md");
    const size_t start = guide.find("\n" + program + " ", guide.find("\n## Find a leak\n"));
    if (start == std::string::npos) return {.text = "the guide does not run " + program};
    const std::string command = guide.substr(start + 1, guide.find('\n', start + 1) - start - 1);
    return RunProgram("exec 2>&1; cd " + Directory() + " && export HOME=$PWD && " + command);
  }

  static void SetUpTestSuite() {
    std::filesystem::create_directory(Directory());
    std::filesystem::copy_file("examples/memory/profiling/leaking_daemon",
                               Directory() + "/leaking_daemon");
    const ProgramOutput daemon = RunFromGuide("until");
    ASSERT_EQ(daemon.status, 0) << daemon.text;
  }

  // From "heap profile: OBJECTS: BYTES".
  static int64_t LiveBytes(const std::string& profile) {
    std::istringstream text(ReadWholeFile(Directory() + "/" + profile));
    std::string word;
    int64_t bytes = 0;
    text >> word >> word >> word >> bytes;
    return bytes;
  }

  static void ExpectNamesTheLeakFirst(const std::string& program) {
    if (RunProgram("command -v " + program).status != 0) GTEST_SKIP() << "needs " << program;
    const ProgramOutput output = RunFromGuide(program);
    EXPECT_EQ(output.status, 0) << output.text;
    // Respond allocates far more, but holds at most one response.
    EXPECT_LT(output.text.find("RememberSession"), output.text.find("Respond")) << output.text;
  }
};

TEST_F(LeakGuideTest, TheRunningDaemonsProfilesGrow) {
  EXPECT_GT(LiveBytes("1.heap"), 0);
  EXPECT_GT(LiveBytes("3.heap"), LiveBytes("1.heap"));
}

TEST_F(LeakGuideTest, PprofNamesTheLeak) { ExpectNamesTheLeakFirst("pprof"); }

TEST_F(LeakGuideTest, GooglePprofNamesTheLeak) { ExpectNamesTheLeakFirst("google-pprof"); }

}  // namespace
}  // namespace blixard::memory
