#include "rpc/net/host_port.h"

#include <arpa/inet.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace blixard::rpc {
namespace {

// With ":65535" no more than a member's address may have in the log (raft::kMaxAddressBytes).
constexpr size_t kMaxHostBytes = 249;
constexpr size_t kMaxLabelBytes = 63;  // of a name, between two dots: RFC 1035

absl::Status Wrong(absl::string_view text, absl::string_view hint = "") {
  return absl::InvalidArgumentError(
      absl::StrCat("want host:port with a port from 1 to 65535, got \"",
                   absl::Utf8SafeCHexEscape(text), "\"", hint));
}

// Digits as the system writes them; nothing if they are no address of the family.
std::optional<std::string> InDigits(int family, const std::string& host) {
  in6_addr address;  // has room for either
  char text[INET6_ADDRSTRLEN];
  if (inet_pton(family, host.c_str(), &address) != 1) return std::nullopt;
  return inet_ntop(family, &address, text, sizeof(text));
}

// An address of one link names the interface as well: fe80::1%eth0.
std::optional<std::string> ParseIpv6(absl::string_view host) {
  const std::pair<std::string, std::string> parts = absl::StrSplit(host, absl::MaxSplits('%', 1));
  const std::optional<std::string> digits = InDigits(AF_INET6, parts.first);
  if (!digits.has_value() || parts.first.size() == host.size()) return digits;
  const auto is_of_interface = [](unsigned char c) { return absl::ascii_isgraph(c) && c != '%'; };
  const std::string& interface = parts.second;
  if (interface.empty() || !std::all_of(interface.begin(), interface.end(), is_of_interface)) {
    return std::nullopt;
  }
  return absl::StrCat(*digits, "%", interface);
}

bool IsLabel(absl::string_view label) {
  const auto is_allowed = [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '-' || c == '_';
  };
  return !label.empty() && label.size() <= kMaxLabelBytes && label.front() != '-' &&
         std::all_of(label.begin(), label.end(), is_allowed);
}

std::optional<std::string> ParseNameOrIpv4(absl::string_view host) {
  if (host.find_first_not_of("0123456789.") == absl::string_view::npos) {
    return InDigits(AF_INET, std::string(host));
  }
  const std::vector<absl::string_view> labels =
      absl::StrSplit(absl::StripSuffix(host, "."), '.');  // a dot at the end: a complete name
  if (!std::all_of(labels.begin(), labels.end(), IsLabel)) return std::nullopt;
  return absl::AsciiStrToLower(host);
}

std::optional<uint16_t> ParsePort(absl::string_view text) {
  uint32_t port = 0;
  const bool is_number = std::all_of(text.begin(), text.end(), absl::ascii_isdigit);
  if (!is_number || !absl::SimpleAtoi(text, &port) || port > 65535) return std::nullopt;
  return static_cast<uint16_t>(port);
}

// Where localhost may lead.
bool IsLocalAddress(const std::string& host) {
  return host == "127.0.0.1" || host == "::1" || IsLocalhost(host);
}

bool IsEveryAddress(const HostPort& address) {
  return address.host == "0.0.0.0" || address.host == "::";
}

}  // namespace

absl::StatusOr<HostPort> ParseHostPort(absl::string_view text) {
  absl::string_view rest = text;
  constexpr absl::string_view kScheme = "http://";
  if (absl::StartsWithIgnoreCase(rest, kScheme)) {
    rest.remove_prefix(kScheme.size());
    rest = absl::StripSuffix(rest, "/");
  }
  const size_t colon = rest.rfind(':');
  if (colon == absl::string_view::npos) return Wrong(text);
  const std::optional<uint16_t> port = ParsePort(rest.substr(colon + 1));
  absl::string_view host = rest.substr(0, colon);
  if (!port.has_value() || host.size() > kMaxHostBytes) return Wrong(text);
  if (ParseIpv6(host).has_value()) {
    return Wrong(text, absl::StrCat("; put an IPv6 address in brackets: [", host, "]:", *port));
  }
  const bool has_brackets = absl::StartsWith(host, "[") && absl::EndsWith(host, "]");
  std::optional<std::string> parsed =
      has_brackets ? ParseIpv6(host.substr(1, host.size() - 2)) : ParseNameOrIpv4(host);
  if (!parsed.has_value()) return Wrong(text);
  return HostPort{.host = *std::move(parsed), .port = *port};
}

std::string ToString(const HostPort& address) {
  const bool is_ipv6 = absl::StrContains(address.host, ':');
  return absl::StrCat(is_ipv6 ? "[" : "", address.host, is_ipv6 ? "]:" : ":", address.port);
}

std::string UsualForm(const std::string& address) {
  const absl::StatusOr<HostPort> parsed = ParseHostPort(address);
  return parsed.ok() ? ToString(*parsed) : address;
}

bool IsLocalhost(absl::string_view host) {
  host = absl::StripSuffix(host, ".");
  return host == "localhost" || absl::EndsWith(host, ".localhost");
}

bool AreOnePlace(const std::string& a, const std::string& b) {
  const absl::StatusOr<HostPort> one = ParseHostPort(a), other = ParseHostPort(b);
  if (!one.ok() || !other.ok()) return a == b;
  if (*one == *other) return true;
  return one->port == other->port &&
         (IsLocalhost(one->host) ? IsLocalAddress(other->host)
                                 : IsLocalhost(other->host) && IsLocalAddress(one->host));
}

absl::Status CheckHostPort(absl::string_view field, absl::string_view address) {
  const absl::StatusOr<HostPort> parsed = ParseHostPort(address);
  if (parsed.ok() && parsed->port > 0) return absl::OkStatus();
  const absl::Status wrong = parsed.ok() ? Wrong(address) : parsed.status();
  return absl::InvalidArgumentError(absl::StrCat(field, ": ", wrong.message()));
}

absl::Status CheckReachable(absl::string_view field, absl::string_view address) {
  if (absl::Status valid = CheckHostPort(field, address); !valid.ok()) return valid;
  if (!IsEveryAddress(*ParseHostPort(address))) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat(field, ": \"", address,
                   "\" is a wildcard address; use an address that peers can connect to"));
}

}  // namespace blixard::rpc
