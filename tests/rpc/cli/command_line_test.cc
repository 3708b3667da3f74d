#include "rpc/cli/command_line.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace blixard::rpc {
namespace {

using testing::HasSubstr;
using testing::Not;

struct Said {
  int exit_code;
  std::string out;
  std::string err;
};

// A program "tool" with the commands "box open NAME --size N" and "box shut", run with `words`.
Said RunTool(std::vector<const char*> words) {
  CLI::App app("Opens and shuts", "tool");
  AddCommonFlags(app);
  app.require_subcommand(1);
  CLI::App* const box = app.add_subcommand("box", "Boxes");
  box->require_subcommand(1);
  std::string name;
  double size = 0;
  uint32_t count = 0;
  CLI::App* const open = box->add_subcommand("open", "Open one");
  open->add_option("name", name, "Which one")->required();
  open->add_option("--size", size, "In metres");
  open->add_option("--count", count, "How many");
  int exit_code = 0;
  box->add_subcommand("shut", "Shut all")->callback([&exit_code] { exit_code = 3; });
  words.insert(words.begin(), "tool");
  testing::internal::CaptureStdout();
  testing::internal::CaptureStderr();
  const int ended =
      Run(app, {.count = static_cast<int>(words.size()), .values = words.data()}, exit_code);
  return {ended, testing::internal::GetCapturedStdout(), testing::internal::GetCapturedStderr()};
}

TEST(CommandLineTest, ExitCodeIsThatOfTheCommand) {
  EXPECT_EQ(RunTool({"box", "open", "a", "--size", "1.5"}).exit_code, 0);
  EXPECT_EQ(RunTool({"box", "shut"}).exit_code, 3);
}

TEST(CommandLineTest, VersionNamesTheProgram) {
  const Said said = RunTool({"--version"});
  EXPECT_EQ(said.exit_code, 0);
  EXPECT_EQ(said.out.substr(0, 5), "tool ");
}

TEST(CommandLineTest, HelpOfAllHasTheFlagsOfEveryCommand) {
  const Said said = RunTool({"--help-all"});
  EXPECT_EQ(said.exit_code, 0);
  EXPECT_THAT(said.out, HasSubstr("Usage: tool box open "));
  EXPECT_THAT(said.out, HasSubstr("--size"));
  EXPECT_THAT(said.out, HasSubstr("Usage: tool box shut"));
  EXPECT_THAT(RunTool({"--help"}).out, Not(HasSubstr("--size")));
}

TEST(CommandLineTest, HelpOfAllOfOneCommandIsAboutThat) {
  const Said said = RunTool({"box", "--help-all"});
  EXPECT_EQ(said.out.find("Usage: tool"), said.out.find("Usage: tool box"));
  EXPECT_THAT(said.out, HasSubstr("Usage: tool box open "));
}

TEST(CommandLineTest, WrongUsageNamesTheWordAndWhatIsWanted) {
  struct Case {
    std::vector<const char*> words;
    const char* want;
  };
  for (const Case& c : std::vector<Case>{
           {{"box", "ls"},
            "unknown command \"ls\" for tool box; valid commands: open, shut\nSee tool box "
            "--help\n"},
           {{"bax"}, "unknown command \"bax\" for tool; valid commands: box\nSee tool --help\n"},
           {{"box"}, "A subcommand is required\nSee tool box --help\n"},
           {{"box", "open", "a", "--size", "4G"},
            "--size: want a number, got 4G (In metres)\nSee tool box open --help\n"},
           {{"box", "open", "a", "--count", "1.5"},
            "--count: want a whole number, got 1.5 (How many)\n"},
           {{"box", "open", "--length", "4"}, "unknown flag --length for tool box open\n"},
           {{"box", "open"}, "name is required\n"},
           {{"box", "open", "a", "b"}, "not expected: b\n"}}) {
    const Said said = RunTool(c.words);
    EXPECT_EQ(said.exit_code, 2);
    EXPECT_THAT(said.err, HasSubstr(c.want));
    EXPECT_EQ(said.out, "");
  }
}

}  // namespace
}  // namespace blixard::rpc
