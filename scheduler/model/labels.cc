#include "scheduler/model/labels.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace blixard::scheduler {
namespace {

bool IsKeyByte(char byte) {
  return absl::ascii_isalnum(static_cast<unsigned char>(byte)) || byte == '.' || byte == '_' ||
         byte == '-' || byte == '/';
}

bool IsKey(absl::string_view key) {
  return !key.empty() && key.size() <= kMaxLabelKeyBytes &&
         std::all_of(key.begin(), key.end(), IsKeyByte);
}

absl::Status InvalidKeyError(absl::string_view field, absl::string_view key) {
  return absl::InvalidArgumentError(absl::StrCat(
      field, ": want 1 to ", kMaxLabelKeyBytes, " characters of A-Z a-z 0-9 . _ - /, got \"",
      absl::CHexEscape(key.substr(0, kMaxLabelKeyBytes + 1)), "\""));
}

absl::Status CheckKey(absl::string_view field, absl::string_view key) {
  return IsKey(key) ? absl::OkStatus() : InvalidKeyError(absl::StrCat(field, ".key"), key);
}

absl::Status CheckValue(absl::string_view field, absl::string_view value) {
  if (value.size() <= kMaxLabelValueBytes) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat(field, ": want at most ", kMaxLabelValueBytes, " bytes, got ", value.size()));
}

absl::Status CheckEffect(TaintEffect effect) {
  if (effect == TaintEffect::kNoSchedule || effect == TaintEffect::kPreferNoSchedule) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(
      absl::StrCat(".effect: unknown value ", static_cast<int>(effect)));
}

absl::Status CheckCount(absl::string_view field, size_t count, size_t limit = kMaxLabels) {
  if (count <= limit) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(field, ": want at most ", limit, ", got ", count));
}

// Prefixes an error with "<field>[index]". Field paths are built only on failure, so that
// validating a valid request does not allocate.
absl::Status InElement(absl::string_view field, size_t index, const absl::Status& error) {
  return {error.code(), absl::StrCat(field, "[", index, "]", error.message())};
}

bool Compares(absl::string_view have, const LabelExpression& expression) {
  int64_t left = 0;
  int64_t right = 0;
  if (!absl::SimpleAtoi(have, &left) || !absl::SimpleAtoi(expression.values.front(), &right)) {
    return false;
  }
  return expression.op == LabelOperator::kGreater ? left > right : left < right;
}

absl::Status CheckNumberOfValues(absl::string_view field, const LabelExpression& expression) {
  const size_t count = expression.values.size();
  switch (expression.op) {
    case LabelOperator::kIn:
    case LabelOperator::kNotIn:
      if (count > 0 && count <= kMaxLabels) return absl::OkStatus();
      return absl::InvalidArgumentError(absl::StrCat(field, ".values: want 1 to ", kMaxLabels,
                                                     " values for the operators in and notin, got ",
                                                     count));
    case LabelOperator::kExists:
    case LabelOperator::kDoesNotExist:
      if (count == 0) return absl::OkStatus();
      return absl::InvalidArgumentError(
          absl::StrCat(field, ".values: want no values for an existence test, got ", count));
    case LabelOperator::kGreater:
    case LabelOperator::kLess:
      break;
    default:
      return absl::InvalidArgumentError(
          absl::StrCat(field, ".op: unknown value ", static_cast<int>(expression.op)));
  }
  int64_t number = 0;
  if (count == 1 && absl::SimpleAtoi(expression.values.front(), &number)) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      field, ".values: want one integer for the operators > and <, got ",
      count == 1 ? absl::StrCat("\"", absl::CHexEscape(expression.values.front()), "\"")
                 : absl::StrCat(count, " values")));
}

absl::Status CheckLabels(absl::string_view field, absl::Span<const Label> labels, size_t limit) {
  absl::Status status = CheckCount(field, labels.size(), limit);
  for (size_t i = 0; i < labels.size() && status.ok(); ++i) {
    status = CheckKey("", labels[i].key);
    status.Update(CheckValue(".value", labels[i].value));
    for (size_t before = 0; before < i && status.ok(); ++before) {
      if (labels[before].key != labels[i].key) continue;
      status =
          absl::InvalidArgumentError(absl::StrCat(".key: duplicate key \"", labels[i].key, "\""));
    }
    if (!status.ok()) return InElement(field, i, status);
  }
  return status;
}

}  // namespace

const std::string* FindLabel(absl::Span<const Label> labels, absl::string_view key) {
  const auto found = std::lower_bound(
      labels.begin(), labels.end(), key,
      [](const Label& label, absl::string_view wanted) { return label.key < wanted; });
  return found != labels.end() && found->key == key ? &found->value : nullptr;
}

bool Matches(absl::Span<const Label> labels, const LabelExpression& expression) {
  const std::string* value = FindLabel(labels, expression.key);
  return internal::MatchesValue(value ? std::optional<absl::string_view>(*value) : std::nullopt,
                                expression);
}

bool internal::MatchesValue(std::optional<absl::string_view> value,
                            const LabelExpression& expression) {
  const auto is_listed = [&] {
    return std::find(expression.values.begin(), expression.values.end(), *value) !=
           expression.values.end();
  };
  switch (expression.op) {
    case LabelOperator::kIn:
      return value.has_value() && is_listed();
    case LabelOperator::kNotIn:
      return !value.has_value() || !is_listed();
    case LabelOperator::kExists:
      return value.has_value();
    case LabelOperator::kDoesNotExist:
      return !value.has_value();
    case LabelOperator::kGreater:
    case LabelOperator::kLess:
      return value.has_value() && Compares(*value, expression);
  }
  return false;
}

bool Tolerates(absl::Span<const Toleration> tolerations, const Taint& taint) {
  return std::any_of(tolerations.begin(), tolerations.end(), [&](const Toleration& toleration) {
    return (toleration.key.empty() || toleration.key == taint.key) &&
           (toleration.any_value || toleration.value == taint.value) &&
           toleration.effect.value_or(taint.effect) == taint.effect;
  });
}

bool IsValidResourceName(absl::string_view name) { return IsKey(name); }

absl::Status ValidateResourceName(absl::string_view field, absl::string_view name) {
  return IsKey(name) ? absl::OkStatus() : InvalidKeyError(field, name);
}

absl::Status ValidateLabels(absl::string_view field, absl::Span<const Label> labels) {
  return CheckLabels(field, labels, kMaxLabels);
}

absl::Status ValidateNodeLabels(absl::string_view field, absl::Span<const Label> labels) {
  return CheckLabels(field, labels, kMaxNodeLabels);
}

absl::Status ValidateTaints(absl::string_view field, absl::Span<const Taint> taints) {
  absl::Status status = CheckCount(field, taints.size());
  for (size_t i = 0; i < taints.size() && status.ok(); ++i) {
    status = CheckKey("", taints[i].key);
    status.Update(CheckValue(".value", taints[i].value));
    status.Update(CheckEffect(taints[i].effect));
    if (!status.ok()) return InElement(field, i, status);
  }
  return status;
}

absl::Status ValidateExpression(absl::string_view field, const LabelExpression& expression) {
  absl::Status status = CheckKey(field, expression.key);
  status.Update(CheckNumberOfValues(field, expression));
  for (size_t i = 0; i < expression.values.size() && status.ok(); ++i) {
    status = CheckValue("", expression.values[i]);
    if (!status.ok()) return InElement(absl::StrCat(field, ".values"), i, status);
  }
  return status;
}

absl::Status ValidateTolerations(absl::string_view field,
                                 absl::Span<const Toleration> tolerations) {
  absl::Status status = CheckCount(field, tolerations.size());
  for (size_t i = 0; i < tolerations.size() && status.ok(); ++i) {
    const Toleration& toleration = tolerations[i];
    if (!toleration.key.empty()) status = CheckKey("", toleration.key);
    status.Update(CheckValue(".value", toleration.value));
    if (toleration.effect) status.Update(CheckEffect(*toleration.effect));
    if (toleration.any_value && !toleration.value.empty()) {
      status.Update(
          absl::InvalidArgumentError(absl::StrCat(".value: must be empty with any_value, got \"",
                                                  absl::CHexEscape(toleration.value), "\"")));
    }
    if (!status.ok()) return InElement(field, i, status);
  }
  return status;
}

}  // namespace blixard::scheduler
