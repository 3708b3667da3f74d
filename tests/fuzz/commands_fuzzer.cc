// What the placement service puts into entries and takes out of them: commands, requests, outcomes
// (scheduler/replicated).
#include <glog/logging.h>

#include <string>
#include <vector>

#include "scheduler/replicated/format/command.h"
#include "scheduler/replicated/format/outcome.h"
#include "scheduler/replicated/format/request.h"
#include "scheduler/replicated/format/request_record.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/format/updates.h"
#include "scheduler/replicated/format/vm_batch.h"
#include "scheduler/replicated/legacy/command_codec.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/scheduler/replicated/random_requests.h"
#include "tests/scheduler/replicated/sample_commands.h"
#include "tests/scheduler/replicated/stored_history.h"

namespace blixard::fuzz {
namespace {

void DecodeCommands(absl::string_view bytes) {
  absl::StatusOr<scheduler::CommandReader> reader = scheduler::CommandReader::Open(bytes);
  if (!reader.ok()) return;
  while (reader->HasNext()) {
    const absl::StatusOr<scheduler::LegacyCommand> command = reader->Next();
    if (!command.ok()) return;
    scheduler::VmBatchReader batch;
    if (command->op != scheduler::CommandOp::kPlaceVms || !batch.Open(command->body)) continue;
    for (size_t i = 0; i < batch.size(); ++i) command->ChoiceFor(i);
  }
}

void DecodeRequests(absl::string_view bytes) {
  const absl::StatusOr<scheduler::Request> request = scheduler::DecodeRequest(bytes);
  if (!request.ok()) return;
  std::string again;
  scheduler::EncodeRequest(*request, &again);
  CHECK(again == bytes) << "a request has two encodings";
}

void DecodeOutcomes(absl::string_view bytes) {
  const absl::StatusOr<scheduler::Outcome> outcome = scheduler::DecodeOutcome(bytes);
  if (!outcome.ok()) return;
  const auto again = scheduler::EncodeOutcome(*outcome);
  const absl::string_view rest = bytes.substr(again.size());  // what follows kIdReused
  CHECK(rest.empty() || outcome->code == scheduler::OutcomeCode::kIdReused);
  CHECK(absl::string_view(again.data(), again.size()) == bytes.substr(0, again.size()))
      << "two encodings: " << *outcome;
}

void DecodeRecords(absl::string_view bytes) {
  const absl::StatusOr<scheduler::RequestRecord> record = scheduler::DecodeRecord(bytes);
  if (!record.ok()) return;
  CHECK(scheduler::EncodeRecord(*record).view() == bytes) << "a record has two encodings";
}

// What a spec is taken for has no other form.
template <class Spec>
void DecodeSpec(absl::string_view bytes, const absl::StatusOr<Spec>& spec,
                void (*encode)(const Spec&, std::string&)) {
  if (!spec.ok()) return;
  std::string again;
  encode(*spec, again);
  CHECK(again == bytes) << "a spec has two encodings";
}

void DecodeBodies(absl::string_view bytes) {
  if (!bytes.empty()) {
    DecodeSpec(bytes, scheduler::DecodeNeeds(bytes), scheduler::EncodeNeeds);
    DecodeSpec(bytes, scheduler::DecodeLabels(bytes), scheduler::EncodeLabels);
    DecodeSpec(bytes, scheduler::DecodeRules(bytes), scheduler::EncodeRules);
    DecodeSpec(bytes, scheduler::DecodeQuota(bytes), scheduler::EncodeQuota);
  }
  if (const auto update = scheduler::DecodeNodeUpdate(bytes)) {
    std::string again;
    scheduler::EncodeNodeUpdate(*update, again);
    CHECK(again == bytes) << "an update has two encodings";
  }
  scheduler::VmBatchReader batch;
  if (!batch.Open(bytes)) return;
  for (size_t i = 0; i < batch.size() && batch.Next(); ++i) {
  }
}

}  // namespace

void FuzzOne(absl::string_view bytes) {
  DecodeCommands(bytes);
  DecodeRequests(bytes);
  DecodeOutcomes(bytes);
  DecodeRecords(bytes);
  DecodeBodies(bytes);
}

std::vector<std::string> Seeds() {
  std::string request_with_terms;
  scheduler::EncodeRequest({.op = scheduler::RequestOp::kDeleteVm,
                            .id = {.client_id = 1, .sequence = 2},
                            .terms = {.answered_through = {1}, .repeat_seconds = 30},
                            .name = "a"},
                           &request_with_terms);
  const scheduler::RecordBytes record = scheduler::EncodeRecord(
      {.request = {.op = scheduler::CommandOp::kCreateVm, .name = "a"},
       .outcome = {.code = scheduler::OutcomeCode::kOk, .node_id = scheduler::NodeId{1}}});
  const auto outcome = scheduler::EncodeOutcome(
      {.code = scheduler::OutcomeCode::kOk, .node_id = scheduler::NodeId{1}});
  std::vector<std::string> seeds = {scheduler::RegisterNode(1, "n1"),
                                    scheduler::CreateVm(2, "a"),
                                    scheduler::DeleteVm(4, "a"),

                                    request_with_terms,
                                    std::string(record.view()),
                                    std::string(outcome.data(), outcome.size())};
  seeds.push_back(scheduler::ReadStoredHistory("level_0").entries.front().payload);
  for (const char* name : {"level_1", "level_1_rules"}) {
    const scheduler::StoredHistory history = scheduler::ReadStoredHistory(name);
    for (size_t at = 1; at < 100; at += 12) seeds.push_back(history.entries[at].payload);
  }
  scheduler::RandomRequests requests(1, scheduler::RandomRequests::Clients::kModern);
  for (int i = 0; i < 30; ++i) {
    seeds.push_back(requests.Next());
    const absl::StatusOr<scheduler::Request> request = scheduler::DecodeRequest(seeds.back());
    if (request.ok() && !request->body.empty()) seeds.emplace_back(request->body);
  }
  return seeds;
}

}  // namespace blixard::fuzz
