#include "agent/libvirt/connection.h"

#include <libvirt/virterror.h>

#include <cstdlib>
#include <mutex>
#include <optional>

#include "absl/strings/str_cat.h"

namespace blixard::agent {
namespace {

absl::StatusOr<XmlDocument> TakeXml(char* text, const char* action) {
  const absl::StatusOr<std::string> xml = TakeString(text, action);
  if (!xml.ok()) return xml.status();
  return XmlDocument::Parse(*xml);
}

absl::StatusOr<XmlDocument> ReadMetadata(virDomain* domain, unsigned flags) {
  return TakeXml(virDomainGetMetadata(domain, VIR_DOMAIN_METADATA_ELEMENT, kXmlNamespace, flags),
                 "read the domain's metadata");
}

absl::Status WriteMark(virDomain* domain, const std::string& owner_id, unsigned flags) {
  const absl::StatusOr<XmlDocument> metadata = ReadMetadata(domain, flags);
  if (!metadata.ok()) return metadata.status();
  metadata->root().SetAttribute("owner", owner_id);
  return ToStatus(
      virDomainSetMetadata(domain, VIR_DOMAIN_METADATA_ELEMENT, metadata->Serialize().c_str(),
                           "blixard", kXmlNamespace, flags),
      "mark the domain");
}

}  // namespace

absl::Status LastError(const char* action) {
  const int code = virGetLastErrorCode();
  const bool missing = code == VIR_ERR_NO_DOMAIN || code == VIR_ERR_NO_DOMAIN_METADATA;
  return absl::Status(missing ? absl::StatusCode::kNotFound : absl::StatusCode::kUnavailable,
                      absl::StrCat("cannot ", action, ": ", virGetLastErrorMessage()));
}

absl::Status ToStatus(int result, const char* action) {
  return result < 0 ? LastError(action) : absl::OkStatus();
}

absl::StatusOr<std::string> TakeString(char* text, const char* action) {
  if (text == nullptr) return LastError(action);
  std::string copy = text;
  std::free(text);
  return copy;
}

absl::StatusOr<Connection> Connect(const std::string& uri) {
  static std::once_flag silenced;  // by default, libvirt prints every error
  std::call_once(silenced, [] { virSetErrorFunc(nullptr, [](void*, virError*) {}); });
  Connection connection(virConnectOpen(uri.c_str()));
  if (connection == nullptr) return LastError("connect to libvirt");
  return connection;
}

absl::StatusOr<std::vector<Domain>> ListDomains(virConnect* connection, unsigned flags) {
  virDomain** list = nullptr;
  const int count = virConnectListAllDomains(connection, &list, flags);
  if (count < 0) return LastError("list the domains");
  std::vector<Domain> domains(list, list + count);
  std::free(list);
  return domains;
}

absl::StatusOr<XmlDocument> ReadXml(virDomain* domain, unsigned flags) {
  return TakeXml(virDomainGetXMLDesc(domain, flags), "read the domain");
}

absl::StatusOr<Ownership> ReadOwnership(virDomain* domain) {
  const absl::StatusOr<XmlDocument> metadata = ReadMetadata(domain, VIR_DOMAIN_AFFECT_CURRENT);
  if (!metadata.ok()) return metadata.status();
  const std::optional<Ownership> owner = FindOwnership(metadata->root(), virDomainGetName(domain));
  if (!owner) return absl::NotFoundError("the domain does not belong to the agent");
  return *owner;
}

// The mark that ReadOwnership sees comes last, so that an interrupted call is repeated.
absl::Status MarkDomain(virDomain* domain, const std::string& owner_id) {
  if (virDomainIsPersistent(domain) != 0) {
    absl::Status defined = WriteMark(domain, owner_id, VIR_DOMAIN_AFFECT_CONFIG);
    if (!defined.ok() || virDomainIsActive(domain) == 0) return defined;
  }
  return WriteMark(domain, owner_id, VIR_DOMAIN_AFFECT_LIVE);
}

}  // namespace blixard::agent
