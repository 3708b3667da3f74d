#include "rpc/net/certificates.h"

#include <glog/logging.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509.h>

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "rpc/net/watched_file.h"
#include "rpc/net/x509.h"

namespace blixard::rpc {
namespace {

bool IsValidNow(const X509Ptr& certificate) {
  const absl::Time now = absl::Now();
  return NotBefore(certificate.get()) <= now && now < NotAfter(certificate.get());
}

std::string ValidityOf(const X509Ptr& certificate) {
  return absl::StrCat("valid from ",
                      absl::FormatTime(NotBefore(certificate.get()), absl::UTCTimeZone()), " to ",
                      absl::FormatTime(NotAfter(certificate.get()), absl::UTCTimeZone()));
}

absl::Status CheckAnyIsValid(std::span<const X509Ptr> certificates, const std::string& path) {
  if (certificates.empty()) {
    return absl::InvalidArgumentError(absl::StrCat("no PEM certificate found in ", path));
  }
  if (std::ranges::any_of(certificates, IsValidNow)) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("expired or not yet valid: the certificate in ",
                                                 path, " is ", ValidityOf(certificates.front())));
}

std::vector<X509Ptr> ParseLatestCertificates(absl::string_view pem) {
  std::vector<X509Ptr> latest;
  for (X509Ptr& next : ParseCertificates(pem)) {
    const auto same = std::ranges::find_if(latest, [&](const X509Ptr& other) {
      return X509_subject_name_cmp(other.get(), next.get()) == 0 &&
             ASN1_STRING_cmp(X509_get0_pubkey_bitstr(other.get()),
                             X509_get0_pubkey_bitstr(next.get())) == 0;
    });
    if (same == latest.end()) {
      latest.push_back(std::move(next));
    } else if (NotAfter(same->get()) < NotAfter(next.get())) {
      *same = std::move(next);
    }
  }
  return latest;
}

// Asked for a password it gives none: a daemon has nobody to ask.
int NoPassword(char*, int, int, void*) { return 0; }

}  // namespace

absl::Status ShownCertificate::Recheck() const {
  if (expires_at == absl::InfinitePast())
    return absl::UnauthenticatedError(absl::StrCat(kChainErrorPrefix, "is not valid yet"));
  if (absl::Now() >= expires_at) {
    return absl::UnauthenticatedError(absl::StrCat(
        kChainErrorPrefix, "expired at ", absl::FormatTime(expires_at, absl::UTCTimeZone()),
        "; reconnect with a renewed certificate"));
  }
  return verified == nullptr ? absl::OkStatus() : verified->Recheck();
}

absl::Status CheckCaBundle(const std::string& path) {
  const absl::StatusOr<std::string> pem = ReadSmallFile(path);
  return pem.ok() ? CheckAnyIsValid(ParseCertificates(*pem), path) : pem.status();
}

absl::Status CheckCertificateChain(const std::string& path) {
  const absl::StatusOr<std::string> pem = ReadSmallFile(path);
  if (!pem.ok()) return pem.status();
  std::vector<X509Ptr> chain = ParseCertificates(*pem);
  if (chain.empty()) return CheckAnyIsValid(chain, path);
  const X509Ptr leaf = std::move(chain.front());
  if (absl::Status valid = CheckAnyIsValid({&leaf, 1}, path); !valid.ok()) return valid;
  chain.erase(chain.begin());
  std::erase_if(chain, [&](const X509Ptr& ca) { return !HasIssued(ca.get(), leaf.get()); });
  return chain.empty() ? absl::OkStatus() : CheckAnyIsValid(chain, path);
}

void WarnOfInvalidCertificates(const std::string& path) {
  for (const X509Ptr& certificate : ParseCertificates(ReadSmallFile(path).value_or(""))) {
    LOG_IF(WARNING, !IsValidNow(certificate))
        << "TLS: certificate \"" << CommonNameOf(certificate.get()) << "\" in " << path
        << " is only " << ValidityOf(certificate) << "; chains that need it are rejected";
  }
}

absl::Status CheckKey(const std::string& path, const std::string& certificate_path) {
  const absl::StatusOr<std::string> pem = ReadSmallFile(path);
  if (!pem.ok()) return pem.status();
  const OpenSslPtr<BIO, BIO_free> source(
      BIO_new_mem_buf(pem->data(), static_cast<int>(pem->size())));
  const OpenSslPtr<EVP_PKEY, EVP_PKEY_free> key(
      PEM_read_bio_PrivateKey(source.get(), nullptr, NoPassword, nullptr));
  ERR_clear_error();
  if (key == nullptr) {
    return absl::InvalidArgumentError(
        absl::StrCat("no unencrypted PEM private key found in ", path));
  }
  const absl::StatusOr<std::string> certificate_pem = ReadSmallFile(certificate_path);
  if (!certificate_pem.ok()) return certificate_pem.status();
  const std::vector<X509Ptr> certificates = ParseCertificates(*certificate_pem);
  const bool fits =
      !certificates.empty() && X509_check_private_key(certificates.front().get(), key.get()) == 1;
  ERR_clear_error();
  if (fits) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      "the private key in ", path, " does not match the certificate ", certificate_path));
}

std::vector<CertificateExpiry> ListExpiries(absl::string_view chain,
                                            absl::string_view authorities) {
  constexpr size_t kMaxNameBytes = 64;
  std::vector<CertificateExpiry> expiries;
  for (const bool is_authority : {false, true}) {
    for (const X509Ptr& each : ParseLatestCertificates(is_authority ? authorities : chain)) {
      const std::string name = absl::CHexEscape(CommonNameOf(each.get())).substr(0, kMaxNameBytes);
      expiries.push_back(
          {.name = absl::StrCat(is_authority ? "CA" : "certificate", " \"", name, "\""),
           .is_authority = is_authority,
           .expires_at = NotAfter(each.get()),
           .warn_at = WarningTime(each.get())});
    }
  }
  std::ranges::sort(expiries, {}, &CertificateExpiry::expires_at);
  return expiries;
}

}  // namespace blixard::rpc
