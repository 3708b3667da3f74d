#include "agent/template_directory.h"

#include <glog/logging.h>
#include <sys/stat.h>

#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <map>
#include <set>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/hash/hash.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/string_view.h"
#include "agent/disk_marks.h"
#include "agent/disk_report.h"
#include "agent/libvirt/domain_template.h"
#include "rpc/program/run_program.h"
#include "rpc/status/valid_text.h"

namespace blixard::agent {
namespace {

constexpr absl::Duration kMarkTimeout = absl::Seconds(20);

// A dangling link counts, so that a program is never skipped silently.
bool IsPresent(const std::string& path) {
  struct stat file = {};
  return lstat(path.c_str(), &file) == 0 || errno != ENOENT;
}

size_t HashAttributes(const std::string& path) {
  struct stat file = {};
  if (lstat(path.c_str(), &file) != 0) return 0;
  if (S_ISLNK(file.st_mode)) stat(path.c_str(), &file);
  return absl::HashOf(file.st_ino, file.st_size, file.st_ctim.tv_sec, file.st_ctim.tv_nsec);
}

std::string ReadProgramStart(const std::string& path) {
  constexpr std::streamsize kMaxBytes = 64 << 10;
  std::string text(kMaxBytes, '\0');
  std::ifstream(path).read(text.data(), kMaxBytes);
  return text;
}

std::vector<std::string> EnvironmentOf(const Assignment& assignment) {
  return {absl::StrCat("BLIXARD_VM_ID=", Number(assignment.vm)),
          absl::StrCat("BLIXARD_VM_NAME=", assignment.name),
          absl::StrCat("BLIXARD_TENANT=", assignment.tenant),
          absl::StrCat("BLIXARD_TEMPLATE=", assignment.template_name),
          absl::StrCat("BLIXARD_VCPUS=", (uint64_t{assignment.vcpu_milli} + 999) / 1000),
          absl::StrCat("BLIXARD_MEMORY_MIB=", assignment.memory_mib),
          absl::StrCat("BLIXARD_DISK_GIB=", assignment.disk_gib),
          absl::StrCat("BLIXARD_MAC_ADDRESS=", assignment.mac_address),
          absl::StrCat("BLIXARD_HAS_RUN=", assignment.never_ran ? "false" : "true"),
          absl::StrCat("BLIXARD_OWNER_ID=", assignment.owner_id),
          absl::StrCat("BLIXARD_INHERITED_OWNER_IDS=",
                       absl::StrJoin(assignment.inherited_owner_ids, " ")),
          absl::StrCat("BLIXARD_MAY_CLAIM=", assignment.claims_disks ? "true" : "false")};
}

}  // namespace

std::string TemplateDirectory::PathOf(const std::string& name, const char* extension) const {
  return absl::StrCat(options_.path, "/", name, ".", extension);
}

TemplateStatus TemplateDirectory::Check(const std::string& name) const {
  TemplateStatus status = {.name = name,
                           .prepares = IsPresent(PathOf(name, "prepare")),
                           .releases = IsPresent(PathOf(name, "release")),
                           .problem = std::string(CheckTemplate(options_.path, name).message())};
  for (const char* const kind : {"prepare", "release"}) {
    if (!status.problem.empty() || !IsPresent(PathOf(name, kind))) continue;
    const std::string error = rpc::FindProgramError(PathOf(name, kind));
    if (!error.empty()) status.problem = absl::StrCat(name, ".", kind, " ", error);
  }
  if (!status.problem.empty()) return status;
  status.literal_macs = ListLiteralMacs(options_.path, name);
  status.tenants = ListTemplateTenants(options_.path, name);
  LOG_IF(WARNING,
         LacksMarkDirectory(options_.path, name) &&
             !absl::StrContains(ReadProgramStart(PathOf(name, "prepare")), "BLIXARD_OWNER_ID"))
      << "template \"" << name
      << "\" does not seem to mark its disks, so another cluster on the same storage could boot or "
         "remove them; add <marks>DIRECTORY</marks> beside <tenant>";
  return status;
}

std::vector<TemplateStatus> TemplateDirectory::List() {
  const std::lock_guard lock(mutex_);
  std::map<std::string, Checked> earlier = std::exchange(checked_, {});
  std::set<std::string> directories;
  std::map<std::string, std::set<std::string>> by_template;
  std::error_code error;
  for (std::filesystem::directory_iterator file(options_.path, error), end; !error && file != end;
       file.increment(error)) {
    const std::string name = file->path().stem();
    if (file->path().extension() != ".xml" || !IsValidTemplateName(name)) continue;
    const size_t files =
        absl::HashOf(HashAttributes(file->path()), HashAttributes(PathOf(name, "prepare")),
                     HashAttributes(PathOf(name, "release")));
    Checked& checked = checked_[name] = std::move(earlier[name]);
    // The cause of a problem can lie elsewhere, such as a missing interpreter.
    if (checked.files != files || !checked.status.problem.empty()) {
      checked = {.files = files,
                 .status = Check(name),
                 .directories = ListVmDirectories(options_.path, name)};
    }
    directories.insert(checked.directories.begin(), checked.directories.end());
    by_template[name] = checked.directories;
  }
  storage_.Watch(std::move(directories));
  std::vector<TemplateStatus> templates;
  templates.reserve(checked_.size());
  for (const auto& [name, checked] : checked_) templates.push_back(checked.status);
  const std::lock_guard directories_lock(directories_mutex_);
  directories_ = std::move(by_template);
  return templates;
}

StorageStatus TemplateDirectory::PollStorage() {
  const StorageProbe::Findings findings = storage_.Poll(Clock::now());
  StorageStatus status = {.low_space = findings.low_space};
  const std::lock_guard lock(directories_mutex_);
  for (const auto& [directory, fault] : findings.faults) {
    for (const auto& [name, needed] : directories_) {
      if (needed.contains(directory)) status.faults.emplace(name, fault);
    }
  }
  return status;
}

bool TemplateDirectory::HasPrepare(const Assignment& assignment) const {
  return IsValidTemplateName(assignment.template_name) &&
         IsPresent(PathOf(assignment.template_name, "prepare"));
}

absl::Status TemplateDirectory::Prepare(const Assignment& assignment, const std::stop_token& stop) {
  return PrepareAndReport(assignment, stop).status();
}

absl::StatusOr<DiskReport> TemplateDirectory::PrepareAndReport(const Assignment& assignment,
                                                               const std::stop_token& stop) {
  if (absl::Status usable = CheckDisks(assignment); !usable.ok()) return usable;
  const auto prepare = [&](absl::string_view input) {
    return CollectDiskReport(
        [&](const std::string& file) { return Run("prepare", assignment, input, stop, file); });
  };
  if (!assignment.has_user_data) return prepare("");
  const absl::StatusOr<std::string> user_data = options_.fetch_user_data(assignment.vm);
  if (user_data.ok()) return prepare(*user_data);
  return absl::UnavailableError(
      absl::StrCat("cannot get the user data: ", user_data.status().message()));
}

absl::Status TemplateDirectory::Release(const Assignment& assignment, const std::stop_token& stop) {
  if (!IsValidTemplateName(assignment.template_name))
    return absl::InvalidArgumentError("the name of the template is invalid");
  // It can have no disks from this template.
  if (assignment.never_ran &&
      absl::IsPermissionDenied(LoadTemplate(options_.path, assignment).status()))
    return absl::OkStatus();
  const absl::StatusOr<std::string> marks = AcquireDisks(assignment);
  // A VM that was refused another cluster's disks has none of its own. But one with a claim may
  // come from a backup without an owner ID, and have run since.
  if (assignment.never_ran && !assignment.claims_disks && absl::IsAlreadyExists(marks.status()))
    return absl::OkStatus();
  if (!marks.ok()) return marks.status();
  if (absl::Status released = Run("release", assignment, "", stop); !released.ok()) return released;
  return RemoveDiskClaim(assignment.vm, *marks, kMarkTimeout);
}

// Only for such a VM does a release succeed although the files are not its own.
std::string TemplateDirectory::DescribeLeftovers(const Assignment& assignment) {
  if (!assignment.never_ran || assignment.claims_disks) return "";
  const absl::StatusOr<std::vector<std::string>> files = ListVmFiles(options_.path, assignment);
  return files.ok() ? std::string(CheckDisksAreGone(*files, kMarkTimeout).message()) : "";
}

absl::Status TemplateDirectory::CheckDisks(const Assignment& assignment) {
  // This also checks that the tenant may use the template.
  if (absl::Status usable = LoadTemplate(options_.path, assignment).status(); !usable.ok())
    return usable;
  return AcquireDisks(assignment).status();
}

absl::StatusOr<std::string> TemplateDirectory::AcquireDisks(const Assignment& assignment) const {
  const absl::StatusOr<std::vector<std::string>> files = ListVmFiles(options_.path, assignment);
  if (!files.ok()) return files.status();
  if (absl::Status own = CheckDiskMarks(assignment, *files, kMarkTimeout); !own.ok()) return own;
  absl::StatusOr<std::string> marks = FindMarkDirectory(options_.path, assignment.template_name);
  if (!marks.ok()) return marks;
  // Another cluster's VM has no mark if it has not started since the template got <marks>.
  const bool makes_disks =
      assignment.never_ran && !assignment.claims_disks && HasPrepare(assignment);
  const std::vector<std::string> new_files = makes_disks ? *files : std::vector<std::string>();
  if (absl::Status own = ClaimDisks(assignment, *marks, new_files, kMarkTimeout); !own.ok())
    return own;
  return marks;
}

absl::Status TemplateDirectory::Run(const char* kind, const Assignment& assignment,
                                    absl::string_view input, const std::stop_token& stop,
                                    const std::string& report_file) {
  const std::string name = absl::StrCat(assignment.template_name, ".", kind);
  if (!AcquireSlot(name, stop)) return absl::CancelledError();
  LOG(INFO) << "running " << name << " for VM " << Number(assignment.vm) << ", "
            << rpc::EscapeText(assignment.tenant + "/" + assignment.name);
  std::vector<std::string> environment = EnvironmentOf(assignment);
  if (!report_file.empty()) environment.push_back("BLIXARD_REPORT_FILE=" + report_file);
  const absl::Status status = rpc::RunProgram({.words = {PathOf(assignment.template_name, kind)},
                                               .environment = environment,
                                               .input = input,
                                               .timeout = options_.timeout},
                                              [&] { return stop.stop_requested(); });
  ReleaseSlot(name);
  return status.ok() ? status
                     : absl::Status(status.code(), absl::StrCat(name, " ", status.message()));
}

bool TemplateDirectory::AcquireSlot(const std::string& program, const std::stop_token& stop) {
  std::unique_lock lock(slots_mutex_);
  if (!slot_freed_.wait(lock, stop, [&] { return running_.count(program) < kMaxRuns; }))
    return false;
  running_.insert(program);
  return true;
}

void TemplateDirectory::ReleaseSlot(const std::string& program) {
  const std::lock_guard lock(slots_mutex_);
  running_.erase(running_.find(program));
  slot_freed_.notify_all();
}

}  // namespace blixard::agent
