#include "scheduler/replicated/store/spec_cache.h"

#include <algorithm>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "memory_optimization/byte_reader.h"
#include "memory_optimization/byte_writer.h"
#include "scheduler/replicated/format/resources_codec.h"

namespace blixard::scheduler {
namespace {

// The encoding starts with the resources and ends with the lifetime.
constexpr size_t kLifetimeBytes = 4;

Resources ResourcesOf(absl::string_view encoded) {
  memory::ByteReader in(encoded);
  return GetResources(in);
}

uint64_t EstimateBytes(absl::string_view key, const VmNeeds& needs) {
  const VmSpec& vm = needs.vm;
  size_t strings = needs.groups.size() + vm.devices.models.size() +
                   2 * (vm.others.size() + vm.pools.size()) + 3 * vm.tolerations.size();
  for (const LabelExpression& each : vm.required) strings += 2 + each.values.size();
  for (const Preference& each : vm.preferred) strings += 3 + each.expression.values.size();
  for (const auto& alternative : vm.alternatives) {
    for (const LabelExpression& each : alternative) strings += 3 + each.values.size();
  }
  return 2 * (sizeof(VmNeeds) + key.size() + strings * sizeof(std::string));
}

}  // namespace

DecodedVm::DecodedVm(const Resources& resources, SharedNeeds needs, uint32_t lifetime_s)
    : needs_(std::move(needs)), config_(internal::AcquireScratchVmConfig()) {
  if (needs_ != nullptr) {
    config_->SetSpec(needs_->vm);
    config_->Assign(config_->groups, needs_->groups);
  }
  config_->resources = config_->spec.resources = resources;
  config_->lifetime_s = lifetime_s;
}

SpecCache::SpecCache(size_t max_bytes)
    : cache_({.name = "vm_specs",
              .max_weight = std::max<size_t>(max_bytes, 1),
              .weigher = EstimateBytes}) {}

SharedNeeds SpecCache::Find(absl::string_view encoded) {
  if (encoded.size() < kResourcesBytes + kLifetimeBytes) return nullptr;
  const absl::string_view key =
      encoded.substr(kResourcesBytes, encoded.size() - kResourcesBytes - kLifetimeBytes);
  if (const memory::Pinned<VmNeeds> hit = cache_.Find(key)) {
    // What DecodeNeeds checks outside the key. A VM with only a size must have no encoding.
    const bool has_only_size = LifetimeOf(encoded) == 0 && *hit == VmNeeds{};
    return IsValidResources(ResourcesOf(encoded)) && !has_only_size ? hit.Share() : nullptr;
  }
  absl::StatusOr<VmNeeds> needs = DecodeNeeds(encoded);
  if (!needs.ok()) return nullptr;
  needs->vm.resources = {};
  needs->lifetime_s = 0;
  return cache_.Put(key, *std::move(needs)).Share();
}

std::optional<DecodedVm> SpecCache::Decode(const Resources& resources, absl::string_view encoded) {
  if (encoded.empty()) return DecodedVm(resources, nullptr);
  SharedNeeds needs = Find(encoded);
  if (needs == nullptr) return std::nullopt;
  return DecodedVm(ResourcesOf(encoded), std::move(needs), LifetimeOf(encoded));
}

bool SpecCache::EncodeInPool(const Resources& resources, const NewVm& vm, std::string& out) {
  std::optional<DecodedVm> decoded = Decode(resources, vm.needs);
  if (!decoded || !IsValidName(vm.storage_pool)) return false;
  decoded->mutable_storage_pool().assign(vm.storage_pool.data(), vm.storage_pool.size());
  EncodeNeedsOf(decoded->config(), out);
  return out.size() <= kMaxSpecBytes;
}

uint32_t LifetimeOf(absl::string_view encoded) {
  if (encoded.empty()) return 0;
  return memory::ByteReader(encoded.substr(encoded.size() - kLifetimeBytes)).Get<uint32_t>();
}

void SetEncodedResources(const Resources& resources, std::string& encoded) {
  memory::ByteWriter out(absl::MakeSpan(encoded));
  PutResources(resources, out);
}

}  // namespace blixard::scheduler
