#include "rpc/net/x509.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <ctime>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"

namespace blixard::rpc {
namespace {

absl::Time ToTime(const ASN1_TIME* time) {
  std::tm fields = {};
  if (ASN1_TIME_to_tm(time, &fields) != 1) return absl::InfinitePast();
  return absl::FromTM(fields, absl::UTCTimeZone());
}

}  // namespace

std::vector<X509Ptr> ParseCertificates(absl::string_view pem) {
  std::vector<X509Ptr> certificates;
  if (pem.empty()) return certificates;
  const OpenSslPtr<BIO, BIO_free> source(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
  while (X509* const next = PEM_read_bio_X509_AUX(source.get(), nullptr, nullptr, nullptr)) {
    certificates.emplace_back(next);
  }
  ERR_clear_error();  // OpenSSL reports the end of the input as an error
  return certificates;
}

absl::StatusOr<std::vector<CrlPtr>> ParseCrls(absl::string_view pem) {
  std::vector<CrlPtr> crls;
  bool is_at_end = true;
  if (!pem.empty()) {
    const OpenSslPtr<BIO, BIO_free> source(
        BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
    while (X509_CRL* const next = PEM_read_bio_X509_CRL(source.get(), nullptr, nullptr, nullptr)) {
      crls.emplace_back(next);
    }
    is_at_end = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
    ERR_clear_error();
  }
  if (!is_at_end) {
    return absl::InvalidArgumentError(
        absl::StrCat("CRL number ", crls.size() + 1, " in the file is malformed"));
  }
  if (crls.empty()) return absl::InvalidArgumentError("the file has no PEM CRL");
  return crls;
}

std::string ToPem(const X509* certificate) {
  const OpenSslPtr<BIO, BIO_free> memory(BIO_new(BIO_s_mem()));
  PEM_write_bio_X509(memory.get(), certificate);
  char* bytes = nullptr;
  const long size = BIO_get_mem_data(memory.get(), &bytes);
  return {bytes, static_cast<size_t>(size)};
}

std::string CommonNameOf(const X509* certificate) {
  X509_NAME* const subject = X509_get_subject_name(certificate);
  const int place = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
  if (place < 0) return "";
  return std::string(BytesOf(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, place))));
}

std::string CallerNameOf(const X509* certificate) {
  if (std::string name = CommonNameOf(certificate); !name.empty()) return name;
  const absl::string_view bytes = BytesOf(X509_get0_serialNumber(certificate));
  return kSerialNamePrefix + absl::AsciiStrToUpper(absl::BytesToHexString(bytes));
}

std::vector<std::string> UrisOf(const X509* certificate) {
  std::vector<std::string> uris;
  const std::unique_ptr<GENERAL_NAMES, decltype(&GENERAL_NAMES_free)> names(
      static_cast<GENERAL_NAMES*>(
          X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)),
      &GENERAL_NAMES_free);
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME* const name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type != GEN_URI) continue;
    uris.emplace_back(BytesOf(name->d.uniformResourceIdentifier));
  }
  return uris;
}

absl::Time NotBefore(const X509* certificate) { return ToTime(X509_get0_notBefore(certificate)); }

absl::Time NotAfter(const X509* certificate) { return ToTime(X509_get0_notAfter(certificate)); }

absl::Time WarningTime(const X509* certificate) {
  const absl::Duration lifetime = NotAfter(certificate) - NotBefore(certificate);
  return NotAfter(certificate) - std::clamp(lifetime / 4, absl::Hours(2), absl::Hours(14 * 24));
}

bool HasIssued(const X509* issuer, X509* certificate) {
  ERR_set_mark();
  const bool has_issued =
      X509_NAME_cmp(X509_get_subject_name(issuer), X509_get_issuer_name(certificate)) == 0 &&
      X509_verify(certificate, X509_get0_pubkey(issuer)) == 1;
  ERR_pop_to_mark();
  return has_issued;
}

absl::string_view BytesOf(const ASN1_STRING* text) {
  return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)),
          static_cast<size_t>(ASN1_STRING_length(text))};
}

}  // namespace blixard::rpc
