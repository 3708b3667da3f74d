// Turns the names of other systems into valid Blixard names.
#ifndef BLIXARD_RPC_INVENTORY_PLAN_NAMES_H_
#define BLIXARD_RPC_INVENTORY_PLAN_NAMES_H_

#include <string>

#include "absl/strings/string_view.h"

namespace blixard::rpc::inventory {

// A valid name stays as it is. Otherwise Latin letters lose their accents, and each run of other
// characters becomes one "-". If that loses letters, or the result is empty or too long, a hash of
// `source` is appended. The result is always valid.
std::string DeriveName(absl::string_view source);

// The name that version 0.1.0 gave. May be empty.
std::string LegacyName(absl::string_view source);

// Appends "-" and eight hex digits that depend only on `seed`, shortening `name` if necessary.
std::string WithHash(absl::string_view name, absl::string_view seed);

// Like DeriveName, for the key of a label or taint and the name of a resource.
std::string DeriveKey(absl::string_view source);

// Shortens UTF-8 text to the length of a label value, at a character boundary.
std::string LabelValue(absl::string_view text);

}  // namespace blixard::rpc::inventory

#endif  // BLIXARD_RPC_INVENTORY_PLAN_NAMES_H_
