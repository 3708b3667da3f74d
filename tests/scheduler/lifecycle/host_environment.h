// Lets a simulation add storage, power and replicas to SimulatedHosts, and observe their agents.
#ifndef BLIXARD_TESTS_SCHEDULER_LIFECYCLE_HOST_ENVIRONMENT_H_
#define BLIXARD_TESTS_SCHEDULER_LIFECYCLE_HOST_ENVIRONMENT_H_

#include <cstdint>
#include <string>

#include "scheduler/replicated/lifecycle/planning/spare_quorum.h"

namespace blixard::scheduler::lifecycle {

struct GuestOnHost {
  std::string host{};
  uint64_t id = 0;
  std::string vm{};
};

enum class CommandState : uint8_t { kRunning, kSucceeded, kFailed };

class HostEnvironment {
 public:
  virtual ~HostEnvironment() = default;

  // An agent carries out an assignment. A result of false makes the step fail.
  virtual bool Start(const GuestOnHost& guest) = 0;
  virtual bool Receive(const GuestOnHost& guest) = 0;
  virtual bool Release(const GuestOnHost& guest) = 0;
  virtual void Stop(const GuestOnHost& guest) = 0;

  // The maintenance command.
  virtual void StartCommand(const std::string& host) = 0;
  virtual CommandState PollCommand(const std::string& host) const = 0;
  // As in MaintenanceDriver::Owner.
  virtual Replicas ListReplicas() const = 0;
  virtual void TransferLeadership() = 0;
};

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_TESTS_SCHEDULER_LIFECYCLE_HOST_ENVIRONMENT_H_
