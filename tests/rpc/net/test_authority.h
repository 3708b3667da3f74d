// Certificates for tests, made on the spot.
#ifndef BLIXARD_TESTS_RPC_NET_TEST_AUTHORITY_H_
#define BLIXARD_TESTS_RPC_NET_TEST_AUTHORITY_H_

#include <openssl/evp.h>
#include <openssl/x509.h>

#include <string>
#include <vector>

#include "rpc/net/tls.h"

namespace blixard::rpc {

struct CrlExtensions {
  long number = 0;           // 0: none
  long reason = -1;          // of each entry; -1: none
  bool is_indirect = false;  // the first entry names the issuer of its certificate
};

class TestAuthority {
 public:
  // Its certificate is `name`.pem in `directory`, where all files go.
  // With a `parent` it is an intermediate CA, which is appended to the certificates it issues.
  TestAuthority(std::string directory, std::string name, const TestAuthority* parent = nullptr,
                long seconds = 86'400);
  ~TestAuthority();
  TestAuthority(const TestAuthority&) = delete;
  TestAuthority& operator=(const TestAuthority&) = delete;

  std::string path() const { return PathOf(name_); }

  // Makes `name`.pem and `name`.key. `names` as in OpenSSL's subjectAltName: "IP:127.0.0.1".
  // Valid for `seconds` from now on; below 0 it has expired. The authority of the result is not
  // set. `usage` is an extendedKeyUsage, e.g. "serverAuth".
  TlsFiles Issue(const std::string& name, const std::string& names, long seconds = 86'400,
                 const std::string& usage = "") const;

  // Returns a CRL in PEM that revokes the first certificate of each of these files.
  std::string Crl(const std::vector<std::string>& certificates,
                  const CrlExtensions& extensions = {}) const;

 private:
  std::string PathOf(const std::string& name) const { return directory_ + "/" + name + ".pem"; }

  const std::string directory_;
  const std::string name_;
  const bool is_intermediate_;
  EVP_PKEY* const key_;
  X509* const certificate_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_TESTS_RPC_NET_TEST_AUTHORITY_H_
