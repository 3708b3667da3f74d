// The command-line syntax of label selectors, taints and tolerations. It is Kubernetes' syntax,
// extended by alternatives and by quoted strings for values that Kubernetes does not allow:
//
//   selector    = term { "||" term }
//   term        = expression { "," expression }
//   expression  = [ "!" ] KEY | KEY ( "=" | "==" | "!=" ) VALUE | KEY ( "<" | ">" ) INTEGER
//               | KEY ( "in" | "notin" ) "(" VALUE { "," VALUE } ")"
//   taint       = KEY [ "=" VALUE ] [ ":" ( "NoSchedule" | "NoExecute" | "PreferNoSchedule" ) ]
//   toleration  = a taint, whose KEY [ "=" VALUE ] may be "*"
//
// Blanks may separate tokens. A VALUE may be empty, and needs quotes only if it looks like syntax.
// Within double quotes, \" and \\ stand for a
// quote and a backslash. Parsing takes linear time. Errors are kInvalidArgument and give the
// column.
#ifndef BLIXARD_RPC_SELECTOR_SELECTOR_SYNTAX_H_
#define BLIXARD_RPC_SELECTOR_SELECTOR_SYNTAX_H_

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "scheduler/model/labels.h"

namespace blixard::rpc {

inline constexpr size_t kMaxSelectorBytes = 16384;  // also of a taint or toleration
inline constexpr size_t kMaxSelectorTerms = 8;
inline constexpr size_t kMaxSelectorExpressions = 64;  // in all terms together

using SelectorTerm = std::vector<scheduler::LabelExpression>;  // all expressions must match
using Selector = std::vector<SelectorTerm>;                    // one term must match

// Matches taints. An empty key or an unset member matches anything.
struct TaintPattern {
  std::string key{};
  std::optional<std::string> value{};
  std::optional<scheduler::TaintEffect> effect{};

  friend bool operator==(const TaintPattern&, const TaintPattern&) = default;
};

absl::StatusOr<Selector> ParseSelector(absl::string_view text);
// NoExecute is read as NoSchedule, which is also the default: a taint never evicts a VM.
absl::StatusOr<scheduler::Taint> ParseTaint(absl::string_view text);
absl::StatusOr<TaintPattern> ParseToleration(absl::string_view text);

// The inverses of the parsers. Control characters are not escaped.
std::string FormatSelector(const Selector& selector);
std::string FormatTaint(const scheduler::Taint& taint);
std::string FormatToleration(const TaintPattern& toleration);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SELECTOR_SELECTOR_SYNTAX_H_
