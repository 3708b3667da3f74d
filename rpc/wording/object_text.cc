#include "rpc/wording/object_text.h"

#include <fmt/format.h>

#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "rpc/client/vm_name.h"
#include "rpc/wording/label_words.h"
#include "rpc/wording/placement_words.h"

namespace blixard::rpc {

std::string GroupName(const std::string& tenant, const std::string& name) {
  return tenant.empty() ? name : absl::StrCat(tenant, "/", name);
}

std::string DescribeRule(const v1::GroupRule& rule) {
  const char* const kind = rule.kind() == v1::GroupRule::TOGETHER ? "affinity"
                           : rule.kind() == v1::GroupRule::APART  ? "anti-affinity"
                                                                  : "spread";
  std::string text = absl::StrCat(kind, " by ", rule.key().empty() ? kNodeKey : rule.key());
  if (rule.max_skew() > 1) absl::StrAppend(&text, ":", rule.max_skew());
  if (rule.preferred()) absl::StrAppend(&text, " (preferred)");
  return text;
}

std::string SummarizeGroup(const v1::Group& group, std::optional<uint32_t> max_unavailable) {
  std::string text = absl::StrJoin(
      group.rules(), ", ",
      [](std::string* rules, const v1::GroupRule& rule) { *rules += DescribeRule(rule); });
  if (max_unavailable) absl::StrAppend(&text, "; max unavailable ", *max_unavailable);
  if (group.violated_rules() > 0)
    text += fmt::format("; {} violated, see blixardctl group violations", group.violated_rules());
  return text;
}

std::string SummarizePool(const v1::Pool& pool) {
  std::vector<std::string> selector;
  for (const v1::LabelExpression& each : pool.selector()) selector.push_back(Format(each));
  std::string text = selector.empty() ? "all nodes" : absl::StrJoin(selector, ",");
  if (pool.default_storage()) text += "; default storage";
  if (pool.has_capacity() && pool.allocatable() != pool.capacity())
    text += fmt::format("; capacity {} x{}", pool.capacity(), FormatMilli(pool.overcommit()));
  if (pool.has_capacity() && pool.used() > pool.allocatable()) text += "; overfull";
  return text;
}

std::string NameSubject(v1::Problem::Kind kind, const v1::Problem::Subject& subject) {
  const bool is_vm = v1::Problem::Kind_Name(kind).ends_with("_VM");
  return is_vm ? VmName(subject.tenant(), subject.name())
               : GroupName(subject.tenant(), subject.name());
}

}  // namespace blixard::rpc
