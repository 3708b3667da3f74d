#include "rpc/net/host_port.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"

namespace blixard::rpc {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::StartsWith;

TEST(HostPortTest, EveryWayToWriteAnAddressLeadsToOneForm) {
  struct Case {
    std::string given;
    std::string usual;
  };
  for (const Case& c : std::vector<Case>{{"127.0.0.1:1", "127.0.0.1:1"},
                                         {"localhost:65535", "localhost:65535"},
                                         {"Node-1.Example:080", "node-1.example:80"},
                                         {"node_1.example.:80", "node_1.example.:80"},
                                         {"[::1]:7001", "[::1]:7001"},
                                         {"[0:0::0001]:7001", "[::1]:7001"},
                                         {"[fe80::1%eth0]:7001", "[fe80::1%eth0]:7001"},
                                         {"http://host:7001", "host:7001"},
                                         {"HTTP://[::1]:7001/", "[::1]:7001"},
                                         {"unix:7001", "unix:7001"}}) {  // a host may be called so
    EXPECT_TRUE(CheckHostPort("--listen", c.given).ok()) << c.given;
    EXPECT_EQ(UsualForm(c.given), c.usual);
    EXPECT_EQ(UsualForm(c.usual), c.usual);
  }
}

TEST(HostPortTest, EverythingElseIsNamed) {
  for (const std::string& bad :
       std::vector<std::string>{"",
                                ":",
                                ":80",
                                "host",
                                "host:",
                                "host:0",
                                "host:65536",
                                "host:-1",
                                "host:+80",
                                "host:80x",
                                "host:80 ",
                                " host:80",
                                "a:1 b:2",
                                "a:1,b:2",
                                "-host:80",
                                "host..example:80",
                                "127.1:80",
                                "256.0.0.1:80",
                                "[host]:80",
                                "[host:80",
                                "[127.0.0.1]:80",
                                "[fe80::1%]:80",
                                "::1:7001",
                                "2001:db8::1",
                                "unix:/run/blixard:1",
                                "https://host:80",
                                "http://host:80/path",
                                "http://host",
                                "http://",
                                "münchen:80",
                                absl::StrCat(std::string(64, 'a'), ":80")}) {
    const absl::Status status = CheckHostPort("--listen", bad);
    EXPECT_EQ(status.code(), absl::StatusCode::kInvalidArgument) << bad;
    EXPECT_THAT(std::string(status.message()),
                AllOf(StartsWith("--listen: want host:port"), HasSubstr(bad)));
    EXPECT_EQ(UsualForm(bad), bad);
  }
}

// A file written on Windows ends its lines with one.
TEST(HostPortTest, WhatNobodySeesIsShown) {
  const absl::Status status = CheckHostPort("peer 1", "host:80\r");
  EXPECT_THAT(std::string(status.message()), HasSubstr("got \"host:80\\r\""));
}

TEST(HostPortTest, Ipv6WithoutBracketsIsToldWhereTheyStand) {
  EXPECT_THAT(std::string(CheckHostPort("peer 1", "::1:7001").message()), HasSubstr("[::1]:7001"));
}

TEST(HostPortTest, LocalhostIsKnownWithoutALookup) {
  struct Case {
    std::string one;
    std::string other;
    bool same;
  };
  for (const Case& c : std::vector<Case>{{"localhost:1", "127.0.0.1:1", true},
                                         {"localhost.:1", "http://[::1]:1", true},
                                         {"a.localhost:1", "LOCALHOST:1", true},
                                         {"host:1", "http://Host:1", true},
                                         {"localhost:1", "127.0.0.1:2", false},
                                         {"localhost:1", "127.0.0.2:1", false},
                                         {"127.0.0.1:1", "[::1]:1", false},
                                         {"notlocalhost:1", "127.0.0.1:1", false},
                                         {"", "localhost:1", false},
                                         {"", "", true}}) {
    EXPECT_EQ(AreOnePlace(c.one, c.other), c.same) << c.one << " and " << c.other;
    EXPECT_EQ(AreOnePlace(c.other, c.one), c.same) << c.one << " and " << c.other;
  }
}

TEST(HostPortTest, NobodyIsReachedAtEveryAddress) {
  for (const char* everywhere : {"0.0.0.0:80", "[::]:80", "http://[0::0]:80"}) {
    EXPECT_TRUE(CheckHostPort("peer 1", everywhere).ok()) << "it can be listened on";
    EXPECT_EQ(CheckReachable("peer 1", everywhere).code(), absl::StatusCode::kInvalidArgument);
  }
  EXPECT_TRUE(CheckReachable("peer 1", "0.0.0.1:80").ok());
  EXPECT_FALSE(CheckReachable("peer 1", "host").ok());
}

}  // namespace
}  // namespace blixard::rpc
