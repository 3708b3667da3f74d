// The directory of templates, NAME.xml, and of their programs, NAME.prepare and NAME.release.
#ifndef BLIXARD_AGENT_TEMPLATE_DIRECTORY_H_
#define BLIXARD_AGENT_TEMPLATE_DIRECTORY_H_

#include <condition_variable>
#include <cstddef>
#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "agent/reconcile/templates.h"
#include "agent/storage_probe.h"

namespace blixard::agent {

class TemplateDirectory final : public Templates {
 public:
  struct Options {
    std::string path{};
    absl::Duration timeout{};  // of each program
    std::function<absl::StatusOr<std::string>(VmId)> fetch_user_data{};
  };

  explicit TemplateDirectory(Options options) : options_(std::move(options)) {}

  std::vector<TemplateStatus> List() override;
  bool HasPrepare(const Assignment& assignment) const override;
  absl::Status Prepare(const Assignment& assignment, const std::stop_token& stop) override;
  absl::StatusOr<DiskReport> PrepareAndReport(const Assignment& assignment,
                                              const std::stop_token& stop) override;
  absl::Status Release(const Assignment& assignment, const std::stop_token& stop) override;
  absl::Status CheckDisks(const Assignment& assignment) override;
  std::string DescribeLeftovers(const Assignment& assignment) override;
  // Covers the templates of the latest List.
  StorageStatus PollStorage() override;

 private:
  // Of each program at once, so that one that hangs delays no other. The timeout starts with the
  // run.
  static constexpr size_t kMaxRuns = 8;

  struct Checked {
    size_t files = 0;  // a hash of their attributes
    TemplateStatus status{};
    std::set<std::string> directories{};  // of its VMs' own files
  };

  // Returns false if a stop is requested first.
  bool AcquireSlot(const std::string& program, const std::stop_token& stop);
  void ReleaseSlot(const std::string& program);
  std::string PathOf(const std::string& name, const char* extension) const;
  TemplateStatus Check(const std::string& name) const;
  // Checks the marks of the VM's disks, and makes the one in <marks>. Returns that directory.
  absl::StatusOr<std::string> AcquireDisks(const Assignment& assignment) const;
  absl::Status Run(const char* kind, const Assignment& assignment, absl::string_view input,
                   const std::stop_token& stop, const std::string& report_file = "");

  const Options options_;
  std::mutex slots_mutex_;
  std::condition_variable_any slot_freed_;
  std::multiset<std::string> running_;  // the names of programs
  std::mutex mutex_;
  std::map<std::string, Checked> checked_;  // by name
  // Apart from mutex_, which List holds while it reads files that may hang.
  std::mutex directories_mutex_;
  std::map<std::string, std::set<std::string>> directories_;  // those of checked_
  StorageProbe storage_;
};

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_TEMPLATE_DIRECTORY_H_
