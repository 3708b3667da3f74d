#include "rpc/service/access_tokens.h"

#include <openssl/sha.h>

#include <optional>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "memory_optimization/scratch.h"

namespace blixard::rpc {
namespace {

// None: the text is no hash.
std::optional<std::string> ParseHash(absl::string_view text) {
  const bool is_hex = text.size() == 2 * SHA256_DIGEST_LENGTH &&
                      text.find_first_not_of("0123456789abcdefABCDEF") == absl::string_view::npos;
  if (!is_hex) return std::nullopt;
#if defined(ABSL_LTS_RELEASE_VERSION) && ABSL_LTS_RELEASE_VERSION < 20240722
  return absl::HexStringToBytes(text);
#else
  std::string bytes;
  return absl::HexStringToBytes(text, &bytes) ? std::optional(bytes) : std::nullopt;
#endif
}

}  // namespace

absl::StatusOr<AccessTokens::Callers> AccessTokens::Parse(absl::string_view text) {
  Callers callers;
  size_t number = 0;
  for (const absl::string_view line : absl::StrSplit(text, '\n')) {
    ++number;
    const absl::string_view said = line.substr(0, line.find('#'));
    const std::vector<absl::string_view> words =
        absl::StrSplit(said, absl::ByAnyChar(" \t\r"), absl::SkipEmpty());
    if (words.empty()) continue;
    const std::optional<std::string> hash = ParseHash(words[0]);
    const std::optional<CallerView> caller =
        words.size() == 3 ? CallerWithRole(words[1]) : std::nullopt;
    if (!hash.has_value() || !caller.has_value()) {
      // What stands there may be a token that somebody forgot to hash: it is not repeated.
      return absl::InvalidArgumentError(
          absl::StrCat("line ", number,
                       ": want the SHA-256 of a token in 64 hexadecimal digits, a role "
                       "(viewer, operator, tenant:NAME or node:NAME) and a name, got ",
                       hash.has_value() ? absl::StrCat(words.size(), " fields or an unknown role")
                                        : "an invalid hash"));
    }
    Caller owned = {.role = caller->role,
                    .tenant = std::string(caller->tenant),
                    .name = std::string(words[2]),
                    .node = std::string(caller->node)};
    if (callers.emplace(*hash, std::move(owned)).second) continue;
    return absl::InvalidArgumentError(absl::StrCat("line ", number, ": duplicate token"));
  }
  return callers;
}

absl::StatusOr<std::unique_ptr<AccessTokens>> AccessTokens::Open(const std::string& path) {
  absl::StatusOr<std::unique_ptr<WatchedFile<Callers>>> file =
      WatchedFile<Callers>::Open(path, Parse);
  if (!file.ok()) {
    return absl::InvalidArgumentError(absl::StrCat("tokens: ", file.status().message()));
  }
  return std::unique_ptr<AccessTokens>(new AccessTokens(*std::move(file)));
}

std::shared_ptr<const Caller> AccessTokens::Find(absl::string_view token) const {
  const std::shared_ptr<const Callers> callers = file_->Get();
  const memory::Scratch<std::string> hash;
  hash->resize(SHA256_DIGEST_LENGTH);
  SHA256(reinterpret_cast<const unsigned char*>(token.data()), token.size(),
         reinterpret_cast<unsigned char*>(hash->data()));
  const auto found = callers->find(*hash);
  if (found == callers->end()) return nullptr;
  return {callers, &found->second};
}

}  // namespace blixard::rpc
