// The state machines of the programs that stored the archives, and a group to run them in. Their
// requests, outcomes and snapshots are part of the stored data, so they cannot change.
#ifndef BLIXARD_TESTS_STORED_DATA_EMBEDDERS_H_
#define BLIXARD_TESTS_STORED_DATA_EMBEDDERS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "raft/runtime/durable_state_machine.h"
#include "raft/runtime/local_transport.h"
#include "raft/runtime/replica_on_disk.h"
#include "raft/runtime/session_request.h"
#include "raft/runtime/string_state_machine.h"

namespace blixard::stored_data {

// A state machine whose state is one string, which is also its snapshot. Thread-safe.
class TextMachine : public raft::StringStateMachine {
 public:
  std::string text() const;

 private:
  // Changes `text`, and returns the outcome.
  virtual std::string Change(absl::string_view request, std::string& text) const = 0;

  std::string CarryOut(absl::string_view request) final;
  std::string Save() final { return text(); }
  absl::Status Load(absl::string_view state) final;

  mutable std::mutex mutex_;
  std::string text_;
};

// Appends each request, and returns the whole text.
class Appender final : public TextMachine {
  std::string Change(absl::string_view request, std::string& text) const override;
};

// Holds "KEY=VALUE" pairs, sorted and separated by spaces. The request "KEY=VALUE" sets a key, and
// "KEY" deletes it. Returns the former value.
class Dictionary final : public TextMachine {
  std::string Change(absl::string_view request, std::string& text) const override;
};

// Holds the number of requests, and the first 20 bytes of the last five. Returns that number.
class Journal final : public TextMachine {
  std::string Change(absl::string_view request, std::string& text) const override;
};

// Adds each request, a decimal number, and returns the sum. The outcome of "100" is 100 bytes long,
// which is more than the stored sessions remember.
class Adder final : public TextMachine {
  std::string Change(absl::string_view request, std::string& text) const override;
};

// Adds the sizes of the requests, and returns the sum.
class ByteCounter final : public TextMachine {
  std::string Change(absl::string_view request, std::string& text) const override;
};

// Counts the requests, and returns the count. It has feature levels of its own.
class RequestCounter final : public TextMachine {
 public:
  uint32_t newest_level() const override { return 3; }

 private:
  std::string Change(absl::string_view request, std::string& text) const override;
};

// A database that appends the first word of each request to a text, and returns the whole text.
// It begins with the contents of a stored file, and keeps its changes in memory. Thread-safe.
class TextDatabase final : public raft::DurableStateMachine {
 public:
  // `file` has the term and index of the last entry and the quoted text, and then the index and the
  // quoted outcomes of each entry. An empty one gives a new database.
  explicit TextDatabase(const std::string& file);

  std::string text() const;

  absl::StatusOr<raft::EntryId> ReadLastEntry() override;
  absl::Status Execute(raft::EntryId id, absl::string_view payload,
                       raft::OutcomeRecord& outcomes) override;
  absl::StatusOr<std::string> ReadOutcomes(raft::LogIndex index) override;
  absl::Status Sync(raft::LogIndex prune_through) override;
  std::unique_ptr<raft::StateView> FreezeDatabase() override;
  absl::Status RestoreDatabase(raft::EntryId last, raft::SnapshotSource& source) override;

 private:
  mutable std::mutex mutex_;
  raft::EntryId last_{};
  std::string text_;
  std::map<raft::LogIndex, std::string> outcomes_;
};

// Replicas in this process. Their state machines and planners must outlive it.
class LocalGroup {
 public:
  ~LocalGroup();

  // CHECKs that the replica starts.
  void Start(const raft::ReplicaConfig& config, const std::string& directory,
             raft::StateMachine& state_machine, raft::Planner* planner = nullptr);

  raft::Replica& replica(uint64_t id) { return replicas_.at(raft::ReplicaId{id})->replica(); }

  // Returns the replica once it leads.
  raft::Replica& Elect(uint64_t id);

  // Returns once every replica has applied all committed entries.
  void CatchUp();

 private:
  raft::LocalTransport transport_;
  std::map<raft::ReplicaId, std::unique_ptr<raft::ReplicaOnDisk>> replicas_;
};

// For the `on_failure` of a replica.
void FailTest(const absl::Status& status);

// Proposes at a replica that leads, or that is the only voter. Returns the outcome, or the error.
std::string Write(raft::Replica& leader, absl::string_view request);

// As Write, and describes the outcome, e.g. as "applied 5", "repeated 5" or "registered 9".
std::string WriteInSession(raft::Replica& leader, const raft::SessionRequest& request);

}  // namespace blixard::stored_data

#endif  // BLIXARD_TESTS_STORED_DATA_EMBEDDERS_H_
