#include "rpc/inventory/readers/xml_archive.h"

#include <libxml/parser.h>
#include <libxml/xmlerror.h>

#include <algorithm>
#include <array>
#include <cstdint>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "rpc/inventory/readers/limits.h"
#include "rpc/inventory/readers/record.h"

namespace blixard::rpc::inventory {
namespace {

const char* Chars(const xmlChar* text) { return reinterpret_cast<const char*>(text); }

// Adapts libxml2's push parser to an XmlVisitor.
class XmlParser {
 public:
  XmlParser(std::string where, XmlVisitor visit) : where_(std::move(where)), visit_(visit) {
    xmlSAXHandler handler = {};
    handler.initialized = XML_SAX2_MAGIC;
    handler.startElementNs = OnStart;
    handler.endElementNs = OnEnd;
    handler.characters = OnText;
    handler.internalSubset = OnDocumentType;
    handler.serror = [](void*, auto) {};  // Errors are returned, not printed.
    xmlSetStructuredErrorFunc(nullptr, handler.serror);
    context_.reset(xmlCreatePushParserCtxt(&handler, this, nullptr, 0, nullptr));
    xmlCtxtUseOptions(context_.get(), XML_PARSE_NONET);
  }

  // An empty chunk ends the document.
  absl::Status Feed(absl::string_view chunk) {
    const int error =
        xmlParseChunk(context_.get(), chunk.data(), static_cast<int>(chunk.size()), chunk.empty());
    if (error != 0) Fail("is not well-formed XML");
    if (bytes_without_tag_ > kMaxXmlTokenBytes) {
      Fail(absl::StrCat("has a tag or text longer than ", kMaxXmlTokenBytes, " bytes"));
    }
    bytes_without_tag_ += chunk.size();
    return status_;
  }

 private:
  static void OnStart(void* user, const xmlChar* name, const xmlChar*, const xmlChar*, int,
                      const xmlChar**, int count, int, const xmlChar** attributes) {
    XmlParser& self = *static_cast<XmlParser*>(user);
    self.bytes_without_tag_ = 0;
    XmlElement element = {.name = Chars(name)};
    if (!self.open_.empty()) {
      element.parent = self.open_.back().name;
      self.open_.back().text.clear();
    }
    // Five pointers per attribute: name, prefix, URI, and the value's start and end.
    for (int i = 0; i < count; ++i, attributes += 5) {
      const absl::string_view value(Chars(attributes[3]), attributes[4] - attributes[3]);
      element.attributes.emplace_back(Chars(attributes[0]),
                                      absl::StrReplaceAll(value, {{"&#38;", "&"}}));
    }
    self.open_.push_back(std::move(element));
    if (self.open_.size() > kMaxDepth)
      self.Fail(absl::StrCat("is nested more than ", kMaxDepth, " levels deep"));
  }

  static void OnEnd(void* user, const xmlChar*, const xmlChar*, const xmlChar*) {
    XmlParser& self = *static_cast<XmlParser*>(user);
    if (self.open_.empty()) return;
    if (self.status_.ok()) self.status_ = self.visit_(self.open_.back());
    self.open_.pop_back();
  }

  static void OnText(void* user, const xmlChar* text, int size) {
    XmlParser& self = *static_cast<XmlParser*>(user);
    if (!self.open_.empty()) self.open_.back().text.append(Chars(text), size);
  }

  static void OnDocumentType(void* user, const xmlChar*, const xmlChar*, const xmlChar*) {
    XmlParser& self = *static_cast<XmlParser*>(user);
    self.Fail("has a document type declaration, which workbooks must not have");
    xmlStopParser(self.context_.get());
  }

  void Fail(absl::string_view message) {
    status_.Update(absl::InvalidArgumentError(absl::StrCat(where_, " ", message)));
  }

  const std::string where_;
  const XmlVisitor visit_;
  std::unique_ptr<xmlParserCtxt, void (*)(xmlParserCtxt*)> context_{nullptr, xmlFreeParserCtxt};
  std::vector<XmlElement> open_;
  size_t bytes_without_tag_ = 0;  // to within one chunk
  absl::Status status_;
};

}  // namespace

absl::string_view XmlElement::Attribute(absl::string_view key) const {
  for (const auto& [attribute, value] : attributes) {
    if (attribute == key) return value;
  }
  return "";
}

absl::StatusOr<XmlArchive> XmlArchive::Open(const std::string& path, absl::string_view bytes) {
  XmlArchive archive(path, bytes.size());
  zip_error_t error;
  zip_error_init(&error);
  const absl::Cleanup free_error = [&error] { zip_error_fini(&error); };
  zip_source_t* const source = zip_source_buffer_create(bytes.data(), bytes.size(), 0, &error);
  if (source != nullptr) archive.zip_.reset(zip_open_from_source(source, ZIP_RDONLY, &error));
  if (archive.zip_ != nullptr) return archive;
  zip_source_free(source);
  return archive.Error(
      absl::StrCat("the workbook is damaged or incomplete: ", zip_error_strerror(&error)));
}

bool XmlArchive::Contains(const std::string& entry) const {
  return zip_name_locate(zip_.get(), entry.c_str(), ZIP_FL_NOCASE) >= 0;
}

absl::Status XmlArchive::Parse(const std::string& entry, XmlVisitor visit) const {
  const auto damaged = [&](const char* cause) {
    return Error(absl::StrCat("cannot read ", Quoted(entry), " in the workbook: ", cause));
  };
  zip_stat_t stat;
  if (zip_stat(zip_.get(), entry.c_str(), ZIP_FL_NOCASE, &stat) != 0)
    return damaged(zip_strerror(zip_.get()));
  if (stat.size > std::min(kMaxUnpackedBytes, size_ * kMaxCompressionRatio)) {
    return Error(absl::StrCat(Quoted(entry), " unpacks to ", stat.size, " bytes; the limits are ",
                              kMaxUnpackedBytes, " bytes and ", kMaxCompressionRatio,
                              " times the size of the workbook"));
  }
  zip_file_t* const file = zip_fopen_index(zip_.get(), stat.index, 0);
  if (file == nullptr) return damaged(zip_strerror(zip_.get()));
  const absl::Cleanup close = [file] { zip_fclose(file); };

  XmlParser parser(absl::StrCat(path_, ": ", Quoted(entry)), visit);
  std::array<char, 16384> chunk{};
  for (size_t total = 0;;) {
    const int64_t size = zip_fread(file, chunk.data(), chunk.size());
    if (size < 0) return damaged(zip_file_strerror(file));
    total += size;
    if (total > stat.size) return damaged("it is larger than its declared size");
    absl::Status status = parser.Feed({chunk.data(), static_cast<size_t>(size)});
    if (!status.ok() || size == 0) return status;
  }
}

absl::Status XmlArchive::Error(absl::string_view message) const {
  return absl::InvalidArgumentError(absl::StrCat(path_, ": ", message));
}

}  // namespace blixard::rpc::inventory
