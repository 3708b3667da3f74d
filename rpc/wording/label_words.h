// Converts labels, selectors, taints and amounts between command-line syntax and API messages.
// selector_syntax.h has the grammar. All errors are kInvalidArgument and quote the input.
#ifndef BLIXARD_RPC_WORDING_LABEL_WORDS_H_
#define BLIXARD_RPC_WORDING_LABEL_WORDS_H_

#include <google/protobuf/map.h>
#include <google/protobuf/repeated_field.h>

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "rpc/proto/placement.pb.h"
#include "rpc/selector/selector_syntax.h"

namespace blixard::rpc {

inline constexpr char kExpressionHelp[] =
    "KEY=VALUE, KEY!=VALUE, \"KEY in (A,B)\", \"KEY notin (A,B)\", KEY, !KEY, KEY>N or KEY<N; "
    "a comma means \"and\"";

template <class Element>
using Repeated = google::protobuf::RepeatedPtrField<Element>;
using LabelMap = google::protobuf::Map<std::string, std::string>;

// Each function parses the values of one repeatable flag and appends them to its last argument.

// KEY=VALUE, each key once.
absl::Status AddLabels(const std::vector<std::string>& words, LabelMap* labels);
// Selectors without alternatives.
absl::Status AddExpressions(const std::vector<std::string>& words,
                            Repeated<v1::LabelExpression>* expressions);
// Selectors that must all match. Sets `required` and `alternatives`.
absl::Status AddRequired(const std::vector<std::string>& words, v1::VmNeeds* needs);
absl::Status AddTaints(const std::vector<std::string>& words, Repeated<v1::Taint>* taints);
absl::Status AddTolerations(const std::vector<std::string>& words,
                            Repeated<v1::Toleration>* tolerations);
// MODEL[:COUNT].
absl::Status AddGpus(const std::vector<std::string>& words, Repeated<v1::Gpus>* gpus);
// NAME=AMOUNT.
absl::Status AddAmounts(const std::vector<std::string>& words, Repeated<v1::NamedAmount>* amounts);

// NAME[=AMOUNT].
absl::Status AddPools(const std::vector<std::string>& words, Repeated<v1::NamedAmount>* pools);
// NAME=AMOUNT,AMOUNT...
absl::Status AddCellResources(const std::vector<std::string>& words,
                              Repeated<v1::CellResource>* resources);

// Adds `count` NUMA cells that share `capacity` evenly.
void SplitIntoCells(const v1::Resources& capacity, uint32_t count, v1::NodeTraits* traits);

// Prefixes an error with the flag that caused it.
absl::Status OfFlag(absl::string_view flag, const absl::Status& status);

bool Matches(const TaintPattern& pattern, const v1::Taint& taint);

// The syntax that the functions above accept.
std::vector<std::string> FormatLabels(const LabelMap& labels);  // sorted by key
std::string Format(const v1::LabelExpression& expression);
std::string Format(const Repeated<v1::LabelSelector>& alternatives);
std::string Format(const v1::Taint& taint);
std::string Format(const v1::Toleration& toleration);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_WORDING_LABEL_WORDS_H_
