#include "rpc/service/batch_stream.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "rpc/service/access.h"
#include "rpc/service/change_requests.h"
#include "rpc/status/error_status.h"
#include "scheduler/replicated/request.h"

namespace blixard::rpc {

BatchStream::BatchStream(PlacementCalls& calls, std::string tenant)
    : calls_(calls), tenant_(std::move(tenant)) {
  for (Batch& batch : batches_) batch.stream = this;
  const std::lock_guard lock(mutex_);
  ReadNext();
}

void BatchStream::ReadNext() {
  if (reading_ || has_read_all_ || has_finished_ || is_cancelled_ || count_ == kWindow) return;
  reading_ = true;
  StartRead(&at(count_).request);
}

// The next batch is read only after this one has been proposed: they keep their order.
void BatchStream::OnReadDone(bool ok) {
  Batch* batch = nullptr;
  {
    const std::lock_guard lock(mutex_);
    if (!ok) {
      reading_ = false;
      has_read_all_ = true;
      return WriteNext();
    }
    batch = &at(count_++);
    ++users_;
  }
  std::string body;
  scheduler::Request request;
  const grpc::Status allowed = CheckCaller(batch->request);
  const absl::Status valid = Convert(batch->request, body, request);
  if (!allowed.ok()) {
    batch->Finish(allowed);
  } else if (valid.ok()) {
    calls_.Start(request, static_cast<BatchCall*>(batch), &batch->response);
  } else {
    batch->Finish(ToGrpcStatus(valid));
  }
  const std::lock_guard lock(mutex_);
  reading_ = false;
  ReadNext();
}

grpc::Status BatchStream::CheckCaller(const v1::PlaceVmsRequest& batch) const {
  if (tenant_.empty()) return grpc::Status::OK;
  const bool takes_over =
      batch.like().runs() || std::any_of(batch.vms().begin(), batch.vms().end(),
                                         [](const v1::NewVm& vm) { return vm.runs(); });
  return takes_over ? TakesOverStatus() : CheckTenant(tenant_, batch.tenant());
}

void BatchStream::OnBatchEnd(Batch& batch, grpc::Status status) {
  {
    const std::lock_guard lock(mutex_);
    batch.status = std::move(status);
    batch.has_ended = true;
    WriteNext();
  }
  Leave();
}

void BatchStream::WriteNext() {
  if (writing_ || has_finished_) return;
  if (is_cancelled_) return End(grpc::Status::CANCELLED);
  if (count_ == 0) {
    if (has_read_all_) End(grpc::Status::OK);
    return;
  }
  Batch& next = at(0);
  if (!next.has_ended) return;
  if (!next.status.ok()) return End(next.status);
  writing_ = true;
  StartWrite(&next.response);
}

void BatchStream::OnWriteDone(bool ok) {
  const std::lock_guard lock(mutex_);
  writing_ = false;
  is_cancelled_ = is_cancelled_ || !ok;
  Batch& written = at(0);
  written.request.Clear();
  written.response.Clear();
  written.has_ended = false;
  first_ = (first_ + 1) % kWindow;
  --count_;
  WriteNext();
  ReadNext();
}

void BatchStream::OnCancel() {
  const std::lock_guard lock(mutex_);
  is_cancelled_ = true;
  WriteNext();
}

void BatchStream::End(const grpc::Status& status) {
  has_finished_ = true;
  Finish(status);
}

void BatchStream::OnDone() { Leave(); }

void BatchStream::Leave() {
  {
    const std::lock_guard lock(mutex_);
    if (--users_ > 0) return;
  }
  delete this;
}

}  // namespace blixard::rpc
