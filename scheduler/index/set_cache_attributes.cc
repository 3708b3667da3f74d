// The members of SetCache that select nodes by their labels and other attributes.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "memory_optimization/byte_writer.h"
#include "scheduler/index/set_cache.h"
#include "scheduler/index/set_kernels.h"
#include "scheduler/model/cpu_features.h"

namespace blixard::scheduler {
namespace {

constexpr uint64_t kWorkPerLabelLookup = 4;
// With more domains than this, there may be too many tenants or tolerations to cache a bitmap for
// each. One is then built for each request, unless it has to test more than kMaxExceptions domains.
constexpr size_t kManyDomains = 64;
constexpr size_t kMaxExceptions = 128;

// Pseudo-labels, which partition the nodes by other attributes. No label key starts with '#'.
constexpr absl::string_view kTaints = "#taints";
constexpr absl::string_view kTenants = "#tenants";
constexpr absl::string_view kCpu = "#cpu";
constexpr std::array<absl::string_view, 3> kPhysicalLimits = {"#vcpu", "#memory", "#disk"};

bool IsPseudoLabel(absl::string_view label) { return label.front() == '#'; }

// The value of a label or pseudo-label. It may live in `buffer`.
std::optional<absl::string_view> FindValue(const Fleet& fleet, size_t row, absl::string_view label,
                                           std::string& buffer) {
  const ProfileView node = fleet.attributes(row);
  if (!IsPseudoLabel(label)) return node.FindLabel(label);
  buffer.clear();
  if (label == kTaints) {
    for (const auto& [key, value, effect] : node.taints()) {
      absl::StrAppend(&buffer, key, "=", static_cast<int>(effect), value.size(), ":", value);
    }
  } else if (label == kTenants) {
    for (const std::string& tenant : node.tenants()) absl::StrAppend(&buffer, tenant, ",");
  } else if (label == kCpu) {
    absl::StrAppend(&buffer, fleet.cpu_features(row));
  } else {
    const auto dimension = std::ranges::find(kPhysicalLimits, label) - kPhysicalLimits.begin();
    absl::StrAppend(&buffer, fleet.physical_limit(row, static_cast<size_t>(dimension)));
  }
  return buffer.empty() ? std::nullopt : std::optional<absl::string_view>(buffer);
}

// A taint has two tokens: its key, and "key=value".
void AddTokens(const ProfileView& node, absl::string_view label, uint32_t domain,
               TokenIndex& tokens) {
  if (label == kTenants) {
    for (const std::string& tenant : node.tenants()) tokens.Add(tenant, domain);
  } else if (label == kTaints) {
    for (const Taint& taint : node.taints()) {
      tokens.Add(taint.key, domain);
      tokens.Add(absl::StrCat(taint.key, "=", taint.value), domain);
    }
  }
}

}  // namespace

Bitmap SetCache::Matching(const LabelExpression& expression) {
  key_ = {'m', static_cast<char>(expression.op)};
  AppendKey(expression.key);
  for (const std::string& value : expression.values) AppendKey(value);
  if (expression.op == LabelOperator::kGreater || expression.op == LabelOperator::kLess)
    return Comparing(expression);
  absl::Span<const std::string> listed;
  if (expression.op == LabelOperator::kIn || expression.op == LabelOperator::kNotIn) {
    listed = expression.values;
  }
  return Select(expression.key, listed,
                [&](const ProfileView& node, size_t) { return node.Matches(expression); });
}

Bitmap SetCache::WithLabel(absl::string_view key) {
  key_.assign(1, 'l');
  AppendKey(key);
  return Select(key, {},
                [&](const ProfileView& node, size_t) { return node.FindLabel(key).has_value(); });
}

// A label such as a timestamp has a value per node, so this compares a column instead of domains.
Bitmap SetCache::Comparing(const LabelExpression& expression) {
  const Fleet& fleet = ledger_.fleet();
  const auto holds = [&](const ProfileView& node, size_t) { return node.Matches(expression); };
  int64_t bound = 0;
  if (!fleet.profiles().HasLabel(expression.key) ||
      !absl::SimpleAtoi(expression.values[0], &bound)) {
    return Select(expression.key, {}, holds);
  }
  return Follow(holds, [&](std::vector<uint64_t>& words) {
    const std::shared_ptr<Entry> column = GetNumbers(expression.key);
    words.resize(words_);
    CompareAll(column->numbers, expression.op, bound, absl::MakeSpan(words));
    for (size_t i = 0; i < words_; ++i) words[i] &= column->words[i];
    work_ += words_ / 2;
  });
}

Bitmap SetCache::Tolerated(absl::Span<const Toleration> tolerations, TaintEffect effect,
                           uint32_t limit, memory::Arena& arena) {
  const auto holds = [&](const ProfileView& node, size_t) {
    return node.CountUntolerated(tolerations, effect) <= limit;
  };
  if (!tolerations.empty() && !std::ranges::contains(tolerations, "", &Toleration::key)) {
    Exceptions exceptions = {.of = GetPartition(kTaints)};
    for (const Toleration& toleration : tolerations) {
      key_ = toleration.key;
      if (!toleration.any_value) absl::StrAppend(&key_, "=", toleration.value);
      exceptions.Add(key_);
    }
    if (exceptions.AreFew())
      return Override(Tolerated({}, effect, limit, arena), exceptions, holds, arena);
  }
  key_ = {'t', static_cast<char>(effect), static_cast<char>(limit)};
  for (const Toleration& toleration : tolerations) {
    if (toleration.effect.value_or(effect) != effect) continue;
    AppendKey(toleration.key);
    AppendKey(toleration.value);
    key_.push_back(static_cast<char>(toleration.any_value));
  }
  return Select(kTaints, {}, holds);
}

Bitmap SetCache::Admitting(absl::string_view tenant, memory::Arena& arena) {
  const auto holds = [&](const ProfileView& node, size_t) { return node.AdmitsTenant(tenant); };
  if (!tenant.empty()) {
    Exceptions exceptions = {.of = GetPartition(kTenants)};
    exceptions.Add(tenant);
    if (exceptions.AreFew()) return Override(Admitting("", arena), exceptions, holds, arena);
  }
  key_.assign(1, 'a');
  AppendKey(tenant);
  return Select(kTenants, {}, holds);
}

Bitmap SetCache::WithCpuFeatures(absl::string_view guest) {
  key_.assign(1, 'u').append(guest.data(), guest.size());
  return Select(kCpu, {}, [&](const ProfileView&, size_t row) {
    return row == kNoRow ||
           FindMissingCpuFeature({.guest = guest, .host = ledger_.fleet().cpu_features(row)})
               .empty();
  });
}

Bitmap SetCache::LargeEnough(size_t dimension, uint32_t amount) {
  key_ = {'s', static_cast<char>(dimension)};
  memory::AppendLittleEndian(amount, key_);
  return Select(kPhysicalLimits[dimension], {}, [&](const ProfileView&, size_t row) {
    return row == kNoRow || ledger_.fleet().physical_limit(row, dimension) >= amount;
  });
}

void SetCache::Exceptions::Add(absl::string_view token) {
  const absl::Span<const uint32_t> found = of->tokens.Find(token);
  count += found.size();
  domains.push_back(found);
}

bool SetCache::Exceptions::AreFew() const {
  return of->partition.domain_count() > kManyDomains && count <= kMaxExceptions;
}

Bitmap SetCache::Override(Bitmap base, const Exceptions& exceptions, Predicate holds,
                          memory::Arena& arena) {
  const NodePartition& partition = exceptions.of->partition;
  const absl::Span<uint64_t> words = PadBitmap(base, base.size(), arena);
  for (const absl::Span<const uint32_t> domains : exceptions.domains) {
    for (const uint32_t domain : domains) {
      if (partition.words(domain).empty()) continue;
      const size_t row = partition.FirstRow(domain);
      SetRows(partition.words(domain), holds(ledger_.fleet().attributes(row), row), words);
    }
  }
  work_ += kWorkPerLabelLookup * exceptions.count + words.size() / 32;
  return words;
}

std::shared_ptr<SetCache::Entry> SetCache::GetPartition(absl::string_view label) {
  const Fleet& fleet = ledger_.fleet();
  std::string buffer;
  return Get(absl::StrCat("p", label), [&](Entry& entry) {
    NodePartition& partition = entry.partition;
    fleet.spec_log().Replay(entry.spec_changes_seen, fleet.rows(), [&](size_t row) {
      const std::optional<absl::string_view> value = FindValue(fleet, row, label, buffer);
      const bool is_new =
          value && !entry.tokens.is_bloated() && partition.Find(*value) == NodePartition::kNoDomain;
      partition.Assign(row, value);
      if (is_new) AddTokens(fleet.attributes(row), label, partition.DomainOf(row), entry.tokens);
      work_ += kWorkPerLabelLookup;
    });
    if (!IsPseudoLabel(label) || !entry.tokens.is_bloated()) return;
    entry.tokens = {};
    for (uint32_t domain = 0; domain < partition.domain_end(); ++domain) {
      if (partition.words(domain).empty()) continue;
      AddTokens(fleet.attributes(partition.FirstRow(domain)), label, domain, entry.tokens);
    }
    entry.tokens.MarkComplete();
  });
}

std::shared_ptr<SetCache::Entry> SetCache::GetNumbers(absl::string_view label) {
  const Fleet& fleet = ledger_.fleet();
  return Get(absl::StrCat("n", label), [&](Entry& entry) {
    entry.words.resize(words_);
    entry.numbers.resize(words_ * kBlockRows);
    fleet.spec_log().Replay(entry.spec_changes_seen, fleet.rows(), [&](size_t row) {
      const std::optional<absl::string_view> value = fleet.attributes(row).FindLabel(label);
      SetBit(absl::MakeSpan(entry.words), row,
             value && absl::SimpleAtoi(*value, &entry.numbers[row]));
      work_ += kWorkPerLabelLookup;
    });
  });
}

Bitmap SetCache::Select(absl::string_view label, absl::Span<const std::string> values,
                        Predicate holds) {
  const Fleet& fleet = ledger_.fleet();
  // Tests one node of each domain.
  return Follow(holds, [&](std::vector<uint64_t>& words) {
    words.assign(words_, holds(ProfileView(), kNoRow) ? ~uint64_t{0} : 0);
    work_ += words_ / 8;
    // Requests can name any number of unknown keys, so those must not cost a pass over the nodes.
    if (!IsPseudoLabel(label) && !fleet.profiles().HasLabel(label)) return;
    const std::shared_ptr<Entry> entry = GetPartition(label);
    const NodePartition& partition = entry->partition;
    const auto visit = [&](uint32_t domain) {
      if (domain == NodePartition::kNoDomain || partition.words(domain).empty()) return;
      const size_t row = partition.FirstRow(domain);
      SetRows(partition.words(domain), holds(fleet.attributes(row), row), absl::MakeSpan(words));
      work_ += kWorkPerLabelLookup;
    };
    for (const std::string& value : values) visit(partition.Find(value));
    for (uint32_t i = 0; values.empty() && i < partition.domain_end(); ++i) visit(i);
  });
}

Bitmap SetCache::Follow(Predicate holds, absl::FunctionRef<void(std::vector<uint64_t>&)> build) {
  const Fleet& fleet = ledger_.fleet();
  current_ = Get(key_, [&](Entry& entry) {
    if (entry.words.empty() || fleet.spec_log().IsOverrun(entry.spec_changes_seen, words_ + 16)) {
      build(entry.words);
      entry.spec_changes_seen = fleet.spec_log().end();
    }
    fleet.spec_log().Replay(entry.spec_changes_seen, fleet.rows(), [&](size_t row) {
      SetBit(absl::MakeSpan(entry.words), row, holds(fleet.attributes(row), row));
      work_ += kWorkPerLabelLookup;
    });
  });
  return current_->words;
}

}  // namespace blixard::scheduler
