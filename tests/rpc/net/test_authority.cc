#include "tests/rpc/net/test_authority.h"

#include <glog/logging.h>
#include <openssl/ec.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <atomic>
#include <cstdio>
#include <utility>

#include "rpc/net/watched_file.h"
#include "rpc/net/x509.h"

namespace blixard::rpc {
namespace {

constexpr long kHourBefore = -3600;

template <class Write>
void Save(const std::string& path, const Write& write) {
  FILE* const file = std::fopen(path.c_str(), "w");
  CHECK(file != nullptr) << path;
  CHECK_EQ(write(file), 1) << path;
  CHECK_EQ(std::fclose(file), 0) << path;
}

void SaveCertificate(const std::string& path, X509* certificate) {
  Save(path, [&](FILE* file) { return PEM_write_X509(file, certificate); });
}

void AddExtension(X509* certificate, X509* issuer, int kind, const std::string& value) {
  X509V3_CTX context;
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  X509_EXTENSION* const extension = X509V3_EXT_conf_nid(nullptr, &context, kind, value.c_str());
  CHECK(extension != nullptr) << value;
  X509_add_ext(certificate, extension, -1);
  X509_EXTENSION_free(extension);
}

X509* NewCertificate(const std::string& name, long seconds, EVP_PKEY* key) {
  static std::atomic<long> serial{1};
  X509* const certificate = X509_new();
  X509_set_version(certificate, X509_VERSION_3);
  ASN1_INTEGER_set(X509_get_serialNumber(certificate), serial.fetch_add(1));
  X509_gmtime_adj(X509_getm_notBefore(certificate), kHourBefore);
  X509_gmtime_adj(X509_getm_notAfter(certificate), seconds);
  X509_set_pubkey(certificate, key);
  X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), "CN", MBSTRING_UTF8,
                             reinterpret_cast<const unsigned char*>(name.c_str()), -1, -1, 0);
  return certificate;
}

void Sign(X509* certificate, const X509* issuer, EVP_PKEY* issuer_key) {
  X509_set_issuer_name(certificate, X509_get_subject_name(issuer));
  CHECK_GT(X509_sign(certificate, issuer_key, EVP_sha256()), 0);
}

}  // namespace

TestAuthority::TestAuthority(std::string directory, std::string name, const TestAuthority* parent,
                             long seconds)
    : directory_(std::move(directory)),
      name_(std::move(name)),
      is_intermediate_(parent != nullptr),
      key_(EVP_EC_gen("P-256")),
      certificate_(NewCertificate(name_, seconds, key_)) {
  const TestAuthority& issuer = parent == nullptr ? *this : *parent;
  AddExtension(certificate_, issuer.certificate_, NID_basic_constraints, "critical,CA:TRUE");
  Sign(certificate_, issuer.certificate_, issuer.key_);
  SaveCertificate(path(), certificate_);
}

TestAuthority::~TestAuthority() {
  X509_free(certificate_);
  EVP_PKEY_free(key_);
}

TlsFiles TestAuthority::Issue(const std::string& name, const std::string& names, long seconds,
                              const std::string& usage) const {
  EVP_PKEY* const key = EVP_EC_gen("P-256");
  X509* const certificate = NewCertificate(name, seconds, key);
  AddExtension(certificate, certificate_, NID_basic_constraints, "critical,CA:FALSE");
  if (!names.empty()) AddExtension(certificate, certificate_, NID_subject_alt_name, names);
  if (!usage.empty()) AddExtension(certificate, certificate_, NID_ext_key_usage, usage);
  Sign(certificate, certificate_, key_);
  const TlsFiles files = {.certificate = PathOf(name), .key = directory_ + "/" + name + ".key"};
  Save(files.certificate, [&](FILE* file) {
    const int written = PEM_write_X509(file, certificate);
    return written == 1 && is_intermediate_ ? PEM_write_X509(file, certificate_) : written;
  });
  Save(files.key, [&](FILE* file) {
    return PEM_write_PrivateKey(file, key, nullptr, nullptr, 0, nullptr, nullptr);
  });
  X509_free(certificate);
  EVP_PKEY_free(key);
  return files;
}

std::string TestAuthority::Crl(const std::vector<std::string>& certificates,
                               const CrlExtensions& extensions) const {
  const CrlPtr crl(X509_CRL_new());
  X509_CRL_set_issuer_name(crl.get(), X509_get_subject_name(certificate_));
  X509_CRL_set1_lastUpdate(crl.get(), X509_get0_notBefore(certificate_));
  for (const std::string& path : certificates) {
    const std::vector<X509Ptr> chain = ParseCertificates(ReadSmallFile(path).value());
    X509_REVOKED* const entry = X509_REVOKED_new();
    X509_REVOKED_set_serialNumber(entry, X509_get_serialNumber(chain.front().get()));
    X509_REVOKED_set_revocationDate(entry, X509_getm_notBefore(certificate_));
    if (extensions.reason >= 0) {
      const OpenSslPtr<ASN1_ENUMERATED, ASN1_ENUMERATED_free> reason(ASN1_ENUMERATED_new());
      ASN1_ENUMERATED_set(reason.get(), extensions.reason);
      X509_REVOKED_add1_ext_i2d(entry, NID_crl_reason, reason.get(), 0, 0);
    }
    if (extensions.is_indirect && path == certificates.front()) {
      const OpenSslPtr<GENERAL_NAMES, GENERAL_NAMES_free> names(GENERAL_NAMES_new());
      GENERAL_NAME* const name = GENERAL_NAME_new();
      GENERAL_NAME_set0_value(name, GEN_DIRNAME,
                              X509_NAME_dup(X509_get_issuer_name(chain.front().get())));
      sk_GENERAL_NAME_push(names.get(), name);
      X509_REVOKED_add1_ext_i2d(entry, NID_certificate_issuer, names.get(), 1, 0);
    }
    X509_CRL_add0_revoked(crl.get(), entry);
  }
  if (extensions.number > 0) {
    const OpenSslPtr<ASN1_INTEGER, ASN1_INTEGER_free> number(ASN1_INTEGER_new());
    ASN1_INTEGER_set(number.get(), extensions.number);
    X509_CRL_add1_ext_i2d(crl.get(), NID_crl_number, number.get(), 0, 0);
  }
  CHECK_GT(X509_CRL_sign(crl.get(), key_, EVP_sha256()), 0);
  const std::string path = PathOf(name_ + "-crl");
  Save(path, [&](FILE* file) { return PEM_write_X509_CRL(file, crl.get()); });
  return ReadSmallFile(path).value();
}

}  // namespace blixard::rpc
