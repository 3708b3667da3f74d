#include "agent/libvirt/domain_template.h"

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"

namespace blixard::agent {
namespace {

constexpr size_t kMaxTemplateBytes = 1 << 20;
constexpr char kTenants[] = "metadata/blixard:template/blixard:tenant";
constexpr char kMarks[] = "metadata/blixard:template/blixard:marks";
constexpr char kVmFiles[] =
    "((devices/disk | os/nvram)/source/@file | devices/disk/source/@dev | os/nvram)"
    "[contains(., '${id}')]";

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

// Empty: all. Instantiate rejects a template that lists none.
std::vector<std::string> ReadTenants(const XmlNode& domain) {
  std::vector<std::string> tenants;
  for (const XmlNode& entry : domain.Select(kTenants)) {
    if (tenants.emplace_back(absl::StripAsciiWhitespace(entry.Text())) == "*") return {};
  }
  return tenants;
}

bool AllowsTenant(const XmlNode& domain, const std::string& tenant) {
  const std::vector<std::string> listed = ReadTenants(domain);
  return listed.empty() || std::ranges::contains(listed, tenant);
}

std::string ExpandText(const XmlNode& node, const Assignment& assignment) {
  return absl::StrReplaceAll(node.Text(), {{"${id}", absl::StrCat(Number(assignment.vm))},
                                           {"${mac}", assignment.mac_address}});
}

absl::Status ExpandVariables(const XmlNode& domain, const Assignment& assignment) {
  for (const XmlNode& node : domain.Select("(//@* | //text())[contains(., '${')]")) {
    const std::string text = ExpandText(node, assignment);
    if (absl::StrContains(text, "${")) {
      return absl::InvalidArgumentError(absl::StrCat("unknown variable in \"", node.Text(),
                                                     "\"; valid variables: ${id}, ${mac}"));
    }
    node.SetText(text);
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> ReadMarkDirectory(const XmlNode& domain) {
  const std::vector<XmlNode> marks = domain.Select(kMarks);
  if (marks.empty()) return std::string();
  std::string path(absl::StripAsciiWhitespace(marks.front().Text()));
  if (marks.size() == 1 && path.starts_with('/') && !absl::StrContains(path, "${")) return path;
  return absl::InvalidArgumentError("<marks> must be one absolute path without variables");
}

absl::Status Instantiate(const XmlNode& domain, const Assignment& assignment) {
  if (!domain.Has("/domain")) return absl::InvalidArgumentError("the root must be <domain>");
  if (!domain.Has(kTenants))
    return absl::InvalidArgumentError("it lists no tenant, so VMs may not use it");
  if (absl::Status valid = ReadMarkDirectory(domain).status(); !valid.ok()) return valid;
  const std::vector<XmlNode> shared = domain.Select(
      "devices/disk[source and not(readonly or shareable or transient or @device = 'cdrom' or "
      "source/@*[contains(., '${id}')])]");
  if (!shared.empty()) {
    return absl::InvalidArgumentError(absl::StrCat("the source of writable disk \"",
                                                   shared.front().Text("target/@dev"),
                                                   "\" must contain ${id}"));
  }
  if (domain.Has("(os/nvram[normalize-space() or source] | os/loader[@readonly = 'no'] | "
                 "devices/tpm/backend[@type = 'emulator']/source)"
                 "[not(contains(., '${id}') or descendant-or-self::*/@*[contains(., '${id}')])]")) {
    return absl::InvalidArgumentError(
        "the path of firmware variables or TPM state must contain ${id}");
  }
  return ExpandVariables(domain, assignment);
}

absl::StatusOr<XmlDocument> ParseTemplate(const std::string& directory, const std::string& name) {
  if (!IsValidTemplateName(name)) {
    return absl::InvalidArgumentError("names use A-Z a-z 0-9 . _ - and do not start with a dot");
  }
  const absl::StatusOr<std::string> text = ReadFile(absl::StrCat(directory, "/", name, ".xml"));
  if (!text.ok()) return text.status();
  return XmlDocument::Parse(*text);
}

absl::Status NameTemplate(const absl::Status& error, const std::string& name) {
  return {error.code(), absl::StrCat("template \"", name, "\": ", error.message())};
}

absl::StatusOr<XmlDocument> Load(const std::string& directory, const Assignment& assignment) {
  absl::StatusOr<XmlDocument> document = ParseTemplate(directory, assignment.template_name);
  if (!document.ok()) return document;
  if (absl::Status status = Instantiate(document->root(), assignment); !status.ok()) return status;
  return document;
}

}  // namespace

absl::StatusOr<XmlDocument> LoadTemplate(const std::string& directory,
                                         const Assignment& assignment) {
  absl::StatusOr<XmlDocument> document = Load(directory, assignment);
  absl::Status status = document.status();
  if (status.ok() && !AllowsTenant(document->root(), assignment.tenant))
    status = absl::PermissionDeniedError(
        absl::StrCat("tenant \"", assignment.tenant, "\" may not use it"));
  if (!status.ok()) return NameTemplate(status, assignment.template_name);
  return document;
}

absl::Status CheckTemplate(const std::string& directory, const std::string& name) {
  return Load(directory, {.template_name = name}).status();
}

absl::StatusOr<std::vector<std::string>> ListVmFiles(const std::string& directory,
                                                     const Assignment& assignment) {
  const absl::StatusOr<XmlDocument> xml = ParseTemplate(directory, assignment.template_name);
  if (!xml.ok()) return NameTemplate(xml.status(), assignment.template_name);
  std::vector<std::string> files;
  for (const XmlNode& path : xml->root().Select(kVmFiles))
    files.push_back(ExpandText(path, assignment));
  return files;
}

std::set<std::string> ListVmDirectories(const std::string& directory, const std::string& name) {
  const absl::StatusOr<XmlDocument> xml = ParseTemplate(directory, name);
  if (!xml.ok()) return {};
  std::set<std::string> directories;
  for (const XmlNode& file : xml->root().Select(kVmFiles)) {
    const std::string path = file.Text();
    const std::filesystem::path fixed = path.substr(0, path.find("${"));
    if (fixed.is_absolute()) directories.insert(fixed.parent_path());
  }
  return directories;
}

absl::StatusOr<std::string> FindMarkDirectory(const std::string& directory,
                                              const std::string& name) {
  const absl::StatusOr<XmlDocument> xml = ParseTemplate(directory, name);
  if (!xml.ok()) return NameTemplate(xml.status(), name);
  return ReadMarkDirectory(xml->root());
}

bool LacksMarkDirectory(const std::string& directory, const std::string& name) {
  const absl::StatusOr<XmlDocument> xml = ParseTemplate(directory, name);
  return xml.ok() && !xml->root().Has(kMarks) &&
         xml->root().Has("devices/disk/source/@*[contains(., '${id}')]");
}

std::vector<std::string> ListLiteralMacs(const std::string& directory, const std::string& name) {
  const absl::StatusOr<XmlDocument> xml = ParseTemplate(directory, name);
  if (!xml.ok()) return {};
  std::vector<std::string> macs;
  for (const XmlNode& given :
       xml->root().Select("devices/interface/mac/@address[not(contains(., '${'))]")) {
    std::string& mac = macs.emplace_back();
    for (const absl::string_view byte : absl::StrSplit(absl::AsciiStrToLower(given.Text()), ':'))
      absl::StrAppend(&mac, mac.empty() ? "" : ":", byte.size() == 1 ? "0" : "", byte);
  }
  return macs;
}

std::vector<std::string> ListTemplateTenants(const std::string& directory,
                                             const std::string& name) {
  const absl::StatusOr<XmlDocument> xml = ParseTemplate(directory, name);
  return xml.ok() ? ReadTenants(xml->root()) : std::vector<std::string>();
}

bool AnyTemplateHasHugePages(const std::string& directory) {
  std::error_code error;
  for (std::filesystem::directory_iterator file(directory, error), end; !error && file != end;
       file.increment(error)) {
    if (file->path().extension() != ".xml") continue;
    const absl::StatusOr<XmlDocument> xml = Load(directory, {.template_name = file->path().stem()});
    if (xml.ok() && xml->root().Has("memoryBacking/hugepages")) return true;
  }
  return false;
}

bool IsValidTemplateName(const std::string& name) {
  return !name.empty() && name.front() != '.' && std::all_of(name.begin(), name.end(), [](char c) {
    return absl::ascii_isalnum(c) || c == '-' || c == '_' || c == '.';
  });
}

}  // namespace blixard::agent
