#include "rpc/server/request_head.h"

#include <algorithm>
#include <array>
#include <cstdint>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "rpc/server/memory_budget.h"

namespace blixard::rpc {
namespace {

constexpr size_t kBytesBesideEach = 32;  // RFC 9113, section 6.5.2
constexpr std::chrono::nanoseconds kLongestTimeout = std::chrono::years(100);

MessageEncoding EncodingNamed(absl::string_view name) {
  if (name == "identity") return MessageEncoding::kIdentity;
  if (name == "gzip") return MessageEncoding::kGzip;
  return name == "deflate" ? MessageEncoding::kDeflate : MessageEncoding::kUnknown;
}

bool IsOfTheProtocol(absl::string_view name) {
  return absl::StartsWith(name, ":") || absl::StartsWith(name, "grpc-") || name == "te" ||
         name == "user-agent";
}

// "application/grpc", alone or with what encodes the messages: only "+proto" is known.
bool IsOfGrpc(absl::string_view type) {
  constexpr absl::string_view kGrpc = "application/grpc";
  if (!absl::StartsWith(type, kGrpc)) return false;
  type.remove_prefix(kGrpc.size());
  return type.empty() || type.front() == ';' || type == "+proto";
}

// Digits and a unit, e.g. "100m" (PROTOCOL-HTTP2.md). Capped so that adding it to the clock cannot
// overflow.
std::optional<std::chrono::nanoseconds> ParseTimeout(absl::string_view text) {
  using namespace std::chrono_literals;
  constexpr absl::string_view kUnitNames = "HMSmun";
  constexpr std::array<std::chrono::nanoseconds, 6> kUnits = {1h, 1min, 1s, 1ms, 1us, 1ns};
  if (text.empty() || !absl::ascii_isdigit(text.front())) return std::nullopt;
  const size_t unit = kUnitNames.find(text.back());
  text.remove_suffix(1);
  int64_t count = 0;
  if (unit == absl::string_view::npos || !absl::SimpleAtoi(text, &count)) return std::nullopt;
  return std::min<int64_t>(count, kLongestTimeout / kUnits[unit]) * kUnits[unit];
}

}  // namespace

void RequestHead::Clear() {
  path_.clear();
  others_.clear();
  if (bytes_ > kSmallCallBytes) {
    path_.shrink_to_fit();
    others_.shrink_to_fit();
  }
  timeout_.reset();
  has_invalid_timeout_ = false;
  encoding_ = MessageEncoding::kIdentity;
  is_post_ = false;
  is_grpc_ = false;
  bytes_ = 0;
}

void RequestHead::Add(absl::string_view name, absl::string_view value) {
  bytes_ += name.size() + value.size() + kBytesBesideEach;
  if (is_too_long()) return;
  if (name == ":path") {
    path_.assign(value.data(), value.size());
  } else if (name == ":method") {
    is_post_ = value == "POST";
  } else if (name == "content-type") {
    is_grpc_ = IsOfGrpc(value);
  } else if (name == "grpc-encoding") {
    encoding_ = EncodingNamed(value);
  } else if (name == "grpc-timeout") {
    timeout_ = ParseTimeout(value);
    has_invalid_timeout_ = !timeout_.has_value();
  } else if (!IsOfTheProtocol(name)) {
    for (const absl::string_view text : {name, value}) {
      others_.append(text.data(), text.size());
      others_.push_back('\0');
    }
  }
}

void RequestHead::SetTimeout(uint64_t timeout_ns) {
  timeout_ = std::chrono::nanoseconds(std::min<uint64_t>(timeout_ns, kLongestTimeout.count()));
}

absl::string_view RequestHead::Find(absl::string_view name) const {
  absl::string_view rest = others_;
  while (!rest.empty()) {
    const size_t name_end = rest.find('\0');
    const size_t end = rest.find('\0', name_end + 1);
    if (rest.substr(0, name_end) == name) return rest.substr(name_end + 1, end - name_end - 1);
    rest.remove_prefix(end + 1);
  }
  return {};
}

}  // namespace blixard::rpc
