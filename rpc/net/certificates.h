// What we ask of certificates ourselves, where gRPC does not.
#ifndef BLIXARD_RPC_NET_CERTIFICATES_H_
#define BLIXARD_RPC_NET_CERTIFICATES_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace blixard::rpc {

// What the other side of a connection showed of itself, after it was verified.
struct ShownCertificate {
  std::string name = {};               // its common name
  std::vector<std::string> uris = {};  // among its alternative names
  std::string chain = {};              // PEM: its own, then those between it and its authority
};

// kInvalidArgument naming the file: it cannot be read, holds no certificate in PEM, or one that is
// not valid now.
absl::Status CheckCertificates(const std::string& path);

// The same, for the key of the first certificate in the other file.
absl::Status CheckKey(const std::string& path, const std::string& certificate_path);

// When the first certificate in the file ceases to be valid; nothing: there is none.
std::optional<absl::Time> ExpiryOf(const std::string& path);

// Whether the first certificate of `chain` (PEM) is valid now, under one of those in the file at
// `authority_path`, which is read anew.
bool IsIssuedBy(const std::string& authority_path, absl::string_view chain);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_NET_CERTIFICATES_H_
