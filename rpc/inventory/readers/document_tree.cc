#include "rpc/inventory/readers/document_tree.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "rpc/inventory/readers/limits.h"
#include "rpc/inventory/readers/record.h"

namespace blixard::rpc::inventory {

void DocumentTree::Value::ForEachChild(absl::FunctionRef<void(const Value&)> visit) const {
  for (uint32_t at = tree->nodes_[index].first_child; at != 0; at = tree->nodes_[at].next_sibling)
    visit(tree->At(at));
}

DocumentTree::Value DocumentTree::At(uint32_t index) const {
  const Node& node = nodes_[index];
  const absl::string_view texts = texts_;
  return {.kind = node.kind,
          .line = node.line,
          .key = texts.substr(node.key.offset, node.key.size),
          .text = texts.substr(node.text.offset, node.text.size),
          .tree = this,
          .index = index};
}

TreeBuilder::Subtree TreeBuilder::AddScalar(Kind kind, absl::string_view text) {
  const DocumentTree::Text stored = {.offset = static_cast<uint32_t>(tree_.texts_.size()),
                                     .size = static_cast<uint32_t>(text.size())};
  tree_.texts_.append(text.data(), text.size());
  const Subtree scalar = {.index = Store({.kind = kind, .line = line_, .text = stored}),
                          .values = 1,
                          .bytes = text.size()};
  Count(scalar);
  Attach(scalar);
  return scalar;
}

void TreeBuilder::AddAlias(const Subtree& anchor) {
  const Node& node = tree_.nodes_[anchor.index];
  Subtree alias = anchor;
  alias.index =
      Store({.kind = node.kind, .line = line_, .text = node.text, .first_child = node.first_child});
  Count(alias);
  Attach(alias);
}

TreeBuilder::Subtree TreeBuilder::AddMergeKey() {
  const Subtree key = AddScalar(Kind::kScalar, "<<");
  if (open_.back().next == Next::kValue) open_.back().next = Next::kMergedValue;
  return key;
}

void TreeBuilder::Open(Kind kind) {
  const Subtree start = {
      .index = Store({.kind = kind, .line = line_}), .values = values_, .bytes = bytes_};
  Count({.values = 1});
  Collection& collection = open_.emplace_back();
  collection.start = start;
  collection.next = kind == Kind::kMapping ? Next::kKey : Next::kItem;
}

TreeBuilder::Subtree TreeBuilder::Close() {
  if (open_.back().merged != 0) {
    const DocumentTree::Value merged = tree_.At(open_.back().merged);
    const auto merge = [&](const DocumentTree::Value& source) { Merge(source); };
    merged.kind == Kind::kSequence ? merged.ForEachChild(merge) : merge(merged);
  }
  Subtree closed = open_.back().start;
  open_.pop_back();
  closed.values = values_ - closed.values;
  closed.bytes = bytes_ - closed.bytes;
  Attach(closed);
  return closed;
}

void TreeBuilder::AddError(std::string message) {
  if (tree_.errors_.size() == kMaxReportedErrors) return Stop(std::move(message));
  if (!is_stopped()) tree_.errors_.push_back({line_, std::move(message)});
}

void TreeBuilder::Stop(std::string message) {
  if (!std::exchange(tree_.is_stopped_, true)) tree_.errors_.push_back({line_, std::move(message)});
}

DocumentTree TreeBuilder::Finish() && {
  if (is_stopped()) tree_.nodes_ = {Node{}};
  return std::move(tree_);
}

void TreeBuilder::Count(const Subtree& added) {
  values_ += added.values;
  bytes_ += added.bytes;
  if (open_.size() - 1 + added.height > kMaxDepth)
    Stop(absl::StrCat("nested more than ", kMaxDepth, " levels deep"));
  if (values_ > kMaxTreeValues || bytes_ > kMaxFileBytes)
    Stop(absl::StrCat("more than ", kMaxTreeValues, " values or ", kMaxFileBytes >> 20,
                      " MiB, counting each use of an alias; split the file"));
}

uint32_t TreeBuilder::Store(const Node& node) {
  tree_.nodes_.push_back(node);
  return static_cast<uint32_t>(tree_.nodes_.size() - 1);
}

void TreeBuilder::Attach(const Subtree& value) {
  Collection& parent = open_.back();
  parent.start.height = std::max(parent.start.height, value.height + 1);
  if (parent.next == Next::kItem) return Link(value.index);
  if (parent.next == Next::kKey) return TakeKey(value.index);
  tree_.nodes_[value.index].key = parent.key.text;
  tree_.nodes_[value.index].line = parent.key.line;
  if (parent.next == Next::kValue) Link(value.index);
  if (parent.next == Next::kMergedValue) parent.merged = value.index;
  parent.next = Next::kKey;
}

void TreeBuilder::TakeKey(uint32_t index) {
  Collection& mapping = open_.back();
  const DocumentTree::Value key = tree_.At(index);
  mapping.key = tree_.nodes_[index];
  mapping.next = Next::kIgnoredValue;
  if (key.kind == Kind::kInvalid) return;
  if (key.kind == Kind::kSequence || key.kind == Kind::kMapping)
    return AddError("a key must be text");
  if (!mapping.keys.emplace(key.text).second)
    return AddError("the key " + Quoted(key.text) + " is repeated");
  mapping.next = Next::kValue;
}

void TreeBuilder::Link(uint32_t index) {
  Collection& parent = open_.back();
  uint32_t& link = parent.last_child == 0 ? tree_.nodes_[parent.start.index].first_child
                                          : tree_.nodes_[parent.last_child].next_sibling;
  link = parent.last_child = index;
  tree_.nodes_[index].next_sibling = 0;
}

// Adds nodes but no text, so the views stay valid.
void TreeBuilder::Merge(const DocumentTree::Value& source) {
  if (source.kind == Kind::kInvalid) return;
  if (source.kind != Kind::kMapping) {
    line_ = source.line;
    return AddError("<< takes mappings");
  }
  source.ForEachChild([&](const DocumentTree::Value& child) {
    if (open_.back().keys.emplace(child.key).second) Link(Store(tree_.nodes_[child.index]));
  });
}

}  // namespace blixard::rpc::inventory
