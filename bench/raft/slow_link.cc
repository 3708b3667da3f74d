#include "bench/raft/slow_link.h"

#include <fcntl.h>
#include <glog/logging.h>
#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>

#include "absl/time/clock.h"

namespace blixard::bench {
namespace {

constexpr int kLinkBufferBytes = 128 << 10;
constexpr absl::Duration kLinkBurst = absl::Milliseconds(50);

}  // namespace

SlowLink::SlowLink(const Options& options)
    : listener_(rpc::TcpSocket::Listen(options.listen).value()),
      target_(rpc::FindAddresses(options.target, AI_NUMERICHOST).value().front()),
      bytes_per_second_(options.bytes_per_second) {
  PCHECK(setsockopt(listener_.fd(), SOL_SOCKET, SO_RCVBUF, &kLinkBufferBytes, sizeof(int)) == 0);
  thread_ = std::jthread([this](const std::stop_token& stop) { Serve(stop); });
}

void SlowLink::Serve(const std::stop_token& stop) {
  while (!stop.stop_requested()) {
    pollfd pending = {.fd = listener_.fd(), .events = POLLIN, .revents = 0};
    if (poll(&pending, 1, 100) <= 0) continue;
    const rpc::TcpSocket client = listener_.Accept();
    const absl::StatusOr<rpc::TcpSocket> server = rpc::TcpSocket::Connect(target_);
    if (!client.is_open() || !server.ok()) continue;
    for (const int fd : {client.fd(), server->fd()}) fcntl(fd, F_SETFL, 0);  // blocking
    const std::jthread responses([&] { Forward(*server, client); });
    Forward(client, *server);
  }
}

void SlowLink::Forward(const rpc::TcpSocket& source, const rpc::TcpSocket& sink) {
  std::string buffer(kLinkBufferBytes, '\0');
  absl::Time busy_until = absl::InfinitePast();
  while (true) {
    const ssize_t bytes = recv(source.fd(), buffer.data(), buffer.size(), 0);
    if (bytes <= 0 || send(sink.fd(), buffer.data(), bytes, MSG_NOSIGNAL) != bytes) break;
    carried_bytes_ += bytes;
    busy_until = std::max(busy_until, absl::Now() - kLinkBurst);
    busy_until += absl::Seconds(bytes) / bytes_per_second_;
    absl::SleepFor(busy_until - absl::Now());
  }
  for (const int fd : {source.fd(), sink.fd()}) shutdown(fd, SHUT_RDWR);
}

}  // namespace blixard::bench
