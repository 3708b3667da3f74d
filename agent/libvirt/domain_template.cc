#include "agent/libvirt/domain_template.h"

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"

namespace blixard::agent {
namespace {

constexpr size_t kMaxTemplateBytes = 1 << 20;

// Tenants choose the name, so it must not lead out of the directory.
bool IsValidName(const std::string& name) {
  return !name.empty() && name.front() != '.' && std::all_of(name.begin(), name.end(), [](char c) {
    return absl::ascii_isalnum(c) || c == '-' || c == '_' || c == '.';
  });
}

absl::StatusOr<std::string> ReadFile(const std::string& path) {
  std::error_code error;
  const size_t size = std::filesystem::file_size(path, error);
  if (error) return absl::NotFoundError(absl::StrCat("not found on the node: ", error.message()));
  if (size > kMaxTemplateBytes) return absl::InvalidArgumentError("larger than 1 MiB");
  std::string text(size, '\0');
  if (!std::ifstream(path).read(text.data(), static_cast<std::streamsize>(size))) {
    return absl::InvalidArgumentError("the agent cannot read the file");
  }
  return text;
}

bool AllowsTenant(const XmlNode& domain, const std::string& tenant) {
  const std::vector<XmlNode> listed = domain.Select("metadata/blixard:template/blixard:tenant");
  return std::any_of(listed.begin(), listed.end(), [&tenant](const XmlNode& entry) {
    const std::string name(absl::StripAsciiWhitespace(entry.Text()));
    return name == "*" || name == tenant;
  });
}

// A locally administered address with 40 bits of the ID. The higher bits, which a restore changes,
// select a distant offset.
std::string MacAddress(VmId vm) {
  const uint64_t bits = Number(vm) + (Number(vm) >> 40) * 0x9e3779b97f;
  std::string address = "52";
  for (int shift = 32; shift >= 0; shift -= 8) {
    absl::StrAppendFormat(&address, ":%02x", (bits >> shift) & 0xff);
  }
  return address;
}

absl::Status ExpandVariables(const XmlNode& domain, VmId vm) {
  for (const XmlNode& node : domain.Select("(//@* | //text())[contains(., '${')]")) {
    const std::string text = absl::StrReplaceAll(
        node.Text(), {{"${id}", absl::StrCat(Number(vm))}, {"${mac}", MacAddress(vm)}});
    if (absl::StrContains(text, "${")) {
      return absl::InvalidArgumentError(absl::StrCat("unknown variable in \"", node.Text(),
                                                     "\"; valid variables: ${id}, ${mac}"));
    }
    node.SetText(text);
  }
  return absl::OkStatus();
}

absl::Status Instantiate(const XmlNode& domain, const Assignment& assignment) {
  if (!domain.Has("/domain")) return absl::InvalidArgumentError("the root must be <domain>");
  if (!AllowsTenant(domain, assignment.tenant)) {
    return absl::PermissionDeniedError(
        absl::StrCat("tenant \"", assignment.tenant, "\" may not use it"));
  }
  const std::vector<XmlNode> shared = domain.Select(
      "devices/disk[source and not(readonly or shareable or transient or @device = 'cdrom' or "
      "source/@*[contains(., '${id}')])]");
  if (!shared.empty()) {
    return absl::InvalidArgumentError(absl::StrCat("the source of writable disk \"",
                                                   shared.front().Text("target/@dev"),
                                                   "\" must contain ${id}"));
  }
  domain.Remove("metadata/blixard:*");
  return ExpandVariables(domain, assignment.vm);
}

absl::StatusOr<XmlDocument> Load(const std::string& directory, const Assignment& assignment) {
  if (!IsValidName(assignment.template_name)) {
    return absl::InvalidArgumentError("names use A-Z a-z 0-9 . _ - and do not start with a dot");
  }
  const absl::StatusOr<std::string> text =
      ReadFile(absl::StrCat(directory, "/", assignment.template_name, ".xml"));
  if (!text.ok()) return text.status();
  absl::StatusOr<XmlDocument> document = XmlDocument::Parse(*text);
  if (!document.ok()) return document;
  if (absl::Status status = Instantiate(document->root(), assignment); !status.ok()) return status;
  return document;
}

}  // namespace

absl::StatusOr<XmlDocument> LoadTemplate(const std::string& directory,
                                         const Assignment& assignment) {
  absl::StatusOr<XmlDocument> document = Load(directory, assignment);
  if (document.ok()) return document;
  return absl::Status(
      document.status().code(),
      absl::StrCat("template \"", assignment.template_name, "\": ", document.status().message()));
}

}  // namespace blixard::agent
