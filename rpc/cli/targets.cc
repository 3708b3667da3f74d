#include "rpc/cli/targets.h"

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/listing_flags.h"
#include "rpc/cli/listings.h"
#include "rpc/cli/name_flag.h"
#include "rpc/cli/node/node_show.h"
#include "rpc/cli/patching.h"
#include "rpc/cli/text_output.h"
#include "rpc/cli/vm/vm_show.h"
#include "rpc/client/level_error.h"
#include "rpc/client/preconditions.h"
#include "rpc/client/vm_name.h"
#include "rpc/inventory/plan/usage.h"
#include "rpc/proto/output.pb.h"
#include "rpc/wording/object_text.h"

namespace blixard::rpc {
namespace {

struct TargetObject {
  std::string tenant{};
  std::string name{};
  v1::Precondition seen{};  // empty if it was not read
  bool is_pending = false;
};

void WarnOfOtherTenants(const std::map<std::string, size_t>& matches) {
  constexpr size_t kShownTenants = 10;
  std::vector<std::string> shown;
  for (const auto& [tenant, count] : matches) {
    if (shown.size() < kShownTenants) shown.push_back(absl::StrCat(tenant, " (", count, ")"));
  }
  if (matches.size() > kShownTenants)
    shown.push_back(absl::StrCat(matches.size() - kShownTenants, " more tenants"));
  PrintWarning(absl::StrCat("skipping the matching VMs of other tenants: ",
                            absl::StrJoin(shown, ", "), "; select those with --tenant"));
}

// Selects the objects of one command, and runs its step for them.
class TargetRunner {
 public:
  TargetRunner(CLI::App& command, CommandContext& context, const Targets& targets,
               std::function<absl::Status()> step)
      : command_(command), context_(context), targets_(targets), step_(std::move(step)) {
    const bool is_one = targets.use == Targets::Use::kOne;
    const std::string help = absl::StrCat(is_one ? "Name, " : "Names, each ", DescribeValidNames(),
                                          has_tenants() ? ", or TENANT/NAME" : "");
    CLI::Option* const names = is_one ? command.add_option("name", words_.emplace_back(), help)
                                      : command.add_option("name", words_, help);
    names->check(has_tenants() ? CheckQualifiedName : CheckName);
    if (!is_one && (targets.kind == ObjectKind::kNode || targets.kind == ObjectKind::kVm)) {
      AddSelector(command, selectors_,
                  has_tenants() ? "Instead of names, the tenant's placed VMs with these labels"
                                : "Instead of names, the nodes with these labels")
          ->excludes(names);
    } else {
      names->required();
    }
    if (targets.use != Targets::Use::kWrite) return;
    if (targets.kind == ObjectKind::kNode || targets.kind == ObjectKind::kVm)
      AddIdFlag(command, context);
    AddVersionFlag(command, context);
    if (command.get_option_no_throw("--dry-run") == nullptr)
      command.add_flag("--dry-run", only_lists_, "List the objects that this would change");
  }

  absl::Status Run() {
    absl::StatusOr<std::vector<TargetObject>> objects = selectors_.empty() ? ReadNames() : Select();
    if (!objects.ok()) return objects.status();
    if (only_lists_) return DryRun(*objects);
    // Deleting a placed VM can place a pending one, which is then no longer as it was read.
    if (Prompts()) std::ranges::stable_partition(*objects, &TargetObject::is_pending);
    for (TargetObject& object : *objects) object.seen.MergeFrom(context_.precondition);
    if (targets_.names != nullptr) {
      for (const TargetObject& object : *objects) targets_.preconditions->push_back(object.seen);
      *targets_.names = DisplayNames(*objects);
      return step_();
    }
    if (objects->size() == 1) return RunStep(objects->front());
    if (absl::Status confirmed = Confirm(*objects); !confirmed.ok()) return confirmed;
    return RunSteps(*objects);
  }

 private:
  bool has_tenants() const {
    return targets_.kind == ObjectKind::kVm || targets_.kind == ObjectKind::kGroup;
  }
  std::string tenant() const { return has_tenants() ? *targets_.tenant : ""; }
  const char* noun() const {
    return std::array{"node", "VM", "group", "pool"}[static_cast<size_t>(targets_.kind)];
  }
  std::string verb() const { return command_.get_parent()->get_name() + " " + command_.get_name(); }

  std::vector<std::string> DisplayNames(const std::vector<TargetObject>& objects) const {
    std::vector<std::string> names;
    names.reserve(objects.size());
    for (const TargetObject& object : objects) {
      const bool is_bare_vm = targets_.kind == ObjectKind::kVm && object.tenant.empty();
      names.push_back(is_bare_vm ? VmName("", object.name) : GroupName(object.tenant, object.name));
    }
    return names;
  }

  // A name overrides the context's tenant, but must agree with a flag.
  absl::StatusOr<TargetObject> Split(const std::string& word) const {
    const size_t slash = word.find('/');
    if (slash == std::string::npos) return TargetObject{tenant(), word};
    if (slash == 0 && targets_.kind == ObjectKind::kVm)
      return absl::InvalidArgumentError(word + " has an empty tenant; check for an unset variable");
    TargetObject object = {word.substr(0, slash), word.substr(slash + 1)};
    const bool has_flag =
        std::ranges::contains(command_.parse_order(), command_.get_option("--tenant"));
    if (!has_flag || object.tenant == tenant()) return object;
    return absl::InvalidArgumentError(absl::StrCat(word, " contradicts --tenant ", tenant()));
  }

  absl::StatusOr<std::vector<TargetObject>> ReadNames() const {
    if (words_.empty())
      return absl::InvalidArgumentError("name is required, or select by label with -l");
    std::vector<TargetObject> objects;
    std::set<std::pair<std::string, std::string>> seen;
    for (const std::string& word : words_) {
      absl::StatusOr<TargetObject> object = Split(word);
      if (!object.ok()) return object.status();
      const bool is_default = targets_.kind == ObjectKind::kVm && object->tenant.empty();
      if (seen.insert({is_default ? "default" : object->tenant, object->name}).second)
        objects.push_back(*std::move(object));
    }
    // A stray word, as in "--preemptible false", must not leave the command half done.
    if (only_lists_ ||
        (objects.size() > 1 && targets_.use == Targets::Use::kWrite && targets_.names == nullptr)) {
      for (TargetObject& object : objects) {
        const absl::Status found = Read(object);
        if (!found.ok())
          return absl::Status(found.code(), absl::StrCat(found.message(), "; nothing was changed"));
      }
    }
    return objects;
  }

  absl::Status Read(TargetObject& object) const {
    const auto note = [&](const auto& found, const auto& object_in) {
      if (found.ok()) object.seen = PreconditionOf(object_in(*found));
      return found.status();
    };
    if (targets_.kind == ObjectKind::kNode)
      return note(FindNode(context_, object.name), [](const auto& one) { return one.node(); });
    if (targets_.kind == ObjectKind::kPool)
      return note(ListAllPools(context_, object.name),
                  [](const auto& one) { return one.pools(0); });
    if (targets_.kind == ObjectKind::kGroup) {
      return note(FindGroup(context_, object.tenant, object.name),
                  [](const auto& one) { return one.groups(0); });
    }
    VmFlags flags;
    flags.tenant = object.tenant;
    flags.name = object.name;
    const auto found = FindVm(flags, context_);
    if (!found.ok()) return found.status();
    object.is_pending = found->vm().status().observed() == v1::VM_STATE_PENDING;
    // Without a prompt, names keep their order, in which an earlier step may place a pending VM.
    if (!object.is_pending || Prompts() || only_lists_) object.seen = PreconditionOf(found->vm());
    object.seen.set_id(found->vm().vm_id());
    return absl::OkStatus();
  }

  template <class Request>
  absl::StatusOr<PlacementClient::ResponseTo<Request>> ListMatches(Request request) const {
    request.set_page_size(kListPageSize);
    if (const CLI::Option* stale = command_.get_option_no_throw("--stale");
        stale != nullptr && *stale)
      request.set_consistency(v1::CONSISTENCY_STALE);
    const absl::Status valid = AddExpressions(selectors_, request.mutable_labels());
    if (!valid.ok()) return OfFlag("--selector", valid);
    return AskForAll(context_, request);
  }

  absl::StatusOr<std::vector<TargetObject>> SelectNodes() const {
    const auto all = ListMatches(v1::ListNodesRequest());
    if (!all.ok()) return all.status();
    std::vector<TargetObject> nodes;
    for (const v1::Node& node : all->nodes())
      nodes.push_back({.name = node.name(), .seen = PreconditionOf(node)});
    return nodes;
  }

  absl::StatusOr<std::vector<TargetObject>> SelectVms() const {
    v1::ListVmsRequest request;
    auto all = ListMatches(request);
    if (absl::IsPermissionDenied(all.status())) {  // a tenant sees only its own VMs
      request.set_tenant(tenant());
      all = ListMatches(request);
    }
    if (!all.ok()) return all.status();
    std::vector<TargetObject> vms;
    std::map<std::string, size_t> others;
    for (const v1::Vm& vm : all->vms()) {
      if (inventory::TenantOrDefault(vm.tenant()) == inventory::TenantOrDefault(tenant())) {
        vms.push_back({.tenant = tenant(), .name = vm.name(), .seen = PreconditionOf(vm)});
      } else {
        ++others[inventory::TenantOrDefault(vm.tenant())];
      }
    }
    if (!others.empty()) WarnOfOtherTenants(others);
    return vms;
  }

  absl::StatusOr<std::vector<TargetObject>> Select() const {
    auto objects = targets_.kind == ObjectKind::kNode ? SelectNodes() : SelectVms();
    if (!objects.ok() || !objects->empty()) return objects;
    const std::string scope =
        has_tenants() ? " of tenant " + inventory::TenantOrDefault(tenant()) : "";
    return absl::NotFoundError(
        absl::StrCat("no ", noun(), scope, " matches ", absl::StrJoin(selectors_, ",")));
  }

  absl::Status DryRun(const std::vector<TargetObject>& objects) {
    stated_ = context_.precondition;
    // The real command changes the other objects despite a refusal.
    absl::Status checked = objects.size() == 1 ? RunStep(objects.front()) : RunSteps(objects);
    if (!accepted_.empty()) checked.Update(PrintDryRun(context_, verb(), DisplayNames(accepted_)));
    return checked;
  }

  bool Prompts() const {
    return command_.get_option_no_throw("--yes") != nullptr && targets_.confirmation != nullptr &&
           targets_.confirmation->IsWanted() && !command_.get_option("--dry-run")->as<bool>();
  }

  absl::Status Confirm(const std::vector<TargetObject>& objects) const {
    if (!Prompts()) return absl::OkStatus();
    const std::string footer = command_.get_footer();  // its first paragraph has the risks
    const std::string risks =
        footer.starts_with("Example") ? "" : ". " + footer.substr(0, footer.find('\n'));
    absl::Status answer = targets_.confirmation->Ask(
        absl::StrCat(verb(), " will act on ", objects.size(), " ", noun(), "s of cluster ",
                     context_.cluster(), ": ", absl::StrJoin(DisplayNames(objects), ", "), risks));
    targets_.confirmation->yes = answer.ok();
    return answer;
  }

  absl::Status RunStep(const TargetObject& object) {
    context_.precondition = object.seen;
    *targets_.name = object.name;
    if (has_tenants()) *targets_.tenant = object.tenant;
    if (!only_lists_) return step_();
    absl::Status checked = CheckIfFlags(stated_, object.seen);
    if (checked.ok() && targets_.check) checked = targets_.check();
    if (checked.ok()) accepted_.push_back(object);
    return checked;
  }

  absl::Status RunSteps(const std::vector<TargetObject>& objects) {
    const std::vector<std::string> names = DisplayNames(objects);
    size_t failed = 0;
    for (size_t i = 0; i < objects.size(); ++i) {
      if (i > 0 && targets_.use == Targets::Use::kRead && !context_.json()) PrintLine("");
      const absl::Status status = RunStep(objects[i]);
      if (status.ok()) continue;
      const std::string message = absl::StrCat(noun(), " ", names[i], ": ", status.message());
      if (absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) ||
          absl::IsInvalidArgument(status))
        return {status.code(),
                absl::StrCat(message, "; ", objects.size() - i - 1, " more were not tried")};
      context_.Fail(WithMessage(status, message));
      ++failed;
    }
    if (failed == 0) return absl::OkStatus();
    return absl::FailedPreconditionError(absl::StrCat(failed, " of ", objects.size(), " failed"));
  }

  CLI::App& command_;
  CommandContext& context_;
  const Targets targets_;
  const std::function<absl::Status()> step_;
  std::vector<std::string> words_;
  std::vector<std::string> selectors_;
  bool only_lists_ = false;
  v1::Precondition stated_;             // by the flags of a dry run
  std::vector<TargetObject> accepted_;  // by the check of a dry run
};

}  // namespace

void WarnOfPartialDryRun(const std::string& verb) {
  PrintWarning(absl::StrCat("this dry run cannot predict whether the cluster accepts ", verb));
}

absl::Status PrintDryRun(const CommandContext& context, const std::string& verb,
                         const std::vector<std::string>& names) {
  WarnOfPartialDryRun(verb);
  v1::SelectedObjects selected;
  for (const std::string& name : names) selected.add_names(name);
  return PrintResponse<v1::SelectedObjects>(context, selected, [&](const auto&) {
    for (const std::string& name : names) PrintLine(absl::StrCat("dry run: ", verb, " ", name));
  });
}

void RunForEach(CLI::App& command, CommandContext& context, const Targets& targets,
                std::function<absl::Status()> step) {
  const auto runner = std::make_shared<TargetRunner>(command, context, targets, std::move(step));
  command.callback([runner, &context] {
    if (const absl::Status done = runner->Run(); !done.ok()) context.Fail(done);
  });
}

}  // namespace blixard::rpc
