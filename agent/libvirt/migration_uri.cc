#include "agent/libvirt/migration_uri.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"

namespace blixard::agent {
namespace {

bool IsPlain(absl::string_view text, absl::string_view punctuation) {
  return !text.empty() && std::all_of(text.begin(), text.end(), [punctuation](char c) {
    return absl::ascii_isalnum(c) || absl::StrContains(punctuation, c);
  });
}

bool IsRemoteAddress(absl::string_view text) {
  if (!absl::ConsumeSuffix(&text, "/system") && !absl::ConsumeSuffix(&text, "/session")) {
    return false;
  }
  // ssh would take a user or host that starts with a dash for an option.
  return IsPlain(text, "._-:@[]") && text.front() != '-' && !absl::StrContains(text, "@-") &&
         !absl::StrContains(text, "[-");
}

}  // namespace

absl::StatusOr<std::string> ParseMigrationScheme(const std::string& uri) {
  for (const std::string scheme : {"qemu+tls", "qemu+ssh", "qemu+tcp"}) {
    absl::string_view rest = uri;
    if (absl::ConsumePrefix(&rest, scheme + "://") && IsRemoteAddress(rest)) return scheme;
  }
  absl::string_view path = uri;
  if (absl::ConsumePrefix(&path, "qemu+unix:///session?socket=/") && IsPlain(path, "._-/")) {
    return std::string("qemu+unix");
  }
  return absl::InvalidArgumentError(
      absl::StrCat("invalid migration URI \"", uri,
                   "\"; use qemu+tls://HOST/system (or qemu+ssh or qemu+tcp) without parameters"));
}

std::string MigrationHostOf(const std::string& uri) {
  std::string host = uri.substr(uri.find("://") + 3);
  host = host.substr(0, host.find('/'));
  host = host.substr(host.find('@') + 1);
  return host.substr(0, host.starts_with('[') ? host.find(']') + 1 : host.find(':'));
}

}  // namespace blixard::agent
