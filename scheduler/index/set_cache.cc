#include "scheduler/index/set_cache.h"

#include <algorithm>

#include "memory_optimization/byte_writer.h"
#include "scheduler/index/set_kernels.h"

namespace blixard::scheduler {
namespace {

// Building the bitmap of this few domains is cheaper than keeping it.
constexpr size_t kMaxUncachedDomains = 8;
// The limit of a spread rule rises as its group grows, so a rule's entries are reused in rotation.
constexpr uint32_t kLimitsPerRule = 4;
// Visiting this few domains is cheaper than comparing bitmaps.
constexpr size_t kFewDomains = 64;

uint32_t FewestByDomain(const GroupTable::RuleView& rule, const NodeSet& nodes) {
  const auto overlaps = [&](const NodePartition::Word& word) {
    return (nodes.words[word.index] & word.bits) != 0;
  };
  uint32_t fewest = UINT32_MAX;
  for (uint32_t domain = 0; domain < rule.topology->domain_end(); ++domain) {
    const uint32_t members = rule.counts.at(domain);
    if (members < fewest && std::ranges::any_of(rule.topology->words(domain), overlaps)) {
      fewest = members;
    }
  }
  return fewest;
}

// Returns the work done.
size_t SetDomain(const GroupTable::RuleView& rule, uint32_t domain, bool value,
                 absl::Span<uint64_t> words) {
  if (rule.topology == nullptr) {
    SetBit(words, domain, value);
    return 1;
  }
  SetRows(rule.topology->words(domain), value, words);
  return 1 + rule.topology->words(domain).size() / 16;
}

}  // namespace

// Walks the counts from the previous result, which usually still holds. Confirming it takes two
// cached bitmaps, however many members the group has.
uint32_t SetCache::FewestMembers(const GroupTable::RuleView& rule, const NodeSet& nodes,
                                 memory::Arena& arena) {
  if (rule.topology && rule.topology->domain_end() <= kFewDomains) {
    return FewestByDomain(rule, nodes);
  }
  const auto any_has_at_most = [&](uint32_t members) {
    const memory::ArenaScope scope(arena);
    work_ += nodes.words.size() / 32;
    return Subtract(nodes, CrowdedFor('f', rule, members, arena), arena).count > 0;
  };
  std::shared_ptr<Entry> previous;
  if (rule.counts.occupied().size() > kMaxUncachedDomains) {
    key_.assign(1, 'h');
    memory::AppendLittleEndian(rule.serial, key_);
    previous = Get(key_, [](Entry&) {});
  }
  uint32_t fewest = previous ? previous->limit : 0;
  while (fewest > 0 && any_has_at_most(fewest - 1)) fewest = rule.counts.NextCountBelow(fewest);
  while (!any_has_at_most(fewest)) fewest = rule.counts.NextCountAbove(fewest);
  if (previous) previous->limit = fewest;
  return fewest;
}

Bitmap SetCache::Crowded(const GroupTable::RuleView& rule, uint32_t limit, memory::Arena& arena) {
  return CrowdedFor('c', rule, limit, arena);
}

Bitmap SetCache::CrowdedFor(char user, const GroupTable::RuleView& rule, uint32_t limit,
                            memory::Arena& arena) {
  if (rule.counts.occupied().size() <= kMaxUncachedDomains) {
    const absl::Span<uint64_t> words = AllocateArray<uint64_t>(arena, index_.words());
    FillCrowded(rule, limit, words);
    return words;
  }
  key_ = {user, static_cast<char>(limit % kLimitsPerRule)};
  memory::AppendLittleEndian(rule.serial, key_);
  current_ = Get(key_, [&](Entry& entry) { RefreshCrowded(rule, limit, entry); });
  return current_->words;
}

absl::Span<const DomainCapacity::Amounts> SetCache::FreeByDomain(const GroupTable::RuleView& rule) {
  key_.assign(1, 'r');
  AppendKey(rule.rule.key);
  current_ = Get(key_, [&](Entry& entry) {
    work_ += entry.capacity.Sync(ledger_, ledger_.groups().topology(rule));
  });
  return current_->capacity.free();
}

std::shared_ptr<const PluginResults> SetCache::ResultsOf(
    absl::string_view plugin, absl::string_view key, uint64_t version,
    absl::FunctionRef<PluginResults::Result(size_t row)> evaluate) {
  key_.assign(1, 'x');
  AppendKey(plugin);
  key_.append(key.data(), key.size());
  size_t bytes_before = 0;
  const std::shared_ptr<Entry> entry = Get(key_, [&](Entry& stale) {
    bytes_before = stale.plugin.ComputeBytes();
    work_ += stale.plugin.Sync(ledger_.fleet(), words_, version, evaluate);
  });
  if (bytes_before != 0 && bytes_before != entry->plugin.ComputeBytes()) cache_->Put(key_, entry);
  return {entry, &entry->plugin};
}

std::shared_ptr<SetCache::Entry> SetCache::Get(absl::string_view key,
                                               absl::FunctionRef<void(Entry&)> refresh) {
  if (!cache_ || words_ != index_.words()) {
    words_ = index_.words();
    const size_t left = budget_bytes_ - std::min(budget_bytes_, index_.bytes());
    cache_.emplace(memory::ArcCacheOptions<std::string, std::shared_ptr<Entry>>{
        .name = "node_sets",
        .max_weight = std::max({left, budget_bytes_ / 4, size_t{1}}),
        .weigher = [](absl::string_view name, const std::shared_ptr<Entry>& entry) {
          return 2 * sizeof(Entry) + name.size() + entry->words.size() * sizeof(uint64_t) +
                 entry->numbers.size() * sizeof(int64_t) + entry->partition.ComputeBytes() +
                 entry->tokens.ComputeBytes() + entry->capacity.ComputeBytes() +
                 entry->plugin.ComputeBytes();
        }});
  }
  if (const auto hit = cache_->Find(key)) {
    refresh(**hit);
    return *hit;
  }
  auto entry = std::make_shared<Entry>();
  refresh(*entry);
  cache_->Put(key, entry);
  return entry;
}

void SetCache::RefreshCrowded(const GroupTable::RuleView& rule, uint32_t limit, Entry& entry) {
  const ChangeLog& specs = ledger_.fleet().spec_log();
  const GroupTable::MemberLog& members = ledger_.groups().member_log();
  const size_t domains = rule.counts.occupied().size();
  const bool is_stale = entry.words.empty() || entry.limit != limit ||
                        members.domains.IsOverrun(entry.member_changes_seen, 16 * domains) ||
                        specs.IsOverrun(entry.spec_changes_seen, domains);
  entry.words.resize(words_);
  const absl::Span<uint64_t> words = absl::MakeSpan(entry.words);
  if (is_stale) {
    FillCrowded(rule, limit, words);
  } else {
    specs.Replay(entry.spec_changes_seen, ledger_.fleet().rows(), [&](size_t row) {
      SetBit(words, row, rule.counts.at(rule.DomainOf(row)) > limit);
    });
    for (uint64_t change = entry.member_changes_seen; change < members.domains.end(); ++change) {
      if (members.rules.at(change) != rule.number) continue;
      const uint32_t domain = members.domains.at(change);
      work_ += SetDomain(rule, domain, rule.counts.at(domain) > limit, words);
    }
  }
  entry.limit = limit;
  entry.spec_changes_seen = specs.end();
  entry.member_changes_seen = members.domains.end();
}

void SetCache::FillCrowded(const GroupTable::RuleView& rule, uint32_t limit,
                           absl::Span<uint64_t> words) {
  std::fill(words.begin(), words.end(), 0);
  for (const auto& [domain, members] : rule.counts.occupied()) {
    work_ += members > limit ? SetDomain(rule, domain, true, words) : 1;
  }
}

}  // namespace blixard::scheduler
