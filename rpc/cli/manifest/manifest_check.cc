// The checks of a manifest that need no cluster.
#include <glog/logging.h>

#include <initializer_list>
#include <type_traits>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "rpc/cli/manifest/manifest_reader.h"
#include "rpc/cli/manifest/object_changes.h"
#include "rpc/cli/manifest/objects.h"
#include "rpc/inventory/plan/usage.h"
#include "rpc/parsing/amount.h"
#include "rpc/service/specs.h"
#include "scheduler/model/names.h"
#include "scheduler/model/pool_spec.h"
#include "scheduler/replicated/store/lifecycle_table.h"
#include "scheduler/replicated/store/settings_limits.h"
#include "scheduler/state/groups.h"
#include "scheduler/state/tenants.h"

namespace blixard::rpc::manifest {
namespace {

class ManifestChecker {
 public:
  ManifestChecker(ManifestReader& reader, const std::string& tenant)
      : reader_(reader), tenant_(tenant) {}

  void Run() {
    const Manifest& manifest = reader_.manifest();
    if (manifest.has_name()) CheckName(manifest, "name", manifest.name());
    if (manifest.has_settings()) CheckSettings(manifest.settings());
    CheckAll("node", manifest.nodes());
    CheckAll("tenant", manifest.tenants());
    CheckAll("group", manifest.groups());
    CheckAll("pool", manifest.pools());
    CheckAll("VM", manifest.vms());
  }

 private:
  using Message = google::protobuf::Message;

  void Report(const Message& object, const absl::Status& status) {
    if (!status.ok()) reader_.AddError(object, status.message());
  }

  // Returns whether ToApi has succeeded.
  bool CheckConversion(const Message& object, const absl::Status& status) {
    for (const absl::string_view line : absl::StrSplit(status.message(), '\n', absl::SkipEmpty()))
      reader_.AddError(object, line);
    return status.ok();
  }

  void CheckName(const Message& object, absl::string_view key, const std::string& name) {
    Report(object, scheduler::ValidateName({.field = key, .value = name}));
  }

  template <class Object>
  void CheckAll(const char* kind, const google::protobuf::RepeatedPtrField<Object>& objects) {
    absl::flat_hash_map<std::string, const Object*> seen;
    for (const Object& object : objects) {
      const std::string subject = absl::StrCat(kind, " ", PrefixOf(object), object.name());
      CheckName(object, "name", object.name());
      CheckScope(subject, object);
      const auto [first, is_new] = seen.emplace(subject, &object);
      if (!is_new && object.has_name()) {
        const auto [file, line] = reader_.Locate(*first->second);
        reader_.AddError(object, absl::StrCat("name: ", subject, " is defined twice, first at ",
                                              file, ":", line));
      }
      Check(object);
      if constexpr (requires { object.memory(); }) CheckMemoryUnit(object, "memory", object);
      if constexpr (requires { object.quota(); })
        CheckMemoryUnit(object, "quota.memory", object.quota());
    }
  }

  static std::string PrefixOf(const Message& /*object*/) { return ""; }
  static std::string PrefixOf(const Group& group) {
    return group.has_tenant() ? group.tenant() + "/" : "";
  }
  std::string PrefixOf(const Vm& vm) const {
    const std::string tenant = inventory::TenantOrDefault(vm.has_tenant() ? vm.tenant() : tenant_);
    return tenant == "default" ? "" : tenant + "/";
  }

  template <class Object>
  void CheckScope(std::string subject, const Object& object) {
    if constexpr (requires { object.tenant(); }) {
      if (object.has_tenant()) return CheckTenant(object, object.tenant());
      subject = "shared " + subject;
    }
    if (tenant_.empty() || std::is_same_v<Object, Vm>) return;
    reader_.AddError(object, absl::StrCat(subject,
                                          ": --tenant, the context or the credentials allow only "
                                          "the VMs and groups of tenant ",
                                          tenant_));
  }

  void CheckTenant(const Message& object, const std::string& tenant) {
    if (tenant_.empty() || tenant == tenant_) return CheckName(object, "tenant", tenant);
    reader_.AddError(object,
                     absl::StrCat("tenant: ", tenant,
                                  " contradicts the tenant of --tenant or the context, ", tenant_));
  }

  void CheckMemoryUnit(const Message& object, absl::string_view key, const auto& size) {
    const std::string& memory = size.memory();
    if (!size.has_vcpu() || memory.empty() || !absl::ascii_isdigit(memory.back())) return;
    if (traces::ParseBytes(memory, traces::kGib) > traces::MaxUsualMemory(size.vcpu()))
      reader_.AddError(
          object, absl::StrCat(key, ": ", memory, " is implausible as GiB; state the unit, e.g. ",
                               memory, "MiB"));
  }

  void CheckSettings(const v1::ClusterSettings& settings) {
    CheckScope("settings", settings);
    auto all = scheduler::LifecycleTable().settings();
    CHECK(all.MergeFromString(settings.SerializeAsString()));  // they have the same fields
    for (const std::string& problem : scheduler::FindInvalidSettings(all))
      reader_.AddError(settings, problem);
  }

  // The scheduler's validation stops at its first error, `first`. To find the others, this gives
  // it each key that is independent of the rest in an otherwise valid object.
  template <class Object>
  void ValidateKeys(const Object& object, std::initializer_list<const char*> keys,
                    absl::Status first) {
    Object rest = object;
    for (const char* const key : keys) {
      Object single;
      single.set_name("valid");
      single.set_vcpu(1);
      single.set_memory("1024TiB");  // enough for any huge pages
      Object::GetReflection()->SwapFields(&single, &rest,
                                          {Object::descriptor()->FindFieldByName(key)});
      const auto converted = ToApi(single);
      const absl::Status valid = converted.ok() ? Validate(*converted) : absl::OkStatus();
      if (valid.ok()) continue;
      if (valid == first) first = absl::OkStatus();
      const absl::string_view problem = valid.message();
      const bool has_key = problem.substr(0, problem.find_first_of(":.[")) == key;
      reader_.AddError(object, has_key ? std::string(problem) : absl::StrCat(key, ": ", problem));
    }
    Report(object, first);
  }

  void Check(const Node& stated) {
    const absl::StatusOr<v1::Node> node = ToApi(stated);
    const bool has_cells = stated.has_numa_cells() || !stated.cells().empty();
    const bool relies_on_agent = !stated.has_vcpu() || !stated.has_memory() ||
                                 (!has_cells && !stated.cell_resources().empty()) ||
                                 (!stated.has_disk() && stated.reserved().has_disk());
    const bool is_whole = CheckConversion(stated, node.status()) && !relies_on_agent;
    const absl::Status valid = is_whole ? Validate(*node) : absl::OkStatus();
    if (!is_whole || !valid.ok())
      ValidateKeys(stated, {"labels", "taints", "reserved_for", "gpus", "resources"}, valid);
  }

  void Check(const Vm& stated) {
    if (stated.has_node()) CheckName(stated, "node", stated.node());
    const absl::StatusOr<v1::Vm> vm = ToApi(stated);
    const bool is_whole = CheckConversion(stated, vm.status());
    const absl::Status valid = is_whole ? Validate(*vm) : absl::OkStatus();
    if (!is_whole || !valid.ok())
      ValidateKeys(stated,
                   {"labels", "require", "prefer", "tolerate", "groups", "resources", "policy",
                    "pools", "template"},
                   valid);
  }

  void Check(const Tenant& stated) {
    const absl::StatusOr<v1::TenantAmounts> quota = ToApi(stated.quota());
    if (CheckConversion(stated, quota.status()))
      Report(stated, scheduler::ValidateQuota("quota", ToQuota(*quota)));
  }

  void Check(const Group& stated) {
    const absl::StatusOr<v1::Group> group = ToApi(stated);
    if (CheckConversion(stated, group.status()))
      Report(stated, scheduler::ValidateRules("rules", ToRules(group->rules())));
  }

  void Check(const Pool& stated) {
    const absl::StatusOr<v1::Pool> pool = ToApi(stated);
    if (!CheckConversion(stated, pool.status())) return;
    scheduler::PoolSpec spec = {.name = stated.name(),
                                .selector = ToExpressions(pool->selector()),
                                .overcommit = pool->overcommit()};
    if (pool->has_capacity()) spec.capacity = pool->capacity();
    Report(stated, scheduler::ValidatePool(spec));
  }

  ManifestReader& reader_;
  const std::string& tenant_;
};

}  // namespace

void CheckManifest(ManifestReader& reader, const std::string& tenant) {
  ManifestChecker(reader, tenant).Run();
}

}  // namespace blixard::rpc::manifest
