#include "scheduler/filter/plugins.h"

#include <glog/logging.h>

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <exception>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "scheduler/model/names.h"
#include "scheduler/model/policies.h"

namespace blixard::scheduler {
namespace {

// An exception costs microseconds, so a plug-in that fails on every node must not fill a cache.
constexpr size_t kMaxFailuresPerSync = 64;
constexpr size_t kMaxCauseBytes = 160;
constexpr float kUnknown = std::numeric_limits<float>::quiet_NaN();

// Returns the text of the exception that `call` has thrown, if any.
std::optional<std::string> CatchException(const auto& call) {
  try {
    call();
    return std::nullopt;
  } catch (const std::exception& exception) {
    return absl::StrCat("it threw an exception: ",
                        absl::CHexEscape(exception.what()).substr(0, kMaxCauseBytes));
  } catch (...) {
    return "it threw an exception";
  }
}

absl::string_view CopyText(memory::Arena& arena, absl::string_view text) {
  if (text.empty()) return {};
  const std::optional<std::string_view> copy = arena.TryCopy({text.data(), text.size()});
  CHECK(copy.has_value()) << "out of memory";
  return {copy->data(), copy->size()};
}

template <class T>
absl::Span<T> NewArray(memory::Arena& arena, size_t size) {
  if (size == 0) return {};
  T* const array = arena.TryNewArray<T>(size);
  CHECK(array != nullptr) << "out of memory";
  return {array, size};
}

}  // namespace

absl::Status ValidatePlugins(absl::Span<const Plugin> plugins) {
  if (plugins.size() > kMaxPlugins) {
    return absl::InvalidArgumentError(
        absl::StrCat("plugins: want at most ", kMaxPlugins, ", got ", plugins.size()));
  }
  for (const Plugin& plugin : plugins) {
    absl::Status valid = ValidateName({.field = "plug-in name", .value = plugin.name});
    if (!valid.ok()) return valid;
    if (std::ranges::count(plugins, plugin.name, &Plugin::name) > 1) {
      return absl::InvalidArgumentError(absl::StrCat("duplicate plug-in \"", plugin.name, "\""));
    }
    if (!plugin.filter && !plugin.score) {
      return absl::InvalidArgumentError(
          absl::StrCat("plug-in \"", plugin.name, "\" has neither a filter nor a score"));
    }
  }
  return absl::OkStatus();
}

std::string DescribeFilter(absl::string_view name) {
  return absl::StrCat("rejected by filter \"", name, "\"");
}

const VmIdentity* MakeIdentity(memory::Arena& arena, const Ledger& ledger, const Claim& claim,
                               absl::string_view name, absl::Span<const LabelView> labels) {
  const absl::Span<LabelView> copies = NewArray<LabelView>(arena, labels.size());
  std::ranges::transform(labels, copies.begin(), [&](const LabelView& label) {
    return LabelView{CopyText(arena, label.key), CopyText(arena, label.value)};
  });
  std::ranges::sort(copies, {}, &LabelView::key);

  const bool has_policy_group =
      claim.group_count > 0 && FindPolicy(claim.vm->policy)->tenant != Policy::Tenant::kIgnored;
  const auto groups =
      NewArray<absl::string_view>(arena, claim.group_count - (has_policy_group ? 1 : 0));
  for (size_t i = 0; i < groups.size(); ++i)
    groups[i] = CopyText(arena, ledger.groups().name(claim.groups[i]));
  return &(NewArray<VmIdentity>(arena, 1)[0] = {CopyText(arena, name), copies, groups});
}

std::string Plugins::DescribeRejection() const {
  if (!rejected_by_) return failure_;
  return *rejected_by_ < named.size() ? DescribeFilter(named[*rejected_by_].name) : "";
}

const PluginRequest& PluginCalls::request() {
  if (request_) return *request_;
  const VmIdentity vm = claim_.identity ? *claim_.identity : VmIdentity();
  return request_.emplace(PluginRequest{
      .spec = *claim_.vm,
      .tenant = ledger_.tenants().at(claim_.tenant).name,
      .name = vm.name,
      .labels = vm.labels,
      .groups = vm.groups,
      .source_node = claim_.source == kNoNode ? "" : ledger_.fleet().name(claim_.source),
      .reason = claim_.reason});
}

// Whatever the plug-in throws passes through.
[[gnu::always_inline]] inline PluginResults::Result PluginCalls::Call(size_t plugin, size_t row) {
  float score = 0;
  if (!is_named(plugin)) {
    for (const CustomScore& each : plugins_.unnamed) {
      score += each(ledger_.fleet(), Fleet::IdOfRow(row), *claim_.vm);
      if (score == kInfeasible) break;
    }
    return {.score = score};
  }
  const Plugin& named = plugins_.named[plugin];
  const PluginNode node(ledger_.fleet(), Fleet::IdOfRow(row));
  if (named.filter && !named.filter(request(), node)) {
    score = kInfeasible;
  } else if (named.score) {
    score = named.score(request(), node);
  }
  plugins_.reads_usage_ |= node.has_shown_usage_;
  return {.score = score, .reads_usage = node.has_shown_usage_};
}

// A search may call this for every node, so only a failure builds a message.
[[gnu::always_inline]] inline float PluginCalls::CallOrFail(size_t plugin, size_t row) {
  float score = 0;
  try {
    score = Call(plugin, row).score;
  } catch (...) {
    if (!is_named(plugin) && !plugins_.catches_unnamed) throw;
    return FailOnNode(plugin, row, CatchException([] { throw; }).value_or(""));
  }
  return score >= 0 ? score : CheckOddScore(plugin, row, score);
}

[[gnu::cold]] float PluginCalls::CheckOddScore(size_t plugin, size_t row, float score) {
  if (std::isnan(score)) return FailOnNode(plugin, row, "its score is NaN");
  if (!is_named(plugin)) return score;
  return FailOnNode(plugin, row, absl::StrCat("its score is negative: ", score));
}

float PluginCalls::FailOnNode(size_t plugin, size_t row, absl::string_view why) {
  Fail(plugin, absl::StrCat("on node \"", ledger_.fleet().name(Fleet::IdOfRow(row)), "\""), why);
  return kInfeasible;
}

void PluginCalls::Fail(size_t plugin, absl::string_view where, absl::string_view why) {
  has_failed_ = true;
  ++plugins_.failures_;
  const std::string who =
      is_named(plugin) ? absl::StrCat("plug-in \"", name(plugin), "\"") : "a custom score";
  plugins_.failure_ = absl::StrCat(who, " failed ", where, ": ", why);
}

// A failure on a node is cached as an unknown result. As without a cache, it then fails only the
// requests that consider that node.
const PluginResults& PluginCalls::results(size_t plugin) {
  if (results_.empty()) results_.resize(size_);
  if (results_[plugin] != nullptr) return *results_[plugin];
  std::string key;
  if (const auto error =
          CatchException([&] { key = plugins_.named[plugin].cache_key(request()); })) {
    Fail(plugin, "to compute its cache key", *error);
    const auto none = std::make_shared<PluginResults>();
    none->Sync(ledger_.fleet(), cache_->words(), 0,
               [](size_t) { return PluginResults::Result{.score = kInfeasible}; });
    return *(results_[plugin] = none);
  }
  size_t failures = 0;
  results_[plugin] = cache_->ResultsOf(name(plugin), key, plugins_.version_, [&](size_t row) {
    PluginResults::Result result = {.score = kUnknown};
    if (failures < kMaxFailuresPerSync && CatchException([&] { result = Call(plugin, row); }))
      ++failures;
    if (result.score < 0) result.score = kUnknown;
    return result;
  });
  return *results_[plugin];
}

float PluginCalls::Score(size_t plugin, size_t row) {
  if (has_failed_) return kInfeasible;
  const float cached = is_cached(plugin) ? results(plugin).At(row) : kUnknown;
  return std::isnan(cached) ? CallOrFail(plugin, row) : cached;
}

bool PluginCalls::Rejects(size_t plugin, size_t row) {
  if (Score(plugin, row) < kInfeasible) return false;
  plugins_.rejected_by_ = has_failed_ ? std::nullopt : std::optional(plugin);
  return true;
}

float PluginCalls::SumAboveFloors(size_t row) {
  if (has_failed_) return kInfeasible;
  float sum = 0;
  for (size_t plugin = 0; plugin < size_ && sum < kInfeasible; ++plugin) {
    if (!is_cached(plugin)) {
      sum += CallOrFail(plugin, row);
      continue;
    }
    const float score = Score(plugin, row);
    const PluginResults* const tiers = has_tiers(plugin) ? &results(plugin) : nullptr;
    sum += tiers != nullptr ? score - tiers->floor(tiers->TierOf(row)) : score;
  }
  return sum;
}

}  // namespace blixard::scheduler
