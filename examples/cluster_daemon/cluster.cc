#include "cluster.h"

#include <glog/logging.h>

#include <algorithm>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "memory_optimization/no_destructor.h"
#include "scheduler/core/vm_config.h"

namespace memory = blixard::memory;
namespace scheduler = blixard::scheduler;

namespace {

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

void AppendSize(std::string& out, const scheduler::Resources& size) {
  absl::StrAppend(&out, " ", size.vcpu_milli / 1000, " ", size.memory_mib / 1024);
}

// Names the node, because a NodeId is valid in only one Scheduler.
void AppendVm(std::string& out, const scheduler::PlaceRequest& vm) {
  absl::StrAppend(&out, "vm ", vm.id, " ", vm.name, " ", vm.tenant);
  AppendSize(out, vm.vm.resources);
  absl::StrAppend(&out, " ", vm.node);
}

}  // namespace

// Reads the words of a line without allocating.
class Cluster::Words {
 public:
  explicit Words(absl::string_view line) : rest_(line) {}

  absl::string_view Next() {
    const absl::string_view word = rest_.substr(0, rest_.find(' '));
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
  absl::Status Finish(absl::string_view usage) const {
    if (ok_ && rest_.empty()) return absl::OkStatus();
    return absl::InvalidArgumentError(absl::StrCat(
        "want ", usage, ", with names of 1 to 63 of A-Z a-z 0-9 . _ - and sizes up to 1000000"));
  }

 private:
  absl::string_view rest_;
  bool ok_ = true;
};

absl::string_view Cluster::Decide(absl::string_view request) {
  decision_.clear();
  absl::Status status = Choose(request);
  if (status.ok()) status = Apply(decision_).status();
  if (!status.ok()) decision_ = absl::StrCat("error: ", status.message());
  return absl::string_view(decision_).substr(0, kMaxDecisionBytes);
}

// Writes the decision. Only a placement needs a choice.
absl::Status Cluster::Choose(absl::string_view request) {
  Words words(request);
  const absl::string_view verb = words.Next();
  if (verb == "place") return Place(words);
  if (verb == "node") {
    absl::StrAppend(&decision_, "node ", words.Next());
    AppendSize(decision_, words.Size());
    return words.Finish("node NAME VCPUS GIB");
  }
  if (verb != "remove") return absl::InvalidArgumentError("unknown command");
  const uint64_t id = words.Number();
  absl::StrAppend(&decision_, "removed ", id);
  if (id > last_id_) return absl::NotFoundError("no VM has had this ID");
  return words.Finish("remove ID");
}

absl::Status Cluster::Place(Words& words) {
  const auto config = scheduler::AcquireVmConfig();  // pooled, so its strings keep their capacity
  if (!config) return absl::ResourceExhaustedError("too many requests; retry later");
  words.Next(config->name);
  words.Next(config->tenant);
  config->resources = words.Size();
  if (absl::Status valid = words.Finish("place NAME TENANT VCPUS GIB"); !valid.ok()) return valid;

  const auto known = vms_.find(Name(config->name));
  const bool is_new = known == vms_.end();  // a retry gets the same response again
  if (is_new && vms_.size() == kMaxVms) return absl::ResourceExhaustedError("too many VMs");
  const absl::StatusOr<scheduler::PlacedVm> placed =
      is_new ? scheduler_.PlaceConfig(*config, {.id = last_id_ + 1})
             : *scheduler_.FindById(known->second.id);
  if (!placed.ok()) return placed.status();
  CHECK_EQ(scheduler_.GetRecord(*placed, record_), absl::OkStatus());
  const scheduler::PlaceRequest& vm = record_.request;
  if (vm.tenant != config->tenant || vm.vm.resources != config->resources) {
    return absl::AlreadyExistsError("another VM has this name");
  }
  AppendVm(decision_, vm);
  return absl::OkStatus();
}

absl::StatusOr<absl::string_view> Cluster::Apply(absl::string_view decision) {
  record_.request.tenant.clear();
  Words words(decision);
  const absl::string_view verb = words.Next();
  absl::Status status;
  if (verb == "node") {
    status = ApplyNode(words);
  } else if (verb == "vm") {
    status = ApplyVm(words);
  } else if (verb == "removed") {
    status = ApplyRemoval(words);
  } else if (verb != "error:") {
    status = absl::DataLossError("unknown decision");
  }
  if (!status.ok()) return status;
  return record_.request.tenant;
}

absl::Status Cluster::ApplyNode(Words& words) {
  const scheduler::NodeSpec node = {.name = std::string(words.Next()), .capacity = words.Size()};
  if (absl::Status valid = words.Finish("node NAME VCPUS GIB"); !valid.ok()) return valid;
  const scheduler::Fleet& fleet = scheduler_.fleet();
  const scheduler::NodeId known = fleet.Find(node.name);
  const bool is_retry = fleet.Contains(known) && fleet.spec(known).capacity == node.capacity;
  return is_retry ? absl::OkStatus() : scheduler_.AddNode(node).status();
}

absl::Status Cluster::ApplyVm(Words& words) {
  scheduler::PlaceRequest& vm = record_.request;
  vm.id = words.Number();
  words.Next(vm.name);
  words.Next(vm.tenant);
  vm.vm.resources = words.Size();
  words.Next(vm.node);
  absl::Status status = words.Finish("vm ID NAME TENANT VCPUS GIB NODE");
  if (status.ok() && !scheduler_.FindById(vm.id)) status = scheduler_.Restore(record_).status();
  if (!status.ok()) return status;
  vms_[Name(vm.name)] = {.id = vm.id, .tenant = Tenants().Intern(vm.tenant).value()};
  last_id_ = std::max(last_id_, vm.id);
  return absl::OkStatus();
}

absl::Status Cluster::ApplyRemoval(Words& words) {
  const uint64_t id = words.Number();
  if (absl::Status valid = words.Finish("removed ID"); !valid.ok()) return valid;
  last_id_ = std::max(last_id_, id);
  if (const auto vm = scheduler_.FindById(id)) {
    CHECK_EQ(scheduler_.GetRecord(*vm, record_), absl::OkStatus());
    vms_.erase(Name(record_.request.name));
    scheduler_.Remove(*vm);
  }
  return absl::OkStatus();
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
    AppendVm(lines, record.request);
    lines += '\n';
  }
  return lines;
}

std::string Cluster::Save() const {
  std::string lines = absl::StrCat("removed ", last_id_, "\n");  // restores last_id_
  const scheduler::Fleet& fleet = scheduler_.fleet();
  for (size_t row = 0; row < fleet.rows(); ++row) {
    const scheduler::NodeId node = scheduler::Fleet::IdOfRow(row);
    if (!fleet.Contains(node)) continue;
    absl::StrAppend(&lines, "node ", fleet.name(node));
    AppendSize(lines, fleet.spec(node).capacity);
    lines += '\n';
  }
  return lines + List("");
}
