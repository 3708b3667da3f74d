// Reads the methods from scheduler.h, so it fails when Scheduler gains one whose changes are not
// recorded. Add the method to random_calls.cc, and give it a ChangeScope.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <fstream>
#include <iterator>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "scheduler/core/scheduler.h"
#include "tests/scheduler/changes/random_arguments.h"
#include "tests/scheduler/changes/random_calls.h"
#include "tests/scheduler/codec/samples.h"
#include "tests/seed.h"

namespace blixard::scheduler {
namespace {

// Returns the public declarations of the class, without comments and without anything in
// parentheses, braces or angle brackets: "absl::StatusOr<> AddNode()".
std::vector<std::string> ListPublicDeclarations(absl::string_view header) {
  header.remove_prefix(header.find("\nclass Scheduler {\n public:") + 27);
  std::vector<std::string> declarations(1);
  int depth = 0;
  for (absl::string_view line : absl::StrSplit(header, '\n')) {
    if (line == " private:") break;
    for (const char letter : line.substr(0, line.find("//"))) {
      if (absl::StrContains(")}>", letter)) --depth;
      if (depth == 0) declarations.back() += letter;
      if (absl::StrContains("({<", letter)) ++depth;
      if (depth == 0 && (letter == ';' || letter == '}')) declarations.emplace_back();
    }
  }
  return declarations;
}

std::vector<std::string> ListNonConstMethods(absl::string_view header) {
  std::vector<std::string> methods;
  for (const std::string& declaration : ListPublicDeclarations(header)) {
    const size_t end = declaration.find("()");
    if (end == std::string::npos || absl::StrContains(declaration, "() const")) continue;
    const size_t start = declaration.rfind(' ', end) + 1;
    methods.push_back(declaration.substr(start, end - start));
  }
  std::erase(methods, "Scheduler");
  std::erase(methods, "~Scheduler");
  return methods;
}

TEST(EveryMethodTest, TheParserFindsNonConstMethods) {
  EXPECT_THAT(ListNonConstMethods(R"(
class Scheduler {
 public:
  explicit Scheduler(uint64_t seed = 1);  // Not(); a method
  struct Inner { void Nested(); };
  using Callback = absl::FunctionRef<void(int)>;
  void Inline(int a = {}) { Other(); }
  int Read() const;
  absl::StatusOr<std::vector<int>> Wrapped(
      const Request& request);

 private:
  void Hidden();
};)"),
              testing::ElementsAre("Inline", "Wrapped"));
}

TEST(EveryMethodTest, HasARandomCall) {
  std::ifstream file("scheduler/core/scheduler.h");
  ASSERT_TRUE(file.is_open());
  const std::string header(std::istreambuf_iterator<char>(file), {});
  std::vector<std::string> listed = {"Load", "operator="};
  for (const RandomCall& call : MutatingCalls()) listed.emplace_back(call.method);
  for (const RandomCall& call : OtherCalls()) listed.emplace_back(call.method);
  std::vector<std::string> declared = ListNonConstMethods(header);
  std::ranges::sort(listed);
  std::ranges::sort(declared);
  EXPECT_THAT(listed, testing::ContainerEq(declared));
}

// Makes the call on a copy, and checks that both a follower and the rollback agree. Returns whether
// it has changed the save.
bool RecordOneCall(const Scheduler& start, const RandomCall& call, RandomArguments& random) {
  Scheduler leader = start;
  Scheduler follower = start;
  const std::string before = Encoded(start);
  std::string after;
  {
    const Scheduler::Recording recording(leader);
    call.run(leader, random);
    after = Encoded(leader);
    std::string changes;
    EXPECT_EQ(recording.Encode(changes), absl::OkStatus());
    absl::string_view in = changes;
    EXPECT_EQ(follower.ApplyChanges(in), absl::OkStatus());
  }
  EXPECT_TRUE(Encoded(follower) == after) << call.method << " is not replicated";
  EXPECT_TRUE(Encoded(leader) == before) << call.method << " is not rolled back";
  return after != before;
}

std::vector<Scheduler> MakeRandomStates(RandomArguments& random) {
  std::vector<Scheduler> states(20);
  for (size_t i = 0; i < states.size(); ++i) {
    for (size_t calls = 0; calls < 30 * i; ++calls) PickCall(random).run(states[i], random);
  }
  return states;
}

TEST(EveryMethodTest, IsRecordedOrChangesNothing) {
  SCOPED_TRACE(testing::Message() << "seed " << TestSeed());
  RandomArguments random(TestSeed());
  const std::vector<Scheduler> states = MakeRandomStates(random);
  for (const RandomCall& call : MutatingCalls()) {
    int changes = 0;
    for (size_t i = 0; i < 5000 && changes < 10; ++i)
      changes += RecordOneCall(states[i % states.size()], call, random) ? 1 : 0;
    EXPECT_EQ(changes, 10) << call.method << " is hardly tested";
  }
  for (const RandomCall& call : OtherCalls()) {
    for (const Scheduler& state : states)
      EXPECT_FALSE(RecordOneCall(state, call, random)) << call.method;
  }
}

}  // namespace
}  // namespace blixard::scheduler
