#include "rpc/inventory/plan/labels.h"

#include <map>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "rpc/inventory/plan/matching.h"
#include "rpc/inventory/plan/names.h"
#include "rpc/inventory/readers/record.h"
#include "scheduler/replicated/format/manifest_owner.h"
#include "scheduler/replicated/format/spec_codec.h"

namespace blixard::rpc::inventory {
namespace {

// Upper bounds on what the encoding adds to a label and to a whole spec.
constexpr size_t kLabelOverheadBytes = 4;
constexpr size_t kSpecOverheadBytes = 256;

}  // namespace

LabelMap MergeLabels(Item& item, const std::string& name, const LabelLimits& limits,
                     LabelMap& labels) {
  size_t bytes = limits.other_bytes + kSpecOverheadBytes;
  for (const auto& label : labels)
    bytes += label.first.size() + label.second.size() + kLabelOverheadBytes;
  LabelMap changed;
  std::map<std::string, std::string> seen;
  std::vector<std::string> dropped;
  for (const auto& [source_key, source_value] : LabelsWithIdentity(item, name)) {
    const std::string key = DeriveKey(source_key);
    if (key == scheduler::kOwnerLabel) {
      item.Warn("dropped label " + key + ", which only apply sets");
      continue;
    }
    const std::string value = LabelValue(source_value);
    if (const auto [first, is_first] = seen.emplace(key, value); !is_first) {
      if (first->second != value) item.Warn("dropped a second value of label " + key);
      continue;
    }
    if (key != source_key)
      item.Warn(absl::StrCat("renamed label ", Quoted(source_key), " to ", key));
    if (value != source_value) item.Warn("shortened the value of label " + key);
    const auto old = labels.find(key);
    const bool is_new = old == labels.end();
    if (!is_new && old->second == value) continue;
    const size_t new_bytes = value.size() + (is_new ? bytes + key.size() + kLabelOverheadBytes
                                                    : bytes - old->second.size());
    if ((is_new && labels.size() >= limits.count) || new_bytes > scheduler::kMaxSpecBytes) {
      dropped.push_back(key);
      continue;
    }
    if (!is_new)
      item.Warn(absl::StrCat("changed label ", key, " from ", Quoted(old->second), " to ",
                             Quoted(value)));
    bytes = new_bytes;
    labels[key] = changed[key] = value;
  }
  if (!dropped.empty()) {
    item.Warn(absl::StrCat("dropped ", dropped.size(), " labels beyond the limit of ", limits.count,
                           " labels or ", scheduler::kMaxSpecBytes, " bytes (",
                           absl::StrJoin(dropped, " "), ")"));
  }
  return changed;
}

std::string DescribeLabels(const LabelMap& labels) {
  constexpr size_t kMaxShown = 5;
  if (labels.size() > kMaxShown) return absl::StrCat(labels.size(), " labels");
  std::string text = "labels";
  for (const auto& [key, value] : ToLabels(labels)) absl::StrAppend(&text, " ", key, "=", value);
  return text;
}

}  // namespace blixard::rpc::inventory
