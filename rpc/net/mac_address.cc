#include "rpc/net/mac_address.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_format.h"
#include "absl/strings/string_view.h"

namespace blixard::rpc {

// The address has the low bits of the ID. The high bits, which a restore changes, select a distant
// offset.
std::string MacAddressOfVm(uint64_t vm_id, uint32_t prefix) {
  const uint64_t bits = vm_id + (vm_id >> 40) * 0x9e3779b97f;
  std::string address = prefix == 0 ? "52" : FormatMacPrefix(prefix);
  for (int shift = prefix == 0 ? 32 : 24; shift >= 0; shift -= 8)
    absl::StrAppendFormat(&address, ":%02x", (bits >> shift) & 0xff);
  return address;
}

std::string FormatMacPrefix(uint32_t prefix) {
  return prefix == 0 ? "none" : absl::StrFormat("%02x:%02x", prefix >> 8 & 0xff, prefix & 0xff);
}

std::optional<uint32_t> ParseMacPrefix(absl::string_view text) {
  if (text == "none") return 0;
  if (text.size() != 5 || text[2] != ':') return std::nullopt;
  const std::string digits = {text[0], text[1], text[3], text[4]};
  uint32_t prefix = 0;
  if (!std::ranges::all_of(digits, absl::ascii_isxdigit) || !absl::SimpleHexAtoi(digits, &prefix) ||
      prefix == 0)
    return std::nullopt;
  return prefix;
}

}  // namespace blixard::rpc
