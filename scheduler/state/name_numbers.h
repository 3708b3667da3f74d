// Numbers for the few names of a kind, as models of devices: small enough for the bits of a mask.
#ifndef BLIXARD_SCHEDULER_STATE_NAME_NUMBERS_H_
#define BLIXARD_SCHEDULER_STATE_NAME_NUMBERS_H_

#include <array>
#include <cstdint>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "scheduler/state/pooled_name.h"

namespace blixard::scheduler {

// A number is given again once nobody uses its name. Copyable. Not thread-safe.
class NameNumbers {
 public:
  static constexpr uint32_t kMax = 64;
  static constexpr uint32_t kNone = kMax;

  uint32_t Find(absl::string_view name) const;  // kNone: nobody uses it
  absl::string_view name(uint32_t number) const { return names_[number].view(); }

  // Gives the name a number unless it has one. kResourceExhausted, naming `kind`, when none is
  // left.
  absl::Status Learn(absl::string_view kind, absl::string_view name);
  void Use(uint32_t number) { ++uses_[number]; }
  void Release(uint32_t number) { --uses_[number]; }
  // What was learnt and is not used goes.
  void DropUnused();

 private:
  std::array<PooledName, kMax> names_;
  std::array<uint32_t, kMax> uses_{};
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_STATE_NAME_NUMBERS_H_
