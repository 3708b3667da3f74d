#include "rpc/inventory/plan/node_finder.h"

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "rpc/inventory/plan/matching.h"
#include "rpc/inventory/plan/names.h"
#include "rpc/inventory/readers/record.h"

namespace blixard::rpc::inventory {
namespace {

std::string WithoutDomain(const std::string& name) { return name.substr(0, name.find('.')); }

void Insert(auto& index, const std::string& key, const v1::Node& node) {
  const auto [entry, is_new] = index.emplace(key, &node);
  if (!is_new) entry->second = nullptr;
}

const v1::Node* Lookup(const auto& index, const std::string& key) {
  const auto found = index.find(key);
  return found != index.end() ? found->second : nullptr;
}

}  // namespace

NodeFinder::NodeFinder(absl::Span<const v1::Node> nodes) {
  for (const v1::Node& node : nodes) {
    const std::string source = Recognize(node.name(), node.traits().labels(), "").identity.name;
    Insert(by_name_, node.name(), node);
    Insert(by_source_name_, source, node);
    Insert(by_lower_name_, absl::AsciiStrToLower(source), node);
    Insert(by_host_name_, WithoutDomain(absl::AsciiStrToLower(source)), node);
  }
}

const v1::Node* NodeFinder::Get(const std::string& name) const { return Lookup(by_name_, name); }

const v1::Node* NodeFinder::Find(Item& item) const {
  const std::string name = LabelValue(item.node);
  for (const v1::Node* const node :
       {Lookup(by_source_name_, name), Get(name), Lookup(by_source_name_, LegacyName(name)),
        Lookup(by_source_name_, DeriveName(name))}) {
    if (node != nullptr) return node;
  }
  const std::string lower = absl::AsciiStrToLower(name);
  for (const v1::Node* const node : {Lookup(by_lower_name_, lower), Lookup(by_host_name_, lower),
                                     Lookup(by_lower_name_, WithoutDomain(lower))}) {
    if (node == nullptr) continue;
    item.Warn("matched the node ignoring case and domain");
    return node;
  }
  item.Fail(by_host_name_.contains(lower)
                ? absl::StrCat("several nodes match ", Quoted(name))
                : absl::StrCat("node ", Quoted(DeriveName(name)),
                               " not found; run blixardctl node import first"));
  return nullptr;
}

}  // namespace blixard::rpc::inventory
