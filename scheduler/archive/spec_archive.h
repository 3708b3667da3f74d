// The binary encoding of specs and patches. Writer and Reader both walk Fields(archive, value), so
// each layout is stated once. Numbers are little-endian; strings and lists have a one-byte length.
// The service and the library's codec.h both store these bytes, so no layout may change.
#ifndef BLIXARD_SCHEDULER_ARCHIVE_SPEC_ARCHIVE_H_
#define BLIXARD_SCHEDULER_ARCHIVE_SPEC_ARCHIVE_H_

#include <array>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <type_traits>
#include <vector>

#include "absl/strings/string_view.h"
#include "memory_optimization/byte_reader.h"
#include "memory_optimization/byte_writer.h"
#include "scheduler/model/labels.h"
#include "scheduler/model/node_spec.h"
#include "scheduler/model/pool_spec.h"
#include "scheduler/model/spare_elements.h"
#include "scheduler/model/vm_spec.h"
#include "scheduler/state/groups.h"
#include "scheduler/state/tenants.h"

namespace blixard::scheduler::spec_archive {

void Each(auto& archive, auto&... fields) { (archive(fields), ...); }

inline constexpr uint8_t kExtensionTag = 2;  // no flag has this value

class Writer {
 public:
  template <class T>
  using Of = const T&;

  explicit Writer(std::string& out) : out_(out) {}

  template <class T>
  void operator()(const T& value) {
    if constexpr (std::is_enum_v<T> || std::same_as<T, bool>) {
      memory::AppendLittleEndian(static_cast<uint8_t>(value), out_);
    } else if constexpr (std::is_arithmetic_v<T>) {
      memory::AppendLittleEndian(static_cast<std::make_unsigned_t<T>>(value), out_);
    } else {
      Fields(*this, value);
    }
  }
  void operator()(SettableFlag flag) { (*this)(static_cast<bool>(flag)); }
  void operator()(const std::string& text) { Put<uint8_t>(text); }
  template <class Item>
  void operator()(const std::vector<Item>& items) {
    Put<uint8_t>(items);
  }
  template <class Item, size_t kSize>
  void operator()(const std::array<Item, kSize>& items) {
    for (const Item& item : items) (*this)(item);
  }
  template <class Item>
  void operator()(const std::optional<Item>& item) {
    (*this)(item.has_value());
    if (item) (*this)(*item);
  }

  // A string or a list with a length of four bytes.
  void Long(const auto& sequence) { Put<uint32_t>(sequence); }

  // Fields of a later feature level, followed by a fixed number of bytes. They are omitted unless
  // `is_used()`, so older values keep their encoding. Their defaults must be zero or empty.
  void Extension(const auto& is_used, size_t /*trailing_bytes*/, const auto&... fields) {
    if (is_used()) Each(*this, fields...);
  }

  // The same in front of a flag, where more bytes follow.
  void TaggedExtension(const auto& is_used, const auto&... fields) {
    if (is_used()) Each(*this, kExtensionTag, fields...);
  }

  bool ok() const { return ok_; }  // false if a length did not fit

 private:
  template <class Length, class Sequence>
  void Put(const Sequence& sequence) {
    ok_ = ok_ && sequence.size() <= std::numeric_limits<Length>::max();
    (*this)(static_cast<Length>(sequence.size()));
    if constexpr (std::same_as<Sequence, std::string>) {
      out_.append(sequence);
    } else {
      for (const auto& item : sequence) (*this)(item);
    }
  }

  std::string& out_;
  bool ok_ = true;
};

// Overwrites the fields that it is given, and reuses their memory.
class Reader {
 public:
  template <class T>
  using Of = T&;

  // With `spare`, it also reuses the elements that an earlier value had.
  explicit Reader(absl::string_view bytes, internal::SpareElements* spare = nullptr)
      : in_(bytes), spare_(spare) {}

  template <class T>
  void operator()(T& value) {
    if constexpr (std::is_enum_v<T>) {
      value = static_cast<T>(in_.Get<uint8_t>());
    } else if constexpr (std::is_arithmetic_v<T>) {
      value = static_cast<T>(in_.Get<std::make_unsigned_t<T>>());
    } else {
      Fields(*this, value);
    }
  }
  void operator()(bool& flag) { flag = GetFlag(); }
  void operator()(SettableFlag& flag) { flag = GetFlag(); }
  void operator()(std::string& text) { Get(in_.Get<uint8_t>(), text); }
  template <class Item>
  void operator()(std::vector<Item>& items) {
    Get(in_.Get<uint8_t>(), items);
  }
  template <class Item, size_t kSize>
  void operator()(std::array<Item, kSize>& items) {
    for (Item& item : items) (*this)(item);
  }
  template <class Item>
  void operator()(std::optional<Item>& item) {
    item.reset();
    if (GetFlag()) (*this)(item.emplace());
  }

  void Long(auto& sequence) { Get(in_.Get<uint32_t>(), sequence); }

  void Extension(const auto& is_used, size_t trailing_bytes, auto&... fields) {
    if (in_.remaining() <= trailing_bytes) return Clear(fields...);
    Each(*this, fields...);
    // A later extension, which implies this one, makes its own check.
    is_bad_ = is_bad_ || (!is_used() && in_.remaining() <= trailing_bytes);
  }
  void TaggedExtension(const auto& is_used, auto&... fields) {
    if (memory::ByteReader(in_).Get<uint8_t>() != kExtensionTag) return Clear(fields...);
    in_.Get<uint8_t>();
    Each(*this, fields...);
    is_bad_ = is_bad_ || !is_used();
  }

  bool IsDone() const { return in_.ok() && in_.remaining() == 0 && !is_bad_; }

 private:
  void Clear(auto&... fields) { (ClearField(fields), ...); }
  void ClearField(auto& field) { field = {}; }
  template <class Item>
  void ClearField(std::vector<Item>& items) {
    Resize(items, 0);
  }
  template <class Item>
  void Resize(std::vector<Item>& items, size_t size) {
    spare_ != nullptr ? spare_->ResizeForOverwrite(items, size) : items.resize(size);
  }

  void Get(size_t length, std::string& text) {
    const absl::string_view bytes = in_.GetView(length, "text");
    text.assign(bytes.data(), bytes.size());
  }
  // The list grows only by items that are there, whatever `count` claims.
  template <class Item>
  void Get(size_t count, std::vector<Item>& items) {
    size_t size = 0;
    for (; size < count && in_.ok(); ++size) {
      if (size == items.size()) Resize(items, size + 1);
      (*this)(items[size]);
    }
    Resize(items, size);
  }

  bool GetFlag() {
    const uint8_t byte = in_.Get<uint8_t>();
    is_bad_ = is_bad_ || byte > 1;
    return byte != 0;
  }

  memory::ByteReader in_;
  internal::SpareElements* spare_;
  bool is_bad_ = false;
};

// Whether a later extension is in use, and so needs the earlier ones in front of it. A Reader has
// not reached its fields yet, and they may still be those of another value.
inline bool IsImplied(const Writer& /*archive*/, bool is_later_used) { return is_later_used; }
inline bool IsImplied(const Reader& /*archive*/, bool /*is_later_used*/) { return false; }

inline bool HasLevel5Traits(const NodeSpec& node) {
  return !node.cell_resources.empty() || !node.device_cells.empty();
}

inline bool HasLevel5Needs(const VmSpec& vm) {
  return !vm.pools.empty() || !vm.storage_pool.empty() || vm.local_disks ||
         vm.device_locality != DeviceLocality::kAny || vm.huge_page_mib != 0;
}

inline bool HasLevel3Traits(const NodeSpec& node) {
  return node.reserved != Resources{} || node.failed_devices != 0 || node.disk_unknown ||
         !node.tenants.empty();
}

template <class Archive>
void Fields(Archive& archive, typename Archive::template Of<DeviceWish> wish) {
  Each(archive, wish.count, wish.share, wish.models);
}

template <class Archive>
void Fields(Archive& archive, typename Archive::template Of<Resources> resources) {
  archive(resources.vcpu_milli);
  archive(resources.memory_mib);
  archive(resources.disk_gib);
}

template <class Archive>
void Fields(Archive& archive, typename Archive::template Of<Label> label) {
  archive(label.key);
  archive(label.value);
}

template <class Archive>
void Fields(Archive& archive, typename Archive::template Of<Taint> taint) {
  archive(taint.key);
  archive(taint.value);
  archive(taint.effect);
}

template <class Archive>
void Fields(Archive& archive, typename Archive::template Of<NamedAmount> other) {
  archive(other.name);
  archive(other.amount);
}

template <class Archive>
void Fields(Archive& archive, typename Archive::template Of<NamedTotal> total) {
  archive(total.name);
  archive(total.amount);
}

template <class Archive>
void Fields(Archive& archive, typename Archive::template Of<CellSpec> cell) {
  archive(cell.vcpu_milli);
  archive(cell.memory_mib);
}

template <class Archive>
void Fields(Archive& archive, typename Archive::template Of<CellResource> resource) {
  Each(archive, resource.name, resource.amounts);
}

template <class Archive>
void Fields(Archive& archive, typename Archive::template Of<DeviceSpec> device) {
  archive(device.model);
  archive(device.count);
}

template <class Archive>
void Fields(Archive& archive, typename Archive::template Of<LabelExpression> expression) {
  archive(expression.key);
  archive(expression.op);
  archive(expression.values);
}

template <class Archive>
void Fields(Archive& archive, typename Archive::template Of<Preference> preference) {
  Fields(archive, preference.expression);
  archive(preference.weight);
}

// From level 3 on, the effect shares the byte of any_value.
inline void Fields(Writer& archive, const Toleration& toleration) {
  const int effect = toleration.effect ? static_cast<int>(*toleration.effect) : 0;
  const auto flags = static_cast<uint8_t>(effect << 1 | toleration.any_value);
  Each(archive, toleration.key, flags, toleration.value);
}

inline void Fields(Reader& archive, Toleration& toleration) {
  uint8_t flags = 0;
  Each(archive, toleration.key, flags, toleration.value);
  toleration.any_value = (flags & 1) != 0;
  toleration.effect.reset();
  if (flags > 1) toleration.effect = static_cast<TaintEffect>(flags >> 1);
}

template <class Archive>
void Fields(Archive& archive, typename Archive::template Of<GroupRule> rule) {
  archive(rule.kind);
  archive(rule.key);
  archive(rule.max_skew);
  archive(rule.required);
}

template <class Archive>
void Fields(Archive& archive, typename Archive::template Of<TenantQuota> quota) {
  for (const TenantAmount& amount : kTenantAmounts) archive(quota.amounts.*amount.value);
  archive(quota.others);
}

// Without the name.
template <class Archive>
void Fields(Archive& archive, typename Archive::template Of<PoolSpec> pool) {
  Each(archive, pool.selector, pool.capacity, pool.overcommit, pool.is_default_storage);
}

// A VmSpec has two parts, because the service stores the VM's groups between them.
template <class Archive>
void BaseFields(Archive& archive, typename Archive::template Of<VmSpec> vm) {
  Each(archive, vm.resources, vm.others, vm.cells, vm.devices, vm.required, vm.preferred,
       vm.tolerations, vm.policy);
}

template <class Archive>
void ExtensionFields(Archive& archive, typename Archive::template Of<VmSpec> vm,
                     size_t trailing_bytes) {
  const auto has_level5 = [&] { return HasLevel5Needs(vm); };
  archive.Extension([&] { return !vm.alternatives.empty() || IsImplied(archive, has_level5()); },
                    trailing_bytes, vm.alternatives);
  archive.Extension(has_level5, trailing_bytes, vm.pools, vm.storage_pool, vm.local_disks,
                    vm.device_locality, vm.huge_page_mib);
}

// Without the name and the capacity.
template <class Archive>
void Fields(Archive& archive, typename Archive::template Of<NodeSpec> node) {
  archive(node.overcommit.vcpu);
  archive(node.overcommit.memory);
  archive(node.overcommit.disk);
  archive(node.others);
  archive(node.cells);
  archive(node.devices);
  archive(node.labels);
  archive(node.taints);
  archive(node.cordoned);
  archive.Extension(
      [&] { return HasLevel3Traits(node) || IsImplied(archive, HasLevel5Traits(node)); }, 0,
      node.reserved, node.failed_devices, node.disk_unknown, node.tenants);
  archive.Extension([&] { return HasLevel5Traits(node); }, 0, node.cell_resources,
                    node.device_cells);
}

}  // namespace blixard::scheduler::spec_archive

#endif  // BLIXARD_SCHEDULER_ARCHIVE_SPEC_ARCHIVE_H_
