#include "rpc/service/backup_service.h"

#include <condition_variable>
#include <future>

#include "absl/status/status.h"
#include "raft/core/checksum.h"
#include "raft/runtime/read_listener.h"
#include "raft/runtime/snapshot_stream.h"
#include "rpc/status/error_status.h"

namespace blixard::rpc {
namespace {

constexpr size_t kPieceBytes = size_t{1} << 20;

class AwaitedRead : public raft::ReadListener {
 public:
  void OnReadEnd(uint64_t, raft::ReadEnd end, raft::LogIndex) override { end_.set_value(end); }
  raft::ReadEnd Await() { return end_.get_future().get(); }

 private:
  std::promise<raft::ReadEnd> end_;
};

}  // namespace

// Deletes itself when gRPC is done with it, for which the thread that writes waits.
class BackupService::Stream : public StreamHandler, public raft::SnapshotSink {
 public:
  explicit Stream(ServerStream& call) : call_(call) {}

  // Of the thread that writes.
  void Run(BackupService& service, v1::Consistency consistency) {
    const absl::Status written = SendAll(service, consistency);
    {
      std::unique_lock lock(mutex_);
      call_.Finish(ToGrpcStatus(written));
      done_.wait(lock, [this] { return is_done_; });
    }
    delete this;
  }

  absl::Status Write(absl::string_view bytes) override {
    piece_.mutable_data()->append(bytes.data(), bytes.size());
    return piece_.data().size() < kPieceBytes ? absl::OkStatus() : SendPiece();
  }

  void OnWriteDone(bool ok) override {
    const std::lock_guard lock(mutex_);
    is_writing_ = false;
    is_broken_ = is_broken_ || !ok;
    done_.notify_all();
  }
  void OnCancel() override {
    const std::lock_guard lock(mutex_);
    is_broken_ = true;
  }
  void OnDone() override {
    const std::lock_guard lock(mutex_);
    is_done_ = true;
    done_.notify_all();
  }

 private:
  absl::Status SendAll(BackupService& service, v1::Consistency consistency) {
    if (consistency == v1::CONSISTENCY_LINEARIZABLE) {
      AwaitedRead read;
      absl::Status asked = service.replica_.Read({.listener = &read});
      if (!asked.ok()) return asked;
      if (read.Await() != raft::ReadEnd::kReady) {
        return absl::UnavailableError(
            "no leader confirmed that this replica is up to date; retry, or allow a stale backup "
            "(--stale, CONSISTENCY_STALE)");
      }
    }
    absl::Status written = service.state_.Freeze()->WriteTo(*this);
    if (written.ok()) written = SendPiece();
    if (!written.ok()) return written;
    piece_.mutable_end()->set_bytes(bytes_);
    piece_.mutable_end()->set_crc32c(crc32c_);
    return SendPiece();
  }

  absl::Status SendPiece() {
    bytes_ += piece_.data().size();
    crc32c_ = raft::ExtendCrc32c(crc32c_, piece_.data());
    std::unique_lock lock(mutex_);
    if (!is_broken_) {
      is_writing_ = true;
      call_.StartWrite(piece_);
      done_.wait(lock, [this] { return !is_writing_; });
    }
    piece_.Clear();
    return is_broken_ ? absl::CancelledError("the client disconnected") : absl::OkStatus();
  }

  ServerStream& call_;
  v1::BackupPiece piece_;
  uint64_t bytes_ = 0;
  uint32_t crc32c_ = 0;
  std::mutex mutex_;
  std::condition_variable done_;
  // All below guarded by mutex_.
  bool is_writing_ = false;
  bool is_broken_ = false;
  bool is_done_ = false;
};

BackupService::~BackupService() {
  if (thread_.joinable()) thread_.join();
}

ServiceMethods BackupService::Methods() {
  ServiceMethods methods("blixard.v1.Backup");
  methods.Add("Save", *this, &BackupService::Save);
  return methods;
}

StreamHandler* BackupService::Save(ServerStream& call, const v1::SaveBackupRequest& request) {
  if (const grpc::Status admitted = admission_.Admit(call.context()); !admitted.ok()) {
    return Reject(call, admitted);
  }
  const std::lock_guard lock(mutex_);
  if (is_busy_) {
    return Reject(
        call, BusyStatus(
                  "a backup is already running on this replica; retry later or use another replica",
                  absl::Seconds(1)));
  }
  if (thread_.joinable()) thread_.join();  // it has given its copy, and ends
  is_busy_ = true;
  auto* const stream = new Stream(call);
  thread_ = std::thread([this, stream, consistency = request.consistency()] {
    stream->Run(*this, consistency);
    const std::lock_guard done(mutex_);
    is_busy_ = false;
  });
  return stream;
}

}  // namespace blixard::rpc
