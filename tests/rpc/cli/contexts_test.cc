#include "rpc/cli/contexts.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <stdlib.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "tests/raft/storage/status_matchers.h"
#include "tests/raft/storage/volatile_directory.h"

namespace blixard::rpc {
namespace {

using raft::IsOk;
using raft::StatusIs;
using testing::HasSubstr;

v1::Contexts Two() {
  v1::Contexts contexts;
  contexts.set_in_use("lab");
  for (const char* const name : {"lab", "shop"}) {
    v1::Context& one = *contexts.add_contexts();
    one.set_name(name);
    one.add_endpoints("10.0.0.1:7000");
    one.add_endpoints("[::1]:7000");
  }
  contexts.mutable_contexts(1)->set_tls_key("/home/\"me\"/\xC3\xA9.key");
  return contexts;
}

TEST(ContextsTest, WhatIsWrittenIsReadAgainByItsUserAlone) {
  const VolatileDirectory home;
  const std::string path = home.path() + "/not/yet/contexts.json";
  ASSERT_THAT(WriteContexts(path, v1::Contexts()), IsOk());
  ASSERT_THAT(WriteContexts(path, Two()), IsOk());
  const auto read = ReadContexts(path);
  ASSERT_THAT(read, IsOk());
  EXPECT_EQ(read->SerializeAsString(), Two().SerializeAsString());
  EXPECT_EQ(std::filesystem::status(path).permissions(), std::filesystem::perms(0600));
  const std::filesystem::directory_iterator files(home.path() + "/not/yet");
  EXPECT_EQ(std::distance(begin(files), end(files)), 1) << "nothing unfinished is left";
}

TEST(ContextsTest, AFileThatCannotBeReplacedStaysAsItWas) {
  const VolatileDirectory home;
  const std::string path = home.path() + "/contexts.json";
  std::filesystem::create_directories(path + "/a directory");
  EXPECT_THAT(WriteContexts(path, Two()), testing::Not(IsOk()));
  const std::filesystem::directory_iterator files(home.path());
  EXPECT_EQ(std::distance(begin(files), end(files)), 1) << "nothing unfinished is left";
}

TEST(ContextsTest, WithoutAFileThereAreNone) {
  const VolatileDirectory home;
  const auto read = ReadContexts(home.path() + "/contexts.json");
  ASSERT_THAT(read, IsOk());
  EXPECT_EQ(read->contexts_size(), 0);
  EXPECT_THAT(ReadContexts(""), IsOk());
  EXPECT_THAT(WriteContexts("", Two()),
              StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr("HOME")));
}

TEST(ContextsTest, ABrokenFileIsNamedWithWhatIsWrong) {
  const VolatileDirectory home;
  const std::string path = home.path() + "/contexts.json";
  struct Case {
    const char* text;
    const char* wrong;
  };
  for (const Case& c : std::vector<Case>{
           {"", "invalid contexts file"},
           {"{\"contexts\":[{\"name\":\"lab\"", "invalid contexts file"},
           {"{\"contexts\":[{\"nam\":\"lab\"}]}", "nam"},
           {"{\"contexts\":[{\"endpoints\":[\"a:1\"]}]}", "a context has no name"},
           {"{\"contexts\":[{\"name\":\"lab\"}]}", "context \"lab\" has no endpoints"},
           {"{\"contexts\":[{\"name\":\"a\",\"endpoints\":[\"a:1\"]},"
            "{\"name\":\"a\",\"endpoints\":[\"a:1\"]}]}",
            "duplicate context \"a\""}}) {
    SCOPED_TRACE(c.text);
    std::ofstream(path) << c.text;
    const auto read = ReadContexts(path);
    EXPECT_THAT(read, StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr(path)));
    EXPECT_THAT(read, StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr(c.wrong)));
  }
}

TEST(ContextsTest, AnUnknownNameIsAnsweredWithThoseThatExist) {
  EXPECT_EQ(FindContext(Two(), "shop")->name(), "shop");
  EXPECT_THAT(FindContext(Two(), "sho"),
              StatusIs(absl::StatusCode::kNotFound,
                       HasSubstr("context \"sho\" not found; available contexts: lab, shop")));
  EXPECT_THAT(FindContext(v1::Contexts(), "lab"),
              StatusIs(absl::StatusCode::kNotFound, HasSubstr("blixardctl context add")));
}

TEST(ContextsTest, TheFolderIsTheOneThatTheUserChoseForSettings) {
  ::setenv("HOME", "/home/me", 1);
  ::setenv("XDG_CONFIG_HOME", "/settings", 1);
  EXPECT_EQ(ContextsPath(), "/settings/blixard/contexts.json");
  ::setenv("XDG_CONFIG_HOME", "settings", 1);
  EXPECT_EQ(ContextsPath(), "/home/me/.config/blixard/contexts.json");
  ::unsetenv("XDG_CONFIG_HOME");
  EXPECT_EQ(ContextsPath(), "/home/me/.config/blixard/contexts.json");
  ::unsetenv("HOME");
  EXPECT_EQ(ContextsPath(), "");
}

}  // namespace
}  // namespace blixard::rpc
