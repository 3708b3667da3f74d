// Ownership and field access for OpenSSL's certificates.
#ifndef BLIXARD_RPC_NET_X509_H_
#define BLIXARD_RPC_NET_X509_H_

#include <openssl/x509.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace blixard::rpc {

template <auto Free>
struct OpenSslDeleter {
  void operator()(auto* object) const { Free(object); }
};
template <class Object, auto Free>
using OpenSslPtr = std::unique_ptr<Object, OpenSslDeleter<Free>>;
using X509Ptr = OpenSslPtr<X509, X509_free>;
using CrlPtr = OpenSslPtr<X509_CRL, X509_CRL_free>;

// The certificates in `pem`, up to the first malformed one.
std::vector<X509Ptr> ParseCertificates(absl::string_view pem);
// kInvalidArgument unless `pem` has at least one CRL and all of them are complete.
absl::StatusOr<std::vector<CrlPtr>> ParseCrls(absl::string_view pem);
std::string ToPem(const X509* certificate);

// The common name, or else the serial number as `openssl x509 -serial` prints it: "serial=0A1B".
inline constexpr char kSerialNamePrefix[] = "serial=";
std::string CallerNameOf(const X509* certificate);

std::string CommonNameOf(const X509* certificate);         // empty if there is none
std::vector<std::string> UrisOf(const X509* certificate);  // subject alternative names
absl::Time NotBefore(const X509* certificate);
absl::Time NotAfter(const X509* certificate);
// From this time on, the certificate expires soon: for the last quarter of its lifetime, so that
// short-lived ones are renewed before, but for at least two hours and at most two weeks.
absl::Time WarningTime(const X509* certificate);

// Checks the name and the signature, but not the validity period.
bool HasIssued(const X509* issuer, X509* certificate);

// Valid as long as `text` is.
absl::string_view BytesOf(const ASN1_STRING* text);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_NET_X509_H_
