#include "scheduler/index/node_tree.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "memory_optimization/split_mix.h"
#include "scheduler/state/node_parts.h"

namespace blixard::scheduler {
namespace {

using Key = NodeTree::Key;

// A monotonic logarithm of `bits` bits, five of them before the point.
uint64_t Logarithm(int32_t amount, int bits) {
  const auto value = static_cast<float>(std::max(amount, 1));
  return (std::bit_cast<uint32_t>(value) - std::bit_cast<uint32_t>(1.0F)) >> (28 - bits);
}

// Moves bit i of a 16-bit number to bit 3i.
uint64_t Dilate(uint64_t bits) {
  bits = (bits | bits << 16) & 0x0000'ff00'00ff;
  bits = (bits | bits << 8) & 0x00f0'0f00'f00f;
  bits = (bits | bits << 4) & 0x0c30'c30c'30c3;
  return (bits | bits << 2) & 0x2492'4924'9249;
}

uint64_t HashState(const NodeRoom& room, const NodeParts& parts) {
  uint64_t hash = room.crowd();
  const auto add = [&](auto high, int32_t low) {
    const uint64_t word = static_cast<uint64_t>(high) << 32 | static_cast<uint32_t>(low);
    hash = memory::SplitMix(std::rotl(hash, 61) ^ word).Next();
  };
  for (size_t i = 0; i < room.free.size(); ++i) add(room.promised[i], room.free[i]);
  for (size_t i = 0; i < parts.cell_count; ++i) {
    add(parts.cells[i].free_vcpu_milli, parts.cells[i].free_memory_mib);
  }
  for (size_t i = 0; i < parts.other_count; ++i) add(parts.others[i].kind, parts.others[i].free);
  // The order of the GPUs does not matter to scores.
  for (size_t i = 0; i < parts.device_count; ++i) {
    const NodeParts::Device& gpu = parts.devices[i];
    hash += memory::SplitMix(uint64_t{gpu.model} << 32 | static_cast<uint32_t>(gpu.free)).Next();
  }
  return hash;
}

Key KeyOf(const Fleet& fleet, size_t row, const NodeBounds& node) {
  const NodeRoom& room = fleet.room(row);
  // Every VM needs some vCPU and memory. A row without a node has neither.
  if (room.cordoned || room.free[0] <= 0 || room.free[1] <= 0) return {};
  uint64_t high = 1;
  const auto append = [&](uint64_t value, int bits) { high = high << bits | value; };
  append(std::bit_width(node.model_bits), 6);
  append(room.promised[2] > 0, 1);
  append(static_cast<uint64_t>(node.most(Most::kWholeGpus)), 5);
  append(static_cast<uint64_t>(node.most(Most::kGpuShare)) * 7 / kWholeDevice, 3);
  append(static_cast<uint64_t>(std::max(node.least(Least::kFreeGpuFraction), 0.0F) * 7), 3);
  append(room.crowd(), 3);
  uint64_t curve = 0;
  for (const int32_t free : room.free) curve = curve << 1 | Dilate(Logarithm(free, 16));
  // The node's size matters less than its rough free amounts, and more than the exact ones.
  append(curve >> 27, 21);
  append(Logarithm(room.promised[0], 6), 6);
  append(curve >> 12 & 0x7fff, 15);
  // In half doublings. Expensive nodes keep their gaps, and would hide that the cheap ones are
  // full.
  const uint64_t cost =
      EncodeAmount(static_cast<int64_t>(std::clamp(node.least(Least::kCost) * 256, 0.0F, 4e9F))) /
      4;
  const uint64_t hash = HashState(room, fleet.parts(row)) >> 38;
  return {high, cost << 58 | (curve & 0xfff) << 46 | hash << NodeTree::kRowBits | row};
}

uint32_t RowOf(const Key& key) {
  return static_cast<uint32_t>(key[1] % (1U << NodeTree::kRowBits));
}

size_t BitOf(const Key& key, uint32_t position) {
  return key[position / 64] >> (63 - position % 64) & 1;
}

uint32_t SharedBits(const Key& a, const Key& b) {
  return static_cast<uint32_t>(a[0] != b[0] ? std::countl_zero(a[0] ^ b[0])
                                            : 64 + std::countl_zero(a[1] ^ b[1]));
}

}  // namespace

void NodeTree::Grow(size_t rows) {
  const size_t before = leaves_.size();
  const auto grow = [](auto& vector, size_t size) {
    vector.reserve(size);
    vector.resize(size);
  };
  grow(leaves_, rows);
  grow(branches_, rows);
  grow(bounds_, 2 * rows);
  FreeBranchesFrom(before);
}

void NodeTree::Store(const Fleet& fleet, size_t row, const NodeBounds& bounds) {
  leaves_[row].key = KeyOf(fleet, row, bounds);
  bounds_[LeafOf(row)].bounds = bounds;
}

void NodeTree::Update(const Fleet& fleet, size_t row, const NodeBounds& bounds) {
  const Leaf& leaf = leaves_[row];
  const Key before = leaf.key;
  Store(fleet, row, bounds);
  if (leaf.key == before) return RefitPath(leaf.parent);
  const uint32_t shrunk = before[0] != 0 ? Unlink(row) : kNone;
  PrefetchPath(shrunk);
  const uint32_t added = leaf.key[0] != 0 ? Link(row) : kNone;
  if (added != kNone) {
    PrefetchPath(added);
    Refit(added);
    RefitPath(ParentOf(added));
  }
  RefitPath(shrunk);
}

void NodeTree::Rebuild() {
  std::vector<Key> keys;
  keys.reserve(leaves_.size());
  for (Leaf& leaf : leaves_) {
    leaf.parent = kNone;
    if (leaf.key[0] != 0) keys.push_back(leaf.key);
  }
  std::ranges::sort(
      keys, [](const Key& a, const Key& b) { return a[0] != b[0] ? a[0] < b[0] : a[1] < b[1]; });
  unused_ = kNone;
  FreeBranchesFrom(0);
  root_ = keys.empty() ? kNone : Build(keys);
  // Build numbers children before their parents.
  for (uint32_t branch = 1; branch / 2 + 1 < keys.size(); branch += 2) {
    for (const uint32_t ahead :
         branches_[std::min<size_t>(branch / 2 + 8, keys.size() - 2)].children)
      Prefetch(ahead);
    Refit(branch);
  }
}

size_t NodeTree::FindRow(uint32_t vertex, size_t from) const {
  uint32_t higher = kNone;  // the nearest subtree to the right
  while (!IsLeaf(vertex)) {
    const Branch& branch = branches_[vertex / 2];
    const bool goes_right = from >= branch.middle_row;
    higher = goes_right ? higher : branch.children[1];
    vertex = branch.children[goes_right];
  }
  if (vertex / 2 >= from) return vertex / 2;
  while (!IsLeaf(higher)) higher = links(higher)[0];
  return higher / 2;
}

void NodeTree::FreeBranchesFrom(size_t first) {
  for (size_t i = branches_.size(); i-- > first;) {
    branches_[i].parent = std::exchange(unused_, static_cast<uint32_t>(2 * i + 1));
  }
}

// Returns a new branch without a parent or bounds. `key` is that of any leaf below.
uint32_t NodeTree::Join(const std::array<uint32_t, 2>& children, const Key& key,
                        uint32_t shared_bits) {
  const uint32_t branch = std::exchange(unused_, ParentOf(unused_));
  const uint32_t low_bits = std::min(kKeyBits - 1 - shared_bits, kRowBits);
  branches_[branch / 2] = {.children = children,
                           .shared_bits = shared_bits,
                           .middle_row = (RowOf(key) >> low_bits | 1) << low_bits};
  ParentOf(children[0]) = ParentOf(children[1]) = branch;
  return branch;
}

uint32_t NodeTree::Build(absl::Span<const Key> sorted) {
  if (sorted.size() == 1) return LeafOf(RowOf(sorted[0]));
  const uint32_t shared_bits = SharedBits(sorted.front(), sorted.back());
  const auto is_left = [&](const Key& key) { return BitOf(key, shared_bits) == 0; };
  const auto left =
      static_cast<size_t>(std::ranges::partition_point(sorted, is_left) - sorted.begin());
  return Join({Build(sorted.first(left)), Build(sorted.subspan(left))}, sorted[0], shared_bits);
}

// Returns the leaf's new parent.
uint32_t NodeTree::Link(size_t row) {
  if (root_ == kNone) {
    root_ = LeafOf(row);
    return kNone;
  }
  // Descend to the most similar key, then climb to where the new key branches off.
  const Key& key = leaves_[row].key;
  uint32_t sibling = root_;
  while (!IsLeaf(sibling)) sibling = links(sibling)[BitOf(key, branches_[sibling / 2].shared_bits)];
  Prefetch(sibling);
  const uint32_t shared_bits = SharedBits(key, leaves_[sibling / 2].key);
  while (sibling != root_ && branches_[ParentOf(sibling) / 2].shared_bits > shared_bits) {
    sibling = ParentOf(sibling);
  }
  const uint32_t parent = ParentOf(sibling);
  uint32_t& link = LinkTo(sibling);
  std::array<uint32_t, 2> pair = {sibling, sibling};
  pair[BitOf(key, shared_bits)] = LeafOf(row);
  link = Join(pair, key, shared_bits);
  ParentOf(link) = parent;
  return link;
}

// Returns the lowest branch that has lost the leaf.
uint32_t NodeTree::Unlink(size_t row) {
  const uint32_t branch = std::exchange(leaves_[row].parent, kNone);
  if (branch == kNone) return root_ = kNone;
  const uint32_t sibling = links(branch)[links(branch)[0] == LeafOf(row)];
  LinkTo(branch) = sibling;
  return ParentOf(sibling) = std::exchange(ParentOf(branch), std::exchange(unused_, branch));
}

uint32_t& NodeTree::LinkTo(uint32_t vertex) {
  if (vertex == root_) return root_;
  std::array<uint32_t, 2>& pair = branches_[ParentOf(vertex) / 2].children;
  return pair[pair[1] == vertex];
}

// A refit rarely climbs further than this.
void NodeTree::PrefetchPath(uint32_t branch) {
  for (int level = 0; level < 4 && branch != kNone; ++level, branch = ParentOf(branch)) {
    for (const uint32_t child : links(branch)) Prefetch(child);
  }
}

// Returns whether the bounds have changed.
bool NodeTree::Refit(uint32_t branch) {
  using Words = std::array<uint64_t, sizeof(NodeBounds) / 8>;
  const auto [left, right] = links(branch);
  AlignedBounds& vertex = bounds_[branch];
  vertex.left = left;
  vertex.right = right;
  // Comparing the free amounts keeps feasibility exact even if two states have the same hash.
  const auto& free = bounds(left).maxima;
  const bool is_uniform =
      branches_[branch / 2].shared_bits >= kKeyBits - kRowBits && IsUniform(left) &&
      IsUniform(right) &&
      std::equal(free.begin(), free.begin() + kDimensions.size(), bounds(right).maxima.begin());
  const NodeBounds both = NodeBounds::Union(bounds(left), bounds(right));
  uint64_t changes = IsUniform(branch) != is_uniform;
  const auto before = std::bit_cast<Words>(vertex.bounds);
  const auto after = std::bit_cast<Words>(both);
  for (size_t i = 0; i < before.size(); ++i) changes |= before[i] ^ after[i];
  vertex.bounds = both;
  vertex.is_uniform = is_uniform;
  return changes != 0;
}

void NodeTree::RefitPath(uint32_t branch) {
  while (branch != kNone && Refit(branch)) branch = ParentOf(branch);
}

}  // namespace blixard::scheduler
