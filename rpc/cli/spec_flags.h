// What nodes and VMs are beside their sizes, as flags.
#ifndef BLIXARD_RPC_CLI_SPEC_FLAGS_H_
#define BLIXARD_RPC_CLI_SPEC_FLAGS_H_

#include <CLI/CLI.hpp>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "rpc/cli/list_flag.h"
#include "rpc/cli/resource_flags.h"
#include "rpc/proto/placement.pb.h"
#include "rpc/wording/label_words.h"

namespace blixard::rpc {

// Errors of all here: kInvalidArgument naming the flag, what is wanted and what was given.
// A command must not outlive the flags that were added to it.

struct TraitFlags {
  std::vector<std::string> labels;
  std::vector<std::string> taints;
  std::vector<std::string> gpus;
  std::vector<std::string> resources;
  uint32_t numa_cells = 0;
  double overcommit_vcpu = 0;
  double overcommit_memory = 0;
  double overcommit_disk = 0;
  bool cordoned = false;

  void AddTo(CLI::App& command);
  bool any() const;
  // NUMA cells have equal shares of `capacity`.
  absl::Status FillIn(const v1::Resources& capacity, v1::NodeTraits* traits) const;
};

// What a host keeps for itself or for tenants, and the details of its hardware.
struct HostFlags {
  ResourceFlags reserved = {.is_reservation = true};
  bool disk_unknown = false;
  std::vector<uint32_t> failed_gpus;
  std::vector<std::string> tenants;
  std::vector<std::string> cell_resources;
  std::vector<uint32_t> gpu_cells;

  // `command` must already have --disk-gib.
  void AddTo(CLI::App& command);
  bool any() const {
    return reserved.any() || disk_unknown || !failed_gpus.empty() || !tenants.empty() ||
           !cell_resources.empty() || !gpu_cells.empty();
  }

  // For v1::NodeTraits and v1::PatchNodeRequest.
  template <class Message>
  absl::Status FillIn(Message* node) const {
    if (disk_unknown) node->set_disk_unknown(true);
    AppendTo(node->mutable_failed_gpus(), failed_gpus);
    AppendTo(node->mutable_tenants(), tenants);
    AppendTo(node->mutable_gpu_cells(), gpu_cells);
    absl::Status status =
        OfFlag("--cell-resource", AddCellResources(cell_resources, node->mutable_cell_resources()));
    if (reserved.any()) status.Update(reserved.FillIn(node->mutable_reserved()));
    return status;
  }
};

struct NeedFlags {
  std::vector<std::string> required;
  std::vector<std::string> preferred;
  std::vector<std::string> tolerated;
  std::vector<std::string> resources;
  std::vector<std::string> groups;
  std::vector<std::string> gpu_models;
  double gpus = 0;
  uint32_t numa_cells = 0;
  uint32_t lifetime_s = 0;
  std::string policy;
  std::vector<std::string> pools;
  std::string storage_pool;
  bool local_disks = false;
  v1::GpuLocality gpu_locality = v1::GPU_LOCALITY_ANY;
  uint32_t huge_page_mib = 0;

  void AddTo(CLI::App& command);
  absl::Status FillIn(v1::VmNeeds* needs) const;
};

// For the labels of a new node or VM. A copy of another's would let its manifest prune this one.
void DropOwnerLabel(LabelMap& labels);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_SPEC_FLAGS_H_
