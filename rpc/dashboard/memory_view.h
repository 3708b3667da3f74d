// The pools, caches and allocation sites of this process.
#ifndef BLIXARD_RPC_DASHBOARD_MEMORY_VIEW_H_
#define BLIXARD_RPC_DASHBOARD_MEMORY_VIEW_H_

#include "memory_optimization/tracker/allocation_symbols.h"
#include "rpc/dashboard/dashboard.pb.h"

namespace blixard::dashboard {

// Pools or caches of one name are added up. Not thread-safe.
class MemoryView {
 public:
  void Show(Memory& shown);

 private:
  void AddSites(Memory& shown);

  memory::internal::Symbols symbols_;  // a cache, because each lookup reads the program's file
};

}  // namespace blixard::dashboard

#endif  // BLIXARD_RPC_DASHBOARD_MEMORY_VIEW_H_
