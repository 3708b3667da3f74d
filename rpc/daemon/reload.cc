#include "rpc/daemon/reload.h"

#include <glog/logging.h>

#include <algorithm>
#include <set>

#include "absl/status/statusor.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"

namespace blixard::rpc {

void Reload::Run() {
  const absl::Status done = TryAll();
  LOG_IF(ERROR, !done.ok()) << "reload failed, keeping the current settings: " << done.message();
}

absl::Status Reload::TryAll() {
  const absl::StatusOr<Settings> settings = source_.Read();
  if (!settings.ok()) return settings.status();
  if (const auto valid = settings->flags.Parse(); !valid.ok()) return valid.status();
  for (const ReloadStep& step : steps_) {
    const absl::Status applied = step.apply(settings->flags);
    LOG_IF(INFO, applied.ok()) << "reload: " << step.name << ": done";
    LOG_IF(ERROR, !applied.ok()) << "reload: " << step.name << ": " << applied.message();
  }
  TellOfOthers(settings->text);
  return absl::OkStatus();
}

void Reload::TellOfOthers(const std::string& text) const {
  const std::set<absl::string_view> before = absl::StrSplit(now_.text, '\n');
  for (const absl::string_view line : absl::StrSplit(text, '\n')) {
    const absl::string_view name = line.substr(0, line.find('='));
    const bool is_taken = std::any_of(steps_.begin(), steps_.end(),
                                      [&](const ReloadStep& step) { return step.name == name; });
    LOG_IF(WARNING, !is_taken && before.count(line) == 0)
        << "reload: " << line << " takes effect after a restart";
  }
}

}  // namespace blixard::rpc
