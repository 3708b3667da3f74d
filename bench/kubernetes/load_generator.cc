// Creates VMs with the C++ client, for blixard_subject.py.
//
// Standard input has batches: a count, and then "NAME ZONE VCPU_MILLI MEMORY_MIB" for each VM. Each
// VM takes one call. When a batch is placed, the program prints "OK", or else the first error.
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <iostream>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "rpc/client/placement_client.h"

namespace blixard::bench {
namespace {

v1::CreateVmRequest ReadRequest(std::istream& input) {
  v1::CreateVmRequest request;
  v1::LabelExpression& zone = *request.mutable_needs()->add_required();
  zone.set_key("zone");
  uint32_t vcpu_milli = 0;
  uint32_t memory_mib = 0;
  input >> *request.mutable_name() >> *zone.add_values() >> vcpu_milli >> memory_mib;
  request.mutable_resources()->set_vcpu_milli(vcpu_milli);
  request.mutable_resources()->set_memory_mib(memory_mib);
  return request;
}

// Each response starts the next call, until all are sent or one has failed.
class Batch {
 public:
  Batch(rpc::PlacementClient& client, std::vector<v1::CreateVmRequest> requests)
      : client_(client), requests_(std::move(requests)) {}

  absl::Status Run(int in_flight) {
    std::unique_lock lock(mutex_);
    for (int i = 0; i < in_flight; ++i) SendNext();
    finished_.wait(lock, [this] { return received_ == sent_; });
    return status_;
  }

 private:
  // The caller holds mutex_.
  void SendNext() {
    if (sent_ == requests_.size() || !status_.ok()) return;
    client_.CreateVm(std::move(requests_[sent_++]),
                     [this](const absl::StatusOr<v1::CreateVmResponse>& response) {
                       const std::lock_guard lock(mutex_);
                       status_.Update(response.status());
                       SendNext();
                       if (++received_ == sent_) finished_.notify_one();
                     });
  }

  rpc::PlacementClient& client_;
  std::mutex mutex_;
  std::condition_variable finished_;
  std::vector<v1::CreateVmRequest> requests_;
  size_t sent_ = 0;
  size_t received_ = 0;
  absl::Status status_;
};

absl::Status PlaceBatches(const rpc::ClientOptions& options, int in_flight) {
  const auto client = rpc::PlacementClient::Create(options);
  if (!client.ok()) return client.status();
  for (size_t count = 0; std::cin >> count;) {
    std::vector<v1::CreateVmRequest> requests;
    while (std::cin && requests.size() < count) requests.push_back(ReadRequest(std::cin));
    if (!std::cin) return absl::InvalidArgumentError("a VM is malformed or missing");
    std::cout << Batch(**client, std::move(requests)).Run(in_flight) << '\n' << std::flush;
  }
  return std::cin.eof() ? absl::OkStatus() : absl::InvalidArgumentError("a count is malformed");
}

}  // namespace
}  // namespace blixard::bench

int main(int argc, char** argv) {
  int in_flight = 0;
  if (argc < 6 || !absl::SimpleAtoi(argv[1], &in_flight) || in_flight < 1) {
    std::cerr << "Usage: load_generator IN_FLIGHT CA CERTIFICATE KEY ENDPOINT...\n";
    return 2;
  }
  std::ios::sync_with_stdio(false);
  const absl::Status status = blixard::bench::PlaceBatches(
      {.endpoints = std::vector<std::string>(argv + 5, argv + argc),
       .tls = {.authority = argv[2], .certificate = argv[3], .key = argv[4]}},
      in_flight);
  if (!status.ok()) std::cerr << "load_generator: " << status << '\n';
  return status.ok() ? 0 : 1;
}
