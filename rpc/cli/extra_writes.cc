#include "rpc/cli/extra_writes.h"

#include <cstddef>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/types/span.h"
#include "rpc/cli/patching.h"
#include "rpc/client/level_error.h"
#include "rpc/client/preconditions.h"

namespace blixard::rpc {
namespace {

v1::Precondition IdentityIn(const v1::Precondition& seen) {
  v1::Precondition identity;
  identity.set_id(seen.id());
  identity.set_operation(seen.operation());
  return identity;
}

// `error` is that of the first write among `missing`, or of the patch.
absl::Status ExplainProgress(const absl::Status& error, bool has_changed,
                             absl::Span<const std::string> missing) {
  std::string progress = "nothing was changed";
  if (absl::IsUnavailable(error) || absl::IsDeadlineExceeded(error)) {
    progress = "the change may be incomplete, so repeat the command";
  } else if (has_changed) {
    progress = "the change is incomplete: applied all flags except " + absl::StrJoin(missing, ", ");
  }
  return WithMessage(error, absl::StrCat(error.message(), "; ", progress));
}

}  // namespace

std::string NameFlags(const google::protobuf::Message& fields) {
  std::vector<const google::protobuf::FieldDescriptor*> set;
  fields.GetReflection()->ListFields(fields, &set);
  return absl::StrJoin(set, ", ", [](std::string* text, const auto* field) {
    absl::StrAppend(text, "--", absl::StrReplaceAll(field->name(), {{"_", "-"}}));
  });
}

void ExtraWrites::BindTo(const v1::Node& node) {
  context_.Expect(IdentityIn(PreconditionOf(node)));
}

void ExtraWrites::BindTo(const v1::Vm& vm) {
  context_.Expect(IdentityIn(PreconditionOf(vm)));
  vm_.set_tenant(vm.tenant());
  vm_.set_name(vm.name());
}

absl::Status ExtraWrites::Check() const {
  // The version of a group or tenant is not that of its budget or limits.
  const v1::Precondition seen =
      std::exchange(context_.precondition, IdentityIn(context_.precondition));
  absl::Status status;
  for (const Write& write : writes_) {
    if (status.ok()) status = write(/*dry_run=*/true);
  }
  context_.precondition = seen;
  if (status.ok()) return status;
  return WithMessage(status, absl::StrCat(status.message(), "; nothing was changed"));
}

absl::Status ExtraWrites::SendAfter(const Patch& patch) const {
  if (patch && empty()) return patch();
  if (!patch && writes_.size() == 1) return writes_.front()(/*dry_run=*/false);
  if (absl::Status checked = Check(); !checked.ok()) return checked;
  // A patch has no dry run, so it goes first.
  if (const absl::Status sent = patch ? patch() : absl::OkStatus(); !sent.ok())
    return ExplainProgress(sent, /*has_changed=*/false, flags_);
  for (size_t i = 0; i < writes_.size(); ++i) {
    const bool has_changed = patch || i > 0;
    const absl::Status sent =
        has_changed ? SendFollowUp(writes_[i]) : writes_[i](/*dry_run=*/false);
    if (!sent.ok()) return ExplainProgress(sent, has_changed, absl::MakeSpan(flags_).subspan(i));
  }
  return absl::OkStatus();
}

absl::Status ExtraWrites::SendFollowUp(const Write& write) const {
  context_.precondition = IdentityIn(context_.precondition);
  absl::Status sent = write(/*dry_run=*/false);
  if (!absl::IsAborted(sent) || context_.precondition.operation() == 0) return sent;
  // An earlier write may have made the pending VM fit.
  v1::GetVmRequest vm = vm_;
  const absl::StatusOr<PlacementClient*> client = context_.ClientFor(vm);
  if (!client.ok()) return client.status();
  const auto placed = FindPlacedSince(**client, vm, context_.precondition.operation());
  if (!placed.ok()) return placed.status();
  context_.precondition = IdentityIn(PreconditionOf(*placed));
  return write(/*dry_run=*/false);
}

}  // namespace blixard::rpc
