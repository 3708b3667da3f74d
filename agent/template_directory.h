// The directory of templates, NAME.xml, and of their programs, NAME.prepare and NAME.release.
#ifndef BLIXARD_AGENT_TEMPLATE_DIRECTORY_H_
#define BLIXARD_AGENT_TEMPLATE_DIRECTORY_H_

#include <cstddef>
#include <functional>
#include <map>
#include <mutex>
#include <semaphore>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "agent/reconcile/templates.h"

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
  absl::Status Release(const Assignment& assignment, const std::stop_token& stop) override;

 private:
  static constexpr int kMaxPrograms = 8;  // at once; the timeout starts when a program does

  struct Checked {
    size_t files = 0;  // a hash of their attributes
    TemplateStatus status{};
  };

  std::string PathOf(const std::string& name, const char* extension) const;
  TemplateStatus Check(const std::string& name) const;
  absl::Status Run(const char* kind, const Assignment& assignment, absl::string_view input,
                   const std::stop_token& stop);

  const Options options_;
  std::counting_semaphore<kMaxPrograms> free_slots_{kMaxPrograms};
  std::mutex mutex_;
  std::map<std::string, Checked> checked_;  // by name
};

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_TEMPLATE_DIRECTORY_H_
