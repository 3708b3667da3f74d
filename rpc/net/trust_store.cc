#include "rpc/net/trust_store.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "rpc/net/certificates.h"
#include "rpc/net/watched_file.h"

namespace blixard::rpc {
namespace {

// Bounds the signature checks of a handshake. Real chains have up to three; the default is 100.
constexpr int kMaxIntermediates = 8;
// 112 bits: RSA keys of at least 2048 bits, and no SHA-1 signatures.
constexpr int kAuthenticationLevel = 2;
constexpr size_t kMaxQuotedNameBytes = 64;

void FreeStack(STACK_OF(X509) * stack) { sk_X509_free(stack); }

std::vector<X509Ptr> CertificatesOf(X509_STORE* store) {
  const OpenSslPtr<STACK_OF(X509), FreeStack> all(X509_STORE_get1_all_certs(store));
  std::vector<X509Ptr> certificates;
  for (int i = 0; i < sk_X509_num(all.get()); ++i)
    certificates.emplace_back(sk_X509_value(all.get(), i));
  return certificates;
}

bool Contains(const std::vector<X509Ptr>& bundle, const X509* certificate) {
  return std::ranges::any_of(
      bundle, [&](const X509Ptr& listed) { return X509_cmp(listed.get(), certificate) == 0; });
}

// A cross-signed copy of a root, as used for CA rotation, is not an intermediate.
bool IsIntermediate(const std::vector<X509Ptr>& bundle, X509* certificate) {
  return X509_check_ca(certificate) != 0 && std::ranges::none_of(bundle, [&](const X509Ptr& root) {
           return HasIssued(certificate, root.get()) && HasIssued(root.get(), root.get());
         });
}

bool IsReplicaCa(const std::vector<X509Ptr>& bundle, const X509* issuer) {
  return Contains(bundle, issuer) && std::ranges::none_of(bundle, [&](const X509Ptr& child) {
           return HasIssued(issuer, child.get()) && IsIntermediate(bundle, child.get());
         });
}

// Unknown roles count too, so that a typo does not turn a client into a replica.
bool IsClientRole(const std::string& uri) {
  return absl::StartsWith(uri, "blixard:") && !absl::StartsWith(uri, "blixard:replica");
}

absl::Status Accept(const X509_STORE_CTX*) { return absl::OkStatus(); }

// X509_NAME_hash_ex uses the canonical form of the name, but has only 32 bits. That is enough to
// tell a few CAs apart, and a collision could only revoke too much.
std::string RevocationKey(const X509_NAME* issuer, const ASN1_INTEGER* serial) {
  return absl::StrCat(X509_NAME_hash_ex(issuer, nullptr, nullptr, nullptr), ":", BytesOf(serial));
}

using CrlNumber = OpenSslPtr<ASN1_INTEGER, ASN1_INTEGER_free>;

CrlNumber NumberOf(const X509_CRL* crl) {
  return CrlNumber(
      static_cast<ASN1_INTEGER*>(X509_CRL_get_ext_d2i(crl, NID_crl_number, nullptr, nullptr)));
}

bool Supersedes(const X509_CRL* later, const X509_CRL* earlier) {
  const CrlNumber high = NumberOf(later);
  const CrlNumber low = NumberOf(earlier);
  return X509_CRL_cmp(later, earlier) == 0 && high != nullptr && low != nullptr &&
         ASN1_INTEGER_cmp(high.get(), low.get()) > 0;
}

long ReasonCodeOf(const X509_REVOKED* entry) {
  const OpenSslPtr<ASN1_ENUMERATED, ASN1_ENUMERATED_free> reason(static_cast<ASN1_ENUMERATED*>(
      X509_REVOKED_get_ext_d2i(entry, NID_crl_reason, nullptr, nullptr)));
  return reason == nullptr ? CRL_REASON_NONE : ASN1_ENUMERATED_get(reason.get());
}

// Calls `visit(key, reason)`. In an indirect CRL, an entry can name the CA for itself and the
// following entries (RFC 5280, section 5.3.3).
absl::Status ForEachCrlEntry(X509_CRL* crl, const auto& visit) {
  const X509_NAME* issuer = X509_CRL_get_issuer(crl);
  OpenSslPtr<GENERAL_NAMES, GENERAL_NAMES_free> names;  // owns `issuer` once an entry names one
  const STACK_OF(X509_REVOKED)* const entries = X509_CRL_get_REVOKED(crl);
  for (int i = 0; i < sk_X509_REVOKED_num(entries); ++i) {
    const X509_REVOKED* const entry = sk_X509_REVOKED_value(entries, i);
    if (X509_REVOKED_get_ext_by_NID(entry, NID_certificate_issuer, -1) >= 0) {
      names.reset(static_cast<GENERAL_NAMES*>(
          X509_REVOKED_get_ext_d2i(entry, NID_certificate_issuer, nullptr, nullptr)));
      issuer = nullptr;
      for (int n = 0; n < sk_GENERAL_NAME_num(names.get()); ++n) {
        const GENERAL_NAME* const name = sk_GENERAL_NAME_value(names.get(), n);
        if (name->type == GEN_DIRNAME) issuer = name->d.directoryName;
      }
    }
    if (issuer == nullptr)
      return absl::InvalidArgumentError("a CRL entry has no distinguished name for its issuer");
    visit(RevocationKey(issuer, X509_REVOKED_get0_serialNumber(entry)), ReasonCodeOf(entry));
  }
  return absl::OkStatus();
}

bool IsCompletePem(const std::string& pem) {
  const OpenSslPtr<BIO, BIO_free> source(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
  STACK_OF(X509_INFO)* const blocks =
      PEM_X509_INFO_read_bio(source.get(), nullptr, nullptr, const_cast<char*>(""));
  ERR_clear_error();
  if (blocks == nullptr) return false;
  sk_X509_INFO_pop_free(blocks, X509_INFO_free);
  return true;
}

bool IsRevoked(const X509_STORE_CTX* verified, const RevocationList& revoked) {
  const STACK_OF(X509)* const chain = X509_STORE_CTX_get0_chain(verified);
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    if (revoked.Contains(RevocationKeyOf(sk_X509_value(chain, i)))) return true;
  }
  return false;
}

template <class Check>
absl::Status Verify(X509_STORE* store, const RevocationList& revoked, absl::string_view chain,
                    int purpose, const Check& check) {
  const std::vector<X509Ptr> presented = ParseCertificates(chain);
  if (presented.empty()) return absl::UnauthenticatedError("no certificate");
  const OpenSslPtr<STACK_OF(X509), FreeStack> untrusted(sk_X509_new_null());
  for (size_t i = 1; i < presented.size(); ++i) sk_X509_push(untrusted.get(), presented[i].get());
  const OpenSslPtr<X509_STORE_CTX, X509_STORE_CTX_free> context(X509_STORE_CTX_new());
  if (context == nullptr) return absl::UnauthenticatedError("out of memory");
  const bool is_valid =
      X509_STORE_CTX_init(context.get(), store, presented.front().get(), untrusted.get()) == 1 &&
      X509_STORE_CTX_set_purpose(context.get(), purpose) == 1 &&
      X509_verify_cert(context.get()) == 1;
  ERR_clear_error();
  if (is_valid && IsRevoked(context.get(), revoked)) {
    return absl::UnauthenticatedError(X509_verify_cert_error_string(X509_V_ERR_CERT_REVOKED));
  }
  if (is_valid) return check(context.get());
  return absl::UnauthenticatedError(
      X509_verify_cert_error_string(X509_STORE_CTX_get_error(context.get())));
}

}  // namespace

std::string RevocationKeyOf(const X509* certificate) {
  return RevocationKey(X509_get_issuer_name(certificate), X509_get0_serialNumber(certificate));
}

absl::StatusOr<RevocationList> RevocationList::Parse(absl::string_view pem) {
  const absl::StatusOr<std::vector<CrlPtr>> crls = ParseCrls(pem);
  if (!crls.ok()) return crls.status();
  RevocationList list;
  std::multimap<std::string, const X509_CRL*> holds;
  std::multimap<std::string, const X509_CRL*> releases;
  for (const CrlPtr& crl : *crls) {
    absl::Status read = ForEachCrlEntry(crl.get(), [&](std::string key, long reason) {
      if (reason == CRL_REASON_CERTIFICATE_HOLD) {
        holds.emplace(std::move(key), crl.get());
      } else if (reason == CRL_REASON_REMOVE_FROM_CRL) {
        releases.emplace(std::move(key), crl.get());
      } else {
        list.keys_.insert(std::move(key));
      }
    });
    if (!read.ok()) return read;
  }
  for (const auto& hold : holds) {
    const auto [first, last] = releases.equal_range(hold.first);
    const auto lifts = [&](const auto& release) { return Supersedes(release.second, hold.second); };
    if (std::none_of(first, last, lifts)) list.keys_.insert(hold.first);
  }
  return list;
}

absl::StatusOr<RevocationList> RevocationList::Read(const std::string& path) {
  const absl::StatusOr<std::string> pem = ReadSmallFile(path);
  if (!pem.ok()) return pem.status();
  return Parse(*pem);
}

absl::StatusOr<std::string> ReadCaBundle(const std::string& path) {
  if (absl::Status valid = CheckCaBundle(path); !valid.ok()) return valid;
  absl::StatusOr<std::string> pem = ReadSmallFile(path);
  if (!pem.ok() || (!ParseCertificates(*pem).empty() && IsCompletePem(*pem))) return pem;
  return absl::InvalidArgumentError(absl::StrCat("a certificate in ", path, " is malformed"));
}

absl::StatusOr<TrustStore> TrustStore::Parse(absl::string_view pem) {
  const std::vector<X509Ptr> bundle = ParseCertificates(pem);
  if (bundle.empty()) return absl::InvalidArgumentError("the CA file has no PEM certificate");
  OpenSslPtr<X509_STORE, X509_STORE_free> store(X509_STORE_new());
  if (store == nullptr) return absl::ResourceExhaustedError("out of memory");
  for (const X509Ptr& ca : bundle) X509_STORE_add_cert(store.get(), ca.get());
  SetVerifyParameters(X509_STORE_get0_param(store.get()));
  return TrustStore(std::move(store));
}

absl::StatusOr<TrustStore> TrustStore::Read(const std::string& path) {
  const absl::StatusOr<std::string> pem = ReadSmallFile(path);
  if (!pem.ok()) return pem.status();
  return Parse(*pem);
}

absl::Status TrustStore::VerifyServer(absl::string_view chain) const {
  return Verify(store_.get(), revoked_, chain, X509_PURPOSE_SSL_SERVER, Accept);
}

absl::Status TrustStore::VerifyClient(absl::string_view chain) const {
  return Verify(store_.get(), revoked_, chain, X509_PURPOSE_SSL_CLIENT, Accept);
}

absl::Status TrustStore::VerifyReplica(absl::string_view chain,
                                       absl::string_view local_certificate) const {
  return Verify(store_.get(), revoked_, chain, X509_PURPOSE_SSL_SERVER,
                [&](const X509_STORE_CTX* verified) {
                  const std::vector<X509Ptr> local = ParseCertificates(local_certificate);
                  return CheckReplicaChain(verified, local.empty() ? nullptr : local.front().get());
                });
}

void SetVerifyParameters(X509_VERIFY_PARAM* parameters) {
  X509_VERIFY_PARAM_set_flags(parameters, X509_V_FLAG_PARTIAL_CHAIN);
  X509_VERIFY_PARAM_set_depth(parameters, kMaxIntermediates);
  X509_VERIFY_PARAM_set_auth_level(parameters, kAuthenticationLevel);
}

absl::Status CheckReplicaChain(const X509_STORE_CTX* verified, X509* local_certificate) {
  const STACK_OF(X509)* const chain = X509_STORE_CTX_get0_chain(verified);
  const X509* const leaf = sk_X509_value(chain, 0);
  if (std::ranges::any_of(UrisOf(leaf), IsClientRole))
    return absl::UnauthenticatedError("the certificate has a client role");
  const std::vector<X509Ptr> bundle = CertificatesOf(X509_STORE_CTX_get0_store(verified));
  if (Contains(bundle, leaf)) return absl::OkStatus();
  const X509* const issuer = sk_X509_value(chain, 1);
  if (issuer == nullptr) return absl::UnauthenticatedError("the certificate has no issuer");
  if (IsReplicaCa(bundle, issuer)) return absl::OkStatus();
  if (local_certificate != nullptr && HasIssued(issuer, local_certificate)) return absl::OkStatus();
  return absl::UnauthenticatedError(absl::StrCat(
      "issuer \"", absl::CHexEscape(CommonNameOf(issuer).substr(0, kMaxQuotedNameBytes)),
      "\" is not a replica CA in tls-peer-ca"));
}

}  // namespace blixard::rpc
