#include "rpc/inventory/plan/matching.h"

#include <map>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "rpc/inventory/plan/names.h"

namespace blixard::rpc::inventory {
namespace {

// Shorter IDs, such as Proxmox's 100 or vSphere's vm-42, repeat across clusters and over time.
constexpr size_t kMinUuidBytes = 32;

// Reduces an identity to the parts that a pass compares. nullopt: it takes no part in the pass.
using Key = std::optional<Identity>;
using KeyOf = absl::FunctionRef<Key(const Identity&)>;

// Pairs items with objects in passes, from the strongest evidence to the weakest. Each pass sees
// only what is still unpaired, so a weak match never takes an object from a strong one.
class Matcher {
 public:
  Matcher(absl::Span<const Identity> items, absl::Span<const ExistingObject> existing)
      : items_(items), existing_(existing), matches_(items.size()), is_paired_(existing.size()) {}

  std::vector<Match> Run(size_t wanted) && {
    MarkDuplicates();
    PairByLabels();
    PairUnlabeled(Nodes::kSame);
    PairAcrossNodes();
    PairUnlabeled(Nodes::kAny);
    NameNewItems(wanted);
    return std::move(matches_);
  }

 private:
  enum class Nodes { kSame, kAny };

  bool IsOpen(size_t item) const {
    return !matches_[item].existing && !matches_[item].duplicate_of;
  }

  void MarkDuplicates() {
    std::map<Identity, size_t> first;
    for (size_t i = 0; i < items_.size(); ++i) {
      Identity key = items_[i];
      if (key.id.size() >= kMinUuidBytes) key.node.clear();
      const auto [entry, is_new] = first.emplace(std::move(key), i);
      if (!is_new) matches_[i].duplicate_of = entry->second;
    }
  }

  void Pair(KeyOf key) { Pair(key, key); }
  void Pair(KeyOf item_key, KeyOf object_key) {
    std::multimap<Identity, size_t> objects;
    for (size_t i = 0; i < existing_.size(); ++i) {
      if (is_paired_[i]) continue;
      if (Key key = object_key(existing_[i].identity)) objects.emplace(*std::move(key), i);
    }
    for (size_t i = 0; i < items_.size() && !objects.empty(); ++i) {
      const Key key = IsOpen(i) ? item_key(items_[i]) : Key();
      const auto found = key ? objects.find(*key) : objects.end();
      if (found == objects.end()) continue;
      matches_[i] = {.name = existing_[found->second].name, .existing = found->second};
      is_paired_[found->second] = true;
      objects.erase(found);
    }
  }

  void PairByLabels() {
    Pair([](const Identity& x) { return Key(x); });
    // Migrated, or moved to another pool.
    Pair([](const Identity& x) {
      return x.id.empty() ? Key() : Identity{.name = x.name, .id = x.id};
    });
    // Renamed.
    Pair([](const Identity& x) {
      return x.id.size() < kMinUuidBytes ? Key() : Identity{.id = x.id};
    });
    Pair([](const Identity& x) {
      return x.id.empty() || x.node.empty() ? Key() : Identity{.id = x.id, .node = x.node};
    });
    // Rebuilt under the same name.
    Pair([](const Identity& x) {
      return Identity{.name = x.name, .scope = x.scope, .node = x.node};
    });
  }

  // The same name on another node is a migration, unless IDs tell the two apart.
  void PairAcrossNodes() {
    const auto name = [](const Identity& x) { return Identity{.name = x.name, .scope = x.scope}; };
    const auto name_without_id = [&](const Identity& x) { return x.id.empty() ? name(x) : Key(); };
    Pair(name, name_without_id);
    Pair(name_without_id, name);
  }

  // Objects that version 0.1.0 imported, or that were created by hand, have only their name.
  void PairUnlabeled(Nodes nodes) {
    const auto key = [nodes](const Identity& x, std::string name) {
      return Identity{.name = std::move(name), .node = nodes == Nodes::kSame ? x.node : ""};
    };
    const auto object = [&](const Identity& x) {
      return x.scope.empty() && x.id.empty() ? key(x, x.name) : Key();
    };
    Pair([&](const Identity& x) { return key(x, x.name); }, object);
    Pair([&](const Identity& x) { return key(x, LegacyName(x.name)); }, object);
    Pair([&](const Identity& x) { return key(x, DeriveName(x.name)); }, object);
  }

  // Each round proposes a longer name. A name goes to an item only if no other item proposes it, so
  // the result does not depend on the order of the file.
  void NameNewItems(size_t wanted) {
    absl::flat_hash_set<std::string> taken;
    for (const ExistingObject& object : existing_) taken.insert(object.name);
    std::vector<size_t> unnamed;
    for (size_t i = 0; i < wanted; ++i) {
      if (IsOpen(i)) unnamed.push_back(i);
    }
    for (int round = 0; !unnamed.empty(); ++round) {
      absl::flat_hash_map<std::string, int> proposals;
      for (const size_t i : unnamed) ++proposals[matches_[i].name = Propose(items_[i], round)];
      std::erase_if(unnamed, [&](size_t i) {
        const std::string& name = matches_[i].name;
        return !name.empty() && (proposals[name] == 1 || round > kHashRound) &&
               taken.insert(name).second;
      });
    }
  }

  static std::string Propose(const Identity& item, int round) {
    std::string name = DeriveName(item.name);
    if (round == 0) return name == item.name ? name : "";
    if (round == 1) return name;
    if (round < kHashRound)
      return item.scope.empty() ? "" : DeriveName(item.name + "." + item.scope);
    return WithHash(name, absl::StrCat(round, "\n", item.scope, "\n", item.name, "\n", item.id,
                                       "\n", item.node));
  }

  static constexpr int kHashRound = 3;

  const absl::Span<const Identity> items_;
  const absl::Span<const ExistingObject> existing_;
  std::vector<Match> matches_;
  std::vector<bool> is_paired_;
};

}  // namespace

Identity IdentityOf(const Item& item, const std::string& node) {
  return {.name = LabelValue(item.name),
          .scope = LabelValue(item.scope),
          .id = LabelValue(item.id),
          .node = node};
}

ExistingObject Recognize(const std::string& name,
                         const google::protobuf::Map<std::string, std::string>& labels,
                         const std::string& node) {
  const auto label_or = [&](const std::string& key, const std::string& fallback) {
    const auto found = labels.find(key);
    return found != labels.end() ? found->second : fallback;
  };
  return {.name = name,
          .identity = {.name = label_or(kNameLabel, name),
                       .scope = label_or(kNamespaceLabel, ""),
                       .id = label_or(kIdLabel, ""),
                       .node = node}};
}

std::vector<Match> MatchItems(absl::Span<const Identity> items, size_t wanted,
                              absl::Span<const ExistingObject> existing) {
  return Matcher(items, existing).Run(wanted);
}

LabelList LabelsWithIdentity(const Item& item, const std::string& name) {
  LabelList labels;
  if (item.name != name) labels.emplace_back(kNameLabel, item.name);
  if (!item.scope.empty()) labels.emplace_back(kNamespaceLabel, item.scope);
  if (!item.id.empty()) labels.emplace_back(kIdLabel, item.id);
  for (const auto& [key, value] : item.labels) {
    // A guest's own labels must not let it pose as another one.
    labels.emplace_back(key.starts_with("import/") ? "source." + key : key, value);
  }
  return labels;
}

}  // namespace blixard::rpc::inventory
