#include <grpcpp/grpcpp.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "bench/service/etcd.grpc.pb.h"
#include "bench/service/subjects.h"
#include "rpc/daemon/child_process.h"
#include "rpc/daemon/reserved_port.h"

namespace blixard::bench {
namespace {

// As a shell would find it; empty: nowhere.
std::string FindProgram(const std::string& name) {
  const char* const path = std::getenv("PATH");
  for (const absl::string_view folder : absl::StrSplit(path == nullptr ? "" : path, ':')) {
    std::string program = absl::StrCat(folder, "/", name);
    if (access(program.c_str(), X_OK) == 0) return program;
  }
  return "";
}

class Etcd : public Subject {
 public:
  static absl::StatusOr<std::unique_ptr<Subject>> Start(const std::string& program,
                                                        const std::string& directory) {
    auto etcd = std::make_unique<Etcd>();
    if (absl::Status started = etcd->StartMembers(program, directory); !started.ok()) {
      return started;
    }
    const std::string leader = etcd->AwaitLeader();
    if (leader.empty()) return absl::UnavailableError("etcd: no member leads after 30 s");
    etcd->stub_ = etcdserverpb::KV::NewStub(Connect(leader));
    return etcd;
  }

  UnaryLoad& load() override { return load_; }
  UnaryLoad* reads() override { return &reads_; }

  std::vector<pid_t> processes() const override {
    std::vector<pid_t> pids;
    for (const rpc::ChildProcess& member : members_) pids.push_back(member.pid());
    return pids;
  }

 private:
  using PutCall = UnaryCall<etcdserverpb::PutRequest, etcdserverpb::PutResponse>;
  using RangeCall = UnaryCall<etcdserverpb::RangeRequest, etcdserverpb::RangeResponse>;

  static std::shared_ptr<grpc::Channel> Connect(const std::string& address) {
    return grpc::CreateChannel(address, grpc::InsecureChannelCredentials());
  }

  absl::Status StartMembers(const std::string& program, const std::string& directory) {
    std::array<std::string, 3> peers;
    std::vector<std::string> cluster;
    {
      // etcd shares no port with who reserved it, so they are free again before it starts.
      std::vector<rpc::ReservedPort> ports;
      for (size_t i = 0; i < 2 * peers.size(); ++i) {
        auto port = rpc::ReservedPort::Take();
        if (!port.ok()) return port.status();
        ports.push_back(*std::move(port));
      }
      for (size_t i = 0; i < peers.size(); ++i) {
        clients_.push_back(ports[2 * i].address());
        peers[i] = "http://" + ports[2 * i + 1].address();
        cluster.push_back(absl::StrCat("member-", i, "=", peers[i]));
      }
    }
    for (size_t i = 0; i < peers.size(); ++i) {
      const std::string client = "http://" + clients_[i];
      const std::string data = absl::StrCat(directory, "/etcd-", i);
      auto member = rpc::ChildProcess::Start(
          {program, "--name", absl::StrCat("member-", i), "--data-dir", data,
           "--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls",
           peers[i], "--initial-advertise-peer-urls", peers[i], "--initial-cluster",
           absl::StrJoin(cluster, ","), "--log-level", "error"},
          data + ".log");
      if (!member.ok()) return member.status();
      members_.push_back(*std::move(member));
    }
    return absl::OkStatus();
  }

  // Puts go to the leader, as a client's that knows it would.
  std::string AwaitLeader() const {
    const absl::Time deadline = absl::Now() + absl::Seconds(30);
    while (absl::Now() < deadline) {
      for (const std::string& address : clients_) {
        const auto stub = etcdserverpb::Maintenance::NewStub(Connect(address));
        grpc::ClientContext context;
        etcdserverpb::StatusResponse status;
        const bool answers = stub->Status(&context, {}, &status).ok();
        if (answers && status.leader() != 0 && status.leader() == status.header().member_id()) {
          return address;
        }
      }
      absl::SleepFor(absl::Milliseconds(100));
    }
    return "";
  }

  void Put(uint64_t number, UnaryLoad::Ended ended) {
    constexpr size_t kValueBytes = 40;  // as many as a CreateVm without its name
    auto* const call = new PutCall{.ended = std::move(ended)};
    call->request.set_key(absl::StrCat("vm-", number));
    call->request.set_value(std::string(kValueBytes, 'v'));
    stub_->async()->Put(&call->context, &call->request, &call->response,
                        [call](const grpc::Status& status) { EndCall(call, status); });
  }

  void Range(uint64_t number, UnaryLoad::Ended ended) {
    auto* const call = new RangeCall{.ended = std::move(ended)};
    call->request.set_key(absl::StrCat("vm-", number % kNamesRead + 1));
    stub_->async()->Range(&call->context, &call->request, &call->response,
                          [call](grpc::Status status) {
                            if (status.ok() && call->response.kvs().empty())
                              status = {grpc::NOT_FOUND, "etcd lacks " + call->request.key()};
                            EndCall(call, status);
                          });
  }

  std::vector<std::string> clients_;
  std::vector<rpc::ChildProcess> members_;
  std::unique_ptr<etcdserverpb::KV::Stub> stub_;
  UnaryLoad load_{
      [this](uint64_t number, UnaryLoad::Ended ended) { Put(number, std::move(ended)); }};
  UnaryLoad reads_{
      [this](uint64_t number, UnaryLoad::Ended ended) { Range(number, std::move(ended)); }};
};

}  // namespace

absl::StatusOr<std::unique_ptr<Subject>> StartEtcd(const std::string& directory) {
  const std::string program = FindProgram("etcd");
  if (program.empty()) return absl::NotFoundError("etcd is not installed (etcd-server)");
  return Etcd::Start(program, directory);
}

}  // namespace blixard::bench
