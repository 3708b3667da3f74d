// Certificates for mutual TLS on loopback. Servers and clients have separate CAs.
#ifndef BLIXARD_BENCH_SERVICE_CREDENTIALS_H_
#define BLIXARD_BENCH_SERVICE_CREDENTIALS_H_

#include <string>
#include <vector>

#include "rpc/net/tls.h"

namespace blixard::bench {

// The default value means plaintext.
struct Credentials {
  rpc::TlsFiles server{};  // trusts both CAs
  rpc::TlsFiles client{};  // an operator, who trusts the servers' CA
};

// Writes the files to `directory`, which must exist. Aborts on errors.
Credentials IssueCredentials(const std::string& directory);

// The flags that make a server require certificates from clients and peers. Empty for plaintext.
std::vector<std::string> BlixardTlsFlags(const Credentials& credentials);

}  // namespace blixard::bench

#endif  // BLIXARD_BENCH_SERVICE_CREDENTIALS_H_
