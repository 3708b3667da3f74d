// An in-memory hypervisor whose calls a test can count, block and fail.
#ifndef BLIXARD_TESTS_AGENT_SCRIPTED_HYPERVISOR_H_
#define BLIXARD_TESTS_AGENT_SCRIPTED_HYPERVISOR_H_

#include <atomic>
#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <stop_token>
#include <string>
#include <vector>

#include "agent/reconcile/hypervisor.h"
#include "agent/reconcile/templates.h"

namespace blixard::agent {

// Calls are named by method and VM ID, e.g. "Start 1", or "ListActive". Guests ignore Shutdown.
class ScriptedHypervisor final : public Hypervisor, public Templates {
 public:
  void Set(VmId vm, GuestState state);
  void Change(VmId vm, const std::function<void(Guest&)>& change);  // which TakeChanged reports
  void AddPrograms() { has_programs_ = true; }
  void SetStorage(StorageStatus storage);
  GuestState state(VmId vm) const;
  int count(const std::string& call) const;

  // A held call blocks before it takes effect. "Transfer N" is the part of Send that copies memory.
  void Hold(const std::string& call);
  void Release(const std::string& call);
  void ReleaseAll();
  void Fail(const std::string& call, absl::Status status);

  absl::StatusOr<Host> ReadHost() const override;
  absl::StatusOr<std::map<VmId, GuestUsage>> ReadUsage() override {
    return std::map<VmId, GuestUsage>{{VmId{1}, {.memory_mib = 1}}};
  }
  absl::StatusOr<ActiveGuests> ListActive() override;
  std::vector<VmId> TakeChanged() override;
  absl::StatusOr<Guest> Inspect(const Assignment& assignment) override;
  absl::Status Resume(VmId vm) override;
  absl::Status Start(const Assignment& assignment) override;
  absl::Status Adjust(const Assignment& assignment) override;
  absl::Status Shutdown(VmId vm) override;
  absl::Status Kill(VmId vm) override;
  absl::Status Remove(const Assignment& assignment) override;
  absl::Status CheckReceive(const Assignment& assignment) override;
  absl::Status Send(const Assignment& assignment) override;
  absl::Status CancelSend(VmId vm) override;

  std::vector<TemplateStatus> List() override {
    return {{.name = "small", .prepares = has_programs_}};
  }
  bool HasPrepare(const Assignment& /*assignment*/) const override { return has_programs_; }
  absl::Status Prepare(const Assignment& assignment, const std::stop_token& stop) override;
  absl::Status Release(const Assignment& assignment, const std::stop_token& stop) override;
  StorageStatus PollStorage() override;

 private:
  absl::Status Call(const std::string& call, const std::function<void()>& effect = [] {}) const;

  mutable std::mutex mutex_;
  mutable std::condition_variable released_;
  mutable std::map<std::string, int> counts_;
  mutable std::map<std::string, absl::Status> failures_;
  mutable std::map<VmId, Guest> guests_;
  std::set<std::string> held_;
  std::vector<VmId> changed_;
  StorageStatus storage_;
  std::atomic<bool> has_programs_ = false;
};

}  // namespace blixard::agent

#endif  // BLIXARD_TESTS_AGENT_SCRIPTED_HYPERVISOR_H_
