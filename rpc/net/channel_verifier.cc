#include "rpc/net/channel_verifier.h"

#include <grpcpp/grpcpp.h>
#include <grpcpp/security/tls_certificate_verifier.h>

#include <utility>

#include "absl/strings/str_cat.h"

namespace blixard::rpc {
namespace {

using grpc::experimental::ExternalCertificateVerifier;
using grpc::experimental::TlsCustomVerificationCheckRequest;

class ChannelVerifier : public ExternalCertificateVerifier {
 public:
  explicit ChannelVerifier(ChainCheck check) : check_(std::move(check)) {}

  // Returns whether `status` holds the result; otherwise `callback` gets it.
  bool Verify(TlsCustomVerificationCheckRequest* request,
              std::function<void(grpc::Status)> callback, grpc::Status* status) override {
    const grpc::string_ref chain = request->peer_cert_full_chain();
    const absl::Status verified = check_({chain.data(), chain.size()});
    if (verified.ok()) return host_name_.Verify(request, std::move(callback), status);
    *status = {grpc::StatusCode::UNAUTHENTICATED,
               absl::StrCat("TLS certificate of the server rejected: ", verified.message())};
    return true;
  }

  void Cancel(TlsCustomVerificationCheckRequest* request) override { host_name_.Cancel(request); }

 private:
  const ChainCheck check_;
  grpc::experimental::HostNameCertificateVerifier host_name_;
};

}  // namespace

void VerifyServersWith(ChainCheck check,
                       grpc::experimental::TlsChannelCredentialsOptions& options) {
  options.set_verify_server_certs(false);
  options.set_certificate_verifier(
      // NOLINTNEXTLINE(clang-analyzer-cplusplus.NewDeleteLeaks): gRPC core deletes the verifier.
      ExternalCertificateVerifier::Create<ChannelVerifier>(std::move(check)));
}

}  // namespace blixard::rpc
