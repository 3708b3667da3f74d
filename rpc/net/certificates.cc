#include "rpc/net/certificates.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <openssl/x509_vfy.h>

#include <ctime>
#include <memory>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "rpc/net/watched_file.h"

namespace blixard::rpc {
namespace {

template <auto Free>
struct Freed {
  void operator()(auto* object) const { Free(object); }
};
using Certificate = std::unique_ptr<X509, Freed<X509_free>>;
using Key = std::unique_ptr<EVP_PKEY, Freed<EVP_PKEY_free>>;
using Source = std::unique_ptr<BIO, Freed<BIO_free_all>>;

Source SourceOf(absl::string_view pem) {
  return Source(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
}

std::vector<Certificate> Parse(absl::string_view pem) {
  std::vector<Certificate> certificates;
  const Source source = SourceOf(pem);
  while (X509* const one = PEM_read_bio_X509(source.get(), nullptr, nullptr, nullptr)) {
    certificates.emplace_back(one);
  }
  ERR_clear_error();  // how the end is told
  return certificates;
}

std::string TimeOf(const ASN1_TIME* time) {
  const Source text(BIO_new(BIO_s_mem()));
  ASN1_TIME_print(text.get(), time);
  char* bytes = nullptr;
  const long size = BIO_get_mem_data(text.get(), &bytes);
  return {bytes, static_cast<size_t>(size)};
}

// Asked for a password it gives none: a daemon has nobody to ask.
int NoPassword(char*, int, int, void*) { return 0; }

}  // namespace

absl::Status CheckCertificates(const std::string& path) {
  const absl::StatusOr<std::string> pem = ReadSmallFile(path);
  if (!pem.ok()) return pem.status();
  const std::vector<Certificate> certificates = Parse(*pem);
  if (certificates.empty()) {
    return absl::InvalidArgumentError(
        absl::StrCat("want a certificate in PEM, got none in ", path));
  }
  for (const Certificate& one : certificates) {
    const ASN1_TIME* const from = X509_get0_notBefore(one.get());
    const ASN1_TIME* const to = X509_get0_notAfter(one.get());
    if (X509_cmp_current_time(from) < 0 && X509_cmp_current_time(to) > 0) continue;
    return absl::InvalidArgumentError(absl::StrCat("want a certificate that is valid now, got one ",
                                                   "valid from ", TimeOf(from), " to ", TimeOf(to),
                                                   " in ", path));
  }
  return absl::OkStatus();
}

absl::Status CheckKey(const std::string& path, const std::string& certificate_path) {
  const absl::StatusOr<std::string> pem = ReadSmallFile(path);
  if (!pem.ok()) return pem.status();
  const Key key(PEM_read_bio_PrivateKey(SourceOf(*pem).get(), nullptr, NoPassword, nullptr));
  ERR_clear_error();
  if (key == nullptr) {
    return absl::InvalidArgumentError(
        absl::StrCat("want a private key in PEM, without a password, got none in ", path));
  }
  const absl::StatusOr<std::string> certificate_pem = ReadSmallFile(certificate_path);
  if (!certificate_pem.ok()) return certificate_pem.status();
  const std::vector<Certificate> certificates = Parse(*certificate_pem);
  const bool fits =
      !certificates.empty() && X509_check_private_key(certificates.front().get(), key.get()) == 1;
  ERR_clear_error();
  if (fits) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("want the key of ", certificate_path, ", got another one's in ", path));
}

std::optional<absl::Time> ExpiryOf(const std::string& path) {
  const std::vector<Certificate> certificates = Parse(ReadSmallFile(path).value_or(""));
  std::tm expiry = {};
  const bool is_known =
      !certificates.empty() &&
      ASN1_TIME_to_tm(X509_get0_notAfter(certificates.front().get()), &expiry) == 1;
  return is_known ? std::optional(absl::FromTM(expiry, absl::UTCTimeZone())) : std::nullopt;
}

bool IsIssuedBy(const std::string& authority_path, absl::string_view chain) {
  const absl::StatusOr<std::string> pem = ReadSmallFile(authority_path);
  if (!pem.ok()) return false;
  const std::vector<Certificate> shown = Parse(chain);
  if (shown.empty()) return false;
  const std::unique_ptr<X509_STORE, Freed<X509_STORE_free>> store(X509_STORE_new());
  for (const Certificate& one : Parse(*pem)) X509_STORE_add_cert(store.get(), one.get());
  const std::unique_ptr<STACK_OF(X509), Freed<[](STACK_OF(X509) * all) { sk_X509_free(all); }>>
      between(sk_X509_new_null());
  for (size_t i = 1; i < shown.size(); ++i) sk_X509_push(between.get(), shown[i].get());
  const std::unique_ptr<X509_STORE_CTX, Freed<X509_STORE_CTX_free>> check(X509_STORE_CTX_new());
  X509_STORE_CTX_init(check.get(), store.get(), shown.front().get(), between.get());
  const bool valid = X509_verify_cert(check.get()) == 1;
  ERR_clear_error();
  return valid;
}

}  // namespace blixard::rpc
