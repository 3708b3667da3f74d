// What the parts of PlanApply share: recording changes, and the rules of ownership.
#ifndef BLIXARD_RPC_CLI_MANIFEST_PLAN_BUILDER_H_
#define BLIXARD_RPC_CLI_MANIFEST_PLAN_BUILDER_H_

#include <set>
#include <string>
#include <vector>

#include "rpc/cli/manifest/apply_plan.h"
#include "rpc/wording/label_words.h"

namespace blixard::rpc::manifest {

struct Differences {
  std::set<std::string> keys{};  // at the top level of the object
  std::vector<Detail::Field> fields{};

  bool HasAny(const std::set<std::string>& wanted) const;
};
Differences Compare(const google::protobuf::Message& live, const google::protobuf::Message& wanted);

Detail MakeDetail(const std::string& kind, const std::string& tenant, const std::string& name);
std::string OwnerOf(const LabelMap& labels);

struct PlanBuilder {
  // Makes `object` the subject of the following calls. `stated` is its part of the manifest, if
  // any.
  void Begin(Detail object, const google::protobuf::Message* stated);

  void Create(Phase phase, const google::protobuf::Message& object,
              std::vector<inventory::Request> requests);
  // Counts the object as unchanged if there are no differences.
  void Update(Phase phase, const Differences& differences, std::vector<inventory::Request> requests,
              inventory::Stage stage = inventory::Stage::kUpdate);
  void Delete(Phase phase, inventory::Request request);

  void Warn(const std::string& message) { plan.warnings.Add(message, SubjectOf(current)); }
  // Reports an error of the manifest, unless `status` is OK.
  void Check(const absl::Status& status);
  // See ApplyPlan::enablers.
  void MarkEnabler(const std::string& tenant = "") {
    plan.enablers.emplace(tenant, SubjectOf(current));
  }
  // These three concern the latest change of `phase`.
  void ExpectRefusal(Phase phase, const std::string& message);
  void NotePending(Phase phase, PendingVm vm);
  void Doubt(Phase phase, const std::string& reason);

  // Decides who owns an existing node or VM, and notes that in `wanted` and `differences`. Returns
  // whether its patch must set the field `manifest`.
  bool PlanOwner(const LabelMap& live_labels, LabelMap& wanted, Differences& differences);
  // For a safeguard that the file does not ask for. Warns if it stays.
  bool KeepsSafeguard(const std::string& key, const std::string& set_by,
                      const std::string& command);
  // For a safeguard that is as the file states it. If it has no author, as after an upgrade, plans
  // `request`, which sets it again.
  void AdoptSafeguard(const std::string& set_by, inventory::Request request);

  ManifestReader& files;
  const LiveObjects& live;
  const ApplyOptions& options;
  const std::string owner;  // tenants cannot see each other's names, so each has its own
  // Of safeguards. Manifests without a name share an owner, but not this. Empty: anonymous.
  const std::string author;
  ApplyPlan plan{};
  std::set<std::string> listed{};  // subjects
  Detail current{};
  const google::protobuf::Message* source = nullptr;
};

// Settings, nodes, tenants, groups and pools.
void PlanDefinitions(PlanBuilder& builder);
void PlanListedVms(PlanBuilder& builder);

}  // namespace blixard::rpc::manifest

#endif  // BLIXARD_RPC_CLI_MANIFEST_PLAN_BUILDER_H_
