#include "agent/libvirt/host_identity.h"

#include <libxml/uri.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <unistd.h>

#include <array>
#include <cstddef>
#include <fstream>
#include <memory>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "glog/logging.h"

namespace blixard::agent {
namespace {

constexpr size_t kMachineIdDigits = 32;

std::string HashForHostId(const std::string& text) {
  constexpr absl::string_view kKey = "blixard host ID";
  constexpr size_t kBytes = 8;
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  CHECK(HMAC(EVP_sha256(), kKey.data(), kKey.size(),
             reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest.data(),
             nullptr) != nullptr);
  return absl::BytesToHexString({reinterpret_cast<const char*>(digest.data()), kBytes});
}

// Leaves out the transport and options, which can change while the hypervisor stays the same.
std::string NameInstance(const std::string& libvirt_uri) {
  const std::unique_ptr<xmlURI, void (*)(xmlURI*)> uri(xmlParseURI(libvirt_uri.c_str()),
                                                       xmlFreeURI);
  if (uri == nullptr) return libvirt_uri;
  const absl::string_view server = absl::NullSafeStringView(uri->server);
  std::string name(server == "localhost" ? "" : server);
  for (absl::string_view option : absl::StrSplit(absl::NullSafeStringView(uri->query_raw), '&')) {
    if (absl::ConsumePrefix(&option, "socket=") &&
        !absl::StartsWith(absl::StripPrefix(option, "/var"), "/run/libvirt/"))
      return absl::StrCat(name, option);
  }
  return absl::NullSafeStringView(uri->path) == "/session" ? absl::StrCat(name, "/", geteuid())
                                                           : name;
}

}  // namespace

std::string ReadHostId(const HostIdSource& source) {
  std::string machine;
  std::ifstream(source.machine_id_file) >> machine;
  if (machine.size() != kMachineIdDigits) return "";
  const std::string instance = NameInstance(source.libvirt_uri);
  return HashForHostId(machine) + (instance.empty() ? "" : "/" + HashForHostId(instance));
}

}  // namespace blixard::agent
