// A small owning interface to libxml2's tree. Values are always text, never markup.
#ifndef BLIXARD_AGENT_LIBVIRT_XML_H_
#define BLIXARD_AGENT_LIBVIRT_XML_H_

#include <cstdint>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"

struct _xmlDoc;
struct _xmlNode;

namespace blixard::agent {

// In XPath expressions, its prefix is "blixard".
inline constexpr char kXmlNamespace[] = "urn:blixard:agent:1";

// An element, attribute or text. Valid until it is removed or its document is destroyed.
class XmlNode {
 public:
  using Attributes = std::initializer_list<std::pair<const char*, std::string>>;

  explicit XmlNode(_xmlNode* node) : node_(node) {}

  std::vector<XmlNode> Select(const char* xpath) const;
  bool Has(const char* xpath) const { return !Select(xpath).empty(); }
  // Of the first match; empty if there is none.
  std::string Text(const char* xpath = ".") const;
  std::optional<uint64_t> Integer(const char* xpath) const;

  XmlNode Append(const char* name, Attributes attributes = {}) const;
  XmlNode FindOrAppend(const char* name) const;
  void SetAttribute(const char* name, const std::string& value) const;
  void SetText(const std::string& text) const;
  void SetBlixardNamespace() const;
  void Remove(const char* xpath) const;

 private:
  _xmlNode* node_;
};

class XmlDocument {
 public:
  // kInvalidArgument with the line of the error. Rejects DTDs, and with them external entities.
  static absl::StatusOr<XmlDocument> Parse(const std::string& text);

  XmlNode root() const;
  std::string Serialize() const;

 private:
  explicit XmlDocument(_xmlDoc* document);

  std::unique_ptr<_xmlDoc, void (*)(_xmlDoc*)> document_;
};

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_LIBVIRT_XML_H_
