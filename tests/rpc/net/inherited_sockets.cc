#include "tests/rpc/net/inherited_sockets.h"

#include <sys/syscall.h>
#include <unistd.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <string>
#include <system_error>
#include <thread>
#include <vector>

namespace blixard::rpc {

std::vector<TcpSocket> DuplicateSockets() {
  std::vector<int> originals;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd")) {
    std::error_code closed_meanwhile;
    if (entry.is_socket(closed_meanwhile)) originals.push_back(std::stoi(entry.path().filename()));
  }
  std::vector<TcpSocket> copies;
  // ThreadSanitizer would report dup() as a race with the socket's owner.
  for (const int fd : originals) copies.emplace_back(static_cast<int>(syscall(SYS_dup, fd)));
  return copies;
}

int CountPolledDescriptors() {
  int count = 0;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fdinfo")) {
    std::ifstream info(entry.path());
    for (std::string line; std::getline(info, line);) count += line.starts_with("tfd:");
  }
  return count;
}

bool AwaitPolledDescriptors(int count) {
  for (int i = 0; i < 6000; ++i) {
    if (CountPolledDescriptors() == count) return true;
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  return false;
}

}  // namespace blixard::rpc
