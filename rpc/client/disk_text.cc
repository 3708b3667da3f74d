#include "rpc/client/disk_text.h"

#include "absl/strings/str_cat.h"

namespace blixard::rpc {

std::string ExplainDiskResize(const v1::Vm& live, uint32_t disk_gib) {
  const uint32_t reported = live.status().disks().size_gib();
  if (disk_gib >= reported) return "";
  return absl::StrCat("disks do not shrink, so ", reported, " GiB stay booked");
}

}  // namespace blixard::rpc
