// The one way to try a change: gangs, resizes, dry runs and counts all run in a transaction.
//
//   Transaction transaction(journal);
//   transaction.Allocate(claim, holding);
//   if (is_wanted) transaction.Commit();  // otherwise the destructor rolls back
#ifndef BLIXARD_SCHEDULER_STATE_TRANSACTION_H_
#define BLIXARD_SCHEDULER_STATE_TRANSACTION_H_

#include <glog/logging.h>

#include <cstddef>

#include "absl/status/statusor.h"
#include "memory_optimization/arena.h"
#include "scheduler/model/demand.h"
#include "scheduler/state/ledger.h"

namespace blixard::scheduler {

// The undo log of one ledger's transactions. It lives in an arena that keeps its memory.
class Journal {
 public:
  explicit Journal(Ledger& ledger) : ledger_(ledger) {}

 private:
  friend class Transaction;

  struct Action {
    const Action* previous;
    void (*run)(const Action&);
  };

  template <class Function>
  void Push(const Action*& stack, const Function& function) {
    struct Closure : Action {
      Function function;
    };
    const auto run = [](const Action& self) { static_cast<const Closure&>(self).function(); };
    stack = arena_.TryNew<Closure>(Action{stack, run}, function);
    CHECK(stack != nullptr) << "out of memory";
  }

  Ledger& ledger_;
  memory::Arena arena_{{.name = "journal", .block_bytes = size_t{64} << 10}};
  const Action* undo_ = nullptr;
  const Action* cleanup_ = nullptr;  // runs when the outermost transaction ends
  size_t depth_ = 0;
};

// Disk space that no VM's claim covers. It keeps neither its pool nor its node from being removed.
struct DiskBooking {
  absl::string_view tenant{};
  uint32_t quota_gib = 0;
  absl::string_view pool{};  // counts whenever a pool of this name exists
  uint32_t pool_gib = 0;
  NodeId node = kNoNode;  // must exist unless its amount is 0
  uint32_t node_gib = 0;
};

// Changes take effect at once, and a rollback restores the ledger exactly. Transactions nest:
// rolling one back also undoes those committed within it. Nodes, groups, pools and quotas must not
// change while one is open. Not thread-safe.
class Transaction {
 public:
  explicit Transaction(Journal& journal) : journal_(journal), mark_(journal.undo_) {
    ++journal_.depth_;
  }
  Transaction(const Transaction&) = delete;
  Transaction& operator=(const Transaction&) = delete;
  ~Transaction();

  const Ledger& ledger() const { return journal_.ledger_; }

  // For data that must live until the outermost transaction ends.
  memory::Arena& arena() { return journal_.arena_; }

  absl::string_view Copy(absl::string_view text);  // into that arena

  // Keeps the changes made so far.
  void Commit() { mark_ = journal_.undo_; }

  // As Ledger::Resolve. The claim needs no Drop, and is valid until the outermost transaction ends.
  absl::StatusOr<Claim> Resolve(const VmRequest& request);

  // Book and free the resources of one VM. Neither checks placement rules or keeps `claim.vm`.
  void Allocate(const Claim& claim, const Holding& holding);
  void Release(const Claim& claim, const Holding& holding);

  // Books or, if `sign` is -1, frees only the pools, for a VM that has no node at present.
  void BookPools(const Claim& claim, int32_t sign);
  // Books or frees amounts of a tenant that no VM's claim covers, regardless of its quota. Returns
  // false, with nothing changed, if the tenant cannot be added.
  bool BookQuota(absl::string_view tenant, const TenantAmounts& amounts, int32_t sign);
  // Books or frees it, regardless of quotas and capacities. Returns false, with nothing changed, if
  // the node's sum would overflow or the tenant cannot be added.
  bool BookDisk(DiskBooking disk, int32_t sign);

  // As Ledger's.
  void SetCpuFeatures(NodeId node, absl::string_view features);
  void SetUnavailable(NodeId node, bool unavailable);
  void SetFailoverReserve(uint32_t percent);

  // Extend the transaction to state outside the ledger. `undo` must be trivially destructible.
  template <class Undo>
  void OnRollback(const Undo& undo) {
    journal_.Push(journal_.undo_, undo);
  }
  template <class T>
  T& Save(T& value) {
    OnRollback([&value, before = value] { value = before; });
    return value;
  }

 private:
  Claim BindDisk(Claim claim, NodeId node) const;
  void DropAtEnd(const Claim& claim);

  Journal& journal_;
  const Journal::Action* mark_;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_STATE_TRANSACTION_H_
