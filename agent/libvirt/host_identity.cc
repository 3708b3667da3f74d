#include "agent/libvirt/host_identity.h"

#include <libxml/uri.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <filesystem>
#include <fstream>
#include <memory>
#include <system_error>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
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

std::string ReadFirstWord(const std::filesystem::path& file) {
  std::string word;
  std::ifstream(file) >> word;
  return word;
}

// Returns 0 where two hosts could have the same address: for a virtual interface or function, whose
// address is configured or derived from the machine ID, and for USB, which links a host to its BMC.
uint64_t ReadPermanentAddress(const std::filesystem::path& card) {
  std::error_code error;
  const std::string bus =
      std::filesystem::read_symlink(card / "device/subsystem", error).filename();
  if (error || bus == "usb" || std::filesystem::exists(card / "device/physfn", error)) return 0;
  // A bond overwrites the addresses of its ports.
  const bool is_permanent = ReadFirstWord(card / "addr_assign_type") == "0";
  const std::string text =
      ReadFirstWord(card / (is_permanent ? "address" : "bonding_slave/perm_hwaddr"));
  uint64_t address = 0;
  return absl::SimpleHexAtoi(absl::StrReplaceAll(text, {{":", ""}}), &address) ? address : 0;
}

}  // namespace

std::string ReadHostId(const HostIdSource& source) {
  const std::string machine = ReadFirstWord(source.machine_id_file);
  if (machine.size() != kMachineIdDigits) return "";
  const std::string instance = NameInstance(source.libvirt_uri);
  return HashForHostId(machine) + (instance.empty() ? "" : "/" + HashForHostId(instance));
}

std::vector<uint64_t> ReadHardwareIds(const std::string& directory) {
  constexpr size_t kMaxIds = 16;  // the API's limit
  std::vector<uint64_t> ids;
  std::error_code error;
  for (std::filesystem::directory_iterator card(directory, error), end; !error && card != end;
       card.increment(error)) {
    if (const uint64_t address = ReadPermanentAddress(card->path())) ids.push_back(address);
  }
  std::ranges::sort(ids);
  ids.resize(std::min(ids.size(), kMaxIds));
  return ids;
}

}  // namespace blixard::agent
