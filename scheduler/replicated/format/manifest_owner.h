// The manifest that owns a node or VM: NAME, or TENANT/NAME if it was applied for one tenant.
//
// It is encoded with the labels, under a reserved key, as version 0.3.0 has stored it. So older
// objects need no migration, versions cover it, and selectors match it. commands/ownership.h keeps
// label changes away from it.
#ifndef BLIXARD_SCHEDULER_REPLICATED_FORMAT_MANIFEST_OWNER_H_
#define BLIXARD_SCHEDULER_REPLICATED_FORMAT_MANIFEST_OWNER_H_

#include <cstddef>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "scheduler/model/labels.h"
#include "scheduler/model/names.h"

namespace blixard::scheduler {

inline constexpr char kOwnerLabel[] = "apply/manifest";

inline bool IsOwnerLabel(const Label& label) { return label.key == kOwnerLabel; }

// The tenant, or empty.
inline absl::string_view ScopeOfOwner(absl::string_view owner) {
  const size_t slash = owner.find('/');
  return owner.substr(0, slash == absl::string_view::npos ? 0 : slash);
}

// Empty is valid, and means no owner.
inline absl::Status ValidateOwner(absl::string_view owner) {
  if (owner.empty()) return absl::OkStatus();
  const absl::string_view scope = ScopeOfOwner(owner);
  if (IsValidName(scope)) owner.remove_prefix(scope.size() + 1);
  return ValidateName({.field = "manifest", .value = owner});
}

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_FORMAT_MANIFEST_OWNER_H_
