// Labels of nodes, and what a VM demands of them: expressions, taints and tolerations, in the words
// and with the meaning that Kubernetes gave them.
#ifndef BLIXARD_SCHEDULER_MODEL_LABELS_H_
#define BLIXARD_SCHEDULER_MODEL_LABELS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "memory_optimization/linking/abseil_guard.h"

namespace blixard::scheduler {

inline constexpr size_t kMaxLabelKeyBytes = 127;
inline constexpr size_t kMaxLabelValueBytes = 255;
inline constexpr size_t kMaxLabels = 64;  // of one VM; as many taints and tolerations
inline constexpr size_t kMaxNodeLabels = 255;

// Keys that people know. Any other works as well.
inline constexpr absl::string_view kZoneLabel = "zone";
inline constexpr absl::string_view kRackLabel = "rack";

struct Label {
  std::string key;    // 1 to 127 of A-Z a-z 0-9 . _ - /
  std::string value;  // any text of up to 255 bytes

  friend auto operator<=>(const Label&, const Label&) = default;
};

// A label whose text belongs to somebody else.
struct LabelView {
  absl::string_view key;
  absl::string_view value;
};

enum class LabelOperator : uint8_t {
  kIn = 1,            // the label has one of the values
  kNotIn = 2,         // it has none of them, or is not there
  kExists = 3,        // it is there
  kDoesNotExist = 4,  // it is not
  kGreater = 5,       // its value is a whole number above the one given
  kLess = 6,          // below it
};

struct LabelExpression {
  std::string key;
  LabelOperator op = LabelOperator::kIn;
  std::vector<std::string> values{};  // kIn, kNotIn: one or more; kGreater, kLess: one; else none

  friend auto operator<=>(const LabelExpression&, const LabelExpression&) = default;
};

enum class TaintEffect : uint8_t {
  kNoSchedule = 1,        // keeps away every VM that does not tolerate it
  kPreferNoSchedule = 2,  // such a VM goes there when nothing else fits
};

struct Taint {
  std::string key;
  std::string value{};
  TaintEffect effect = TaintEffect::kNoSchedule;

  friend auto operator<=>(const Taint&, const Taint&) = default;
};

struct Toleration {
  std::string key{};       // empty: every key
  bool any_value = false;  // else the taint's value must be this one
  std::string value{};
  std::optional<TaintEffect> effect{};  // nullopt: every effect

  friend auto operator<=>(const Toleration&, const Toleration&) = default;
};

// The value of `key`; null: there is no such label. `labels` are sorted by key.
const std::string* FindLabel(absl::Span<const Label> labels, absl::string_view key);

bool Matches(absl::Span<const Label> labels, const LabelExpression& expression);
namespace internal {
// `value` is that of the expression's key.
bool MatchesValue(std::optional<absl::string_view> value, const LabelExpression& expression);
}  // namespace internal

bool Tolerates(absl::Span<const Toleration> tolerations, const Taint& taint);

// Extended resources are named like label keys, e.g. "nvidia.com/gpu". Never allocates.
bool IsValidResourceName(absl::string_view name);
absl::Status ValidateResourceName(absl::string_view field, absl::string_view name);

// kInvalidArgument naming "<field>[i].key", expectation and value.
absl::Status ValidateLabels(absl::string_view field, absl::Span<const Label> labels);
absl::Status ValidateNodeLabels(absl::string_view field, absl::Span<const Label> labels);
absl::Status ValidateTaints(absl::string_view field, absl::Span<const Taint> taints);
absl::Status ValidateExpression(absl::string_view field, const LabelExpression& expression);
absl::Status ValidateTolerations(absl::string_view field, absl::Span<const Toleration> tolerations);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_MODEL_LABELS_H_
