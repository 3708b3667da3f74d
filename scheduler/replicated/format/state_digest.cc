#include "scheduler/replicated/format/state_digest.h"

// The inputs are short, so a call into the library costs as much as the hash.
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "absl/strings/str_format.h"

namespace blixard::scheduler {
namespace {

StateDigest HashElement(absl::string_view element) {
  const XXH128_hash_t hash = XXH3_128bits(element.data(), element.size());
  return {.high = hash.high64, .low = hash.low64};
}

}  // namespace

void StateDigest::Add(absl::string_view element) { *this += HashElement(element); }

void StateDigest::Remove(absl::string_view element) { *this -= HashElement(element); }

StateDigest& StateDigest::operator+=(const StateDigest& other) {
  low += other.low;
  high += other.high + (low < other.low ? 1 : 0);
  return *this;
}

StateDigest& StateDigest::operator-=(const StateDigest& other) {
  high -= other.high + (low < other.low ? 1 : 0);
  low -= other.low;
  return *this;
}

StateDigest DigestParts::Sum() const {
  StateDigest sum = nodes;
  sum += vms;
  return sum += requests;
}

void AppendDigest(const StateDigest& digest, std::string& text) {
  // Each status calls this, and newer versions of absl::Hex allocate.
  absl::StrAppendFormat(&text, "%016x%016x", digest.high, digest.low);
}

std::string FormatDigest(const StateDigest& digest) {
  std::string text;
  AppendDigest(digest, text);
  return text;
}

std::ostream& operator<<(std::ostream& out, const StateDigest& digest) {
  return out << FormatDigest(digest);
}

}  // namespace blixard::scheduler
