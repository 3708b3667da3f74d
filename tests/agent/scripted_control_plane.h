// An in-memory control plane for one node.
#ifndef BLIXARD_TESTS_AGENT_SCRIPTED_CONTROL_PLANE_H_
#define BLIXARD_TESTS_AGENT_SCRIPTED_CONTROL_PLANE_H_

#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "agent/reconcile/control_plane.h"

namespace blixard::agent {

class ScriptedControlPlane final : public ControlPlane {
 public:
  struct State {
    // Set by the test. Raising the incarnation fences the node.
    int incarnation = 0;
    std::optional<std::vector<Assignment>> assignments{};  // unset: listings block
    Clock::duration lease = std::chrono::milliseconds(400);
    bool down = false;
    bool loses_responses = false;  // of reports, which still take effect
    uint64_t term = 0;             // 0: the cluster takes no load samples
    // Set by the agent.
    int registrations = 0;
    int heartbeats = 0;
    int listings = 0;
    std::vector<GuestReport> reports{};
    std::vector<std::vector<VmId>> unknown{};
    HostStatus host{};
    std::vector<uint64_t> load_reports{};  // the term at each
  };

  State state() {
    const std::lock_guard lock(mutex_);
    return state_;
  }

  void Update(const std::function<void(State&)>& change) {
    const std::lock_guard lock(mutex_);
    change(state_);
    changed_.notify_all();
  }

  absl::Status Register(const Host&) override {
    Update([](State& state) { ++state.registrations; });
    return absl::OkStatus();
  }

  absl::StatusOr<std::unique_ptr<Session>> Join(const HostStatus& /*host*/) override {
    const std::lock_guard lock(mutex_);
    return std::make_unique<ScriptedSession>(*this, ++state_.incarnation);
  }

 private:
  class ScriptedSession final : public Session {
   public:
    ScriptedSession(ScriptedControlPlane& plane, int incarnation)
        : plane_(plane), state_(plane.state_), incarnation_(incarnation) {}

    absl::StatusOr<Clock::duration> Heartbeat() override {
      const std::lock_guard lock(plane_.mutex_);
      ++state_.heartbeats;
      if (!Check().ok()) return Check();
      return state_.lease;
    }

    absl::StatusOr<std::vector<Assignment>> AwaitAssignments() override {
      std::unique_lock lock(plane_.mutex_);
      ++state_.listings;
      plane_.changed_.wait(lock, [this] {
        return !Check().ok() || (state_.assignments && state_.assignments != listed_);
      });
      if (!Check().ok()) return Check();
      listed_ = state_.assignments;
      return *listed_;
    }

    absl::Status Report(const NodeReport& report) override {
      const std::lock_guard lock(plane_.mutex_);
      if (!Check().ok()) return Check();
      state_.reports.insert(state_.reports.end(), report.guests.begin(), report.guests.end());
      if (report.unknown) state_.unknown.push_back(*report.unknown);
      if (report.host) state_.host = *report.host;
      return state_.loses_responses ? absl::DeadlineExceededError("lost") : absl::OkStatus();
    }

    std::optional<std::chrono::seconds> load_interval() const override {
      return leader_term() == 0 ? std::nullopt : std::optional(std::chrono::seconds(1));
    }
    uint64_t leader_term() const override { return plane_.state().term; }
    absl::StatusOr<LoadSchedule> ReportLoad(const LoadReport& /*report*/) override {
      const std::lock_guard lock(plane_.mutex_);
      state_.load_reports.push_back(state_.term);
      return LoadSchedule{std::chrono::hours(1), state_.term};
    }

    void Cancel() override {
      plane_.Update([this](State&) { cancelled_ = true; });
    }

   private:
    absl::Status Check() const {
      if (cancelled_) return absl::CancelledError();
      if (state_.down) return absl::UnavailableError("down");
      if (state_.incarnation != incarnation_) return absl::FailedPreconditionError("fenced");
      return absl::OkStatus();
    }

    ScriptedControlPlane& plane_;
    State& state_;
    const int incarnation_;
    bool cancelled_ = false;
    std::optional<std::vector<Assignment>> listed_;
  };

  std::mutex mutex_;
  std::condition_variable changed_;
  State state_;
};

}  // namespace blixard::agent

#endif  // BLIXARD_TESTS_AGENT_SCRIPTED_CONTROL_PLANE_H_
