#include "rpc/service/audit_log.h"

#include <fcntl.h>
#include <glog/logging.h>
#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <system_error>
#include <thread>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"

namespace blixard::rpc {
namespace {

constexpr mode_t kForOwnerAndGroup = 0640;
constexpr std::chrono::seconds kAuditWriteTimeout{10};
// How long a pipe may be full or lack a reader. A wait without an end would block the shutdown.
constexpr int kPipeTimeoutMs = 1000;

std::string ErrorText() { return std::generic_category().message(errno); }

// Fails with ENXIO for a named pipe without a reader.
int OpenFile(const std::string& path) {
  constexpr int kPauseMs = 10;
  for (int waited_ms = 0;; waited_ms += kPauseMs) {
    const int file = open(path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NONBLOCK,
                          kForOwnerAndGroup);
    if (file >= 0 || errno != ENXIO || waited_ms >= kPipeTimeoutMs) return file;
    std::this_thread::sleep_for(std::chrono::milliseconds(kPauseMs));
  }
}

bool AwaitWritable(int file) {
  pollfd output = {.fd = file, .events = POLLOUT, .revents = 0};
  return poll(&output, 1, kPipeTimeoutMs) == 1;
}

// Without the time, which a failed write can change too.
FileVersion EndOf(int file) {
  struct stat status = {};
  fstat(file, &status);
  return {.inode = status.st_ino, .size = status.st_size};
}

bool EndsWithTornLine(const std::string& path) {
  if (FileVersion::Of(path).size == 0) return false;  // as for pipes and devices
  char last = '\n';
  std::ifstream(path, std::ios::binary).seekg(-1, std::ios::end).get(last);
  return last != '\n';
}

}  // namespace

absl::StatusOr<std::unique_ptr<AuditLog>> AuditLog::Open(const std::string& path) {
  std::error_code ignored;
  const bool is_pipe = std::filesystem::is_fifo(path, ignored);  // its reader may start later
  const int file = OpenFile(path);
  if (file < 0 && !(is_pipe && errno == ENXIO)) {
    return absl::InvalidArgumentError(
        absl::StrCat("audit-log: cannot open ", path, " for writing: ", ErrorText()));
  }
  if (file >= 0) close(file);
  return std::unique_ptr<AuditLog>(new AuditLog(path));
}

AuditLog::AuditLog(std::string path)
    : path_(std::move(path)),
      needs_newline_(EndsWithTornLine(path_)),
      queue_(kMaxQueuedBytes, [this](LineQueue::Lines& lines) { Append(lines); }) {}

void AuditLog::Write(const std::string& line) {
  if (queue_.Push(absl::StrCat(line, "\n"))) return;
  LOG(ERROR) << "the queue of audit log " << path_ << " is full; dropped record: " << line;
}

absl::Status AuditLog::Check() const {
  if (queue_.BusyFor() > kAuditWriteTimeout) {
    return absl::UnavailableError(absl::StrCat("a write to audit log ", path_, " does not finish"));
  }
  const std::lock_guard lock(mutex_);
  return status_;
}

void AuditLog::Append(LineQueue::Lines& lines) {
  const int file = OpenFile(path_);
  const int error = file < 0 ? errno : AppendTo(file, lines);
  if (file >= 0) {
    if (error != 0) torn_file_ = EndOf(file);
    close(file);
  }
  absl::Status status;
  if (error != 0) {
    status = absl::UnavailableError(absl::StrCat("cannot write audit log ", path_, ": ",
                                                 std::generic_category().message(error)));
  }
  // The process may end before the file recovers.
  for (; copied_lines_ < lines.size(); ++copied_lines_) {
    LOG(ERROR) << status.message() << "; delayed record: " << lines[copied_lines_];
  }
  const std::lock_guard lock(mutex_);
  status_ = std::move(status);
}

int AuditLog::AppendTo(int file, LineQueue::Lines& lines) {
  // After a rotation or another process's write, a torn record has to start again.
  if (written_bytes_ > 0 && EndOf(file) != torn_file_) {
    written_bytes_ = 0;
    needs_newline_ = true;
  }
  if (needs_newline_ && EndsWithTornLine(path_) && write(file, "\n", 1) < 0) return errno;
  needs_newline_ = false;
  while (!lines.empty()) {
    const std::string& line = lines.front();
    const ssize_t written = write(file, line.data() + written_bytes_, line.size() - written_bytes_);
    if (written < 0 && errno == EAGAIN && AwaitWritable(file)) continue;
    if (written <= 0) return written < 0 ? errno : EIO;
    written_bytes_ += static_cast<size_t>(written);
    if (written_bytes_ < line.size()) continue;
    written_bytes_ = 0;
    lines.pop_front();
    if (copied_lines_ > 0) --copied_lines_;
  }
  return 0;
}

}  // namespace blixard::rpc
