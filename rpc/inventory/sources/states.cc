#include "rpc/inventory/sources/states.h"

#include <algorithm>
#include <initializer_list>

#include "rpc/inventory/readers/record.h"

namespace blixard::rpc::inventory {
namespace {

bool IsAnyOf(absl::string_view text, std::initializer_list<absl::string_view> words) {
  return std::ranges::any_of(words, [&](absl::string_view word) { return SameKey(text, word); });
}

std::optional<ItemState> ParseNodeState(absl::string_view text) {
  if (IsAnyOf(text, {"up", "online", "ready", "enabled", "connected", "active", "running", "on",
                     "poweredOn", "ok", "available"}))
    return ItemState::kRunning;
  if (IsAnyOf(text, {"down", "offline", "NotReady", "disabled", "disconnected", "notResponding",
                     "maintenance", "inMaintenance", "cordoned", "draining", "standby", "off",
                     "poweredOff", "stopped", "inactive", "fence", "gone", "unknown"}))
    return ItemState::kStopped;
  return std::nullopt;
}

// A paused VM keeps its memory, so it counts as running. A suspended one has been written to disk.
std::optional<ItemState> ParseVmState(absl::string_view text) {
  if (IsAnyOf(text, {"running",       "poweredOn",     "active",   "on",        "up",
                     "online",        "started",       "paused",   "migrating", "stopping",
                     "reboot",        "hard_reboot",   "rebuild",  "rescue",    "resize",
                     "verify_resize", "revert_resize", "password", "prelaunch", "io-error"}))
    return ItemState::kRunning;
  if (IsAnyOf(text, {"stopped", "poweredOff", "shutoff", "shutdown", "off", "down", "offline",
                     "inactive", "halted", "suspended", "hibernated", "shelved",
                     "shelved_offloaded", "succeeded", "failed", "error", "crashed"}))
    return ItemState::kStopped;
  if (IsAnyOf(text, {"pending", "scheduling", "scheduled", "starting", "provisioning", "build",
                     "building", "WaitingForSync"}))
    return ItemState::kPending;
  if (IsAnyOf(text, {"deleted", "soft_deleted"})) return ItemState::kDeleted;
  if (SameKey(text, "template")) return ItemState::kTemplate;
  return std::nullopt;
}

}  // namespace

std::optional<ItemState> ParseState(absl::string_view text, ItemKind kind) {
  return kind == ItemKind::kNode ? ParseNodeState(text) : ParseVmState(text);
}

std::optional<bool> ParseBool(absl::string_view text) {
  if (IsAnyOf(text, {"", "false", "0", "0.0", "no", "n", "falsch", "faux", "falso", "onwaar"}))
    return false;
  if (IsAnyOf(text, {"true", "1", "1.0", "yes", "y", "wahr", "vrai", "verdadero", "verdadeiro",
                     "vero", "waar"}))
    return true;
  return std::nullopt;
}

}  // namespace blixard::rpc::inventory
