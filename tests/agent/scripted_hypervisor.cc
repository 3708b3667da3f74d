#include "tests/agent/scripted_hypervisor.h"

#include <utility>

#include "absl/strings/str_cat.h"

namespace blixard::agent {
namespace {

std::string Name(const char* method, VmId vm) { return absl::StrCat(method, " ", Number(vm)); }

}  // namespace

void ScriptedHypervisor::Set(VmId vm, GuestState state) {
  const std::lock_guard lock(mutex_);
  guests_[vm].state = state;
}

void ScriptedHypervisor::SetStorage(StorageStatus storage) {
  const std::lock_guard lock(mutex_);
  storage_ = std::move(storage);
}

StorageStatus ScriptedHypervisor::PollStorage() {
  const std::lock_guard lock(mutex_);
  return storage_;
}

GuestState ScriptedHypervisor::state(VmId vm) const {
  const std::lock_guard lock(mutex_);
  return guests_[vm].state;
}

int ScriptedHypervisor::count(const std::string& call) const {
  const std::lock_guard lock(mutex_);
  return counts_[call];
}

void ScriptedHypervisor::Hold(const std::string& call) {
  const std::lock_guard lock(mutex_);
  held_.insert(call);
}

void ScriptedHypervisor::Release(const std::string& call) {
  const std::lock_guard lock(mutex_);
  held_.erase(call);
  released_.notify_all();
}

void ScriptedHypervisor::ReleaseAll() {
  const std::lock_guard lock(mutex_);
  held_.clear();
  released_.notify_all();
}

void ScriptedHypervisor::Fail(const std::string& call, absl::Status status) {
  const std::lock_guard lock(mutex_);
  failures_[call] = std::move(status);
}

absl::Status ScriptedHypervisor::Call(const std::string& call,
                                      const std::function<void()>& effect) const {
  std::unique_lock lock(mutex_);
  ++counts_[call];
  released_.wait(lock, [&] { return !held_.contains(call); });
  if (failures_[call].ok()) effect();
  // A new status, because TSan cannot see the reference count of a shared one in Abseil's library.
  return {failures_[call].code(), failures_[call].message()};
}

absl::StatusOr<Host> ScriptedHypervisor::ReadHost() const {
  if (absl::Status status = Call("ReadHost"); !status.ok()) return status;
  return Host{.vcpu_milli = 8000, .memory_mib = 8192};
}

absl::StatusOr<ActiveGuests> ScriptedHypervisor::ListActive() {
  ActiveGuests active;
  const absl::Status status = Call("ListActive", [&] {
    for (const auto& [vm, guest] : guests_) {
      if (guest.state != GuestState::kAbsent && guest.state != GuestState::kStopped)
        active[vm] = guest.status.pause == Pause::kNone ? 1 : -1;
    }
  });
  if (!status.ok()) return status;
  return active;
}

void ScriptedHypervisor::Change(VmId vm, const std::function<void(Guest&)>& change) {
  const std::lock_guard lock(mutex_);
  change(guests_[vm]);
  changed_.push_back(vm);
}

std::vector<VmId> ScriptedHypervisor::TakeChanged() {
  const std::lock_guard lock(mutex_);
  return std::exchange(changed_, {});
}

absl::Status ScriptedHypervisor::Resume(VmId vm) {
  return Call(Name("Resume", vm), [&] {
    guests_[vm].status.pause = Pause::kNone;
    guests_[vm].may_have_crashed = false;
    guests_[vm].detail.clear();
  });
}

absl::Status ScriptedHypervisor::Prepare(const Assignment& assignment,
                                         const std::stop_token& stop) {
  const std::stop_callback cancel(stop, [&] { Release(Name("Prepare", assignment.vm)); });
  return Call(Name("Prepare", assignment.vm));
}

absl::Status ScriptedHypervisor::Release(const Assignment& assignment,
                                         const std::stop_token& /*stop*/) {
  return Call(Name("Release", assignment.vm));
}

absl::StatusOr<Guest> ScriptedHypervisor::Inspect(const Assignment& assignment) {
  const VmId vm = assignment.vm;
  Guest guest;
  const absl::Status status = Call(Name("Inspect", vm), [&] { guest = guests_[vm]; });
  if (!status.ok()) return status;
  return guest;
}

absl::Status ScriptedHypervisor::Start(const Assignment& assignment) {
  return Call(Name("Start", assignment.vm), [&] {
    guests_[assignment.vm] = {.state = GuestState::kRunning,
                              .start_generation = assignment.generation};
  });
}

absl::Status ScriptedHypervisor::Adjust(const Assignment& assignment) {
  return Call(Name("Adjust", assignment.vm));
}

absl::Status ScriptedHypervisor::Shutdown(VmId vm) { return Call(Name("Shutdown", vm)); }

absl::Status ScriptedHypervisor::Kill(VmId vm) {
  return Call(Name("Kill", vm), [&] { guests_[vm].state = GuestState::kStopped; });
}

absl::Status ScriptedHypervisor::Remove(const Assignment& assignment) {
  const VmId vm = assignment.vm;
  return Call(Name("Remove", vm), [&] { guests_.erase(vm); });
}

absl::Status ScriptedHypervisor::CheckReceive(const Assignment& assignment) {
  return Call(Name("CheckReceive", assignment.vm));
}

absl::Status ScriptedHypervisor::Send(const Assignment& assignment) {
  const VmId vm = assignment.vm;
  absl::Status status = Call(Name("Send", vm), [&] { guests_[vm].state = GuestState::kSending; });
  if (!status.ok()) return status;
  status = Call(Name("Transfer", vm));
  Set(vm, status.ok() ? GuestState::kStopped : GuestState::kRunning);
  return status;
}

absl::Status ScriptedHypervisor::CancelSend(VmId vm) {
  return Call(Name("CancelSend", vm), [&] {
    failures_[Name("Transfer", vm)] = absl::AbortedError("cancelled");
    held_.erase(Name("Transfer", vm));
    released_.notify_all();
  });
}

}  // namespace blixard::agent
