// Limits on inventory files. They bound the time and memory that a damaged or hostile file can
// take, and are listed in rpc/inventory/README.md.
#ifndef BLIXARD_RPC_INVENTORY_READERS_LIMITS_H_
#define BLIXARD_RPC_INVENTORY_READERS_LIMITS_H_

#include <cstddef>

namespace blixard::rpc::inventory {

inline constexpr size_t kMaxFileBytes = size_t{256} << 20;
inline constexpr size_t kMaxRecords = 1'000'000;
inline constexpr size_t kMaxUnusableRecords = 10'000;
inline constexpr size_t kMaxDepth = 64;              // JSON, YAML and XML
inline constexpr size_t kMaxTreeValues = 4'000'000;  // YAML files, and manifests in JSON
inline constexpr size_t kMaxReportedErrors = 1000;
inline constexpr size_t kMaxValuesPerRecord = 100'000;
inline constexpr size_t kMaxColumns = 1024;
inline constexpr size_t kMaxCells = 20'000'000;

// Workbooks. Real sheets compress by a factor of 5 to 30, and deflate can reach 1000.
inline constexpr size_t kMaxUnpackedBytes = size_t{512} << 20;
inline constexpr size_t kMaxCompressionRatio = 200;
inline constexpr size_t kMaxXmlTokenBytes = size_t{128} << 10;  // a tag, or the text of a cell

}  // namespace blixard::rpc::inventory

#endif  // BLIXARD_RPC_INVENTORY_READERS_LIMITS_H_
