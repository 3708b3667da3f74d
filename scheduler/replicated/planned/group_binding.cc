#include "scheduler/replicated/planned/group_binding.h"

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "memory_optimization/scratch.h"
#include "scheduler/replicated/format/request.h"
#include "scheduler/replicated/format/spec_codec.h"

namespace blixard::scheduler {

void BindGroups(const PlannedState& state, absl::string_view tenant,
                std::vector<std::string>& groups) {
  for (std::string& group : groups) {
    if (const std::string* own = state.owned_groups().Find(tenant, group)) group = *own;
  }
}

absl::Status BindBatch(PlannedState& state, absl::string_view tenant, VmBatchReader& reader,
                       std::string& out) {
  const memory::Scratch<std::string> needs;
  VmBatchWriter writer(reader.size(), reader.at_least(), out);
  for (size_t i = 0; i < reader.size(); ++i) {
    NewVm vm = reader.Next().value();
    if (std::optional<DecodedVm> decoded = state.specs().Decode(vm.resources, vm.needs)) {
      BindGroups(state, tenant, decoded->mutable_groups());
      needs->clear();
      EncodeNeedsOf(decoded->config(), *needs);
      vm.needs = *needs;
    }
    if (absl::Status fits = CheckSpecSize("needs", vm.needs.size()); !fits.ok()) return fits;
    writer.Add(vm);
  }
  if (out.size() <= kMaxBodyBytes) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("with qualified group names the batch exceeds ",
                                                 kMaxBodyBytes, " bytes; split it"));
}

}  // namespace blixard::scheduler
