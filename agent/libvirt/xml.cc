#include "agent/libvirt/xml.h"

#include <glog/logging.h>
#include <libxml/parser.h>
#include <libxml/tree.h>
#include <libxml/xpath.h>
#include <libxml/xpathInternals.h>

#include <mutex>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace blixard::agent {
namespace {

template <class T>
std::unique_ptr<T, void (*)(T*)> Own(T* object, void (*release)(T*)) {
  CHECK(object != nullptr);
  return {object, release};
}

const xmlChar* Chars(const char* text) { return reinterpret_cast<const xmlChar*>(text); }

std::string Take(xmlChar* text) {
  if (text == nullptr) return "";
  std::string copy = reinterpret_cast<const char*>(text);
  xmlFree(text);
  return copy;
}

}  // namespace

std::vector<XmlNode> XmlNode::Select(const char* xpath) const {
  const auto context = Own(xmlXPathNewContext(node_->doc), xmlXPathFreeContext);
  xmlXPathRegisterNs(context.get(), Chars("blixard"), Chars(kXmlNamespace));
  const auto result = Own(xmlXPathNodeEval(node_, Chars(xpath), context.get()), xmlXPathFreeObject);
  std::vector<XmlNode> nodes;
  for (int i = 0; result->nodesetval != nullptr && i < result->nodesetval->nodeNr; ++i) {
    nodes.emplace_back(result->nodesetval->nodeTab[i]);
  }
  return nodes;
}

std::string XmlNode::Text(const char* xpath) const {
  const std::vector<XmlNode> nodes = Select(xpath);
  return nodes.empty() ? "" : Take(xmlNodeGetContent(nodes.front().node_));
}

std::optional<uint64_t> XmlNode::Integer(const char* xpath) const {
  uint64_t value = 0;
  return absl::SimpleAtoi(Text(xpath), &value) ? std::optional(value) : std::nullopt;
}

XmlNode XmlNode::Append(const char* name, Attributes attributes) const {
  const XmlNode child(xmlNewChild(node_, nullptr, Chars(name), nullptr));
  for (const auto& [key, value] : attributes) child.SetAttribute(key, value);
  return child;
}

XmlNode XmlNode::FindOrAppend(const char* name) const {
  const std::vector<XmlNode> nodes = Select(name);
  return nodes.empty() ? Append(name) : nodes.front();
}

void XmlNode::SetAttribute(const char* name, const std::string& value) const {
  xmlSetProp(node_, Chars(name), Chars(value.c_str()));
}

// xmlNodeSetContent would interpret entity references in `text`.
void XmlNode::SetText(const std::string& text) const {
  if (node_->type == XML_ATTRIBUTE_NODE) {
    xmlSetNsProp(node_->parent, node_->ns, node_->name, Chars(text.c_str()));
    return;
  }
  xmlNodeSetContent(node_, nullptr);
  xmlNodeAddContent(node_, Chars(text.c_str()));
}

void XmlNode::SetBlixardNamespace() const {
  xmlSetNs(node_, xmlNewNs(node_, Chars(kXmlNamespace), Chars("blixard")));
}

void XmlNode::Remove(const char* xpath) const {
  const std::vector<XmlNode> nodes = Select(xpath);
  for (const XmlNode& node : nodes) xmlUnlinkNode(node.node_);  // first, since matches can nest
  for (const XmlNode& node : nodes) xmlFreeNode(node.node_);
}

XmlDocument::XmlDocument(xmlDoc* document) : document_(document, xmlFreeDoc) {}

absl::StatusOr<XmlDocument> XmlDocument::Parse(const std::string& text) {
  static std::once_flag initialized;
  std::call_once(initialized, xmlInitParser);
  const auto parser = Own(xmlNewParserCtxt(), xmlFreeParserCtxt);
  XmlDocument parsed(xmlCtxtReadMemory(parser.get(), text.data(), static_cast<int>(text.size()),
                                       nullptr, nullptr,
                                       XML_PARSE_NONET | XML_PARSE_NOERROR | XML_PARSE_NOWARNING));
  if (parsed.document_ == nullptr) {
    const xmlError* const error = xmlCtxtGetLastError(parser.get());
    if (error == nullptr || error->message == nullptr) {
      return absl::InvalidArgumentError("invalid XML");
    }
    return absl::InvalidArgumentError(absl::StrCat("invalid XML in line ", error->line, ": ",
                                                   absl::StripAsciiWhitespace(error->message)));
  }
  if (parsed.document_->intSubset != nullptr) {
    return absl::InvalidArgumentError("a DOCTYPE is not allowed");
  }
  return parsed;
}

XmlNode XmlDocument::root() const { return XmlNode(xmlDocGetRootElement(document_.get())); }

std::string XmlDocument::Serialize() const {
  xmlChar* text = nullptr;
  int size = 0;
  xmlDocDumpMemoryEnc(document_.get(), &text, &size, "UTF-8");
  return Take(text);
}

}  // namespace blixard::agent
