// Directories that ReplicaOnDisk has written.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <filesystem>
#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "raft/core/configuration.h"
#include "raft/runtime/session_planner.h"
#include "raft/runtime/session_state_machine.h"
#include "tests/stored_data/embedders.h"
#include "tests/stored_data/stored_archive.h"

namespace blixard::stored_data {
namespace {

using raft::ClientId;
using raft::ClusterId;
using raft::ReplicaId;
using raft::RequestId;

const std::vector<ReplicaId> kFounders = {ReplicaId{1}, ReplicaId{2}, ReplicaId{3}};

std::string ReplicaDirectory(uint64_t id) { return absl::StrCat("replica-", id); }

// A group whose state and members are in the JSON file beside its archive.
template <class Machine>
class ListedGroupTest : public StoredArchiveTest {
 protected:
  void ExpectOnEveryReplica(LocalGroup& group, const std::string& state) {
    group.CatchUp();
    for (const auto& [id, machine] : machines_) {
      EXPECT_EQ(machine.text(), state) << "replica " << id;
      // The feature level, which may have risen, follows the members.
      EXPECT_THAT(ToString(group.replica(id).Status().node.configuration),
                  testing::StartsWith(Listed("members")));
    }
  }

  std::string Listed(const char* key) const { return listed_.at(key); }

  const nlohmann::json listed_ = nlohmann::json::parse(ReadWholeFile(
      std::filesystem::path(GetParam()).replace_extension().replace_extension(".json")));
  std::map<uint64_t, Machine> machines_;
};

using StoredReplacedMemberTest = ListedGroupTest<Dictionary>;

TEST_P(StoredReplacedMemberTest, KeepsTheStateAndTheNewMember) {
  LocalGroup group;
  for (const uint64_t id : {2, 3, 4}) {
    group.Start({.cluster = ClusterId{11},
                 .id = ReplicaId{id},
                 .voters = id == 4 ? std::vector<ReplicaId>{} : kFounders},
                ReplicaDirectory(id), machines_[id]);
  }
  ExpectOnEveryReplica(group, Listed("state"));

  EXPECT_EQ(Write(group.Elect(4), "zero=0"), "");
  ExpectOnEveryReplica(group, Listed("state") + " zero=0");
}

INSTANTIATE_TEST_SUITE_P(Releases, StoredReplacedMemberTest, ArchivesOf("replaced_member"),
                         ReleaseName);

using StoredJointConsensusTest = ListedGroupTest<Journal>;

TEST_P(StoredJointConsensusTest, ReadsRecycledSegmentsAndStaysJoint) {
  LocalGroup group;
  for (const uint64_t id : {1, 2, 3}) {
    group.Start({.cluster = ClusterId{13}, .id = ReplicaId{id}, .voters = kFounders},
                ReplicaDirectory(id), machines_[id]);
  }
  ExpectOnEveryReplica(group, Listed("state"));

  EXPECT_EQ(Write(group.Elect(1), "later"), "2021");
  ExpectOnEveryReplica(group, "2021 joint-16 joint-17 joint-18 joint-19 later");
}

INSTANTIATE_TEST_SUITE_P(Releases, StoredJointConsensusTest, ArchivesOf("joint_consensus"),
                         ReleaseName);

using StoredSessionsTest = ListedGroupTest<Adder>;

TEST_P(StoredSessionsTest, AnswersRetriesAsTheReleaseDid) {
  const raft::SessionTableOptions table = {
      .max_sessions = 6, .window = 4, .max_outcome_bytes = 64, .outcome_bytes = 64 << 10};
  std::map<uint64_t, raft::SessionStateMachine> sessions;
  LocalGroup group;
  for (const uint64_t id : {1, 2, 3}) {
    group.Start({.cluster = ClusterId{12}, .id = ReplicaId{id}, .voters = kFounders},
                ReplicaDirectory(id), sessions.try_emplace(id, machines_[id], table).first->second);
  }
  raft::Replica& leader = group.Elect(1);
  ASSERT_FALSE(listed_.at("retries").empty());
  for (const nlohmann::json& retry : listed_.at("retries")) {
    const RequestId id = {ClientId{retry[0].get<uint64_t>()}, {retry[1].get<uint64_t>()}};
    EXPECT_EQ(WriteInSession(leader, {.id = id, .payload = "1"}), retry[2].get<std::string>())
        << retry;
  }
  ExpectOnEveryReplica(group, Listed("state"));

  EXPECT_EQ(WriteInSession(leader, {}), "registered 9");
  EXPECT_EQ(WriteInSession(leader, {.id = RequestId{ClientId{8}, {301}}, .payload = "1"}),
            "applied 1135");
  ExpectOnEveryReplica(group, "1135");
}

INSTANTIATE_TEST_SUITE_P(Releases, StoredSessionsTest, ArchivesOf("sessions"), ReleaseName);

class StoredLevelsTest : public StoredArchiveTest {};

// A registered and an unregistered client have taken turns, with 25 requests each.
TEST_P(StoredLevelsTest, KeepsBothKindsOfSessionsAndTheLevel) {
  RequestCounter counter;
  raft::SessionStateMachine sessions(counter, {});
  raft::SessionPlanner planner(sessions);
  LocalGroup group;
  group.Start({.cluster = ClusterId{11}, .id = ReplicaId{1}, .voters = {ReplicaId{1}}}, "count",
              sessions, &planner);
  raft::Replica& leader = group.Elect(1);
  const auto registered = [&](uint64_t sequence, absl::string_view payload) {
    return WriteInSession(leader, {.id = RequestId{ClientId{1}, {sequence}}, .payload = payload});
  };
  const auto unregistered = [&](uint64_t sequence) {
    return WriteInSession(leader, {.id = RequestId{raft::kFirstUnregisteredClient, {sequence}},
                                   .payload = "one",
                                   .terms = {.repeat_seconds = 3600}});
  };

  for (uint64_t sequence = 1; sequence <= 25; ++sequence) {
    EXPECT_EQ(registered(sequence, "one"), absl::StrCat("repeated ", 2 * sequence - 1));
    EXPECT_EQ(unregistered(sequence), absl::StrCat("repeated ", 2 * sequence));
  }
  EXPECT_EQ(registered(25, "not the stored request"), "malformed");
  EXPECT_EQ(leader.Status().node.configuration.feature_level.state_machine, 3u);

  EXPECT_EQ(unregistered(26), "applied 51");
  EXPECT_EQ(registered(26, "one"), "applied 52");
}

INSTANTIATE_TEST_SUITE_P(Releases, StoredLevelsTest, ArchivesOf("levels"), ReleaseName);

// Three replicas with a database each. Request N of their only client is "N," and some spaces.
class DatabaseGroupTest : public StoredArchiveTest {
 protected:
  struct History {
    raft::ReplicaConfig config;
    uint64_t lagging = 0;  // all other replicas must recover from their own files
    uint64_t tie_breaker = 0;
    ClientId client{};
    std::string first_text{};
    uint64_t requests = 0;
    size_t spaces = 0;
  };

  // Opens the databases in the files "database-ID" + `suffix`.
  void ExpectHistory(const History& history, absl::string_view suffix) {
    std::map<uint64_t, TextDatabase> databases;
    std::map<uint64_t, raft::SessionStateMachine> sessions;
    LocalGroup group;
    for (const uint64_t id : {1, 2, 3}) {
      raft::ReplicaConfig config = history.config;
      config.id = ReplicaId{id};
      config.checkpoints = true;
      config.async_tasks = true;
      config.tie_breaker = id == history.tie_breaker;
      databases.try_emplace(id, ReadWholeFile(absl::StrCat("database-", id, suffix)));
      sessions.try_emplace(id, databases.at(id), raft::SessionTableOptions{});
      group.Start(config, ReplicaDirectory(id), sessions.at(id));
    }

    // Only the leader answers a retry from its own outcomes.
    for (const uint64_t id : {1, 2, 3}) {
      if (id == history.tie_breaker) continue;
      raft::Replica& leader = group.Elect(id);
      for (uint64_t number = history.requests - 29; number <= history.requests; ++number) {
        EXPECT_EQ(Send(history, leader, number), "repeated " + TextAfter(history, number))
            << "replica " << id;
      }
    }
    const std::string text = TextAfter(history, history.requests + 1);
    EXPECT_EQ(Send(history, group.Elect(1), history.requests + 1), "applied " + text);
    group.CatchUp();
    for (const auto& [id, database] : databases) {
      EXPECT_EQ(database.text(), text) << "replica " << id;
      if (id == history.lagging) continue;
      EXPECT_EQ(group.replica(id).Status().counters.snapshots.received, 0u) << "replica " << id;
    }
  }

 private:
  static std::string Send(const History& history, raft::Replica& leader, uint64_t number) {
    const std::string payload = absl::StrCat(number, ",", std::string(history.spaces, ' '));
    return WriteInSession(leader, {.id = RequestId{history.client, {number}}, .payload = payload});
  }

  static std::string TextAfter(const History& history, uint64_t last) {
    std::string text = history.first_text;
    for (uint64_t number = 1; number <= last; ++number) absl::StrAppend(&text, number, ",");
    return text;
  }
};

class StoredCheckpointsTest : public DatabaseGroupTest {
 protected:
  const History history_ = {.config = {.cluster = ClusterId{1}, .voters = kFounders},
                            .client = ClientId{1},
                            .requests = 30};
};

TEST_P(StoredCheckpointsTest, ContinuesAfterACrash) { ExpectHistory(history_, ""); }
TEST_P(StoredCheckpointsTest, ContinuesAfterAPowerLoss) { ExpectHistory(history_, ".synced"); }

INSTANTIATE_TEST_SUITE_P(Releases, StoredCheckpointsTest, ArchivesOf("checkpoints"), ReleaseName);

// FoundGroup has made this group from a database. Replica 2 was absent at the end, so the
// leader's log has segments from before its snapshot.
class StoredFoundedGroupTest : public DatabaseGroupTest {
 protected:
  static History ReadHistory() {
    History history = {
        .config = {.cluster = ClusterId{2}, .snapshot_entries = 8, .max_retained_bytes = 0},
        .lagging = 2,
        .tie_breaker = 3,
        .client = ClientId{std::stoull(ReadWholeFile("client"))},
        .first_text = "imported,",
        .requests = 90,
        .spaces = 3000};
    history.config.prefers_log = true;
    history.config.forwards_proposals = true;
    return history;
  }
};

TEST_P(StoredFoundedGroupTest, ContinuesAfterACrash) { ExpectHistory(ReadHistory(), ""); }
TEST_P(StoredFoundedGroupTest, ContinuesAfterAPowerLoss) {
  ExpectHistory(ReadHistory(), ".synced");
}

INSTANTIATE_TEST_SUITE_P(Releases, StoredFoundedGroupTest, ArchivesOf("founded_from_database"),
                         ReleaseName);

}  // namespace
}  // namespace blixard::stored_data
