#include "agent/reconcile/reconciler.h"

#include <glog/logging.h>

#include <algorithm>
#include <set>
#include <utility>

#include "agent/reconcile/storage_health.h"

namespace blixard::agent {
namespace {

constexpr int kPollsPerLater = 10;

// Catches a change that came and went between two scans, but after the last inspection.
bool Contradicts(const ActiveGuests& active, const GuestReport& report) {
  if (report.state != ReportedState::kRunning) return false;
  const auto found = active.find(report.vm);
  const bool is_paused = report.status && report.status->pause != Pause::kNone;
  return found == active.end() || (found->second < 0) != is_paused;
}

std::optional<int64_t> Find(const ActiveGuests& active, VmId vm) {
  const auto found = active.find(vm);
  return found == active.end() ? std::nullopt : std::optional(found->second);
}

}  // namespace

Reconciler::Reconciler(Hypervisor& hypervisor, Templates& templates,
                       const ReconcilerOptions& options)
    : hypervisor_(hypervisor), templates_(templates), options_(options) {
  threads_.emplace_back([this] { Scan(); });
  threads_.emplace_back([this] { WatchStorage(); });
  for (size_t i = 0; i < options.workers; ++i) threads_.emplace_back([this] { Work(); });
}

Reconciler::~Reconciler() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  work_ready_.notify_all();
  stopped_.notify_all();
  for (std::thread& thread : threads_) thread.join();
}

void Reconciler::Slot::Unassign() {
  assigned = false;
  examined = false;
  ++revision;
  report.reset();
  acknowledged.reset();
}

void Reconciler::Assign(const std::vector<Assignment>& assignments) {
  const std::lock_guard lock(mutex_);
  std::set<VmId> listed;
  for (const Assignment& assignment : assignments) {
    listed.insert(assignment.vm);
    Slot fresh{.guest = GuestReconciler(hypervisor_, templates_, options_.guest)};
    Slot& slot = slots_.try_emplace(assignment.vm, std::move(fresh)).first->second;
    if (assignment.generation < slot.assignment.generation) continue;
    if (slot.assigned && assignment == slot.assignment) continue;
    if (assignment.action != slot.assignment.action) slot.acknowledged.reset();
    slot.assignment = assignment;
    slot.assigned = true;
    ++slot.revision;
    slot.report.reset();
    slot.due = Clock::now();
    work_ready_.notify_all();
  }
  for (auto& [vm, slot] : slots_) {
    if (!listed.contains(vm)) slot.Unassign();
  }
  has_listing_ = true;
}

void Reconciler::RenewLease(Clock::time_point deadline) {
  const std::lock_guard lock(mutex_);
  if (std::exchange(lease_, deadline) <= Clock::now()) work_ready_.notify_all();
}

void Reconciler::Reset() {
  const std::lock_guard lock(mutex_);
  for (auto& [vm, slot] : slots_) slot.Unassign();
  has_listing_ = false;
  ++resets_;
  lease_ = {};
  unknown_.reset();
  acknowledged_unknown_.reset();
  acknowledged_host_.reset();
}

void Reconciler::Work() {
  std::unique_lock lock(mutex_);
  while (!stopping_) {
    Slot* const slot = Clock::now() < lease_ ? FindNextDue() : nullptr;
    if (slot == nullptr) {
      work_ready_.wait(lock);
    } else if (const Clock::time_point due = slot->due; due > Clock::now()) {
      work_ready_.wait_until(lock, due);
    } else {
      Step(*slot, lock);
    }
  }
}

Reconciler::Slot* Reconciler::FindNextDue() {
  Slot* next = nullptr;
  for (auto& [vm, slot] : slots_) {
    if (slot.assigned && !slot.in_step && (next == nullptr || slot.due < next->due)) next = &slot;
  }
  return next;
}

void Reconciler::Step(Slot& slot, std::unique_lock<std::mutex>& lock) {
  const Assignment assignment = slot.assignment;
  const uint64_t revision = slot.revision;
  slot.in_step = true;
  slot.due = Clock::now() + options_.resync_interval;  // a change during the step lowers it
  work_ready_.notify_one();                            // to wait for the next slot in our place
  lock.unlock();
  GuestReconciler::Result result = slot.guest.Step(assignment, Clock::now(), [&] {
    const std::lock_guard relock(mutex_);
    return slot.revision == revision && Clock::now() < lease_;
  });
  lock.lock();
  slot.in_step = false;
  if (slot.revision != revision) return;

  if (result.next == GuestReconciler::Next::kNow) slot.due = Clock::now();
  if (result.next == GuestReconciler::Next::kPoll) {
    slot.due = std::min(slot.due, Clock::now() + options_.poll_interval);
  }
  if (result.next == GuestReconciler::Next::kLater) {
    slot.due = std::min(slot.due, Clock::now() + kPollsPerLater * options_.poll_interval);
  }
  slot.examined |= result.inspected && result.report.has_value();
  slot.report = std::move(result.report);
  report_ready_.notify_all();
}

void Reconciler::Scan() {
  std::unique_lock lock(mutex_);
  do {
    // Slots go before the scan, or a guest that is deleted during it would look unknown.
    std::erase_if(slots_, [this](const auto& entry) {
      const Slot& slot = entry.second;
      return has_listing_ && !slot.assigned && !slot.in_step && !slot.guest.HasBackgroundCall();
    });
    scan_started_ = Clock::now();
    // A complete report must not rest on a scan from before its incarnation.
    const bool had_listing = has_listing_;
    const uint64_t resets = resets_;
    InspectUnknown(lock);
    lock.unlock();
    std::vector<TemplateStatus> templates = templates_.List();
    const absl::StatusOr<ActiveGuests> active = hypervisor_.ListActive();
    const std::vector<VmId> changed = hypervisor_.TakeChanged();
    std::vector<DefinedGuest> defined = hypervisor_.ListDefined();
    HostFeatures features = hypervisor_.ReadFeatures();
    lock.lock();
    scan_started_.reset();
    has_scanned_ = true;
    defined_ = defined;
    host_ = {.problem = std::string(active.status().message()),
             .templates = std::move(templates),
             .features = std::move(features)};
    if (ComputeHostStatus() != acknowledged_host_) report_ready_.notify_all();
    RecordScan(active, changed);
    if (active.ok() && had_listing && resets == resets_) FindUnknown(*active, std::move(defined));
  } while (!stopped_.wait_for(lock, options_.scan_interval, [this] { return stopping_; }));
}

// It is apart from the scan, because hung storage can block the hypervisor too.
void Reconciler::WatchStorage() {
  std::unique_lock lock(mutex_);
  do {
    lock.unlock();
    StorageStatus storage = templates_.PollStorage();
    lock.lock();
    if (storage == storage_) continue;
    LOG_IF(WARNING, !storage.problem.empty()) << storage.problem;
    LOG_IF(WARNING, !storage.low_space.empty()) << storage.low_space;
    for (const auto& [name, fault] : storage.faults) LOG(WARNING) << name << ": " << fault;
    storage_ = std::move(storage);
    report_ready_.notify_all();
  } while (!stopped_.wait_for(lock, options_.scan_interval, [this] { return stopping_; }));
}

void Reconciler::RecordScan(const absl::StatusOr<ActiveGuests>& active,
                            const std::vector<VmId>& modified) {
  for (auto& [vm, slot] : slots_) {
    bool changed = active.ok() != active_.has_value();
    if (active.ok() && active_) {
      changed = Find(*active, vm) != Find(*active_, vm) ||
                (slot.report && Contradicts(*active, *slot.report)) ||
                std::ranges::contains(modified, vm);
    }
    if (!changed) continue;
    slot.due = std::min(slot.due, Clock::now());
    work_ready_.notify_all();
  }
  unknown_.reset();
  if (!active.ok()) {
    LOG_IF(WARNING, active_.has_value()) << active.status().message();
    active_.reset();
    return;
  }
  active_ = *active;
  if (inherited_) return;
  inherited_.emplace();
  for (const auto& [vm, instance] : *active) inherited_->insert(vm);
}

// The steps of an assigned guest find its transfer themselves.
void Reconciler::InspectUnknown(std::unique_lock<std::mutex>& lock) {
  if (!has_listing_ || !inherited_) return;
  std::set<VmId>& inherited = *inherited_;  // only this thread uses it
  for (const VmId vm : std::set(inherited)) {
    if (slots_.contains(vm)) continue;
    lock.unlock();
    const absl::StatusOr<Guest> guest = hypervisor_.Inspect({.vm = vm, .action = Action::kObserve});
    lock.lock();
    if (guest.ok() && guest->state != GuestState::kSending) inherited.erase(vm);
  }
}

void Reconciler::FindUnknown(const ActiveGuests& active, std::vector<DefinedGuest> defined) {
  // A slot without an assignment may turn into an unknown guest at the next scan.
  const auto is_assigned = [](const auto& entry) { return entry.second.assigned; };
  if (!std::all_of(slots_.begin(), slots_.end(), is_assigned)) return;
  std::erase_if(defined, [this](const DefinedGuest& guest) { return slots_.contains(guest.vm); });
  Unknown unknown = {.defined = std::move(defined)};
  for (const auto& [vm, instance] : active) {
    if (slots_.contains(vm)) continue;
    if (inherited_ && inherited_->contains(vm)) return;
    unknown.active.push_back(vm);
  }
  unknown_ = std::move(unknown);
  if (unknown_ != acknowledged_unknown_) report_ready_.notify_all();
}

HostStatus Reconciler::ComputeHostStatus() const {
  HostStatus host = host_;
  if (scan_started_ && Clock::now() - *scan_started_ >= options_.scan_timeout)
    host.problem = "the hypervisor or the template directory does not respond";
  return AddStorageHealth(std::move(host), storage_, defined_);
}

HostStatus Reconciler::AwaitHostStatus(Clock::duration timeout) {
  std::unique_lock lock(mutex_);
  report_ready_.wait_for(lock, timeout, [this] { return has_scanned_; });
  return ComputeHostStatus();
}

NodeReport Reconciler::ComputeReport() const {
  NodeReport report;
  // Only the listing tells whether the control plane records it.
  if (HostStatus host = ComputeHostStatus(); has_listing_ && host != acknowledged_host_)
    report.host = std::move(host);
  bool complete = true;
  for (const auto& [vm, slot] : slots_) {
    complete &= slot.examined && (slot.report || slot.acknowledged);
    if (!slot.report || slot.report == slot.acknowledged) continue;
    if (report.guests.size() == kMaxGuestsPerReport) return report;
    report.guests.push_back(*slot.report);
  }
  if (complete && unknown_ && unknown_ != acknowledged_unknown_) {
    report.unknown = unknown_->active;
    report.unassigned = unknown_->defined;
  }
  return report;
}

NodeReport Reconciler::AwaitReport(Clock::duration timeout) {
  std::unique_lock lock(mutex_);
  NodeReport report;
  report_ready_.wait_for(lock, timeout, [&] {
    report = ComputeReport();
    return !report.empty();
  });
  // If its outcome stays unknown, the control plane may have either this report or the last one.
  for (const GuestReport& guest : report.guests) slots_.at(guest.vm).acknowledged.reset();
  if (report.unknown) acknowledged_unknown_.reset();
  if (report.host) acknowledged_host_.reset();
  return report;
}

void Reconciler::Acknowledge(const NodeReport& report) {
  const std::lock_guard lock(mutex_);
  for (const GuestReport& guest : report.guests) {
    const auto slot = slots_.find(guest.vm);
    if (slot != slots_.end() && slot->second.assigned) slot->second.acknowledged = guest;
  }
  if (report.unknown) acknowledged_unknown_ = Unknown{*report.unknown, report.unassigned};
  if (report.host) acknowledged_host_ = report.host;
}

void Reconciler::RepeatCompleteReport() {
  const std::lock_guard lock(mutex_);
  acknowledged_unknown_.reset();
  report_ready_.notify_all();
}

}  // namespace blixard::agent
