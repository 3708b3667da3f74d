#include "rpc/selector/selector_syntax.h"

#include <algorithm>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "rpc/status/valid_text.h"

namespace blixard::rpc {
namespace {

using scheduler::LabelExpression;
using scheduler::LabelOperator;
using scheduler::TaintEffect;

// The characters of an unquoted key or value.
bool IsWordByte(char c) {
  const auto byte = static_cast<unsigned char>(c);
  return absl::ascii_isalnum(byte) || byte >= 0x80 || absl::StrContains("._-/+@", c);
}

// A colon ends a word only in a taint, where it introduces the effect.
bool IsLabelValueByte(char c) { return IsWordByte(c) || c == ':'; }

// Version 0.1.0 took any text as a value. That still works, unless the text looks like another
// tool's syntax or like several expressions, which would then silently match nothing.
bool IsPlainText(absl::string_view text) {
  constexpr size_t kNone = absl::string_view::npos;
  if (text.empty() || text.find_first_of("=~'(<>!") == 0 || text.find_first_of("*|\"") != kNone)
    return false;
  for (const char* const token : {"==", "!=", "&&", " in (", " notin (", " !"}) {
    if (absl::StrContains(text, token)) return false;
  }
  return std::ranges::none_of(text, absl::ascii_iscntrl) &&
         text.find_first_of("=<>", text.find_first_of(" ;")) == kNone;
}

// Also a misspelled effect, which must not become part of a value.
bool LooksLikeEffect(absl::string_view word) {
  word = absl::StripSuffix(absl::StripAsciiWhitespace(word), "-");
  const std::string lower = absl::AsciiStrToLower(word);
  return word.empty() || absl::StrContains(lower, "sched") || absl::StrContains(lower, "exec") ||
         (absl::ascii_isupper(word[0]) && std::ranges::all_of(word, absl::ascii_isalpha));
}

// Keeps the first error and then reports the end of the input, so that the grammar's functions need
// no error handling.
class Scanner {
 public:
  explicit Scanner(absl::string_view text) : text_(text), rest_(text) {
    if (text.size() > kMaxSelectorBytes) {
      Fail(absl::StrCat("want at most ", kMaxSelectorBytes, " bytes, got ", text.size()));
    } else if (ValidText(text) != text) {
      Fail("not valid UTF-8");
    }
  }

  bool At(absl::string_view token) {
    rest_ = absl::StripLeadingAsciiWhitespace(rest_);
    return absl::StartsWith(rest_, token);
  }

  bool Take(absl::string_view token) { return At(token) && absl::ConsumePrefix(&rest_, token); }

  bool TakeKeyword(absl::string_view word) {
    return At(word) && (rest_ == word || !IsWordByte(rest_[word.size()])) && Take(word);
  }

  // Returns a quoted string, or the longest run of `is_allowed` bytes, which may be empty.
  std::string TakeWord(bool (*is_allowed)(char) = IsWordByte) {
    if (Take("\"")) return TakeQuoted();
    std::string word(rest_.begin(), std::find_if_not(rest_.begin(), rest_.end(), is_allowed));
    rest_.remove_prefix(word.size());
    return word;
  }

  // Returns the text up to one of `ends` if it is plain, or else a word. An empty value needs
  // quotes, because "env!=$UNSET" would match nearly everything.
  std::string TakeValue(absl::string_view ends) {
    const bool is_quoted = At("\"");
    std::string value =
        TakePlainText(std::min(rest_.find_first_of(ends), rest_.find("||")), IsLabelValueByte);
    if (value.empty() && !is_quoted) Expected("a value (\"\" for an empty one)");
    return value;
  }

  std::string TakeTaintValue() {
    At("");
    size_t colon = rest_.find(':');
    while (colon != absl::string_view::npos &&
           !LooksLikeEffect(rest_.substr(colon + 1, rest_.find(':', colon + 1) - colon - 1)))
      colon = rest_.find(':', colon + 1);
    return TakePlainText(std::min(colon, rest_.find(',')), IsWordByte);
  }

  void Expected(absl::string_view what) {
    Fail(absl::StrCat("expected ", what, " at column ", text_.size() - rest_.size() + 1));
  }

  void Fail(absl::string_view problem) {
    if (error_.empty()) error_ = std::string(problem);
    rest_ = {};
  }

  // Applies the service's limits on keys and values.
  void Validate(const LabelExpression& expression) {
    const absl::Status valid = scheduler::ValidateExpression("", expression);
    if (!valid.ok()) Fail(absl::StripPrefix(valid.message(), "."));
  }

  template <class Result>
  absl::StatusOr<Result> Finish(absl::string_view kind, Result result) {
    constexpr size_t kShownBytes = 200;
    rest_ = absl::StripLeadingAsciiWhitespace(rest_);
    if (!rest_.empty()) {
      Fail(absl::StrCat("unexpected \"", rest_.substr(0, kShownBytes), "\" at column ",
                        text_.size() - rest_.size() + 1));
    }
    if (error_.empty()) return result;
    return absl::InvalidArgumentError(
        EscapeText(absl::StrCat("invalid ", kind, " \"", text_.substr(0, kShownBytes),
                                text_.size() > kShownBytes ? "..." : "", "\": ", error_)));
  }

 private:
  std::string TakePlainText(size_t end, bool (*is_word_byte)(char)) {
    const absl::string_view text = absl::StripTrailingAsciiWhitespace(rest_.substr(0, end));
    if (!IsPlainText(text)) return TakeWord(is_word_byte);
    rest_.remove_prefix(text.size());
    return std::string(text);
  }

  std::string TakeQuoted() {
    std::string word;
    while (!rest_.empty() && rest_[0] != '"') {
      if (absl::StartsWith(rest_, "\\\"") || absl::StartsWith(rest_, "\\\\"))
        rest_.remove_prefix(1);
      word += rest_[0];
      rest_.remove_prefix(1);
    }
    if (!Take("\"")) Expected("a closing quote");
    return word;
  }

  absl::string_view text_;
  absl::string_view rest_;
  std::string error_;
};

std::vector<std::string> ReadSet(Scanner& in) {
  if (!in.Take("(")) in.Expected("\"(\"");
  std::vector<std::string> values;
  do {
    values.push_back(in.TakeValue(",()"));
  } while (in.Take(","));
  if (!in.Take(")")) in.Expected("\",\" or \")\"");
  return values;
}

LabelExpression ReadExpression(Scanner& in) {
  constexpr std::pair<const char*, LabelOperator> kOperators[] = {{"!=", LabelOperator::kNotIn},
                                                                  {"==", LabelOperator::kIn},
                                                                  {"=", LabelOperator::kIn},
                                                                  {">", LabelOperator::kGreater},
                                                                  {"<", LabelOperator::kLess}};
  const bool is_negated = in.Take("!");
  const std::string key = in.TakeWord();
  if (key.empty()) in.Expected("a label key");
  if (is_negated) return {key, LabelOperator::kDoesNotExist};
  for (const auto& [token, op] : kOperators) {
    if (in.Take(token)) return {key, op, {in.TakeValue(",")}};
  }
  if (in.TakeKeyword("in")) return {key, LabelOperator::kIn, ReadSet(in)};
  if (in.TakeKeyword("notin")) return {key, LabelOperator::kNotIn, ReadSet(in)};
  return {key, LabelOperator::kExists};
}

// kubectl removes the taint "a" when given "a-", so that must not add a taint here.
std::string ReadTaintWord(Scanner& in, bool is_value = false) {
  const bool is_quoted = in.At("\"");
  std::string word = is_value ? in.TakeTaintValue() : in.TakeWord();
  if (!is_quoted && word.ends_with('-')) {
    in.Fail("a trailing \"-\" is not allowed; to remove a taint, use node set --remove-taint");
  }
  return word;
}

std::optional<TaintEffect> ReadEffect(Scanner& in) {
  if (!in.Take(":")) return std::nullopt;
  const std::string effect = ReadTaintWord(in);
  if (effect == "PreferNoSchedule") return TaintEffect::kPreferNoSchedule;
  if (effect != "NoSchedule" && effect != "NoExecute") {
    in.Fail("unknown effect; valid effects: NoSchedule, NoExecute, PreferNoSchedule");
  }
  return TaintEffect::kNoSchedule;
}

TaintPattern ReadTaint(Scanner& in) {
  TaintPattern taint = {.key = ReadTaintWord(in)};
  if (taint.key.empty()) in.Expected("a taint key");
  if (in.Take("=")) taint.value = ReadTaintWord(in, /*is_value=*/true);
  taint.effect = ReadEffect(in);
  in.Validate({taint.key, LabelOperator::kIn, {taint.value.value_or("")}});
  return taint;
}

std::string FormatWord(const std::string& word) {
  if (std::ranges::all_of(word, IsWordByte) && !word.ends_with('-')) return word;
  return absl::StrCat("\"", absl::StrReplaceAll(word, {{"\\", "\\\\"}, {"\"", "\\\""}}), "\"");
}

std::string FormatExpression(const LabelExpression& expression) {
  const std::string& key = expression.key;
  const std::string values =
      absl::StrJoin(expression.values, ",", [](std::string* out, const std::string& value) {
        *out += value.empty() ? "\"\"" : FormatWord(value);
      });
  const bool is_set = expression.values.size() != 1;
  switch (expression.op) {
    case LabelOperator::kIn:
      return is_set ? absl::StrCat(key, " in (", values, ")") : absl::StrCat(key, "=", values);
    case LabelOperator::kNotIn:
      return is_set ? absl::StrCat(key, " notin (", values, ")") : absl::StrCat(key, "!=", values);
    case LabelOperator::kGreater:
      return absl::StrCat(key, ">", values);
    case LabelOperator::kLess:
      return absl::StrCat(key, "<", values);
    case LabelOperator::kDoesNotExist:
      return absl::StrCat("!", key);
    case LabelOperator::kExists:
      break;
  }
  return key;
}

}  // namespace

absl::StatusOr<Selector> ParseSelector(absl::string_view text) {
  Scanner in(text);
  Selector selector;
  size_t expressions = 0;
  do {
    SelectorTerm& term = selector.emplace_back();
    if (selector.size() > kMaxSelectorTerms) {
      in.Fail(absl::StrCat("more than ", kMaxSelectorTerms, " alternatives"));
    }
    do {
      in.Validate(term.emplace_back(ReadExpression(in)));
      if (++expressions > kMaxSelectorExpressions) {
        in.Fail(absl::StrCat("more than ", kMaxSelectorExpressions, " expressions"));
      }
    } while (in.Take(","));
  } while (in.Take("||"));
  return in.Finish("selector", std::move(selector));
}

absl::StatusOr<scheduler::Taint> ParseTaint(absl::string_view text) {
  Scanner in(text);
  const TaintPattern taint = ReadTaint(in);
  return in.Finish("taint",
                   scheduler::Taint{.key = taint.key,
                                    .value = taint.value.value_or(""),
                                    .effect = taint.effect.value_or(TaintEffect::kNoSchedule)});
}

absl::StatusOr<TaintPattern> ParseToleration(absl::string_view text) {
  Scanner in(text);
  TaintPattern pattern = in.Take("*") ? TaintPattern{.effect = ReadEffect(in)} : ReadTaint(in);
  return in.Finish("toleration", std::move(pattern));
}

std::string FormatSelector(const Selector& selector) {
  return absl::StrJoin(selector, " || ", [](std::string* out, const SelectorTerm& term) {
    *out += absl::StrJoin(term, ",", [](std::string* text, const LabelExpression& expression) {
      *text += FormatExpression(expression);
    });
  });
}

std::string FormatTaint(const scheduler::Taint& taint) {
  TaintPattern pattern = {.key = taint.key, .effect = taint.effect};
  if (!taint.value.empty()) pattern.value = taint.value;
  return FormatToleration(pattern);
}

std::string FormatToleration(const TaintPattern& toleration) {
  std::string text = toleration.key.empty() ? "*" : FormatWord(toleration.key);
  if (toleration.value) absl::StrAppend(&text, "=", FormatWord(*toleration.value));
  if (!toleration.effect) return text;
  const bool is_soft = toleration.effect == TaintEffect::kPreferNoSchedule;
  return text + (is_soft ? ":PreferNoSchedule" : ":NoSchedule");
}

}  // namespace blixard::rpc
