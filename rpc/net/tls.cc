#include "rpc/net/tls.h"

#include <grpcpp/grpcpp.h>
#include <grpcpp/security/tls_certificate_provider.h>
#include <grpcpp/security/tls_credentials_options.h>

#include <algorithm>
#include <map>
#include <mutex>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "rpc/net/certificates.h"
#include "rpc/net/channel_verifier.h"
#include "rpc/net/trust_store.h"
#include "rpc/net/watched_file.h"

namespace blixard::rpc {
namespace {

using grpc::experimental::FileWatcherCertificateProvider;

constexpr unsigned kSecondsBetweenLooks = 5;

std::shared_ptr<FileWatcherCertificateProvider> Watch(const TlsFiles& files) {
  if (files.certificate.empty()) {
    return std::make_shared<FileWatcherCertificateProvider>(files.authority, kSecondsBetweenLooks);
  }
  return std::make_shared<FileWatcherCertificateProvider>(files.key, files.certificate,
                                                          files.authority, kSecondsBetweenLooks);
}

// As of RFC 6750, section 2.1, without what editors add at the end. No error shows it.
absl::StatusOr<std::string> ParseToken(absl::string_view text) {
  constexpr size_t kLongest = 4096;  // gRPC takes 8 KiB of headers
  const absl::string_view token = absl::StripTrailingAsciiWhitespace(
      absl::StripPrefix(text, "\xEF\xBB\xBF"));  // a byte order mark
  const bool has_others = std::any_of(token.begin(), token.end(), [](char character) {
    return !absl::ascii_isalnum(character) && !absl::StrContains("-._~+/=", character);
  });
  if (!token.empty() && token.size() <= kLongest && !has_others) return std::string(token);
  return absl::InvalidArgumentError(absl::StrCat("the file must contain one token of at most ",
                                                 kLongest, " letters, digits and -._~+/="));
}

// gRPC sends what it says over connections that are secured alone.
class SentToken : public grpc::MetadataCredentialsPlugin {
 public:
  explicit SentToken(std::unique_ptr<WatchedFile<std::string>> file) : file_(std::move(file)) {}

  bool IsBlocking() const override { return false; }
  const char* GetType() const override { return "blixard-token"; }
  grpc::Status GetMetadata(grpc::string_ref /*url*/, grpc::string_ref /*method*/,
                           const grpc::AuthContext& /*channel*/,
                           std::multimap<std::string, std::string>* metadata) override {
    metadata->emplace("authorization", absl::StrCat("Bearer ", *file_->Get()));
    return grpc::Status::OK;
  }

 private:
  const std::unique_ptr<WatchedFile<std::string>> file_;
};

// No connection is made when the token cannot be read, which Validate told before.
std::shared_ptr<grpc::ChannelCredentials> WithToken(
    std::shared_ptr<grpc::ChannelCredentials> credentials, const std::string& path) {
  if (path.empty()) return credentials;
  auto file = WatchedFile<std::string>::Open(path, ParseToken);
  if (!file.ok()) return nullptr;
  return grpc::CompositeChannelCredentials(
      credentials,
      grpc::MetadataCredentialsFromPlugin(std::make_unique<SentToken>(*std::move(file))));
}

absl::Status VerifyServer(const TlsFiles& files, WatchedFile<RevocationList>* crl,
                          absl::string_view chain) {
  absl::StatusOr<TrustStore> store = TrustStore::Read(files.authority);
  if (!store.ok()) return store.status();
  if (crl != nullptr) store->Revoke(*crl->Get());
  if (!files.require_replica) return store->VerifyServer(chain);
  return store->VerifyReplica(chain, ReadSmallFile(files.certificate).value_or(""));
}

// Null, so that no connection is made, if the token cannot be read.
std::shared_ptr<grpc::ChannelCredentials> MakeCredentials(
    const TlsFiles& files, const std::shared_ptr<WatchedFile<RevocationList>>& crl) {
  grpc::experimental::TlsChannelCredentialsOptions options;
  options.set_certificate_provider(Watch(files));
  options.watch_root_certs();  // or gRPC would load the system's roots
  VerifyServersWith(
      [files, crl](absl::string_view chain) { return VerifyServer(files, crl.get(), chain); },
      options);
  if (!files.certificate.empty()) options.watch_identity_key_cert_pairs();
  return WithToken(grpc::experimental::TlsCredentials(options), files.token);
}

struct CachedCredentials {
  explicit CachedCredentials(const TlsFiles& files) : watch(files) {}

  TlsFilesWatch watch;
  std::shared_ptr<WatchedFile<RevocationList>> crl;  // keeps the last valid CRL across renewals
  std::shared_ptr<grpc::ChannelCredentials> credentials;
};

// The CRL comes last.
std::vector<FileVersion> VersionsOf(const TlsFiles& files) {
  return {FileVersion::Of(files.authority), FileVersion::Of(files.certificate),
          FileVersion::Of(files.key), FileVersion::Of(files.crl)};
}

absl::Status Named(absl::string_view name, const absl::Status& status) {
  if (status.ok()) return status;
  return {status.code(), absl::StrCat(name, ": ", status.message())};
}

absl::Status ValidateFiles(const TlsFiles& files,
                           absl::Status (*check_chain)(const std::string& path)) {
  if (!files.IsSet()) return absl::OkStatus();
  if (!files.token.empty()) {
    const absl::Status read = WatchedFile<std::string>::Open(files.token, ParseToken).status();
    if (!read.ok()) return Named("token-file", read);
  }
  for (const auto& [name, path] : {std::pair("tls-ca", &files.authority),
                                   {"tls-cert", &files.certificate},
                                   {"tls-key", &files.key}}) {
    const bool token_suffices = !files.token.empty() && path != &files.authority &&
                                files.certificate.empty() && files.key.empty();
    if (!path->empty() || token_suffices) continue;
    if (!files.token.empty() && path == &files.authority) {
      return absl::InvalidArgumentError(
          "tls-ca: required with a token, because tokens are only sent over TLS");
    }
    return absl::InvalidArgumentError(absl::StrCat(
        name, ": required, because tls-ca, tls-cert and tls-key must be set together"));
  }
  absl::Status valid = Named("tls-ca", CheckCaBundle(files.authority));
  if (valid.ok() && !files.crl.empty())
    valid = Named("tls-crl", RevocationList::Read(files.crl).status());
  if (!valid.ok() || files.certificate.empty()) return valid;
  valid = Named("tls-cert", check_chain(files.certificate));
  return valid.ok() ? Named("tls-key", CheckKey(files.key, files.certificate)) : valid;
}

}  // namespace

absl::Status TlsFiles::Validate() const { return ValidateFiles(*this, CheckCertificateChain); }

absl::Status TlsFiles::ValidateAllowingExpiry() const {
  return ValidateFiles(*this, [](const std::string& path) { return ReadSmallFile(path).status(); });
}

TlsFilesWatch::TlsFilesWatch(TlsFiles files)
    : files_(std::move(files)), versions_(VersionsOf(files_)) {}

TlsFilesWatch::~TlsFilesWatch() = default;

bool TlsFilesWatch::HasChanged() {
  if (!files_.IsSet()) return false;
  std::vector<FileVersion> now = VersionsOf(files_);
  if (now == versions_) return false;
  // gRPC reads the other files itself, so a new channel needs all of them to be valid.
  TlsFiles others = files_;
  others.crl.clear();
  if (!others.Validate().ok()) return false;
  if (!files_.crl.empty() && !RevocationList::Read(files_.crl).ok()) now.back() = versions_.back();
  return std::exchange(versions_, now) != now;
}

std::shared_ptr<grpc::ChannelCredentials> ChannelCredentials(const TlsFiles& files) {
  if (!files.IsSet()) return grpc::InsecureChannelCredentials();
  static std::mutex mutex;
  static auto* const known = new std::map<TlsFiles, CachedCredentials>();
  const std::lock_guard lock(mutex);
  CachedCredentials& cached = known->try_emplace(files, files).first->second;
  // gRPC reloads the files too, but a channel made before that would keep the old certificate.
  if (!cached.watch.HasChanged() && cached.credentials != nullptr) return cached.credentials;
  if (cached.crl != nullptr) {
    cached.crl->Check(FileWatch::Reload::kNow).IgnoreError();
  } else if (!files.crl.empty()) {
    auto opened = WatchedFile<RevocationList>::Open(files.crl, RevocationList::Parse);
    if (!opened.ok()) return nullptr;  // no connection is made
    cached.crl = *std::move(opened);
  }
  cached.credentials = MakeCredentials(files, cached.crl);
  return cached.credentials;
}

absl::Status ServerTls::Validate() const {
  if (mode == TlsMode::kOff) {
    if (!files.IsSet() && peer_authority.empty() && tokens.empty()) return absl::OkStatus();
    return absl::InvalidArgumentError(
        "tls: must be \"both\" or \"only\" when tls-ca, tls-cert, tls-key, tls-peer-ca, tls-crl "
        "or tokens is set");
  }
  if (!files.IsSet()) {
    return absl::InvalidArgumentError("tls-ca: required unless tls = off");
  }
  if (absl::Status valid = files.Validate(); !valid.ok()) return valid;
  if (peer_authority.empty()) {
    return absl::InvalidArgumentError(
        "tls-peer-ca: required unless tls = off; set it to the CA that issues the replica "
        "certificates");
  }
  return Named("tls-peer-ca", CheckCaBundle(peer_authority));
}

}  // namespace blixard::rpc
