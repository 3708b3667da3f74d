#include "agent/disk_report.h"

#include <fcntl.h>
#include <glog/logging.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <system_error>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace blixard::agent {
namespace {

constexpr size_t kMaxReportBytes = 4096;
constexpr uint64_t kBytesPerGib = uint64_t{1} << 30;
constexpr uint64_t kMaxDiskBytes = uint64_t{1} << 50;  // the API's limit

// Returns what is wrong with the line, if anything.
absl::string_view ParseReportLine(absl::string_view line, DiskReport& report) {
  const size_t equals = line.find('=');
  if (equals == absl::string_view::npos) return line.empty() ? "" : "want KEY=VALUE";
  const absl::string_view key = absl::StripAsciiWhitespace(line.substr(0, equals));
  const absl::string_view value = absl::StripAsciiWhitespace(line.substr(equals + 1));
  if (key == "size_bytes") {
    uint64_t bytes = 0;
    if (!absl::SimpleAtoi(value, &bytes) || bytes > kMaxDiskBytes)
      return "size_bytes: want a whole number of bytes, up to 1 PiB";
    report.size_gib = static_cast<uint32_t>((bytes + kBytesPerGib - 1) / kBytesPerGib);
  } else if (key == "local") {
    if (value != "true" && value != "false") return "local: want true or false";
    report.is_local = value == "true";
  } else if (key == "location") {
    report.location = std::string(value);
  }
  return "";
}

// The program may have replaced the file, so this opens it by its name, and never blocks.
absl::StatusOr<DiskReport> ReadDiskReport(const std::string& path) {
  const int file = open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOFOLLOW);
  if (file < 0 && errno == ENOENT) return DiskReport{};
  std::string text(kMaxReportBytes + 1, '\0');
  const ssize_t size = file < 0 ? -1 : read(file, text.data(), text.size());
  const int error = errno;
  if (file >= 0) close(file);
  if (size < 0) return absl::ErrnoToStatus(error, "cannot read the prepare program's report");
  text.resize(static_cast<size_t>(size));
  return ParseDiskReport(text);
}

}  // namespace

absl::StatusOr<DiskReport> ParseDiskReport(absl::string_view text) {
  if (text.size() > kMaxReportBytes)
    return absl::InvalidArgumentError("the prepare program's report is larger than 4 KiB");
  DiskReport report;
  int number = 0;
  for (const absl::string_view line : absl::StrSplit(text, '\n')) {
    ++number;
    const absl::string_view problem = ParseReportLine(absl::StripAsciiWhitespace(line), report);
    if (problem.empty()) continue;
    return absl::InvalidArgumentError(
        absl::StrCat("line ", number, " of the prepare program's report: ", problem));
  }
  return report;
}

absl::StatusOr<DiskReport> CollectDiskReport(
    absl::FunctionRef<absl::Status(const std::string& path)> run) {
  std::error_code error;
  std::string path = std::filesystem::temp_directory_path(error) / "blixard-report-XXXXXX";
  const int file = error ? -1 : mkostemp(path.data(), O_CLOEXEC);
  if (file < 0) {
    // A read-only /tmp must not keep every VM from starting.
    PLOG(WARNING) << "cannot create a file in TMPDIR, so the disks are not reported";
    path = "/dev/null";
  } else {
    close(file);
  }
  const absl::Status status = run(path);
  absl::StatusOr<DiskReport> report = status.ok() ? ReadDiskReport(path) : status;
  if (file >= 0) unlink(path.c_str());
  return report;
}

}  // namespace blixard::agent
