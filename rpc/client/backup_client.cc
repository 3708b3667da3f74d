#include "rpc/client/backup_client.h"

#include <grpcpp/grpcpp.h>

#include <cstdint>
#include <memory>

#include "absl/cleanup/cleanup.h"
#include "raft/core/checksum.h"
#include "rpc/client/handshake_probe.h"
#include "rpc/client/steady_timer.h"
#include "rpc/net/replica_channel.h"
#include "rpc/proto/backup.grpc.pb.h"
#include "rpc/status/error_status.h"

namespace blixard::rpc {

absl::Status SaveState(const SaveOptions& options,
                       absl::FunctionRef<absl::Status(absl::string_view)> write) {
  const auto channel =
      ReplicaChannel(options.endpoint, Proxy::kIfAskedByGrpc, options.tls).Get(options.silence);
  if (!channel.ok()) return channel.status();
  const auto stub = v1::Backup::NewStub(*channel);
  const auto context = std::make_shared<grpc::ClientContext>();
  // Cancels a call that is silent for too long.
  const auto set_timer = [&] {
    return SteadyTimer::Shared().Set(After(options.silence), [context] { context->TryCancel(); });
  };
  SteadyTimer::Ticket timer = set_timer();
  const absl::Cleanup forget_timer = [&] { SteadyTimer::Shared().Forget(timer); };
  v1::SaveBackupRequest request;
  request.set_consistency(options.consistency);
  const auto stream = stub->Save(context.get(), request);
  v1::BackupPiece piece;
  uint64_t bytes = 0;
  uint32_t crc32c = 0;
  absl::Status status = absl::DataLossError("the backup was truncated in transfer");
  while (stream->Read(&piece)) {
    SteadyTimer::Shared().Forget(timer);
    timer = set_timer();
    bytes += piece.data().size();
    crc32c = raft::ExtendCrc32c(crc32c, piece.data());
    if (absl::Status written = write(piece.data()); !written.ok()) {
      context->TryCancel();
      stream->Finish();
      return written;
    }
    if (!piece.has_end()) continue;
    const bool is_whole = piece.end().bytes() == bytes && piece.end().crc32c() == crc32c;
    status =
        is_whole ? absl::OkStatus() : absl::DataLossError("the backup was corrupted in transfer");
  }
  const grpc::Status ended = stream->Finish();
  if (ended.ok()) return status;
  return ExplainConnectError(FromGrpcStatus(ended), options.endpoint, options.tls);
}

}  // namespace blixard::rpc
