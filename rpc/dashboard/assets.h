// The files of the directory assets, compiled into the program by embed_assets.sh.
#ifndef BLIXARD_RPC_DASHBOARD_ASSETS_H_
#define BLIXARD_RPC_DASHBOARD_ASSETS_H_

#include <string_view>

#include "absl/types/span.h"

namespace blixard::dashboard {

struct Asset {
  std::string_view name;
  std::string_view content;
};

absl::Span<const Asset> Assets();

}  // namespace blixard::dashboard

#endif  // BLIXARD_RPC_DASHBOARD_ASSETS_H_
