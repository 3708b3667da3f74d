#include "rpc/service/audit_log.h"

#include <fcntl.h>
#include <glog/logging.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"

namespace blixard::rpc {
namespace {

constexpr mode_t kForOwnerAndGroup = 0640;

std::string ErrorText() { return std::generic_category().message(errno); }

int OpenFile(const std::string& path) {
  return open(path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, kForOwnerAndGroup);
}

}  // namespace

absl::StatusOr<std::unique_ptr<AuditLog>> AuditLog::Open(const std::string& path) {
  const int file = OpenFile(path);
  if (file < 0) {
    return absl::InvalidArgumentError(
        absl::StrCat("audit-log: cannot open ", path, " for writing: ", ErrorText()));
  }
  close(file);
  return std::unique_ptr<AuditLog>(new AuditLog(path));
}

AuditLog::AuditLog(std::string path)
    : path_(std::move(path)),
      writer_([this](std::vector<std::string>& lines) { Append(lines); },
              [](std::vector<std::string>& lines) { lines.clear(); }) {}

void AuditLog::Write(std::string line) {
  if (queued_bytes_.load() >= kMaxQueuedBytes) {
    LOG(ERROR) << "audit log " << path_ << " is too slow; dropped record: " << line;
    return;
  }
  line.push_back('\n');
  queued_bytes_ += line.size();
  std::vector<std::string> lines;
  lines.push_back(std::move(line));
  const std::lock_guard lock(submit_mutex_);
  writer_.Submit(lines);
}

void AuditLog::Append(const std::vector<std::string>& lines) {
  const int file = OpenFile(path_);
  for (const std::string& line : lines) {
    const bool is_written =
        file >= 0 && write(file, line.data(), line.size()) == static_cast<ssize_t>(line.size());
    LOG_IF(ERROR, !is_written) << "cannot write audit log " << path_ << ": " << ErrorText()
                               << "; dropped record: " << line;
    queued_bytes_ -= line.size();
  }
  if (file >= 0) close(file);
}

}  // namespace blixard::rpc
