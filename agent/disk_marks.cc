#include "agent/disk_marks.h"

#include <sys/stat.h>

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <future>
#include <iomanip>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "agent/reconcile/ownership.h"

namespace blixard::agent {
namespace {

absl::Status CheckDiskMark(const Assignment& assignment, const std::string& file) {
  constexpr int kOwnerIdDigits = 16;
  const std::string path =
      std::filesystem::path(file).replace_filename(absl::StrCat(Number(assignment.vm), ".owner"));
  // Programs run as the agent's user, so they mark nothing in a directory that only libvirt enters.
  struct stat found = {};
  if (lstat(path.c_str(), &found) != 0 && (errno == ENOENT || errno == ENOTDIR || errno == EACCES))
    return absl::OkStatus();
  std::string mark;
  std::ifstream(path) >> std::setw(kOwnerIdDigits + 1) >> mark;
  if (mark.empty()) {
    return absl::UnavailableError(
        absl::StrCat(path, " is empty or unreadable, so the owner of ", file, " is unknown"));
  }
  // An operator's older programs may have another use for this name.
  const bool is_mark = mark.size() == kOwnerIdDigits &&
                       mark.find_first_not_of("0123456789abcdef") == std::string::npos;
  if (!is_mark || IsOwnMark(assignment, mark)) return absl::OkStatus();
  return absl::AlreadyExistsError(absl::StrCat(
      file, " belongs to the cluster with owner ID ", mark,
      assignment.never_ran && !assignment.claims_disks
          ? "; delete this VM and create it again, which gives it another ID"
          : "; after restoring its backup, run blixardctl cluster owner --inherit " + mark));
}

}  // namespace

absl::Status CheckDiskMarks(const Assignment& assignment, const std::vector<std::string>& files,
                            absl::Duration timeout) {
  if (files.empty()) return absl::OkStatus();
  // A read from a hung mount cannot be interrupted, and must not keep the VM from failing over.
  std::packaged_task<absl::Status()> check([assignment, files] {
    absl::Status status;
    for (const std::string& file : files) status.Update(CheckDiskMark(assignment, file));
    return status;
  });
  std::future<absl::Status> result = check.get_future();
  std::thread(std::move(check)).detach();
  if (result.wait_for(absl::ToChronoMilliseconds(timeout)) == std::future_status::ready)
    return result.get();
  return absl::UnavailableError(
      absl::StrCat("the storage does not respond, so the owner of ", files.front(), " is unknown"));
}

}  // namespace blixard::agent
