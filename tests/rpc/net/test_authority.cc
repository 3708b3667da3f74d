#include "tests/rpc/net/test_authority.h"

#include <glog/logging.h>
#include <openssl/ec.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <atomic>
#include <cstdio>
#include <utility>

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

}  // namespace

TestAuthority::TestAuthority(std::string directory, std::string name)
    : directory_(std::move(directory)),
      name_(std::move(name)),
      key_(EVP_EC_gen("P-256")),
      certificate_(Make(name_, "", 3600, key_, nullptr)) {
  SaveCertificate(path(), certificate_);
}

TestAuthority::~TestAuthority() {
  X509_free(certificate_);
  EVP_PKEY_free(key_);
}

TlsFiles TestAuthority::Issue(const std::string& name, const std::string& names,
                              long seconds) const {
  EVP_PKEY* const key = EVP_EC_gen("P-256");
  X509* const certificate = Make(name, names, seconds, key, certificate_);
  const TlsFiles files = {.certificate = PathOf(name), .key = directory_ + "/" + name + ".key"};
  SaveCertificate(files.certificate, certificate);
  Save(files.key, [&](FILE* file) {
    return PEM_write_PrivateKey(file, key, nullptr, nullptr, 0, nullptr, nullptr);
  });
  X509_free(certificate);
  EVP_PKEY_free(key);
  return files;
}

// Of an authority when there is no issuer: then it signs itself.
X509* TestAuthority::Make(const std::string& name, const std::string& names, long seconds,
                          EVP_PKEY* key, X509* issuer) const {
  static std::atomic<long> serial{1};
  X509* const certificate = X509_new();
  X509_set_version(certificate, 2);  // the third
  ASN1_INTEGER_set(X509_get_serialNumber(certificate), serial.fetch_add(1));
  X509_gmtime_adj(X509_getm_notBefore(certificate), kHourBefore);
  X509_gmtime_adj(X509_getm_notAfter(certificate), seconds);
  X509_set_pubkey(certificate, key);
  X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), "CN", MBSTRING_UTF8,
                             reinterpret_cast<const unsigned char*>(name.c_str()), -1, -1, 0);
  X509* const signer = issuer == nullptr ? certificate : issuer;
  X509_set_issuer_name(certificate, X509_get_subject_name(signer));
  AddExtension(certificate, signer, NID_basic_constraints,
               issuer == nullptr ? "critical,CA:TRUE" : "critical,CA:FALSE");
  if (!names.empty()) AddExtension(certificate, signer, NID_subject_alt_name, names);
  CHECK_GT(X509_sign(certificate, key_, EVP_sha256()), 0);
  return certificate;
}

}  // namespace blixard::rpc
