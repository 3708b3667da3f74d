// What the calling thread is doing for which replica, so that a call that would wait for its own
// thread can say so instead.
#ifndef BLIXARD_RAFT_RUNTIME_REPLICA_REPLICA_DUTY_H_
#define BLIXARD_RAFT_RUNTIME_REPLICA_REPLICA_DUTY_H_

#include <atomic>

namespace blixard::raft {

// Lives on the stack of a thread while that works for a replica. Duties nest: a thread that is lent
// to one replica may deliver a message to another. Replicas are told apart by address.
class ReplicaDuty {
 public:
  enum class Kind {
    kProtocol,  // nothing of the replica goes on until this thread does
    kTasks,     // executes tasks beside the protocol, which waits for it only when it ends
  };

  // Covers a call that waits for a replica. On a thread that replicas share, it is permitted only
  // while another thread is left to do the awaited work.
  class Wait {
   public:
    Wait() = default;
    ~Wait() {
      if (spare_ != nullptr) ++*spare_;
    }
    Wait(const Wait&) = delete;
    Wait& operator=(const Wait&) = delete;

    bool is_permitted() const { return is_permitted_; }

   private:
    std::atomic<int>* const spare_ = innermost_ != nullptr ? innermost_->spare_threads_ : nullptr;
    const bool is_permitted_ = spare_ == nullptr || --*spare_ >= 0;
  };

  // `spare_threads` is null unless the thread is shared.
  ReplicaDuty(const void* replica, Kind kind, std::atomic<int>* spare_threads = nullptr)
      : replica_(replica), kind_(kind), spare_threads_(spare_threads), outer_(innermost_) {
    innermost_ = this;
  }
  ~ReplicaDuty() { innermost_ = outer_; }

  ReplicaDuty(const ReplicaDuty&) = delete;
  ReplicaDuty& operator=(const ReplicaDuty&) = delete;

  static bool IsInCallback() { return innermost_ != nullptr; }

  // Whether this thread is in a callback of `replica`.
  static bool IsFor(const void* replica) {
    for (const ReplicaDuty* duty = innermost_; duty != nullptr; duty = duty->outer_) {
      if (duty->replica_ == replica) return true;
    }
    return false;
  }

  // Whether it runs the protocol of `replica`, or of any when that is null.
  static bool IsProtocolOf(const void* replica) {
    for (const ReplicaDuty* duty = innermost_; duty != nullptr; duty = duty->outer_) {
      const bool asked = replica == nullptr || duty->replica_ == replica;
      if (asked && duty->kind_ == Kind::kProtocol) return true;
    }
    return false;
  }

 private:
  const void* const replica_;
  const Kind kind_;
  std::atomic<int>* const spare_threads_;
  const ReplicaDuty* const outer_;
  static inline thread_local const ReplicaDuty* innermost_ = nullptr;
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_REPLICA_REPLICA_DUTY_H_
