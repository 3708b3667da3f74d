#include "rpc/cli/targets.h"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/listing_flags.h"
#include "rpc/cli/listings.h"
#include "rpc/cli/name_flag.h"
#include "rpc/cli/node_show.h"
#include "rpc/cli/text_output.h"
#include "rpc/cli/vm_show.h"
#include "rpc/client/level_error.h"
#include "rpc/proto/output.pb.h"

namespace blixard::rpc {
namespace {

struct ObjectName {
  std::string tenant;
  std::string name;

  friend auto operator<=>(const ObjectName&, const ObjectName&) = default;
};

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
    if (targets.use == Targets::Use::kWrite && command.get_option_no_throw("--dry-run") == nullptr)
      command.add_flag("--dry-run", only_lists_, "List the objects that this would change");
  }

  absl::Status Run() {
    const absl::StatusOr<std::vector<ObjectName>> objects =
        selectors_.empty() ? ReadNames() : Select();
    if (!objects.ok()) return objects.status();
    if (only_lists_) return PrintDryRun(*objects);
    if (targets_.names != nullptr) {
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

  static std::vector<std::string> DisplayNames(const std::vector<ObjectName>& objects) {
    std::vector<std::string> names;
    names.reserve(objects.size());
    for (const auto& [tenant, name] : objects)
      names.push_back(absl::StrCat(tenant, tenant.empty() ? "" : "/", name));
    return names;
  }

  // A name overrides the context's tenant, but must agree with a flag.
  absl::StatusOr<ObjectName> Split(const std::string& word) const {
    const size_t slash = word.find('/');
    if (slash == std::string::npos) return ObjectName{tenant(), word};
    ObjectName object = {word.substr(0, slash), word.substr(slash + 1)};
    const bool has_flag =
        std::ranges::count(command_.parse_order(), command_.get_option("--tenant")) > 0;
    if (!has_flag || object.tenant == tenant()) return object;
    return absl::InvalidArgumentError(absl::StrCat(word, " contradicts --tenant ", tenant()));
  }

  absl::StatusOr<std::vector<ObjectName>> ReadNames() const {
    if (words_.empty())
      return absl::InvalidArgumentError("name is required, or select by label with -l");
    std::vector<ObjectName> objects;
    std::set<ObjectName> seen;
    for (const std::string& word : words_) {
      absl::StatusOr<ObjectName> object = Split(word);
      if (!object.ok()) return object.status();
      const bool is_default = targets_.kind == ObjectKind::kVm && object->tenant.empty();
      if (seen.insert({is_default ? "default" : object->tenant, object->name}).second)
        objects.push_back(*std::move(object));
    }
    // A stray word, as in "--preemptible false", must not leave the command half done.
    if (only_lists_ ||
        (objects.size() > 1 && targets_.use == Targets::Use::kWrite && targets_.names == nullptr)) {
      for (const ObjectName& object : objects) {
        const absl::Status found = Find(object);
        if (!found.ok())
          return absl::Status(found.code(), absl::StrCat(found.message(), "; nothing was changed"));
      }
    }
    return objects;
  }

  absl::Status Find(const ObjectName& object) const {
    if (targets_.kind == ObjectKind::kNode) return FindNode(context_, object.name).status();
    if (targets_.kind == ObjectKind::kPool) return ListAllPools(context_, object.name).status();
    if (targets_.kind == ObjectKind::kGroup)
      return FindGroup(context_, object.tenant, object.name).status();
    VmFlags flags;
    flags.tenant = object.tenant;
    flags.name = object.name;
    return FindVm(flags, context_).status();
  }

  template <class Request>
  absl::StatusOr<std::vector<ObjectName>> Select(Request request, const auto& objects_of) const {
    request.set_page_size(kListPageSize);
    if (const CLI::Option* stale = command_.get_option_no_throw("--stale");
        stale != nullptr && *stale)
      request.set_consistency(v1::CONSISTENCY_STALE);
    const absl::Status valid = AddExpressions(selectors_, request.mutable_labels());
    if (!valid.ok()) return OfFlag("--selector", valid);
    const auto all = AskForAll(context_, request);
    if (!all.ok()) return all.status();
    std::vector<ObjectName> objects;
    for (const auto& object : objects_of(*all)) objects.push_back({tenant(), object.name()});
    if (!objects.empty()) return objects;
    const std::string scope =
        has_tenants() ? " of tenant " + (tenant().empty() ? "default" : tenant()) : "";
    return absl::NotFoundError(
        absl::StrCat("no ", noun(), scope, " matches ", absl::StrJoin(selectors_, ",")));
  }

  absl::StatusOr<std::vector<ObjectName>> Select() const {
    if (targets_.kind == ObjectKind::kNode)
      return Select(v1::ListNodesRequest(), [](const auto& all) -> auto& { return all.nodes(); });
    v1::ListVmsRequest request;
    request.set_tenant(tenant());
    return Select(request, [](const auto& all) -> auto& { return all.vms(); });
  }

  absl::Status PrintDryRun(const std::vector<ObjectName>& objects) const {
    v1::SelectedObjects selected;
    for (const std::string& name : DisplayNames(objects)) selected.add_names(name);
    return PrintResponse<v1::SelectedObjects>(context_, selected, [&](const auto& all) {
      for (const std::string& name : all.names())
        PrintLine(absl::StrCat("dry run: ", verb(), " ", name));
    });
  }

  absl::Status Confirm(const std::vector<ObjectName>& objects) const {
    const CLI::Option* const dry_run = command_.get_option_no_throw("--dry-run");
    if (command_.get_option_no_throw("--yes") == nullptr || !targets_.confirmation->IsWanted() ||
        dry_run->as<bool>())
      return absl::OkStatus();
    const std::string footer = command_.get_footer();  // its first paragraph has the risks
    const std::string risks =
        footer.starts_with("Example") ? "" : ". " + footer.substr(0, footer.find('\n'));
    absl::Status answer = targets_.confirmation->Ask(
        absl::StrCat(verb(), " will act on ", objects.size(), " ", noun(), "s of cluster ",
                     context_.cluster(), ": ", absl::StrJoin(DisplayNames(objects), ", "), risks));
    targets_.confirmation->yes = answer.ok();
    return answer;
  }

  absl::Status RunStep(const ObjectName& object) const {
    *targets_.name = object.name;
    if (has_tenants()) *targets_.tenant = object.tenant;
    return step_();
  }

  absl::Status RunSteps(const std::vector<ObjectName>& objects) const {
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
};

}  // namespace

void RunForEach(CLI::App& command, CommandContext& context, const Targets& targets,
                std::function<absl::Status()> step) {
  const auto runner = std::make_shared<TargetRunner>(command, context, targets, std::move(step));
  command.callback([runner, &context] {
    if (const absl::Status done = runner->Run(); !done.ok()) context.Fail(done);
  });
}

}  // namespace blixard::rpc
