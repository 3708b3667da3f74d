// Directories that RaftServer and MultiRaft have written. Each group has one voter.
#include <gtest/gtest.h>

#include <cstdint>
#include <filesystem>
#include <map>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "rpc/transport/multi_raft.h"
#include "rpc/transport/raft_server.h"
#include "tests/stored_data/embedders.h"
#include "tests/stored_data/stored_archive.h"

namespace blixard::stored_data {
namespace {

using raft::ClusterId;
using raft::ReplicaId;
using rpc::MultiRaft;
using GroupState = MultiRaft::GroupInfo::State;

// A process with the catalog in ROOT/catalog, whose groups run an Appender.
class CatalogHost {
 public:
  CatalogHost(ReplicaId self, const std::string& root)
      : self_(self),
        groups_(MultiRaft::Start({.fleet = ClusterId{1},
                                  .self = self,
                                  .addresses = {{self, "127.0.0.1:0"}},
                                  .catalog_directory = "/proc/self/cwd/" + root + "/catalog"})
                    .value()) {}

  MultiRaft& groups() { return *groups_; }

  std::map<uint64_t, GroupState> ListStates() const {
    std::map<uint64_t, GroupState> states;
    for (const MultiRaft::GroupInfo& group : groups_->ListGroups()) {
      states[static_cast<uint64_t>(group.id)] = group.state;
    }
    return states;
  }

  // Opens the group, appends to its text and closes it. Returns the text, or the error's code.
  std::string Append(uint64_t group, absl::string_view suffix) {
    Appender appender;
    const auto replica = groups_->ReopenGroup({.cluster = ClusterId{group}, .id = self_}, {},
                                              {.state_machine = appender}, FailTest);
    if (!replica.ok()) return absl::StatusCodeToString(replica.status().code());
    std::string text = Write(**replica, suffix);
    EXPECT_EQ(groups_->RemoveGroup(ClusterId{group}), absl::OkStatus());
    return text;
  }

 private:
  const ReplicaId self_;
  const std::unique_ptr<MultiRaft> groups_;
};

class StoredSegmentsTest : public StoredArchiveTest {};

// Group 0 was idle, group 1 has segments of growing size, and group 2 has a snapshot.
TEST_P(StoredSegmentsTest, EachGroupKeepsItsRequests) {
  constexpr ReplicaId kSelf{1};
  const std::map<uint64_t, uint64_t> stored_bytes = {{0, 0}, {1, 300'000}, {2, 200'000}};
  std::map<uint64_t, ByteCounter> counters;
  const auto host = MultiRaft::Start(
      {.fleet = ClusterId{1}, .self = kSelf, .addresses = {{kSelf, "127.0.0.1:0"}}});
  ASSERT_EQ(host.status(), absl::OkStatus());
  for (const auto& [group, bytes] : stored_bytes) {
    const auto replica = (*host)->AddGroup(
        {.cluster = ClusterId{10 + group}, .id = kSelf, .voters = {kSelf}},
        {.directory = absl::StrCat("group-", group)}, {.state_machine = counters[group]}, FailTest);
    ASSERT_EQ(replica.status(), absl::OkStatus()) << "group " << group;
    EXPECT_EQ(Write(**replica, "later"), absl::StrCat(bytes + 5)) << "group " << group;
  }
}

INSTANTIATE_TEST_SUITE_P(Releases, StoredSegmentsTest, ArchivesOf("segments"), ReleaseName);

// Of two hosts. Group 10 has stayed on host 1, 11 has moved to host 2, and 12 there and back.
class StoredCatalogsTest : public StoredArchiveTest {};

TEST_P(StoredCatalogsTest, EachGroupOpensOnlyOnItsLastHost) {
  CatalogHost first(ReplicaId{1}, "1");
  CatalogHost second(ReplicaId{2}, "2");
  using States = std::map<uint64_t, GroupState>;
  EXPECT_EQ(
      first.ListStates(),
      (States{{10, GroupState::kClosed}, {11, GroupState::kDestroyed}, {12, GroupState::kClosed}}));
  EXPECT_EQ(second.ListStates(), (States{{11, GroupState::kClosed}, {12, GroupState::kDestroyed}}));

  EXPECT_EQ(first.Append(10, " a"), "stored a");
  EXPECT_EQ(first.Append(11, " b"), "FAILED_PRECONDITION");
  EXPECT_EQ(second.Append(11, " b"), "stored b");
  EXPECT_EQ(first.Append(12, " c"), "stored c");
  EXPECT_EQ(second.Append(12, " c"), "FAILED_PRECONDITION");
}

TEST_P(StoredCatalogsTest, RefusesTheLogFromBeforeAGroupMoved) {
  std::filesystem::remove_all("1/group-12");
  std::filesystem::rename("1/outdated", "1/group-12");
  EXPECT_EQ(CatalogHost(ReplicaId{1}, "1").Append(12, " c"), "DATA_LOSS");
}

INSTANTIATE_TEST_SUITE_P(Releases, StoredCatalogsTest, ArchivesOf("catalogs"), ReleaseName);

// The directory "original" has a RaftServer, and a catalog with the groups 10 and 11.
class StoredServerAndCatalogTest : public StoredArchiveTest {};

TEST_P(StoredServerAndCatalogTest, TheServerKeepsItsVoterAcrossRestarts) {
  std::string text = "stored";
  for (const bool join : {true, false}) {
    Appender appender;
    const auto server = rpc::RaftServer::Start({.id = ReplicaId{1},
                                                .peers = {{ReplicaId{1}, "127.0.0.1:0"}},
                                                .directory = "original/server",
                                                .join = join,
                                                .on_failure = FailTest},
                                               appender);
    ASSERT_EQ(server.status(), absl::OkStatus());
    text += " again";
    EXPECT_EQ(Write((*server)->replica(), " again"), text);
  }
}

TEST_P(StoredServerAndCatalogTest, ACopyOfTheCatalogLeavesTheOriginalAlone) {
  std::filesystem::copy("original", "copy", std::filesystem::copy_options::recursive);
  CatalogHost copy(ReplicaId{1}, "copy");
  EXPECT_EQ(copy.Append(10, " copy"), "stored copy");
  EXPECT_EQ(copy.groups().DestroyGroup(ClusterId{11}), absl::OkStatus());

  CatalogHost original(ReplicaId{1}, "original");
  EXPECT_EQ(original.Append(10, " original"), "stored original");
  EXPECT_EQ(original.Append(11, " original"), "stored original");
}

INSTANTIATE_TEST_SUITE_P(Releases, StoredServerAndCatalogTest, ArchivesOf("server_and_catalog"),
                         ReleaseName);

}  // namespace
}  // namespace blixard::stored_data
