#include "rpc/net/tls.h"

#include <grpcpp/grpcpp.h>
#include <grpcpp/security/tls_certificate_provider.h>
#include <grpcpp/security/tls_credentials_options.h>

#include <algorithm>
#include <map>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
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
  const absl::string_view token = absl::StripTrailingAsciiWhitespace(text);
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

bool HasValidIdentity(const TlsFiles& files) {
  return files.certificate.empty() || (CheckCertificateChain(files.certificate).ok() &&
                                       CheckKey(files.key, files.certificate).ok());
}

// A CA file that keeps its previous contents while it is invalid. Thread-safe.
class CaFile {
 public:
  explicit CaFile(std::string path)
      : path_(std::move(path)), pem_(ReadSmallFile(path_).value_or("")) {}

  std::string Read() {
    const std::lock_guard lock(mutex_);
    pem_ = ReadCaBundle(path_).value_or(pem_);
    return pem_;
  }

 private:
  const std::string path_;
  std::mutex mutex_;
  std::string pem_;  // guarded by mutex_
};

// The last valid contents of the files.
struct PinnedPem {
  void Update(const TlsFiles& files, CaFile& ca) {
    authorities = ca.Read();
    if (!HasValidIdentity(files)) return;
    const absl::StatusOr<std::string> key = ReadSmallFile(files.key);
    const absl::StatusOr<std::string> chain = ReadSmallFile(files.certificate);
    if (key.ok() && chain.ok()) identity = {*key, *chain};
  }

  std::string authorities;
  grpc::experimental::IdentityKeyCertPair identity;
};

absl::Status VerifyServer(const TlsFiles& files, const std::optional<PinnedPem>& pinned, CaFile& ca,
                          WatchedFile<RevocationList>* crl, absl::string_view chain) {
  absl::StatusOr<TrustStore> store = TrustStore::Parse(pinned ? pinned->authorities : ca.Read());
  if (!store.ok()) return store.status();
  if (crl != nullptr) store->Revoke(*crl->Get());
  if (!files.require_replica) return store->VerifyServer(chain);
  return store->VerifyReplica(chain, pinned ? pinned->identity.certificate_chain
                                            : ReadSmallFile(files.certificate).value_or(""));
}

// Null, so that no connection is made, if the token cannot be read.
std::shared_ptr<grpc::ChannelCredentials> MakeCredentials(
    const TlsFiles& files, const std::optional<PinnedPem>& pinned,
    const std::shared_ptr<CaFile>& ca, const std::shared_ptr<WatchedFile<RevocationList>>& crl) {
  grpc::experimental::TlsChannelCredentialsOptions options;
  if (pinned) {
    options.set_certificate_provider(
        std::make_shared<grpc::experimental::StaticDataCertificateProvider>(
            pinned->authorities, std::vector{pinned->identity}));
  } else {
    options.set_certificate_provider(Watch(files));
  }
  options.watch_root_certs();  // or gRPC would load the system's roots
  VerifyServersWith(
      [files, pinned, ca, crl](absl::string_view chain) {
        return VerifyServer(files, pinned, *ca, crl.get(), chain);
      },
      options);
  if (!files.certificate.empty()) options.watch_identity_key_cert_pairs();
  return WithToken(grpc::experimental::TlsCredentials(options), files.token);
}

// Thread-safe.
class CachedCredentials {
 public:
  static CachedCredentials& Of(const TlsFiles& files) {
    static std::mutex mutex;
    static auto* const known = new std::map<TlsFiles, CachedCredentials>;
    const std::lock_guard lock(mutex);
    return known->try_emplace(files, files).first->second;
  }

  explicit CachedCredentials(const TlsFiles& files) : files_(files), watch_(files) {}

  // gRPC reloads the files too, but a channel made before that would keep the old certificate.
  std::shared_ptr<grpc::ChannelCredentials> Get() {
    const std::lock_guard lock(mutex_);
    if ((watch_.HasChanged() && CanRenew()) || credentials_ == nullptr) Renew();
    return credentials_;
  }

  void Pin() {
    const std::lock_guard lock(mutex_);
    if (!pinned_) pinned_.emplace();
    Renew();
  }

 private:
  // Unless they are pinned, gRPC reads these files itself.
  bool CanRenew() const {
    return pinned_ || (CheckCaBundle(files_.authority).ok() && HasValidIdentity(files_));
  }

  void Renew() {
    if (crl_ != nullptr) {
      crl_->Check(FileWatch::Reload::kNow).IgnoreError();
    } else if (!files_.crl.empty()) {
      auto opened = WatchedFile<RevocationList>::Open(files_.crl, RevocationList::Parse);
      if (!opened.ok()) return;  // no connection is made
      crl_ = *std::move(opened);
    }
    if (pinned_) pinned_->Update(files_, *ca_);
    if (auto made = MakeCredentials(files_, pinned_, ca_, crl_)) credentials_ = std::move(made);
  }

  const TlsFiles files_;
  const std::shared_ptr<CaFile> ca_ = std::make_shared<CaFile>(files_.authority);
  std::mutex mutex_;
  // Guarded by mutex_.
  TlsFilesWatch watch_;
  std::optional<PinnedPem> pinned_;
  std::shared_ptr<WatchedFile<RevocationList>> crl_;  // keeps the last valid CRL across renewals
  std::shared_ptr<grpc::ChannelCredentials> credentials_;
};

enum VersionIndex { kCaVersion, kCertificateVersion, kKeyVersion, kCrlVersion };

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
  const auto postpone = [&](VersionIndex file) { now[file] = versions_[file]; };
  if (!ReadCaBundle(files_.authority).ok()) postpone(kCaVersion);
  if (!HasValidIdentity(files_)) {
    postpone(kCertificateVersion);
    postpone(kKeyVersion);
  }
  if (!files_.crl.empty() && !RevocationList::Read(files_.crl).ok()) postpone(kCrlVersion);
  return std::exchange(versions_, now) != now;
}

std::shared_ptr<grpc::ChannelCredentials> ChannelCredentials(const TlsFiles& files) {
  return files.IsSet() ? CachedCredentials::Of(files).Get() : grpc::InsecureChannelCredentials();
}

void internal::PinChannelCredentials(const TlsFiles& files) { CachedCredentials::Of(files).Pin(); }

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
  absl::Status valid = Named("tls-ca", ReadCaBundle(files.authority).status());
  valid.Update(Named("tls-peer-ca", ReadCaBundle(peer_authority).status()));
  return valid;
}

}  // namespace blixard::rpc
