#include "cluster.h"

#include <glog/logging.h>

#include <algorithm>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "memory_optimization/no_destructor.h"
#include "old_decisions.h"
#include "scheduler/core/codec.h"
#include "scheduler/core/vm_config.h"

namespace memory = blixard::memory;
namespace scheduler = blixard::scheduler;

namespace {

// A decision is its kind, the scheduler's changes unless it is a refusal, and the response. The
// kinds in between are those of old_decisions.h.
enum Kind : char { kRefusal = 1, kChanges = 9 };

constexpr size_t kMaxProgressBytes = 160;  // of the response to drain or recover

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

// vm ID NAME TENANT VCPUS GIB NODE[>TARGET] [KEY=VALUE]..., with >> if the move restarts the VM
void Describe(const scheduler::Scheduler::VmRecord& record, std::string& out) {
  const scheduler::PlaceRequest& vm = record.request;
  absl::StrAppend(&out, "vm ", vm.id, " ", vm.name, " ", vm.tenant, " ",
                  vm.vm.resources.vcpu_milli / 1000, " ", vm.vm.resources.memory_mib / 1024, " ",
                  vm.node, record.restarts ? ">" : "", record.target_node.empty() ? "" : ">",
                  record.target_node);
  for (const auto& [key, value] : vm.labels) absl::StrAppend(&out, " ", key, "=", value);
}

using Moves = std::vector<scheduler::Move>;

absl::StatusOr<Moves> PlanDrain(scheduler::Scheduler& scheduler, scheduler::NodeId node) {
  if (scheduler.fleet().is_unavailable(node))
    return absl::FailedPreconditionError("the node is dead; use recover");
  scheduler.SetCordoned(node, true);
  const auto plan = scheduler.PlanDrain(node);
  if (!plan.ok()) return plan.status();
  return plan->moves;
}

absl::StatusOr<Moves> PlanRecovery(scheduler::Scheduler& scheduler, scheduler::NodeId node) {
  if (absl::Status marked = scheduler.SetUnavailable(node, true); !marked.ok()) return marked;
  const auto plan = scheduler.PlanRecovery({node});
  if (!plan.ok()) return plan.status();
  return plan->moves;
}

// Counts the VMs without a target, and the moves that the client must end first: those to the node,
// and live migrations from a dead one. Only the client knows where such a guest runs.
size_t CountBlockers(const scheduler::Scheduler& scheduler, scheduler::NodeId node,
                     const Moves& planned) {
  size_t count = 0;
  for (const scheduler::PlacedVm& vm : scheduler.VmsOn(node)) {
    if (!scheduler.FindMove(vm) && std::ranges::count(planned, vm.slot, &scheduler::Move::vm) == 0)
      ++count;
  }
  const bool is_dead = scheduler.fleet().is_unavailable(node);
  for (const scheduler::Move& move : scheduler.ListMoves()) {
    if (move.to.node == node || (is_dead && move.from.node == node && !move.restarts)) ++count;
  }
  return count;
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
  scheduler::Scheduler::Recording recording(scheduler_);  // rolls back what is not committed
  const auto encode = [&] { return recording.Encode(decision_ = kChanges); };
  const auto fits = [&] {
    return encode().ok() && decision_.size() + kMaxProgressBytes <= max_bytes;
  };
  response_.clear();
  absl::Status status = Run(request, level, fits);
  status.Update(encode());
  if ((decision_ += response_).size() > max_bytes) {
    status.Update(absl::OutOfRangeError(
        absl::StrCat("decision: want at most ", max_bytes, " bytes, got ", decision_.size())));
  }
  if (!status.ok())
    return decision_ = char{kRefusal} + absl::StrCat("error: ", status.message().substr(0, 500));
  recording.Commit([this](const Record* before, const Record* after) { Index(before, after); });
  return decision_;
}

absl::StatusOr<absl::string_view> Cluster::Apply(absl::string_view decision, OnChange on_change) {
  const auto on_vm = [&](const Record* before, const Record* after) {
    on_change((after != nullptr ? after : before)->request.tenant);
    Index(before, after);
  };
  const char kind = decision.empty() ? '\0' : decision[0];
  if (kind != kRefusal && kind != kChanges) return ApplyOldDecision(decision, scheduler_, on_vm);
  decision.remove_prefix(1);
  if (kind == kRefusal) return decision;
  if (absl::Status status = scheduler_.ApplyChanges(decision, on_vm); !status.ok()) return status;
  return decision;
}

// Changes the scheduler, and writes the response.
absl::Status Cluster::Run(absl::string_view request, uint32_t level, Fits fits) {
  Words words(request);
  const absl::string_view verb = words.Next();
  const bool is_move = verb == "migrate" || verb == "finish";
  const bool is_evacuation = verb == "drain" || verb == "recover";
  if ((is_move || is_evacuation) && level < kMoveLevel)
    return absl::FailedPreconditionError("moves need feature level 1");
  if (is_evacuation) return Evacuate(verb, words, fits);
  if (verb == "place") return Place(words);
  if (verb == "remove") {
    const uint64_t id = words.Number();
    if (id > last_id_) return absl::NotFoundError("no VM has had this ID");
    if (const auto vm = scheduler_.FindById(id)) scheduler_.Remove(*vm);
    absl::StrAppend(&response_, "removed ", id);
    return words.Finish("remove ID");
  }
  absl::StrAppend(&response_, request);
  if (is_move) return Move(verb, words);
  if (verb == "node") return AddNode(words);
  if (verb != "affinity" && verb != "anti-affinity")
    return absl::InvalidArgumentError("unknown command");
  using enum scheduler::GroupRuleKind;
  const std::vector<scheduler::GroupRule> rules = {{verb == "affinity" ? kTogether : kApart}};
  const absl::string_view group = words.Next();
  if (absl::Status read = words.Finish("affinity|anti-affinity GROUP"); !read.ok()) return read;
  const absl::Status defined = scheduler_.DefineGroup(group, rules);
  return absl::IsAlreadyExists(defined) ? scheduler_.SetGroupRules(group, rules) : defined;
}

absl::Status Cluster::AddNode(Words& words) {
  scheduler::NodeSpec node = {.name = std::string(words.Next()), .capacity = words.Size()};
  while (!words.empty()) node.labels.push_back(words.Label());
  if (absl::Status read = words.Finish("node NAME VCPUS GIB [KEY=VALUE]..."); !read.ok())
    return read;
  std::ranges::sort(node.labels);  // as the scheduler keeps them, so that a retry is equal
  const scheduler::Fleet& fleet = scheduler_.fleet();
  if (const scheduler::NodeId known = fleet.Find(node.name); known != scheduler::kNoNode) {
    node.cordoned = fleet.is_cordoned(known);
    if (fleet.spec(known) == node) return absl::OkStatus();  // a retry
  }
  return scheduler_.AddNode(node).status();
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
    Describe(RecordOf(*scheduler_.FindById(known->second.id)), response_);
    const scheduler::PlaceRequest& vm = record_.request;
    const bool is_retry = vm.tenant == config->tenant && vm.vm == config->spec &&
                          vm.labels == config->labels && vm.groups == config->groups;
    return is_retry ? absl::OkStatus() : absl::AlreadyExistsError("another VM has this name");
  }
  if (vms_.size() == kMaxVms) return absl::ResourceExhaustedError("too many VMs");
  const auto placed = scheduler_.PlaceConfig(*config, {.id = last_id_ + 1});
  if (placed.ok()) Describe(RecordOf(*placed), response_);
  return placed.status();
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
    if (!begun) return absl::OkStatus();  // a retry
    return is_target ? scheduler_.ConfirmMove(*begun).status() : scheduler_.AbortMove(*begun);
  }
  if (is_target) return absl::OkStatus();  // a retry
  const auto step = scheduler_.PlanMigration(*vm, node);
  return step.ok() ? scheduler_.BeginMoves(*step).status() : step.status();
}

absl::Status Cluster::Evacuate(absl::string_view verb, Words& words, Fits fits) {
  const absl::string_view name = words.Next();
  if (absl::Status valid = words.Finish("drain|recover NODE"); !valid.ok()) return valid;
  const scheduler::NodeId node = scheduler_.fleet().Find(name);
  if (node == scheduler::kNoNode) return absl::NotFoundError("no such node");
  const auto plan = verb == "drain" ? PlanDrain(scheduler_, node) : PlanRecovery(scheduler_, node);
  if (!plan.ok()) return plan.status();

  size_t began = 0;
  size_t remaining = 0;
  size_t blocked = CountBlockers(scheduler_, node, *plan);
  for (absl::Span<const scheduler::Move> rest = *plan; !rest.empty();) {
    const absl::Span<const scheduler::Move> step = scheduler::FirstStep(rest);
    rest.remove_prefix(step.size());
    scheduler::Scheduler::Recording trial(scheduler_);
    if (!scheduler_.BeginMoves(step).ok()) {
      ++remaining;  // it needs an earlier step to finish
    } else if (!fits()) {
      ++(began == 0 ? blocked : remaining);  // alone, it would fit no later decision either
    } else {
      trial.Commit();
      ++began;
    }
  }
  absl::StrAppend(&response_, verb, " ", name, " began ", began, " remaining ", remaining,
                  " blocked ", blocked);
  return absl::OkStatus();
}

const Cluster::Record& Cluster::RecordOf(const scheduler::PlacedVm& vm) {
  CHECK_EQ(scheduler_.GetRecord(vm, record_), absl::OkStatus());
  return record_;
}

void Cluster::Index(const Record* before, const Record* after) {
  if (before != nullptr) vms_.erase(Name(before->request.name));
  if (after == nullptr) return;
  const scheduler::PlaceRequest& vm = after->request;
  vms_[Name(vm.name)] = {vm.id, Tenants().Intern(vm.tenant).value()};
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
  Record record;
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
  for (const scheduler::PlacedVm& vm : scheduler_.ListVms()) Index(nullptr, &RecordOf(vm));
  return absl::OkStatus();
}
