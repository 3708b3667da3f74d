// A bounding volume hierarchy over the nodes that may take a VM, for branch-and-bound searches.
//
// The tree is a crit-bit trie with one leaf per node. A key consists of the hardware class, the VM
// count, the free amounts on a logarithmic Z-order curve, the cost, a hash of the exact state, and
// the row. So similar nodes share a subtree, and identical nodes form one that is ordered by row.
// The shape of a trie depends only on its keys, so a search visits the same vertices after a
// rollback or a rebuild.
#ifndef BLIXARD_SCHEDULER_INDEX_NODE_TREE_H_
#define BLIXARD_SCHEDULER_INDEX_NODE_TREE_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/types/span.h"
#include "scheduler/index/node_bounds.h"
#include "scheduler/state/fleet.h"

namespace blixard::scheduler {

// Allocates only in Grow and Rebuild. Not thread-safe.
class NodeTree {
 public:
  static constexpr uint32_t kNone = UINT32_MAX;
  static constexpr uint32_t kKeyBits = 128;
  static constexpr uint32_t kRowBits = 20;
  static_assert(Fleet::kMaxNodes <= size_t{1} << kRowBits);

  using Key = std::array<uint64_t, 2>;  // most significant first; zero if not in the tree

  static constexpr size_t kBytesPerRow = 2 * 128 + 16 + 24;

  void Grow(size_t rows);
  // Stores the bounds of a row, and inserts, moves or removes its leaf as `fleet` requires.
  void Update(const Fleet& fleet, size_t row, const NodeBounds& bounds);
  // For many rows, calling Store for each and then Rebuild is faster.
  void Store(const Fleet& fleet, size_t row, const NodeBounds& bounds);
  void Rebuild();

  uint32_t root() const { return root_; }  // kNone if every node is cordoned or full
  const NodeBounds& bounds(uint32_t vertex) const { return bounds_[vertex].bounds; }
  const NodeBounds& node(size_t row) const { return bounds(LeafOf(row)); }

  static bool IsLeaf(uint32_t vertex) { return vertex % 2 == 0; }
  std::array<uint32_t, 2> children(uint32_t branch) const {
    return {bounds_[branch].left, bounds_[branch].right};
  }
  // Whether the nodes below are identical, apart from their labels and end times.
  bool IsUniform(uint32_t vertex) const { return bounds_[vertex].is_uniform != 0; }

  // The lowest row of a uniform subtree that is at least `from`. There must be one.
  size_t FindRow(uint32_t vertex, size_t from) const;

  void Prefetch(uint32_t vertex) const {
    __builtin_prefetch(&bounds(vertex).maxima);
    __builtin_prefetch(&bounds(vertex).last_row);
  }
  void PrefetchRow(size_t row) const {
    __builtin_prefetch(&leaves_[row]);
    Prefetch(LeafOf(row));
  }

 private:
  // The links are apart from the bounds so that they stay in the CPU cache. An update follows them
  // first, and then waits for all the bounds on its path at once.
  struct Branch {
    std::array<uint32_t, 2> children{};
    uint32_t parent = kNone;       // of an unused branch: the next unused one
    uint32_t shared_bits : 8 = 0;  // the length of the common prefix of the keys below
    uint32_t middle_row : 24 = 0;  // if uniform: lower rows are in the first child
  };
  struct Leaf {
    Key key{};
    uint32_t parent = kNone;
  };
  struct alignas(128) AlignedBounds {
    NodeBounds bounds;
    // Copied from the Branch by Refit, which saves searches a cache miss.
    uint32_t left = 0;
    uint32_t right : 31 = 0;
    uint32_t is_uniform : 1 = 1;
  };
  static_assert(kBytesPerRow == 2 * sizeof(AlignedBounds) + sizeof(Branch) + sizeof(Leaf));

  static uint32_t LeafOf(size_t row) { return static_cast<uint32_t>(2 * row); }
  const std::array<uint32_t, 2>& links(uint32_t branch) const {
    return branches_[branch / 2].children;
  }
  uint32_t& ParentOf(uint32_t vertex) {
    return IsLeaf(vertex) ? leaves_[vertex / 2].parent : branches_[vertex / 2].parent;
  }

  void FreeBranchesFrom(size_t first);
  uint32_t Join(const std::array<uint32_t, 2>& children, const Key& key, uint32_t shared_bits);
  uint32_t Build(absl::Span<const Key> sorted);
  uint32_t Link(size_t row);
  uint32_t Unlink(size_t row);
  uint32_t& LinkTo(uint32_t vertex);
  void PrefetchPath(uint32_t branch);
  bool Refit(uint32_t branch);
  void RefitPath(uint32_t branch);

  std::vector<AlignedBounds> bounds_;  // by vertex
  std::vector<Branch> branches_;
  std::vector<Leaf> leaves_;  // by row
  uint32_t root_ = kNone;
  uint32_t unused_ = kNone;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_INDEX_NODE_TREE_H_
