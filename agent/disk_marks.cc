#include "agent/disk_marks.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <future>
#include <iomanip>
#include <system_error>
#include <thread>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "agent/reconcile/ownership.h"

namespace blixard::agent {
namespace {

constexpr int kOwnerIdDigits = 16;

absl::StatusOr<std::string> ReadMark(const std::string& path) {
  std::string mark;
  errno = 0;
  if (std::ifstream(path) >> std::setw(kOwnerIdDigits + 1) >> mark) return mark;
  const std::string cause = errno == 0 ? "it is empty" : std::generic_category().message(errno);
  return absl::UnavailableError(
      absl::StrCat("cannot read ", path, ": ", cause, ", so the owner of the disks is unknown"));
}

bool IsOwnerId(const std::string& mark) {
  return mark.size() == kOwnerIdDigits &&
         mark.find_first_not_of("0123456789abcdef") == std::string::npos;
}

absl::Status CheckOwner(const std::string& disk, const Assignment& assignment,
                        const std::string& mark) {
  if (IsOwnMark(assignment, mark)) return absl::OkStatus();
  return absl::AlreadyExistsError(absl::StrCat(
      disk, " belongs to the cluster with owner ID ", mark,
      assignment.never_ran && !assignment.claims_disks
          ? "; delete this VM and create it again, which gives it another ID"
          : "; after restoring its backup, run blixardctl cluster owner --inherit " + mark));
}

absl::Status CheckDiskMark(const Assignment& assignment, const std::string& file) {
  const std::string path =
      std::filesystem::path(file).replace_filename(absl::StrCat(Number(assignment.vm), ".owner"));
  // Programs run as the agent's user, so they mark nothing in a directory that only libvirt enters.
  struct stat found = {};
  if (lstat(path.c_str(), &found) != 0 && (errno == ENOENT || errno == ENOTDIR || errno == EACCES))
    return absl::OkStatus();
  const absl::StatusOr<std::string> mark = ReadMark(path);
  if (!mark.ok()) return mark.status();
  // An operator's older programs may have another use for this name.
  return IsOwnerId(*mark) ? CheckOwner(file, assignment, *mark) : absl::OkStatus();
}

// It is not ID.owner, which would make the shipped programs take an unmarked disk for the VM's.
std::string ClaimPathOf(VmId vm, const std::string& directory) {
  return absl::StrCat(directory, "/", Number(vm), ".cluster");
}

// Succeeds also if another cluster was faster, since a link never replaces a file.
absl::Status WriteClaim(const Assignment& assignment, const std::string& directory) {
  const std::string path = ClaimPathOf(assignment.vm, directory);
  const std::string failure = absl::StrCat("cannot write the mark ", path);
  const int parent = open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (parent < 0) return absl::ErrnoToStatus(errno, failure);
  const absl::Cleanup close_parent = [parent] { close(parent); };
  std::string draft = path + ".XXXXXX";
  const int file = mkostemp(draft.data(), O_CLOEXEC);
  if (file < 0) return absl::ErrnoToStatus(errno, failure);
  const absl::Cleanup remove_draft = [&] {
    close(file);
    unlink(draft.c_str());
  };
  const std::string text = assignment.owner_id + "\n";
  errno = ENOSPC;  // for a short write
  const bool is_durable = std::cmp_equal(write(file, text.data(), text.size()), text.size()) &&
                          fchmod(file, 0644) == 0 && fsync(file) == 0 &&
                          (link(draft.c_str(), path.c_str()) == 0 || errno == EEXIST) &&
                          fsync(parent) == 0;
  return is_durable ? absl::OkStatus() : absl::ErrnoToStatus(errno, failure);
}

absl::Status WriteAndCheckClaim(const Assignment& assignment, const std::string& directory,
                                const std::vector<std::string>& new_files) {
  const std::string path = ClaimPathOf(assignment.vm, directory);
  if (access(path.c_str(), F_OK) != 0 && errno == ENOENT) {
    if (assignment.owner_id.empty() && access(directory.c_str(), F_OK) == 0)
      return absl::OkStatus();
    for (const std::string& file : new_files) {
      if (access(file.c_str(), F_OK) != 0) continue;
      return absl::AlreadyExistsError(
          absl::StrCat(file,
                       " exists without a mark; delete this VM and create it again, or if the disk "
                       "is meant for it, write ",
                       assignment.owner_id, " to ", path));
    }
    if (absl::Status written = WriteClaim(assignment, directory); !written.ok()) return written;
  }
  const absl::StatusOr<std::string> mark = ReadMark(path);
  if (!mark.ok()) return mark.status();
  if (IsOwnerId(*mark)) return CheckOwner("the disk with the mark " + path, assignment, *mark);
  return absl::UnavailableError(
      absl::StrCat(path, " is invalid, so the owner of the disks is unknown"));
}

// A call on a hung mount cannot be interrupted, and must not keep the VM from failing over. So
// `work` can outlive the caller.
absl::Status RunOnStorage(const std::string& path, absl::Duration timeout,
                          std::function<absl::Status()> work) {
  std::packaged_task<absl::Status()> task(std::move(work));
  std::future<absl::Status> result = task.get_future();
  std::thread(std::move(task)).detach();
  if (result.wait_for(absl::ToChronoMilliseconds(timeout)) == std::future_status::ready)
    return result.get();
  return absl::UnavailableError(absl::StrCat(
      "the storage of ", path, " does not respond, so the owner of the disks is unknown"));
}

}  // namespace

absl::Status CheckDiskMarks(const Assignment& assignment, const std::vector<std::string>& files,
                            absl::Duration timeout) {
  if (files.empty()) return absl::OkStatus();
  return RunOnStorage(files.front(), timeout, [assignment, files] {
    absl::Status status;
    for (const std::string& file : files) status.Update(CheckDiskMark(assignment, file));
    return status;
  });
}

absl::Status ClaimDisks(const Assignment& assignment, const std::string& directory,
                        const std::vector<std::string>& new_files, absl::Duration timeout) {
  if (directory.empty()) return absl::OkStatus();
  return RunOnStorage(directory, timeout, [assignment, directory, new_files] {
    return WriteAndCheckClaim(assignment, directory, new_files);
  });
}

absl::Status RemoveDiskClaim(VmId vm, const std::string& directory, absl::Duration timeout) {
  if (directory.empty()) return absl::OkStatus();
  return RunOnStorage(directory, timeout, [path = ClaimPathOf(vm, directory)] {
    const int error = unlink(path.c_str()) == 0 || errno == ENOENT ? 0 : errno;
    return absl::ErrnoToStatus(error, "cannot remove the mark " + path);
  });
}

absl::Status CheckDisksAreGone(const std::vector<std::string>& files, absl::Duration timeout) {
  if (files.empty()) return absl::OkStatus();
  return RunOnStorage(files.front(), timeout, [files] {
    for (const std::string& file : files) {
      if (access(file.c_str(), F_OK) == 0)
        return absl::AlreadyExistsError(file +
                                        " was left alone, since it was not made for this VM");
    }
    return absl::OkStatus();
  });
}

}  // namespace blixard::agent
