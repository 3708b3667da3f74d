#include "scheduler/replicated/format/patches.h"

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "scheduler/archive/spec_archive.h"

namespace blixard::scheduler {
namespace spec_archive {

template <class Archive, class Patch>
  requires requires(Patch patch) { patch.remove_all; }
void Fields(Archive& archive, Patch& patch) {
  Each(archive, patch.set, patch.remove, patch.remove_all);
}

// A NodeSpec extends to the end of the bytes, so it comes last.
template <class Archive>
void Fields(Archive& archive, typename Archive::template Of<NodePatch> patch) {
  Each(archive, patch.if_version, patch.capacity, patch.reserved, patch.overcommit);
  archive.TaggedExtension([&] { return patch.manifest.has_value(); }, patch.manifest);
  Each(archive, patch.disk_unknown, patch.cordoned, patch.labels, patch.taints, patch.others,
       patch.cells, patch.even_cells, patch.devices, patch.fail_devices, patch.repair_devices,
       patch.tenants);
  archive.TaggedExtension([&] { return patch.has_level5(); }, patch.cell_resources,
                          patch.device_cells);
  archive(patch.replace_traits);
}

template <class Archive>
void Fields(Archive& archive, typename Archive::template Of<VmPatch> patch) {
  Each(archive, patch.if_version, patch.resources, patch.labels, patch.groups, patch.others);
  archive.TaggedExtension([&] { return patch.manifest.has_value(); }, patch.manifest);
  Each(archive, patch.cells, patch.devices, patch.required, patch.preferred, patch.tolerations,
       patch.alternatives, patch.policy, patch.lifetime_s);
  archive.Extension([&] { return patch.has_level5(); }, 0, patch.pools, patch.storage_pool,
                    patch.local_disks, patch.device_locality, patch.huge_page_mib);
}

template <class Archive>
void Fields(Archive& archive, typename Archive::template Of<TenantPatch> patch) {
  Each(archive, patch.if_version, patch.amounts, patch.others);
}

template <class Archive>
void Fields(Archive& archive, typename Archive::template Of<GroupPatch> patch) {
  Each(archive, patch.if_version, patch.owner, patch.rules);
}

}  // namespace spec_archive

template <class Patch>
absl::Status EncodePatch(const Patch& patch, std::string& out) {
  spec_archive::Writer writer(out);
  writer(patch);
  if (writer.ok()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "a list in the request has more than 255 items, or a string more than 255 bytes");
}

template <class Patch>
std::optional<Patch> DecodePatch(absl::string_view bytes) {
  spec_archive::Reader reader(bytes);
  Patch patch;
  reader(patch);
  if (!reader.IsDone()) return std::nullopt;
  return patch;
}

template absl::Status EncodePatch(const NodePatch&, std::string&);
template std::optional<NodePatch> DecodePatch(absl::string_view);
template absl::Status EncodePatch(const VmPatch&, std::string&);
template std::optional<VmPatch> DecodePatch(absl::string_view);
template absl::Status EncodePatch(const TenantPatch&, std::string&);
template std::optional<TenantPatch> DecodePatch(absl::string_view);
template absl::Status EncodePatch(const GroupPatch&, std::string&);
template std::optional<GroupPatch> DecodePatch(absl::string_view);

}  // namespace blixard::scheduler
