#include "scheduler/replicated/format/object_version.h"

#include <xxhash.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "memory_optimization/byte_writer.h"
#include "scheduler/replicated/format/resources_codec.h"
#include "scheduler/replicated/format/spec_codec.h"

namespace blixard::scheduler {
namespace {

uint64_t Hash(absl::string_view bytes, uint64_t seed = 0) {
  return std::max<uint64_t>(XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed) >> 11, 1);
}

uint64_t HashHead(uint64_t id, const Resources& resources) {
  std::array<char, kResourcesBytes> bytes;
  memory::ByteWriter out({bytes.data(), bytes.size()});
  PutResources(resources, out);
  return Hash(out.written(), id);
}

}  // namespace

uint64_t NodeVersion(NodeId id, const Resources& capacity, absl::string_view traits) {
  return Hash(traits, HashHead(static_cast<uint32_t>(id), capacity));
}

uint64_t VmVersion(VmId id, const Resources& resources, absl::string_view needs,
                   absl::string_view labels) {
  return Hash(labels, Hash(needs, HashHead(static_cast<uint64_t>(id), resources)));
}

uint64_t TenantVersion(const TenantQuota& quota) {
  std::string bytes;
  EncodeQuota(quota, bytes);
  return Hash(bytes);
}

uint64_t GroupVersion(const std::vector<GroupRule>& rules) {
  std::string bytes;
  EncodeRules(rules, bytes);
  return Hash(bytes);
}

uint64_t PoolVersion(const PoolSpec& pool) {
  std::string bytes;
  EncodePool(pool, bytes);
  return Hash(bytes);
}

uint64_t FieldsVersion(absl::string_view text, std::initializer_list<int64_t> numbers) {
  uint64_t version = Hash(text);
  for (const int64_t number : numbers) version = Hash(absl::AlphaNum(number).Piece(), version);
  return version;
}

}  // namespace blixard::scheduler
