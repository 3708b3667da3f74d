#include "cluster.h"

#include <glog/logging.h>

#include <algorithm>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "memory_optimization/no_destructor.h"
#include "scheduler/core/codec.h"
#include "scheduler/core/vm_config.h"

namespace memory = blixard::memory;
namespace scheduler = blixard::scheduler;

namespace {

// A decision is any number of changes, each a kind and an encoded value, and then the response.
enum Kind : char { kResponse = 1, kNode, kGroup, kVm, kRemoval, kMove, kConfirmation, kAbort };

// Takes a million strings, so kMaxVms keeps it from filling up.
memory::CountedStringPool& Tenants() {
  static memory::NoDestructor<memory::CountedStringPool> pool;
  return *pool;
}

VmName Name(absl::string_view text) {
  VmName name;
  CHECK(name.TryAssign(text));  // Words has checked its length
  return name;
}

// vm ID NAME TENANT VCPUS GIB NODE[>TARGET] [KEY=VALUE]...
void Describe(const scheduler::Scheduler::VmRecord& record, std::string& out) {
  const scheduler::PlaceRequest& vm = record.request;
  absl::StrAppend(&out, "vm ", vm.id, " ", vm.name, " ", vm.tenant, " ",
                  vm.vm.resources.vcpu_milli / 1000, " ", vm.vm.resources.memory_mib / 1024, " ",
                  vm.node, record.target_node.empty() ? "" : ">", record.target_node);
  for (const auto& [key, value] : vm.labels) absl::StrAppend(&out, " ", key, "=", value);
}

}  // namespace

// Reads the words of a line without allocating.
class Cluster::Words {
 public:
  explicit Words(absl::string_view line) : rest_(line) {}

  bool empty() const { return rest_.empty(); }
  bool Skip(absl::string_view prefix) { return absl::ConsumePrefix(&rest_, prefix); }
  absl::string_view Next(char separator = ' ') {
    const absl::string_view word = rest_.substr(0, rest_.find(separator));
    rest_.remove_prefix(std::min(rest_.size(), word.size() + 1));
    ok_ &= scheduler::IsValidName(word);
    return word;
  }
  void Next(std::string& to) {
    const absl::string_view word = Next();
    to.assign(word.data(), word.size());
  }
  uint64_t Number(uint64_t max = UINT64_MAX) {
    uint64_t number = 0;
    ok_ &= absl::SimpleAtoi(Next(), &number) && number <= max;
    return number;
  }
  scheduler::Resources Size() {
    return {.vcpu_milli = static_cast<uint32_t>(Number(1'000'000) * 1000),
            .memory_mib = static_cast<uint32_t>(Number(1'000'000) * 1024)};
  }
  scheduler::Label Label() { return {std::string(Next('=')), std::string(Next())}; }
  absl::Status Finish(absl::string_view usage) const {
    if (ok_ && rest_.empty()) return absl::OkStatus();
    return absl::InvalidArgumentError(absl::StrCat(
        "want ", usage, ", with names of 1 to 63 of A-Z a-z 0-9 . _ - and sizes up to 1000000"));
  }

 private:
  absl::string_view rest_;
  bool ok_ = true;
};

absl::string_view Cluster::Decide(absl::string_view request, uint32_t level, size_t max_bytes) {
  decision_.clear();
  absl::Status status = Choose(request, level);  // undoes whatever it books
  if (status.ok() && decision_.size() > max_bytes) {
    status = absl::OutOfRangeError(
        absl::StrCat("decision: want at most ", max_bytes, " bytes, got ", decision_.size()));
  }
  if (status.ok()) status = Apply(decision_, [](const std::string&) {}).status();
  if (status.ok()) return decision_;
  return decision_ = char{kResponse} + absl::StrCat("error: ", status.message().substr(0, 500));
}

// Writes the decision.
absl::Status Cluster::Choose(absl::string_view request, uint32_t level) {
  Words words(request);
  const absl::string_view verb = words.Next();
  if (verb == "place") return Place(words);
  if (verb == "remove") {
    const uint64_t id = words.Number();
    if (id > last_id_) return absl::NotFoundError("no VM has had this ID");
    if (const auto vm = scheduler_.FindById(id)) WriteVm(kRemoval, *vm);
    absl::StrAppend(&(decision_ += kResponse), "removed ", id);
    return words.Finish("remove ID");
  }
  absl::Status status = absl::InvalidArgumentError("unknown command");
  if (verb == "node") {
    scheduler::NodeSpec node = {.name = std::string(words.Next()), .capacity = words.Size()};
    while (!words.empty()) node.labels.push_back(words.Label());
    std::ranges::sort(node.labels);  // as the scheduler keeps them, so that a retry is equal
    status = words.Finish("node NAME VCPUS GIB [KEY=VALUE]...");
    status.Update(scheduler::Encode(node, decision_ += kNode));
  } else if (verb == "affinity" || verb == "anti-affinity") {
    scheduler::GroupSpec group = {.name = std::string(words.Next()), .rules = {{}}};  // kApart
    if (verb == "affinity") group.rules[0].kind = scheduler::GroupRuleKind::kTogether;
    status = words.Finish("affinity|anti-affinity GROUP");
    status.Update(scheduler::Encode(group, decision_ += kGroup));
  } else if (verb == "migrate" || verb == "finish") {
    if (level < kMoveLevel) return absl::FailedPreconditionError("moves need feature level 1");
    status = Move(verb, words);
  }
  absl::StrAppend(&(decision_ += kResponse), request);
  return status;
}

absl::Status Cluster::Place(Words& words) {
  const auto config = scheduler::AcquireVmConfig();  // pooled, so its strings keep their capacity
  if (!config) return absl::ResourceExhaustedError("too many requests; retry later");
  words.Next(config->name);
  words.Next(config->tenant);
  config->spec.resources = words.Size();
  while (!words.empty()) {
    if (words.Skip("in:")) {
      words.Next(config->groups.emplace_back());
    } else if (words.Skip("on:")) {
      const auto [key, value] = words.Label();
      config->spec.required.push_back({.key = key, .values = {value}});
    } else {
      config->labels.push_back(words.Label());
    }
  }
  if (absl::Status read = words.Finish("place NAME TENANT VCPUS GIB ..."); !read.ok()) return read;

  if (const auto known = vms_.find(Name(config->name)); known != vms_.end()) {
    WriteVm(kResponse, *scheduler_.FindById(known->second.id));
    const scheduler::PlaceRequest& vm = record_.request;
    const bool is_retry = vm.tenant == config->tenant && vm.vm == config->spec &&
                          vm.labels == config->labels && vm.groups == config->groups;
    return is_retry ? absl::OkStatus() : absl::AlreadyExistsError("another VM has this name");
  }
  if (vms_.size() == kMaxVms) return absl::ResourceExhaustedError("too many VMs");
  const auto placed = scheduler_.PlaceConfig(*config, {.id = last_id_ + 1});
  if (!placed.ok()) return placed.status();
  WriteVm(kVm, *placed);
  WriteVm(kResponse, *placed);
  scheduler_.Remove(*placed);
  return absl::OkStatus();
}

absl::Status Cluster::Move(absl::string_view verb, Words& words) {
  const auto vm = scheduler_.FindById(words.Number());
  const scheduler::NodeId node = scheduler_.fleet().Find(words.Next());
  if (absl::Status valid = words.Finish("migrate|finish ID NODE"); !valid.ok()) return valid;
  if (!vm || node == scheduler::kNoNode) return absl::NotFoundError("no such VM or node");
  const auto begun = scheduler_.FindMove(*vm);
  const bool is_target = node == (begun ? begun->to.node : vm->node());
  if (verb == "finish") {
    if (!is_target && node != vm->node()) return absl::NotFoundError("the VM is not on this node");
    if (begun) WriteVm(is_target ? kConfirmation : kAbort, *vm);
  } else if (!is_target) {  // else a retry
    auto step = scheduler_.PlanMigration(*vm, node);
    if (step.ok()) step = scheduler_.BeginMoves(*step);
    if (!step.ok()) return step.status();
    for (const scheduler::Move& move : *step) {
      WriteVm(kMove, *scheduler_.FindBySlot(move.vm));
      CHECK_EQ(scheduler_.AbortMove(move), absl::OkStatus());
    }
  }
  return absl::OkStatus();
}

// A record names its node, because a NodeId is valid in only one Scheduler.
void Cluster::WriteVm(char kind, const scheduler::PlacedVm& vm) {
  CHECK_EQ(scheduler_.GetRecord(vm, record_), absl::OkStatus());
  decision_ += kind;
  if (kind == kResponse) return Describe(record_, decision_);
  CHECK_EQ(scheduler::Encode(record_, decision_), absl::OkStatus());
}

absl::StatusOr<absl::string_view> Cluster::Apply(absl::string_view decision, OnChange on_change) {
  while (!decision.empty() && decision[0] >= kResponse && decision[0] <= kAbort) {
    const char kind = decision[0];
    decision.remove_prefix(1);
    if (kind == kResponse) return decision;
    const absl::Status status = kind == kNode    ? ApplyNode(decision)
                                : kind == kGroup ? ApplyGroup(decision)
                                                 : ApplyVm(kind, decision, on_change);
    if (!status.ok()) return status;
  }
  return absl::DataLossError("unknown decision");
}

absl::Status Cluster::ApplyNode(absl::string_view& in) {
  scheduler::NodeSpec node;
  if (absl::Status read = scheduler::Decode(in, node); !read.ok()) return read;
  const scheduler::NodeId known = scheduler_.fleet().Find(node.name);
  const bool is_retry = known != scheduler::kNoNode && scheduler_.fleet().spec(known) == node;
  return is_retry ? absl::OkStatus() : scheduler_.AddNode(node).status();
}

absl::Status Cluster::ApplyGroup(absl::string_view& in) {
  scheduler::GroupSpec group;
  absl::Status status = scheduler::Decode(in, group);
  if (status.ok()) status = scheduler_.DefineGroup(group.name, group.rules);
  return absl::IsAlreadyExists(status) ? scheduler_.SetGroupRules(group.name, group.rules) : status;
}

absl::Status Cluster::ApplyVm(char kind, absl::string_view& in, OnChange on_change) {
  if (absl::Status read = scheduler::Decode(in, record_); !read.ok()) return read;
  on_change(record_.request.tenant);
  const auto old = scheduler_.FindById(record_.request.id);
  if (kind == kAbort) return scheduler_.AbortMove(*scheduler_.FindMove(*old));
  if (kind == kConfirmation) return scheduler_.ConfirmMove(*scheduler_.FindMove(*old)).status();
  if (old) scheduler_.Remove(*old);
  vms_.erase(Name(record_.request.name));
  if (kind == kRemoval) return absl::OkStatus();
  const absl::StatusOr<scheduler::PlacedVm> vm = scheduler_.Restore(record_);
  if (vm.ok()) Index(*vm);
  return vm.status();
}

void Cluster::Index(const scheduler::PlacedVm& vm) {
  CHECK_EQ(scheduler_.GetRecord(vm, record_), absl::OkStatus());
  vms_[Name(record_.request.name)] = {vm.id, Tenants().Intern(record_.request.tenant).value()};
  last_id_ = std::max(last_id_, vm.id);
}

std::string Cluster::List(absl::string_view tenant) const {
  const auto wanted = Tenants().Find(tenant);
  std::vector<uint64_t> ids;
  for (const auto& [name, vm] : vms_) {
    if (tenant.empty() || vm.tenant == wanted) ids.push_back(vm.id);  // compares pointers
  }
  std::sort(ids.begin(), ids.end());  // the order of a FlatMap differs between replicas
  std::string lines;
  scheduler::Scheduler::VmRecord record;
  for (const uint64_t id : ids) {
    CHECK_EQ(scheduler_.GetRecord(*scheduler_.FindById(id), record), absl::OkStatus());
    Describe(record, lines);
    lines += '\n';
  }
  return lines;
}

std::string Cluster::Save() const {
  std::string saved;
  CHECK_EQ(scheduler::Encode(scheduler_, saved), absl::OkStatus());
  return saved + std::to_string(last_id_);
}

absl::Status Cluster::Load(absl::string_view saved) {
  if (absl::Status read = scheduler::Decode(saved, scheduler_); !read.ok()) return read;
  if (!absl::SimpleAtoi(saved, &last_id_)) return absl::DataLossError("the last ID is missing");
  for (size_t row = 0; row < scheduler_.fleet().rows(); ++row) {
    for (const auto& vm : scheduler_.VmsOn(scheduler::Fleet::IdOfRow(row))) Index(vm);
  }
  return absl::OkStatus();
}
