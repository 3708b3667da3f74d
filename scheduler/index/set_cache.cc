#include "scheduler/index/set_cache.h"

#include <algorithm>
#include <array>
#include <bit>

#include "absl/strings/str_cat.h"
#include "memory_optimization/byte_writer.h"
#include "scheduler/index/set_kernels.h"

namespace blixard::scheduler {
namespace {

// Building the bitmap of this few domains is cheaper than keeping it.
constexpr size_t kMaxUncachedDomains = 8;
// The limit of a spread rule rises as its group grows, so a rule's entries are reused in rotation.
constexpr uint32_t kLimitsPerRule = 4;
constexpr uint64_t kWorkPerLabelLookup = 4;
// Visiting this few domains is cheaper than comparing bitmaps.
constexpr size_t kFewDomains = 64;

// Pseudo-labels, which partition the nodes by other attributes. No label key starts with '#'.
constexpr absl::string_view kTaints = "#taints";
constexpr absl::string_view kTenants = "#tenants";
constexpr std::array<absl::string_view, 3> kPhysicalLimits = {"#vcpu", "#memory", "#disk"};

bool IsPseudoLabel(absl::string_view label) { return label.front() == '#'; }

// Keys and values are at most 255 bytes long.
void AppendText(absl::string_view text, std::string& key) {
  key.push_back(static_cast<char>(text.size()));
  key.append(text.data(), text.size());
}

// The value of a label or pseudo-label. It may live in `buffer`.
std::optional<absl::string_view> FindValue(const Fleet& fleet, size_t row, absl::string_view label,
                                           std::string& buffer) {
  const ProfileView node = fleet.attributes(row);
  if (!IsPseudoLabel(label)) return node.FindLabel(label);
  buffer.clear();
  if (label == kTaints) {
    for (const Taint& taint : node.taints()) {
      AppendText(taint.key, buffer);
      AppendText(taint.value, buffer);
      buffer.push_back(static_cast<char>(taint.effect));
    }
  } else if (label == kTenants) {
    for (const std::string& tenant : node.tenants()) AppendText(tenant, buffer);
  } else {
    const auto dimension = std::ranges::find(kPhysicalLimits, label) - kPhysicalLimits.begin();
    absl::StrAppend(&buffer, fleet.physical_limit(row, static_cast<size_t>(dimension)));
  }
  return buffer.empty() ? std::nullopt : std::optional<absl::string_view>(buffer);
}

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

void SetRows(absl::Span<const NodePartition::Word> rows, bool value, absl::Span<uint64_t> words) {
  for (const auto& [index, bits] : rows) {
    words[index] = value ? words[index] | bits : words[index] & ~bits;
  }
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

Bitmap SetCache::Matching(const LabelExpression& expression) {
  key_ = {'m', static_cast<char>(expression.op)};
  AppendText(expression.key, key_);
  for (const std::string& value : expression.values) AppendText(value, key_);
  absl::Span<const std::string> listed;
  if (expression.op == LabelOperator::kIn || expression.op == LabelOperator::kNotIn) {
    listed = expression.values;
  }
  return Select(expression.key, listed,
                [&](const ProfileView& node, size_t) { return node.Matches(expression); });
}

Bitmap SetCache::WithLabel(absl::string_view key) {
  key_.assign(1, 'l');
  AppendText(key, key_);
  return Select(key, {},
                [&](const ProfileView& node, size_t) { return node.FindLabel(key).has_value(); });
}

Bitmap SetCache::Tolerated(absl::Span<const Toleration> tolerations, TaintEffect effect,
                           uint32_t limit) {
  key_ = {'t', static_cast<char>(effect), static_cast<char>(limit)};
  for (const Toleration& toleration : tolerations) {
    if (toleration.effect.value_or(effect) != effect) continue;
    AppendText(toleration.key, key_);
    AppendText(toleration.value, key_);
    key_.push_back(static_cast<char>(toleration.any_value));
  }
  return Select(kTaints, {}, [&](const ProfileView& node, size_t) {
    return node.CountUntolerated(tolerations, effect) <= limit;
  });
}

Bitmap SetCache::Admitting(absl::string_view tenant) {
  key_.assign(1, 'a');
  AppendText(tenant, key_);
  return Select(kTenants, {},
                [&](const ProfileView& node, size_t) { return node.AdmitsTenant(tenant); });
}

Bitmap SetCache::LargeEnough(size_t dimension, uint32_t amount) {
  key_ = {'s', static_cast<char>(dimension)};
  memory::AppendLittleEndian(amount, key_);
  return Select(kPhysicalLimits[dimension], {}, [&](const ProfileView&, size_t row) {
    return row == kNoRow || ledger_.fleet().physical_limit(row, dimension) >= amount;
  });
}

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
  AppendText(rule.rule.key, key_);
  current_ = Get(key_, [&](Entry& entry) {
    work_ += entry.capacity.Sync(ledger_, ledger_.groups().topology(rule));
  });
  return current_->capacity.free();
}

std::shared_ptr<const PluginResults> SetCache::ResultsOf(
    absl::string_view plugin, absl::string_view key, uint64_t version,
    absl::FunctionRef<PluginResults::Result(size_t row)> evaluate) {
  key_.assign(1, 'x');
  AppendText(plugin, key_);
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
                 entry->partition.ComputeBytes() + entry->capacity.ComputeBytes() +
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

std::shared_ptr<SetCache::Entry> SetCache::GetPartition(absl::string_view label) {
  const Fleet& fleet = ledger_.fleet();
  std::string buffer;
  return Get(absl::StrCat("p", label), [&](Entry& entry) {
    fleet.spec_log().Replay(entry.spec_changes_seen, fleet.rows(), [&](size_t row) {
      entry.partition.Assign(row, FindValue(fleet, row, label, buffer));
      work_ += kWorkPerLabelLookup;
    });
  });
}

Bitmap SetCache::Select(absl::string_view label, absl::Span<const std::string> values,
                        Predicate holds) {
  const Fleet& fleet = ledger_.fleet();
  const auto test = [&](size_t row) {
    work_ += kWorkPerLabelLookup;
    return holds(fleet.attributes(row), row);
  };
  // Tests one node of each domain.
  const auto build = [&](const NodePartition& partition, std::vector<uint64_t>& words) {
    words.assign(words_, holds(ProfileView(), kNoRow) ? ~uint64_t{0} : 0);
    const auto visit = [&](uint32_t domain) {
      if (domain == NodePartition::kNoDomain || partition.words(domain).empty()) return;
      SetRows(partition.words(domain), test(partition.FirstRow(domain)), absl::MakeSpan(words));
    };
    for (const std::string& value : values) visit(partition.Find(value));
    for (uint32_t i = 0; values.empty() && i < partition.domain_end(); ++i) visit(i);
    work_ += words_ / 8;
  };
  current_ = Get(key_, [&](Entry& entry) {
    if (entry.words.empty() || fleet.spec_log().IsOverrun(entry.spec_changes_seen, words_ + 16)) {
      // Requests can name any number of unknown keys, so those must not cost a pass over the nodes.
      if (IsPseudoLabel(label) || fleet.profiles().HasLabel(label)) {
        build(GetPartition(label)->partition, entry.words);
      } else {
        build({}, entry.words);
      }
      entry.spec_changes_seen = fleet.spec_log().end();
    }
    fleet.spec_log().Replay(entry.spec_changes_seen, fleet.rows(), [&](size_t row) {
      SetBit(absl::MakeSpan(entry.words), row, test(row));
    });
  });
  return current_->words;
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
