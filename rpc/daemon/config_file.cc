#include "rpc/daemon/config_file.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <map>
#include <sstream>
#include <system_error>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "rpc/net/watched_file.h"

namespace blixard::rpc {
namespace {

// "name = value" on one line, whatever number of lines it took.
struct Statement {
  size_t line = 0;  // where it begins, from 1
  std::string text;
};

// Without remark and blanks; what a remark is is CLI11's rule.
std::string Content(absl::string_view line) {
  line = absl::StripAsciiWhitespace(line.substr(0, line.find('#')));
  return absl::StartsWith(line, ";") ? "" : std::string(line);
}

// CLI11 would cut the value there, and take the rest of the line for a remark.
bool HasRemarkInQuotes(absl::string_view line) {
  if (Content(line).empty()) return false;
  char quote = 0;  // the open one
  for (const char c : line) {
    if (c == '#') return quote != 0;
    if (c == quote) {
      quote = 0;
    } else if (quote == 0 && (c == '"' || c == '\'')) {
      quote = c;
    }
  }
  return false;
}

bool IsOpenList(absl::string_view text) {
  const size_t equals = text.find('=');
  if (equals == absl::string_view::npos) return false;
  return absl::StartsWith(absl::StripAsciiWhitespace(text.substr(equals + 1)), "[") &&
         !absl::EndsWith(text, "]");
}

absl::StatusOr<std::vector<Statement>> ReadStatements(const std::string& path) {
  const absl::StatusOr<std::string> file = ReadSmallFile(path);
  if (!file.ok()) return file.status();
  std::vector<Statement> statements;
  size_t number = 0;
  for (const absl::string_view line : absl::StrSplit(*file, '\n')) {
    ++number;
    if (HasRemarkInQuotes(line)) {
      return absl::InvalidArgumentError(
          absl::StrCat(path, ":", number, ": # is not allowed inside quotes: ", line));
    }
    const bool goes_on = !statements.empty() && IsOpenList(statements.back().text);
    if (!goes_on) {
      if (std::string text = Content(line); !text.empty()) statements.push_back({number, text});
    } else {
      absl::StrAppend(&statements.back().text, Content(line));
    }
  }
  if (!statements.empty() && IsOpenList(statements.back().text)) {
    return absl::InvalidArgumentError(
        absl::StrCat(path, ":", statements.back().line, ": unterminated list: missing ]"));
  }
  return statements;
}

// What a line says, by CLI11's rules: nothing or one item.
std::vector<CLI::ConfigItem> Parse(const Statement& statement) {
  std::istringstream text(statement.text);
  return CLI::ConfigTOML().from_config(text);
}

// Returns what CLI11 would take literally, although its author meant something else, or "".
absl::string_view FindMistake(absl::string_view value) {
  for (const char* const curly : {"\u201c", "\u201d", "\u201e", "\u2018"}) {
    if (absl::StrContains(value, curly)) return "curly quotes; use straight ones";
  }
  const bool is_list = absl::ConsumePrefix(&value, "[") && absl::ConsumeSuffix(&value, "]");
  const size_t start = value.find_first_not_of(" \t\"'`");
  if (start != value.npos && (value[start] == '~' || value[start] == '$'))
    return "~ and variables are not expanded; write the value out";
  while (!(value = absl::StripLeadingAsciiWhitespace(value)).empty()) {
    const bool is_quoted = absl::StrContains("\"'`", value[0]);
    const size_t close = is_quoted ? value.find(value[0], 1) : 0;
    if (close == value.npos) return "the quote is not closed";
    const size_t comma = std::min(value.find(',', close), value.size());
    const absl::string_view item = absl::StripTrailingAsciiWhitespace(value.substr(0, comma));
    if (is_quoted && item.size() > close + 1)
      return is_list ? "a comma is missing" : "text after the closing quote";
    if (!is_quoted && (absl::StrContains(item, '"') || absl::EndsWith(item, "'")))
      return "a quote within the value";
    if (!is_quoted && (absl::EndsWith(item, ";") || absl::StrContains(item, " ;") ||
                       absl::StrContains(item, "; ")))
      return "\";\" after the value; comments start with #";
    value.remove_prefix(std::min(comma + 1, value.size()));
  }
  return "";
}

absl::Status CheckValue(const Statement& statement) {
  const size_t equals = statement.text.find('=');
  if (equals == std::string::npos) return absl::OkStatus();
  const absl::string_view mistake =
      FindMistake(absl::StripAsciiWhitespace(absl::string_view(statement.text).substr(equals + 1)));
  if (mistake.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(mistake, ": ", statement.text));
}

// Relative paths start at the working directory. An input file that is missing there is also looked
// for beside the config file.
void FindInputFile(const std::string& config, CLI::ConfigItem& item) {
  constexpr std::array kInputFiles = {"tls-ca",      "tls-cert",   "tls-crl", "tls-key",
                                      "tls-peer-ca", "token-file", "tokens"};
  if (item.inputs.size() != 1 || item.inputs[0].empty() ||
      std::ranges::count(kInputFiles, item.name) == 0)
    return;
  const std::filesystem::path beside = std::filesystem::path(config).parent_path() / item.inputs[0];
  std::error_code error;
  if (!std::filesystem::exists(item.inputs[0], error) && std::filesystem::exists(beside, error))
    item.inputs[0] = beside;
}

// Sets the option that a line names, unless the command line has.
absl::Status Set(const CLI::ConfigItem& item, const Statement& statement, CLI::App& command) {
  CLI::Option* const option = command.get_option_no_throw("--" + item.name);
  if (option == nullptr || !option->get_configurable() || !item.parents.empty()) {
    return absl::InvalidArgumentError(
        absl::StrCat("unknown setting or invalid syntax: ", statement.text,
                     "; use NAME = VALUE where NAME is a flag without its dashes"));
  }
  if (option->count() > 0) return absl::OkStatus();
  try {  // CLI11 reports by throwing
    const bool is_negation = option->check_fname(item.name) && item.inputs.size() == 1;
    option->add_result(is_negation ? std::vector{option->get_flag_value(item.name, item.inputs[0])}
                                   : item.inputs);
    option->run_callback();
  } catch (const CLI::Error& error) {
    return absl::InvalidArgumentError(error.what());
  }
  return absl::OkStatus();
}

// The settings of a file so far.
class Settings {
 public:
  // CLI11 would take the first value, or both for a list. A flag and its negation are one setting.
  absl::Status Note(const CLI::ConfigItem& item, const Statement& statement,
                    const CLI::App& command) {
    const CLI::Option* const option = command.get_option_no_throw("--" + item.fullname());
    Seen now{.line = statement.line, .values = absl::StrJoin(item.inputs, ",")};
    const auto [before, fresh] = seen_.emplace(option, now);
    if (fresh || option == nullptr) return absl::OkStatus();
    return absl::InvalidArgumentError(absl::StrCat(item.fullname(), ": set to ", now.values,
                                                   ", but already set to ", before->second.values,
                                                   " in line ", before->second.line));
  }

 private:
  struct Seen {
    size_t line = 0;
    std::string values;
  };
  std::map<const CLI::Option*, Seen> seen_;
};

}  // namespace

absl::Status ReadConfigFile(const std::string& path, CLI::App& command) {
  const absl::StatusOr<std::vector<Statement>> statements = ReadStatements(path);
  if (!statements.ok()) return statements.status();
  Settings settings;
  for (const Statement& statement : *statements) {
    for (CLI::ConfigItem& item : Parse(statement)) {
      FindInputFile(path, item);
      absl::Status done = CheckValue(statement);
      done.Update(settings.Note(item, statement, command));
      if (done.ok()) done = Set(item, statement, command);
      if (!done.ok()) {
        return absl::InvalidArgumentError(
            absl::StrCat(path, ":", statement.line, ": ", done.message()));
      }
    }
  }
  return absl::OkStatus();
}

}  // namespace blixard::rpc
