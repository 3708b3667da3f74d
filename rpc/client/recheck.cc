#include "rpc/client/recheck.h"

#include <google/protobuf/util/message_differencer.h>

#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "rpc/client/operations_client.h"
#include "rpc/client/preconditions.h"
#include "rpc/status/error_status.h"

namespace blixard::rpc::internal {
namespace {

// With access control, a server denies a method that it does not know.
bool MayLackMethod(const absl::Status& status) {
  return absl::IsUnimplemented(status) || absl::IsPermissionDenied(status);
}

// Empty if the request has no such field.
std::string StringField(const google::protobuf::Message& request, const std::string& name) {
  const auto* const field = request.GetDescriptor()->FindFieldByName(name);
  return field == nullptr ? "" : request.GetReflection()->GetString(request, field);
}

// Reads one object, and compares it with a precondition.
class Rechecker {
 public:
  Rechecker(PlacementClient& client, const v1::Precondition& expected)
      : client_(client), operations_(client), expected_(expected) {}

  absl::Status CheckObjectOf(const google::protobuf::Message& request) {
    const std::string type(request.GetDescriptor()->name());
    const std::string tenant = StringField(request, "tenant");
    const std::string name = StringField(request, "name");
    if (const auto* set = dynamic_cast<const v1::SetDisruptionBudgetRequest*>(&request))
      return CheckBudget(set->budget());
    if (const auto* set = dynamic_cast<const v1::SetTenantLimitsRequest*>(&request))
      return CheckLimits(OrDefault(set->limits().tenant()));
    if (const auto* set = dynamic_cast<const v1::SetCpuFeaturesRequest*>(&request))
      return set->has_vm() ? CheckVm(tenant, set->vm()) : CheckNode(set->node());
    if (type == "PauseFencingRequest") return CheckNode(StringField(request, "node"));
    if (type == "UpdateSettingsRequest") return CheckSettings();
    if (type == "SetQuotaRequest" || type == "PatchTenantRequest")
      return CheckTenant(OrDefault(tenant));
    if (absl::EndsWith(type, "GroupRequest")) return CheckGroup(tenant, name);
    if (absl::EndsWith(type, "PoolRequest")) return CheckPool(name);
    return absl::EndsWith(type, "NodeRequest") ? CheckNode(name) : CheckVm(tenant, name);
  }

  absl::Status CheckNode(const std::string& name) {
    Name("node", name);
    v1::GetNodeRequest get;
    get.set_name(name);
    const auto found = client_.Ask(get);
    if (found.ok()) return Compare(found->node());
    if (!MayLackMethod(found.status())) return found.status();
    return Search(
        client_, v1::ListNodesRequest(), [](const auto& page) -> auto& { return page.nodes(); },
        [&](const v1::Node& node) { return node.name() == name; });
  }

  // Of the budget or limits that were read, if the cluster can check it. Otherwise 0.
  uint64_t policy_version() const { return policy_version_; }

 private:
  static std::string OrDefault(const std::string& tenant) {
    return tenant.empty() ? "default" : tenant;
  }

  void Name(const char* noun, const std::string& name) {
    subject_ = absl::StrCat(noun, " \"", name, "\"");
  }

  absl::Status CheckVm(const std::string& tenant, const std::string& name) {
    Name("VM", name);
    v1::GetVmRequest get;
    get.set_tenant(tenant);
    get.set_name(name);
    auto placed = client_.Ask(get);
    if (absl::IsNotFound(placed.status())) {
      v1::ListPendingVmsRequest list;
      list.set_tenant(tenant);
      list.set_name(name);
      const auto pending = operations_.Ask(list);
      if (!pending.ok() && !MayLackMethod(pending.status())) return pending.status();
      if (pending.ok() && !pending->vms().empty()) return Compare(pending->vms(0));
      placed = client_.Ask(get);  // it may have left the queue between the two reads
    }
    return placed.ok() ? Compare(placed->vm()) : placed.status();
  }

  // The last key before `key` in a listing that is ordered by keys, so that one item suffices.
  static std::string KeyBefore(std::string key) {
    if (!key.empty()) --key.back();
    return key + "~";
  }

  absl::Status CheckGroup(const std::string& tenant, const std::string& name) {
    Name("group", name);
    v1::ListGroupsRequest list;
    if (!tenant.empty()) list.set_tenant(tenant);
    list.set_after(KeyBefore(absl::StrCat(tenant, tenant.empty() ? "" : ":", name)));
    list.set_page_size(1);
    const auto page = client_.Ask(list);
    if (!page.ok()) return page.status();
    for (const v1::Group& group : page->groups()) {
      if (group.tenant() == tenant && group.name() == name) return Compare(group);
    }
    return OnAbsent();
  }

  absl::Status CheckTenant(const std::string& name) {
    Name("tenant", name);
    v1::GetTenantRequest get;
    get.set_tenant(name);
    const auto found = client_.Ask(get);
    if (found.ok()) return Compare(found->tenant());
    if (!MayLackMethod(found.status())) return found.status();
    v1::ListTenantsRequest list;
    list.set_after(KeyBefore(name));
    list.set_page_size(1);
    const auto page = client_.Ask(list);
    if (!page.ok()) return page.status();
    const bool is_listed = !page->tenants().empty() && page->tenants(0).name() == name;
    return Compare(is_listed ? page->tenants(0) : v1::Tenant());
  }

  absl::Status CheckPool(const std::string& name) {
    Name("pool", name);
    v1::ListPoolsRequest list;
    list.set_name(name);
    const auto found = operations_.Ask(list);
    if (found.ok() && !found->pools().empty()) return Compare(found->pools(0));
    return found.ok() || absl::IsNotFound(found.status()) ? OnAbsent() : found.status();
  }

  absl::Status CheckBudget(const v1::DisruptionBudget& named) {
    Name("the disruption budget of group", named.group());
    return SearchPolicies([](const auto& page) -> auto& { return page.budgets(); },
                          [&](const v1::DisruptionBudget& budget) {
                            return budget.tenant() == named.tenant() &&
                                   budget.group() == named.group();
                          });
  }

  absl::Status CheckLimits(const std::string& tenant) {
    Name("a limit of tenant", tenant);
    return SearchPolicies(
        [](const auto& page) -> auto& { return page.limits(); },
        [&](const v1::TenantLimits& limits) { return limits.tenant() == tenant; });
  }

  absl::Status CheckSettings() {
    subject_ = "a cluster setting";
    const auto settings = operations_.Ask(v1::GetSettingsRequest());
    return settings.ok() ? Compare(*settings) : settings.status();
  }

  absl::Status SearchPolicies(const auto& policies_of, const auto& is_named) {
    v1::ListPoliciesRequest list;
    list.set_with_versions(true);
    return Search(operations_, list, policies_of, [&](const auto& policy) {
      if (!is_named(policy)) return false;
      policy_version_ = policy.version();
      return true;
    });
  }

  absl::Status Search(auto& client, auto list, const auto& objects_of, const auto& is_named) const {
    do {
      const auto page = client.Ask(list);
      if (!page.ok()) return page.status();
      for (const auto& object : objects_of(*page)) {
        if (is_named(object)) return Compare(object);
      }
      list.set_page_token(page->next_page_token());
    } while (list.page_token() != 0);
    return OnAbsent();
  }

  absl::Status OnAbsent() const {
    return expected_.absent() ? absl::OkStatus() : absl::NotFoundError(subject_ + " not found");
  }

  absl::Status Compare(auto object) const {
    // The first read may have been served by an older replica than this one.
    if ((expected_.version() & kClientVersionBit) != 0) object.clear_version();
    if (IsMetBy(PreconditionOf(object))) return absl::OkStatus();
    return FromGrpcStatus(WithReason(
        {grpc::StatusCode::ABORTED,
         subject_ + " has changed or was replaced since that version was read; read it again and "
                    "retry"},
        "VERSION_MISMATCH"));
  }

  bool IsMetBy(const v1::Precondition& actual) const {
    using google::protobuf::util::MessageDifferencer;
    const auto holds = [](uint64_t wanted, uint64_t found) {
      return wanted == 0 || wanted == found;
    };
    return !expected_.absent() && holds(expected_.id(), actual.id()) &&
           holds(expected_.version(), actual.version()) &&
           holds(expected_.operation(), actual.operation()) &&
           (!expected_.has_options() ||
            MessageDifferencer::Equivalent(expected_.options(), actual.options())) &&
           (!expected_.has_guest_options() ||
            MessageDifferencer::Equivalent(expected_.guest_options(), actual.guest_options()));
  }

  PlacementClient& client_;
  OperationsClient operations_;
  const v1::Precondition& expected_;
  std::string subject_;
  uint64_t policy_version_ = 0;
};

absl::Status RecheckNodes(PlacementClient& client, auto& request, int nodes, const auto& name_at) {
  if (request.preconditions_size() != nodes) {
    return absl::InvalidArgumentError(
        absl::StrCat("preconditions: want 0 or ", nodes, ", got ", request.preconditions_size()));
  }
  for (int i = 0; i < nodes; ++i) {
    absl::Status held = Rechecker(client, request.preconditions(i)).CheckNode(name_at(i));
    if (!held.ok()) return held;
  }
  request.clear_preconditions();
  return absl::OkStatus();
}

}  // namespace

bool HasClientVersion(const google::protobuf::Message& request) {
  const auto* const field = request.GetDescriptor()->FindFieldByName("precondition");
  if (field == nullptr) return false;
  const auto& expected = request.GetReflection()->GetMessage(request, field);
  return (static_cast<const v1::Precondition&>(expected).version() & kClientVersionBit) != 0;
}

absl::StatusOr<bool> ChecksPreconditions(PlacementClient& client) {
  const auto response = client.Ask(v1::GetFeatureLevelRequest());
  if (MayLackMethod(response.status())) return false;
  if (!response.ok()) return response.status();
  const auto* const field = v1::DeleteVmRequest::descriptor()->FindFieldByName("precondition");
  return response->feature_level() >= field->options().GetExtension(v1::since_level);
}

absl::Status Recheck(PlacementClient& client, google::protobuf::Message& request) {
  if (auto* drain = dynamic_cast<v1::DrainNodesRequest*>(&request))
    return RecheckNodes(client, *drain, drain->names_size(),
                        [&](int i) { return drain->names(i); });
  if (auto* fence = dynamic_cast<v1::FenceNodesRequest*>(&request)) {
    return RecheckNodes(client, *fence, fence->nodes_size(),
                        [&](int i) { return fence->nodes(i).name(); });
  }
  const google::protobuf::Reflection& fields = *request.GetReflection();
  const auto* const field = request.GetDescriptor()->FindFieldByName("precondition");
  auto& expected = static_cast<v1::Precondition&>(*fields.MutableMessage(&request, field));
  Rechecker rechecker(client, expected);
  if (absl::Status held = rechecker.CheckObjectOf(request); !held.ok()) return held;
  if (rechecker.policy_version() != 0) {
    expected.set_version(rechecker.policy_version());
    return absl::OkStatus();
  }
  const auto* const if_version = request.GetDescriptor()->FindFieldByName("if_version");
  if (if_version != nullptr && fields.GetUInt64(request, if_version) == 0 &&
      (expected.version() & kClientVersionBit) == 0)
    fields.SetUInt64(&request, if_version, expected.version());
  fields.ClearField(&request, field);
  return absl::OkStatus();
}

}  // namespace blixard::rpc::internal
