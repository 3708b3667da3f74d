#include "tests/scheduler/replicated/stored_history.h"

#include <glog/logging.h>

#include <cstddef>
#include <fstream>
#include <istream>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "raft/runtime/state_machine.h"

namespace blixard::scheduler {
namespace {

class IgnoredOutcomes : public raft::OutcomeSink {
 public:
  void Set(size_t /*position*/, absl::string_view /*outcome*/) override {}
};

std::string ReadBase64(std::istream& file) {
  std::string word;
  std::string bytes;
  CHECK(file >> word && absl::Base64Unescape(word, &bytes)) << word;
  return bytes;
}

}  // namespace

StoredHistory ReadStoredHistory(absl::string_view name) {
  std::ifstream file(absl::StrCat("tests/scheduler/replicated/testdata/", name, ".txt"));
  StoredHistory history;
  ClusterLimits& limits = history.options.limits;
  std::string event;
  CHECK(file >> event >> limits.max_nodes >> limits.max_vms >> limits.remembered_requests >>
        history.options.checkpoint_interval)
      << "cannot read the history " << name;
  uint32_t group_level = 0;
  while (file >> event) {
    if (event == "level") {
      file >> group_level;
    } else if (event == "entry") {
      StoredHistory::Entry& entry = history.entries.emplace_back();
      entry.group_level = group_level;
      file >> entry.index.value >> entry.digest;
      entry.payload = ReadBase64(file);
    } else if (event == "snapshot") {
      history.entries.back().snapshot = ReadBase64(file);
    } else {
      CHECK_EQ(event, "retry");
      const Outcome outcome = DecodeOutcome(ReadBase64(file)).value();
      history.entries.back().retries.push_back({.request = ReadBase64(file), .outcome = outcome});
    }
  }
  CHECK(file.eof()) << name << " is malformed after " << event;
  return history;
}

void Replay(const StoredHistory::Entry& entry, PlacementStateMachine& machine) {
  IgnoredOutcomes outcomes;
  machine.SetLevel({.raft = 1, .state_machine = entry.group_level});
  machine.Apply({.term = {1}, .index = entry.index}, entry.payload, outcomes);
}

}  // namespace blixard::scheduler
