// PatchNodeRequest.replace_traits keeps the attributes that older clients cannot name. A sender
// that knows them all has to remove them explicitly.
#ifndef BLIXARD_RPC_CLIENT_OMITTED_TRAITS_H_
#define BLIXARD_RPC_CLIENT_OMITTED_TRAITS_H_

#include <algorithm>

#include "rpc/proto/placement.pb.h"

namespace blixard::rpc {

// Makes `patch` remove those attributes of `live` that its replace_traits omits.
inline void RemoveOmittedTraits(const v1::NodeTraits& live, v1::PatchNodeRequest& patch) {
  const v1::NodeTraits& wanted = patch.replace_traits();
  if (!live.gpu_cells().empty() && wanted.gpu_cells().empty()) patch.set_remove_gpu_cells(true);
  if (!wanted.cell_resources().empty()) return;
  for (const v1::CellResource& each : live.cell_resources()) {
    if (std::ranges::count(wanted.others(), each.name(), &v1::NamedAmount::name) == 0)
      patch.add_remove_others(each.name());
  }
}

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLIENT_OMITTED_TRAITS_H_
