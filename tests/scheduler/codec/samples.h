// Values that use every field of format version 1. testdata/ has their bytes, so they must not
// change: give a new field a new sample.
#ifndef BLIXARD_TESTS_SCHEDULER_CODEC_SAMPLES_H_
#define BLIXARD_TESTS_SCHEDULER_CODEC_SAMPLES_H_

#include <glog/logging.h>

#include <string>
#include <tuple>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "scheduler/core/codec.h"

namespace blixard::scheduler {

NodeSpec SampleNode();
PoolSpec SamplePool();
GroupSpec SampleGroup();
QuotaSpec SampleQuota();
Scheduler::VmRecord SampleRecord();

// Has the samples, the target node of the record's move, and a plain VM without an ID.
Scheduler SampleScheduler();

// Calls `visit` with a sample of each type that has Encode and Decode.
void ForEachSample(const auto& visit) {
  const Scheduler::VmRecord record = SampleRecord();
  std::apply([&](const auto&... samples) { (visit(samples), ...); },
             std::tuple(SampleNode(), SamplePool(), SampleGroup(), SampleQuota(), record.request.vm,
                        record.request, record));
}

std::string Encoded(const auto& value) {
  std::string bytes;
  CHECK_EQ(Encode(value, bytes), absl::OkStatus());
  return bytes;
}

// Decode for bytes that hold nothing else.
absl::Status DecodeAll(absl::string_view bytes, auto& value) {
  const size_t size = bytes.size();
  absl::Status status = Decode(bytes, value);
  CHECK_EQ(bytes.size(), status.ok() ? 0 : size);
  return status;
}

// A save with a matching checksum around any bytes.
std::string SaveOfValues(absl::string_view values);

}  // namespace blixard::scheduler

#endif  // BLIXARD_TESTS_SCHEDULER_CODEC_SAMPLES_H_
