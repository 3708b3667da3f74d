// The values of a YAML or JSON file, with their lines. Scalars keep their text, so the caller's
// schema decides whether "no" or "1.10" is a string. A key or value takes 32 bytes and its text.
#ifndef BLIXARD_RPC_INVENTORY_READERS_DOCUMENT_TREE_H_
#define BLIXARD_RPC_INVENTORY_READERS_DOCUMENT_TREE_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/functional/function_ref.h"
#include "absl/strings/string_view.h"

namespace blixard::rpc::inventory {

class DocumentTree {
 public:
  enum class Kind : uint8_t {
    kScalar,
    kNull,
    kEmpty,    // YAML's key or item without a value
    kInvalid,  // errors() says why
    kSequence,
    kMapping,
  };

  // A view, which is valid while its tree is neither changed nor moved.
  struct Value {
    void ForEachChild(absl::FunctionRef<void(const Value&)> visit) const;
    bool is_absent() const { return kind == Kind::kNull || kind == Kind::kEmpty; }

    Kind kind = Kind::kNull;
    uint32_t line = 0;        // of the key, if it has one
    absl::string_view key{};  // empty outside a mapping
    absl::string_view text{};
    const DocumentTree* tree = nullptr;
    uint32_t index = 0;
  };

  struct Error {
    uint32_t line = 0;
    std::string message{};
  };

  // A sequence of the file's documents. It is empty if an error has stopped the parser.
  Value documents() const { return At(0); }

  // At most kMaxReportedErrors, and the one that has stopped the parser.
  const std::vector<Error>& errors() const { return errors_; }
  bool is_stopped() const { return is_stopped_; }

 private:
  friend class TreeBuilder;

  struct Text {
    uint32_t offset = 0;
    uint32_t size = 0;
  };
  // Index 0 is the root, so it also stands for "none". Aliases share their children.
  struct Node {
    Kind kind = Kind::kSequence;
    uint32_t line = 0;
    Text key{};
    Text text{};
    uint32_t first_child = 0;
    uint32_t next_sibling = 0;
  };

  Value At(uint32_t index) const;

  std::deque<Node> nodes_{Node{}};  // grows without a second copy
  std::string texts_;
  std::vector<Error> errors_;
  bool is_stopped_ = false;
};

// Turns a parser's events into a tree. It reports repeated keys, and enforces limits.h.
class TreeBuilder {
 public:
  using Kind = DocumentTree::Kind;

  // A finished value, with its size after all aliases have been expanded.
  struct Subtree {
    uint32_t index = 0;
    size_t values = 0;
    size_t bytes = 0;
    size_t height = 1;
  };

  // The line of the events that follow.
  void set_line(size_t line) { line_ = static_cast<uint32_t>(line); }

  // In a mapping, keys and values alternate.
  Subtree AddScalar(Kind kind, absl::string_view text);
  void AddAlias(const Subtree& anchor);
  void Open(Kind kind);
  Subtree Close();
  // YAML's "<<". As a key, its value supplies the keys that the mapping lacks.
  Subtree AddMergeKey();

  void AddError(std::string message);
  // The parser must send no further events.
  void Stop(std::string message);
  bool is_stopped() const { return tree_.is_stopped_; }

  DocumentTree Finish() &&;

 private:
  using Node = DocumentTree::Node;

  enum class Next : uint8_t { kItem, kKey, kValue, kMergedValue, kIgnoredValue };
  struct Collection {
    Subtree start{};  // with the totals before it
    Next next = Next::kItem;
    Node key{};
    uint32_t last_child = 0;
    uint32_t merged = 0;
    absl::flat_hash_set<std::string> keys{};
  };

  void Count(const Subtree& added);
  uint32_t Store(const Node& node);
  void Attach(const Subtree& value);
  void TakeKey(uint32_t index);
  void Link(uint32_t index);
  void Merge(const DocumentTree::Value& source);

  DocumentTree tree_;
  std::vector<Collection> open_ = std::vector<Collection>(1);
  uint32_t line_ = 1;
  size_t values_ = 0;
  size_t bytes_ = 0;
};

}  // namespace blixard::rpc::inventory

#endif  // BLIXARD_RPC_INVENTORY_READERS_DOCUMENT_TREE_H_
