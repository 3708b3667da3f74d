#include "rpc/transport/tcp_transport.h"

#include <glog/logging.h>
#include <sys/epoll.h>

#include <chrono>
#include <utility>

#include "absl/strings/str_cat.h"
#include "raft/runtime/replica/shortage.h"
#include "rpc/net/host_port.h"
#include "rpc/net/listening.h"
#include "rpc/transport/tcp_hello.h"
#include "rpc/transport/tcp_wire.h"

namespace blixard::rpc {
namespace {

constexpr auto kRetryInterval = std::chrono::milliseconds(50);  // while nothing can be accepted

// As it was given, for that is where peers come: what a name leads to here may be another place.
// Only a port that the system chose is the socket's.
std::string OwnAddress(const std::string& given, const TcpSocket& listening) {
  HostPort own = *ParseHostPort(given);  // it listens there
  if (own.port == 0) own.port = ParseHostPort(listening.LocalAddress())->port;
  return ToString(own);
}

}  // namespace

class TcpTransport::Stream : public SocketListener {
 public:
  Stream(TcpTransport& owner, TcpSocket socket)
      : owner_(owner),
        stream_(
            std::move(socket), owner.options_.cluster, owner.options_.self, *owner.intake_,
            [&owner](const TcpHello& hello) { owner.links_.Learn(hello.from, hello.address); }) {
    owner_.poller_->Add(fd(), EPOLLIN, *this);
  }
  ~Stream() override { owner_.poller_->Remove(fd()); }

  void OnSocketEvents(uint32_t) override {
    const absl::Status status = stream_.OnReadable();
    if (status.ok()) return;
    LOG_IF(ERROR, !absl::IsUnavailable(status)) << "closing a peer connection: " << status;
    owner_.Forget(*this);  // deletes this
  }

  int fd() const { return stream_.fd(); }

  bool IsHelloOverdue(std::chrono::steady_clock::time_point now) const {
    return !stream_.has_hello() && now - accepted_at_ >= owner_.options_.hello_timeout;
  }

 private:
  TcpTransport& owner_;
  TcpStream stream_;
  const std::chrono::steady_clock::time_point accepted_at_ = std::chrono::steady_clock::now();
};

absl::StatusOr<std::unique_ptr<TcpTransport>> TcpTransport::Listen(
    const TcpTransportOptions& options) {
  return raft::ShortageAsStatus(
      absl::StrCat("transport of replica ", static_cast<uint64_t>(options.self)),
      [&] { return Make(options); });
}

absl::StatusOr<std::unique_ptr<TcpTransport>> TcpTransport::Make(
    const TcpTransportOptions& options) {
  const auto own = options.addresses.find(options.self);
  if (own == options.addresses.end()) {
    return absl::InvalidArgumentError(
        absl::StrCat("addresses: missing the address of this replica (",
                     static_cast<uint64_t>(options.self), ")"));
  }
  if (absl::Status valid = CheckPeers(options.self, options.addresses); !valid.ok()) return valid;
  const std::string listen = WhereToListen(own->second, options.addresses, options.find_addresses);
  if (!options.trusted_network) {
    if (absl::Status safe = CheckPlaintextListener(listen); !safe.ok()) return safe;
  }
  absl::StatusOr<TcpSocket> listening = TcpSocket::Listen(listen);
  if (!listening.ok()) return listening.status();
  auto poller = SocketPoller::Create(options.spin_limit);
  if (!poller.ok()) return poller.status();
  return std::unique_ptr<TcpTransport>(
      new TcpTransport(options, *std::move(listening), *std::move(poller)));
}

TcpTransport::TcpTransport(const TcpTransportOptions& options, TcpSocket listening,
                           std::unique_ptr<SocketPoller> poller)
    : options_(options),
      listening_(std::move(listening)),
      own_address_(OwnAddress(options.addresses.at(options.self), listening_)),
      poller_(std::move(poller)),
      acceptor_(listening_, *poller_, [this](TcpSocket socket) { Take(std::move(socket)); }),
      links_({.self = options.self,
              .addresses = options.addresses,
              .max_waiting_bytes = options.max_waiting_bytes,
              .find_addresses = options.find_addresses,
              .make_wire =
                  [this](raft::ReplicaId peer) {
                    return std::make_unique<TcpWire>(TcpHello{.cluster = options_.cluster,
                                                              .from = options_.self,
                                                              .to = peer,
                                                              .address = own_address_});
                  },
              .on_unreachable = [this](raft::ReplicaId peer) { OnUnreachable(peer); }},
             *poller_),
      thread_([this] { Run(); }) {}

TcpTransport::~TcpTransport() { Stop(); }

void TcpTransport::Serve(raft::MessageReceiver& receiver) {
  CHECK(receiver_.load() == nullptr) << "Serve is called once";
  intake_ = std::make_unique<MessageIntake>(receiver, MessageIntake::Thread::kLent);
  receiver_.store(&receiver, std::memory_order_release);
  acceptor_.Begin();
}

void TcpTransport::Stop() {
  stop_.store(true, std::memory_order_release);
  poller_->Wake();
  if (thread_.joinable()) thread_.join();
  links_.Close();
  streams_.clear();
}

void TcpTransport::Run() {
  while (!stop_.load(std::memory_order_acquire)) {
    const auto now = std::chrono::steady_clock::now();
    const std::chrono::milliseconds patience = links_.Tend(now);
    CloseSilentStreams(now);
    poller_->Wait(acceptor_.Resume(now) ? kRetryInterval : patience);
  }
}

void TcpTransport::OnUnreachable(raft::ReplicaId peer) {
  raft::MessageReceiver* const receiver = receiver_.load(std::memory_order_acquire);
  if (receiver != nullptr) receiver->ReportUnreachable(peer);
}

void TcpTransport::Take(TcpSocket socket) {
  if (streams_.size() >= kMaxStreams) {
    LOG_EVERY_N(WARNING, 100) << kMaxStreams
                              << " peer connections are open; rejecting a new connection";
    return;
  }
  const int fd = socket.fd();
  streams_[fd] = std::make_unique<Stream>(*this, std::move(socket));
}

// They would otherwise use up kMaxStreams and lock the peers out.
void TcpTransport::CloseSilentStreams(std::chrono::steady_clock::time_point now) {
  if (now < next_sweep_) return;
  next_sweep_ = now + std::chrono::seconds(1);
  std::erase_if(streams_, [now](const auto& entry) { return entry.second->IsHelloOverdue(now); });
}

void TcpTransport::Forget(Stream& stream) { streams_.erase(stream.fd()); }

}  // namespace blixard::rpc
