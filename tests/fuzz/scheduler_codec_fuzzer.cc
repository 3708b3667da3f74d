// The scheduler library's encoded values and saves (scheduler/core/codec.h).
#include <glog/logging.h>

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "scheduler/core/codec.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/scheduler/codec/samples.h"

namespace blixard::fuzz {
namespace {

using scheduler::Encoded;
using scheduler::Scheduler;

// Decodes over a sample, which must leave no trace.
void CheckValue(absl::string_view bytes, auto value) {
  absl::string_view rest = bytes;
  if (Decode(rest, value).ok()) {
    CHECK(Encoded(value) == bytes.substr(0, bytes.size() - rest.size()));
  } else {
    CHECK_EQ(rest.size(), bytes.size());
  }
}

void CheckSave(absl::string_view bytes) {
  Scheduler loaded;
  CHECK(loaded.SetPool({.name = "before"}).ok());
  const std::string before = Encoded(loaded);
  if (const absl::Status status = Decode(bytes, loaded); !status.ok()) {
    CHECK(absl::IsDataLoss(status) || absl::IsUnimplemented(status)) << status;
    CHECK(Encoded(loaded) == before);
    return;
  }
  const std::string save = Encoded(loaded);
  Scheduler again;
  CHECK_EQ(DecodeAll(save, again), absl::OkStatus());
  CHECK(Encoded(again) == save);
  // The ledger CHECKs that it gets back what it has booked.
  for (uint64_t slot = 0; const auto vm = loaded.FindBySlot(slot); ++slot) loaded.Remove(*vm);
}

}  // namespace

void FuzzOne(absl::string_view bytes) {
  scheduler::ForEachSample([&](const auto& sample) { CheckValue(bytes, sample); });
  CheckSave(bytes);
  CheckSave(scheduler::SaveOfValues(bytes));  // gets past the checksum
}

std::vector<std::string> Seeds() {
  std::vector<std::string> seeds;
  scheduler::ForEachSample([&](const auto& sample) { seeds.push_back(Encoded(sample)); });
  const std::string save = Encoded(scheduler::SampleScheduler());
  seeds.push_back(save);
  // Without the save's header, the header of its only block, and the empty block.
  seeds.push_back(save.substr(8 + 16, save.size() - 8 - 16 - 16));
  return seeds;
}

}  // namespace blixard::fuzz
