// Loads shared_object.cc into a program that does not link Blixard.
// Usage: shared_object_host LIBRARY DATA_DIRECTORY
#include <arpa/inet.h>
#include <dlfcn.h>
#include <unistd.h>

#include <cstdio>

namespace {

// Returns a loopback port that is free now, or 0.
int FindFreePort() {
  const int probe = socket(AF_INET, SOCK_STREAM, 0);
  if (probe < 0) return 0;
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t length = sizeof(address);
  auto* const generic = reinterpret_cast<sockaddr*>(&address);
  if (bind(probe, generic, length) == 0) getsockname(probe, generic, &length);
  close(probe);
  return ntohs(address.sin_port);
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 3) return 2;
  void* const library = dlopen(argv[1], RTLD_NOW | RTLD_LOCAL);
  void* const function = library == nullptr ? nullptr : dlsym(library, "UseBlixard");
  if (function == nullptr) {
    std::fprintf(stderr, "%s\n", dlerror());
    return 1;
  }
  reinterpret_cast<void (*)(const char*, int)>(function)(argv[2], FindFreePort());
}
