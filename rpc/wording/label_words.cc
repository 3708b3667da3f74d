#include "rpc/wording/label_words.h"

#include <cstdint>
#include <map>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "scheduler/model/labels.h"

namespace blixard::rpc {
namespace {

using scheduler::LabelOperator;
using scheduler::TaintEffect;

// The API numbers the same operators from 0.
constexpr int kFirstOperator = static_cast<int>(LabelOperator::kIn);
static_assert(static_cast<int>(LabelOperator::kLess) - kFirstOperator == v1::LabelExpression::LESS);
static_assert(static_cast<int>(TaintEffect::kNoSchedule) == v1::Toleration::NO_SCHEDULE);
static_assert(static_cast<int>(TaintEffect::kPreferNoSchedule) ==
              v1::Toleration::PREFER_NO_SCHEDULE);

absl::Status Want(absl::string_view what, absl::string_view got) {
  return absl::InvalidArgumentError(absl::StrCat("want ", what, ", got \"", got, "\""));
}

void AppendTerm(const SelectorTerm& term, Repeated<v1::LabelExpression>* expressions) {
  for (const scheduler::LabelExpression& expression : term) {
    v1::LabelExpression& added = *expressions->Add();
    added.set_key(expression.key);
    added.set_op(static_cast<v1::LabelExpression::Operator>(static_cast<int>(expression.op) -
                                                            kFirstOperator));
    added.mutable_values()->Add(expression.values.begin(), expression.values.end());
  }
}

scheduler::LabelExpression FromMessage(const v1::LabelExpression& expression) {
  return {.key = expression.key(),
          .op = static_cast<LabelOperator>(expression.op() + kFirstOperator),
          .values = {expression.values().begin(), expression.values().end()}};
}

TaintEffect EffectOf(const v1::Taint& taint) {
  return taint.only_if_need_be() ? TaintEffect::kPreferNoSchedule : TaintEffect::kNoSchedule;
}

// Distributes "and" over "or": (a || b) and (c || d) is a,c || a,d || b,c || b,d.
Selector Intersect(const Selector& left, const Selector& right) {
  Selector product;
  for (const SelectorTerm& first : left) {
    for (const SelectorTerm& second : right) {
      SelectorTerm& both = product.emplace_back(first);
      both.insert(both.end(), second.begin(), second.end());
    }
  }
  return product;
}

absl::StatusOr<v1::Gpus> ParseGpus(absl::string_view text) {
  const std::pair<std::string, std::string> parts = absl::StrSplit(text, absl::MaxSplits(':', 1));
  uint32_t count = 1;
  if (parts.first.empty() || (!parts.second.empty() && !absl::SimpleAtoi(parts.second, &count))) {
    return Want("MODEL or MODEL:COUNT (e.g. T4:2)", text);
  }
  v1::Gpus gpus;
  gpus.set_model(parts.first);
  gpus.set_count(count);
  return gpus;
}

absl::StatusOr<v1::NamedAmount> ParseAmount(absl::string_view text) {
  const std::pair<std::string, std::string> parts = absl::StrSplit(text, absl::MaxSplits('=', 1));
  uint32_t number = 0;
  if (parts.first.empty() || !absl::SimpleAtoi(parts.second, &number)) {
    return Want("NAME=AMOUNT (e.g. ports=10)", text);
  }
  v1::NamedAmount amount;
  amount.set_name(parts.first);
  amount.set_amount(number);
  return amount;
}

absl::StatusOr<v1::NamedAmount> ParsePool(const std::string& text) {
  const auto amount = ParseAmount(text.find('=') == std::string::npos ? text + "=0" : text);
  return amount.ok() ? amount : Want("NAME or NAME=AMOUNT (e.g. oracle=2)", text);
}

absl::StatusOr<v1::CellResource> ParseCellResource(absl::string_view text) {
  const std::pair<std::string, std::string> parts = absl::StrSplit(text, absl::MaxSplits('=', 1));
  v1::CellResource resource;
  resource.set_name(parts.first);
  for (const absl::string_view word : absl::StrSplit(parts.second, ',')) {
    uint32_t amount = 0;
    if (parts.first.empty() || !absl::SimpleAtoi(word, &amount))
      return Want("a name and an amount for each cell (e.g. sriov=8,8)", text);
    resource.add_amounts(amount);
  }
  return resource;
}

template <class Parse, class Add>
absl::Status ParseEach(const std::vector<std::string>& words, const Parse& parse, const Add& add) {
  for (const std::string& word : words) {
    const auto parsed = parse(word);
    if (!parsed.ok()) return parsed.status();
    add(*parsed);
  }
  return absl::OkStatus();
}

absl::StatusOr<Selector> ParseWithHint(absl::string_view text) {
  absl::StatusOr<Selector> selector = ParseSelector(text);
  if (selector.ok()) return selector;
  return absl::InvalidArgumentError(
      absl::StrCat(selector.status().message(), "; want ", kExpressionHelp));
}

}  // namespace

absl::Status AddLabels(const std::vector<std::string>& words, LabelMap* labels) {
  for (const std::string& word : words) {
    const std::pair<std::string, std::string> parts = absl::StrSplit(word, absl::MaxSplits('=', 1));
    if (parts.first.empty() || word.find('=') == std::string::npos) {
      return Want("KEY=VALUE (e.g. zone=north)", word);
    }
    if (labels->contains(parts.first)) return Want("unique label keys", word);
    (*labels)[parts.first] = parts.second;
  }
  return absl::OkStatus();
}

absl::Status AddExpressions(const std::vector<std::string>& words,
                            Repeated<v1::LabelExpression>* expressions) {
  for (const std::string& word : words) {
    const absl::StatusOr<Selector> selector = ParseWithHint(word);
    if (!selector.ok()) return selector.status();
    if (selector->size() > 1)
      return absl::InvalidArgumentError("only --require accepts alternatives (||)");
    AppendTerm(selector->front(), expressions);
  }
  return absl::OkStatus();
}

absl::Status AddRequired(const std::vector<std::string>& words, v1::VmNeeds* needs) {
  Selector alternatives;
  for (const std::string& word : words) {
    const absl::StatusOr<Selector> selector = ParseWithHint(word);
    if (!selector.ok()) return selector.status();
    if (selector->size() == 1) {
      AppendTerm(selector->front(), needs->mutable_required());
      continue;
    }
    alternatives = alternatives.empty() ? *selector : Intersect(alternatives, *selector);
    if (alternatives.size() > kMaxSelectorTerms) {
      return absl::InvalidArgumentError(
          absl::StrCat("the selectors combine to ", alternatives.size(),
                       " alternatives; the limit is ", kMaxSelectorTerms));
    }
  }
  for (const SelectorTerm& term : alternatives) {
    AppendTerm(term, needs->add_alternatives()->mutable_expressions());
  }
  return absl::OkStatus();
}

absl::Status AddTaints(const std::vector<std::string>& words, Repeated<v1::Taint>* taints) {
  return ParseEach(words, ParseTaint, [&](const scheduler::Taint& taint) {
    v1::Taint& added = *taints->Add();
    added.set_key(taint.key);
    added.set_value(taint.value);
    added.set_only_if_need_be(taint.effect == TaintEffect::kPreferNoSchedule);
  });
}

absl::Status AddTolerations(const std::vector<std::string>& words,
                            Repeated<v1::Toleration>* tolerations) {
  return ParseEach(words, ParseToleration, [&](const TaintPattern& pattern) {
    v1::Toleration& added = *tolerations->Add();
    added.set_key(pattern.key);
    added.set_any_value(!pattern.value);
    added.set_value(pattern.value.value_or(""));
    if (pattern.effect) added.set_effect(static_cast<v1::Toleration::Effect>(*pattern.effect));
  });
}

absl::Status AddGpus(const std::vector<std::string>& words, Repeated<v1::Gpus>* gpus) {
  return ParseEach(words, ParseGpus, [&](const v1::Gpus& parsed) { *gpus->Add() = parsed; });
}

absl::Status AddAmounts(const std::vector<std::string>& words, Repeated<v1::NamedAmount>* amounts) {
  return ParseEach(words, ParseAmount,
                   [&](const v1::NamedAmount& parsed) { *amounts->Add() = parsed; });
}

absl::Status AddPools(const std::vector<std::string>& words, Repeated<v1::NamedAmount>* pools) {
  return ParseEach(words, ParsePool,
                   [&](const v1::NamedAmount& parsed) { *pools->Add() = parsed; });
}

absl::Status AddCellResources(const std::vector<std::string>& words,
                              Repeated<v1::CellResource>* resources) {
  return ParseEach(words, ParseCellResource,
                   [&](const v1::CellResource& parsed) { *resources->Add() = parsed; });
}

absl::Status OfFlag(absl::string_view flag, const absl::Status& status) {
  if (status.ok()) return status;
  return {status.code(), absl::StrCat(flag, ": ", status.message())};
}

bool Matches(const TaintPattern& pattern, const v1::Taint& taint) {
  return (pattern.key.empty() || pattern.key == taint.key()) &&
         (!pattern.value || pattern.value == taint.value()) &&
         (!pattern.effect || pattern.effect == EffectOf(taint));
}

std::vector<std::string> FormatLabels(const LabelMap& labels) {
  const std::map<std::string, std::string> sorted(labels.begin(), labels.end());
  std::vector<std::string> words;
  words.reserve(sorted.size());
  for (const auto& [key, value] : sorted) words.push_back(absl::StrCat(key, "=", value));
  return words;
}

std::string Format(const v1::LabelExpression& expression) {
  return FormatSelector({SelectorTerm{FromMessage(expression)}});
}

std::string Format(const Repeated<v1::LabelSelector>& alternatives) {
  Selector selector;
  for (const v1::LabelSelector& alternative : alternatives) {
    SelectorTerm& term = selector.emplace_back();
    for (const auto& expression : alternative.expressions())
      term.push_back(FromMessage(expression));
  }
  return FormatSelector(selector);
}

std::string Format(const v1::Taint& taint) {
  return FormatTaint({.key = taint.key(), .value = taint.value(), .effect = EffectOf(taint)});
}

std::string Format(const v1::Toleration& toleration) {
  TaintPattern pattern = {.key = toleration.key()};
  if (!toleration.any_value()) pattern.value = toleration.value();
  if (toleration.effect() != v1::Toleration::ANY_EFFECT) {
    pattern.effect = static_cast<TaintEffect>(toleration.effect());
  }
  return FormatToleration(pattern);
}

void SplitIntoCells(const v1::Resources& capacity, uint32_t count, v1::NodeTraits* traits) {
  for (uint32_t cell = 0; cell < count; ++cell) {
    // The first ones get the remainder.
    const auto share = [&](uint32_t all) { return all / count + (cell < all % count ? 1 : 0); };
    v1::NumaCell& added = *traits->add_cells();
    added.set_vcpu_milli(share(capacity.vcpu_milli()));
    added.set_memory_mib(share(capacity.memory_mib()));
  }
}

}  // namespace blixard::rpc
