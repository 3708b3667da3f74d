#include "agent/libvirt/guest_devices.h"

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"

namespace blixard::agent {

void AddMacAddresses(const XmlNode& domain, const std::string& mac_address) {
  constexpr size_t kThirdByte = 6;
  uint32_t byte = 0;
  if (mac_address.size() < kThirdByte ||
      !absl::SimpleHexAtoi(mac_address.substr(kThirdByte, 2), &byte))
    return;
  bool is_first_taken = false;
  for (const XmlNode& given : domain.Select("devices/interface/mac/@address"))
    is_first_taken |= given.Text() == mac_address;
  const std::vector<XmlNode> interfaces = domain.Select("devices/interface");
  for (size_t position = 0; position < interfaces.size(); ++position) {
    if (interfaces[position].Has("mac/@address")) continue;
    const size_t offset = position == 0 && is_first_taken ? 255 : position;
    std::string address = mac_address;
    address.replace(kThirdByte, 2, absl::StrFormat("%02x", (byte + offset) % 256));
    interfaces[position].FindOrAppend("mac").SetAttribute("address", address);
  }
}

std::string ConsoleCommand(const XmlNode& domain, const std::string& libvirt_uri) {
  const bool is_serial = domain.Has("devices/*[self::serial or self::console][1][@type = 'pty']");
  if (!is_serial && !domain.Has("devices/graphics")) return "";
  return absl::StrCat("virsh -c '", absl::StrReplaceAll(libvirt_uri, {{"'", "'\\''"}}), "' ",
                      is_serial ? "console " : "domdisplay ", domain.Text("name"));
}

std::string FindBootLog(const XmlNode& domain) {
  return domain.Text(
      "(devices/serial | devices/console)/log/@file | "
      "(devices/serial | devices/console)[@type = 'file']/source/@path");
}

}  // namespace blixard::agent
