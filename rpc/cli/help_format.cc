#include "rpc/cli/help_format.h"

#include <cstddef>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"

namespace blixard::rpc {
namespace {

constexpr size_t kLineWidth = 100;
constexpr size_t kDescriptionColumn = 30;

// Wraps `text`, which starts at column `indent`, and indents continuation lines to that column.
std::string Wrap(absl::string_view text, size_t indent) {
  std::string wrapped;
  size_t column = indent;
  for (const absl::string_view word : absl::StrSplit(text, ' ', absl::SkipEmpty())) {
    if (!wrapped.empty()) {
      const bool fits = column + 1 + word.size() <= kLineWidth;
      wrapped += fits ? " " : "\n" + std::string(indent, ' ');
      column = fits ? column + 1 : indent;
    }
    absl::StrAppend(&wrapped, word);
    column += word.size();
  }
  return wrapped + "\n";
}

// Pads `label` to the description column, which is on the next line if the label is too long.
std::string FirstColumn(const std::string& label) {
  const std::string text = "  " + label;
  if (text.size() + 2 > kDescriptionColumn)
    return text + "\n" + std::string(kDescriptionColumn, ' ');
  return text + std::string(kDescriptionColumn - text.size(), ' ');
}

// Rewords the description of a CLI11 validator: "{a,b}" or "INT in [1 - 8]".
std::string AllowedValues(absl::string_view validator) {
  const size_t start = validator.find_first_of("{[");
  if (start == absl::string_view::npos) return std::string(validator);
  return absl::StrReplaceAll(
      validator.substr(start),
      {{"{", "One of: "}, {",", ", "}, {"}", ""}, {"[", "Range: "}, {" - ", " to "}, {"]", ""}});
}

std::string Describe(const CLI::Option& option, absl::string_view validator) {
  std::vector<std::string> parts = {option.get_description()};
  if (!validator.empty()) parts.push_back(AllowedValues(validator));
  if (option.get_required()) {
    parts.emplace_back("Required");
  } else if (option.get_items_expected_max() > 0 && !option.get_default_str().empty()) {
    parts.push_back("Default: " + option.get_default_str());
  }
  if (!option.get_envname().empty()) parts.push_back("Environment: " + option.get_envname());
  std::set<std::string> conflicts;  // CLI11 orders them by address
  for (const CLI::Option* other : option.get_excludes()) conflicts.insert(other->get_name());
  if (!conflicts.empty()) parts.push_back("Conflicts with " + absl::StrJoin(conflicts, ", "));
  return absl::StrJoin(parts, ". ");
}

std::string OptionRow(const CLI::Option& option) {
  const std::pair<std::string, std::string> type =
      absl::StrSplit(option.get_type_name(), absl::MaxSplits(':', 1));
  // Further long names are aliases.
  std::string label = option.get_name(/*positional=*/!option.nonpositional());
  if (!option.get_snames().empty()) label = absl::StrCat("-", option.get_snames()[0], ",", label);
  if (option.nonpositional() && option.get_items_expected_max() > 0)
    absl::StrAppend(&label, " ", type.first);
  return FirstColumn(label) + Wrap(Describe(option, type.second), kDescriptionColumn);
}

std::string Footer(const std::string& footer) {
  if (footer.empty()) return "";
  std::string text = "\n";
  for (const absl::string_view line : absl::StrSplit(footer, '\n')) {
    text += absl::StartsWith(line, " ") ? absl::StrCat(line, "\n") : Wrap(line, 0);
  }
  return text;
}

class HelpFormatter : public CLI::Formatter {
 public:
  // Lays out the whole page, because the default layout differs between CLI11 versions.
  std::string make_help(const CLI::App* app, std::string name,
                        CLI::AppFormatMode /*mode*/) const override {
    std::string usage = absl::StrCat("Usage: ", name, " [OPTIONS]");
    std::string arguments;
    std::string options;
    for (const CLI::Option* option : app->get_options()) {
      const bool is_positional = !option->nonpositional();
      if (is_positional) absl::StrAppend(&usage, " ", make_option_usage(option));
      (is_positional ? arguments : options) += OptionRow(*option);
    }
    std::string commands;
    for (const CLI::App* command : SubcommandsOf(*app)) {
      commands +=
          FirstColumn(command->get_name()) + Wrap(command->get_description(), kDescriptionColumn);
    }
    std::string text =
        Wrap(app->get_description(), 0) + usage + (commands.empty() ? "\n" : " SUBCOMMAND\n");
    if (!arguments.empty()) absl::StrAppend(&text, "\nArguments:\n", arguments);
    absl::StrAppend(&text, "\nOptions:\n", options);
    if (!commands.empty()) absl::StrAppend(&text, "\nSubcommands:\n", commands);
    return text + Footer(app->get_footer());
  }
};

}  // namespace

void SetHelpFormat(CLI::App& app) { app.formatter(std::make_shared<HelpFormatter>()); }

std::vector<const CLI::App*> SubcommandsOf(const CLI::App& app) {
  return app.get_subcommands([](const CLI::App*) { return true; });
}

}  // namespace blixard::rpc
