#include "rpc/cli/label_words.h"

#include <cstdint>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace blixard::rpc {
namespace {

absl::Status Want(absl::string_view what, absl::string_view got) {
  return absl::InvalidArgumentError(absl::StrCat("want ", what, ", got \"", got, "\""));
}

v1::LabelExpression Make(absl::string_view key, v1::LabelExpression::Operator op) {
  v1::LabelExpression expression;
  expression.set_key(std::string(absl::StripAsciiWhitespace(key)));
  expression.set_op(op);
  return expression;
}

// "in (A,B)" or "notin (A,B)" behind the key.
absl::StatusOr<v1::LabelExpression> ParseSet(absl::string_view key, absl::string_view rest,
                                             absl::string_view text) {
  const bool is_in = absl::ConsumePrefix(&rest, "in ") || absl::ConsumePrefix(&rest, "in(");
  if (!is_in && !absl::ConsumePrefix(&rest, "notin ") && !absl::ConsumePrefix(&rest, "notin(")) {
    return Want(kExpressionHelp, text);
  }
  rest = absl::StripAsciiWhitespace(rest);
  absl::ConsumePrefix(&rest, "(");
  if (!absl::ConsumeSuffix(&rest, ")")) return Want(kExpressionHelp, text);
  v1::LabelExpression expression =
      Make(key, is_in ? v1::LabelExpression::IN : v1::LabelExpression::NOT_IN);
  for (const absl::string_view value : absl::StrSplit(rest, ',')) {
    expression.add_values(std::string(absl::StripAsciiWhitespace(value)));
  }
  return expression;
}

}  // namespace

absl::StatusOr<v1::LabelExpression> ParseExpression(absl::string_view given) {
  const absl::string_view text = absl::StripAsciiWhitespace(given);
  const size_t end = text.find_first_of("=!<> ");
  if (text.empty()) return Want(kExpressionHelp, given);
  if (end == absl::string_view::npos) return Make(text, v1::LabelExpression::EXISTS);
  const absl::string_view key = text.substr(0, end);
  absl::string_view rest = text.substr(end);
  if (end == 0) {
    if (!absl::ConsumePrefix(&rest, "!") ||
        rest.find_first_of("=!<> ") != absl::string_view::npos || rest.empty()) {
      return Want(kExpressionHelp, given);
    }
    return Make(rest, v1::LabelExpression::DOES_NOT_EXIST);
  }
  struct Sign {
    absl::string_view text;
    v1::LabelExpression::Operator op;
  };
  for (const Sign& sign : {Sign{.text = "!=", .op = v1::LabelExpression::NOT_IN},
                           Sign{.text = "==", .op = v1::LabelExpression::IN},
                           Sign{.text = "=", .op = v1::LabelExpression::IN},
                           Sign{.text = ">", .op = v1::LabelExpression::GREATER},
                           Sign{.text = "<", .op = v1::LabelExpression::LESS}}) {
    if (!absl::ConsumePrefix(&rest, sign.text)) continue;
    v1::LabelExpression expression = Make(key, sign.op);
    expression.add_values(std::string(rest));
    return expression;
  }
  return ParseSet(key, absl::StripLeadingAsciiWhitespace(rest), given);
}

absl::StatusOr<v1::Taint> ParseTaint(absl::string_view text) {
  v1::Taint taint;
  absl::string_view rest = text;
  taint.set_only_if_need_be(absl::ConsumeSuffix(&rest, ":PreferNoSchedule"));
  if (!taint.only_if_need_be()) absl::ConsumeSuffix(&rest, ":NoSchedule");
  const std::pair<std::string, std::string> parts = absl::StrSplit(rest, absl::MaxSplits('=', 1));
  if (parts.first.empty()) {
    return Want("KEY[=VALUE][:NoSchedule or :PreferNoSchedule]", text);
  }
  taint.set_key(parts.first);
  taint.set_value(parts.second);
  return taint;
}

absl::StatusOr<v1::Toleration> ParseToleration(absl::string_view text) {
  v1::Toleration toleration;
  if (text.empty()) return Want("KEY, KEY=VALUE or *", text);
  const std::pair<std::string, std::string> parts = absl::StrSplit(text, absl::MaxSplits('=', 1));
  if (text != "*") toleration.set_key(parts.first);
  toleration.set_any_value(text.find('=') == absl::string_view::npos);
  toleration.set_value(parts.second);
  return toleration;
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

absl::Status AddLabels(const std::vector<std::string>& words,
                       google::protobuf::Map<std::string, std::string>* labels) {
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

}  // namespace blixard::rpc
