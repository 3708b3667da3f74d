// Merges an item's labels into those of a node or VM.
#ifndef BLIXARD_RPC_INVENTORY_PLAN_LABELS_H_
#define BLIXARD_RPC_INVENTORY_PLAN_LABELS_H_

#include <cstddef>
#include <string>

#include "rpc/inventory/sources/item.h"
#include "rpc/service/specs.h"

namespace blixard::rpc::inventory {

struct LabelLimits {
  size_t count = 0;
  size_t other_bytes = 0;  // the part of scheduler::kMaxSpecBytes that the labels cannot use
};

// Sets the item's labels and identity in `labels`, keeps all others, and returns the ones that
// changed. Warns on `item` about each label that is renamed, shortened, overwritten or dropped.
LabelMap MergeLabels(Item& item, const std::string& name, const LabelLimits& limits,
                     LabelMap& labels);

// E.g. "labels rack=7 zone=a", or "91 labels".
std::string DescribeLabels(const LabelMap& labels);

}  // namespace blixard::rpc::inventory

#endif  // BLIXARD_RPC_INVENTORY_PLAN_LABELS_H_
