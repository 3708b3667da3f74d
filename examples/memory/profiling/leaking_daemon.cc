// A daemon whose table of sessions only grows. It serves one request per line of standard input,
// and writes a heap profile into its working directory every second.
#include <chrono>
#include <fstream>
#include <iostream>
#include <list>
#include <stop_token>
#include <string>
#include <thread>

#include "memory_optimization/allocation_report.h"

namespace memory = blixard::memory;

namespace {

void WriteProfiles(const std::stop_token& stop) {
  for (int n = 1; !stop.stop_requested(); ++n) {
    std::this_thread::sleep_for(std::chrono::seconds(1));  // minutes, in a real daemon
    const std::string profile = memory::ToHeapProfile(memory::CollectAllocationReport());
    std::ofstream(std::to_string(n) + ".heap") << profile;
  }
}

[[gnu::noinline]] void RememberSession(std::list<std::string>& sessions, const std::string& user) {
  sessions.push_back(user + std::string(2000, ' '));  // nothing erases it
}

[[gnu::noinline]] std::string Respond(const std::string& user) {
  return "hello, " + user + std::string(10'000, ' ');
}

}  // namespace

int main() {
  std::list<std::string> sessions;
  const std::jthread profiler(WriteProfiles);
  size_t sent_bytes = 0;
  for (std::string user; std::getline(std::cin, user);) {
    RememberSession(sessions, user);
    sent_bytes += Respond(user).size();
  }
  std::cout << "sent " << sent_bytes << " bytes\n";
}
