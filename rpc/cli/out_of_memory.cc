#include "rpc/cli/out_of_memory.h"

#include <pthread.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <new>

#include "rpc/cli/command_context.h"

namespace blixard::rpc {

// Null unless the program links mimalloc, whose operator new aborts without calling a new-handler.
extern "C" [[gnu::weak]] void mi_register_error(void (*handler)(int error, void*), void* argument);

namespace {

[[noreturn]] void ExitOutOfMemory() {
  std::fputs(  // unbuffered, so this does not allocate
      "blixardctl: out of memory; raise the memory limit, or split the input. Changes that were "
      "already made remain\n",
      stderr);
  std::_Exit(kExitUsage);
}

}  // namespace

void ExitWhenOutOfMemory() {
  std::set_new_handler(ExitOutOfMemory);
  if (mi_register_error == nullptr) return;
  mi_register_error(
      [](int error, void*) {
        if (error == ENOMEM) ExitOutOfMemory();
      },
      nullptr);
}

void ShrinkThreadStacks() {
  pthread_attr_t attributes;
  if (pthread_getattr_default_np(&attributes) != 0) return;
  if (pthread_attr_setstacksize(&attributes, size_t{1} << 20) == 0)
    pthread_setattr_default_np(&attributes);
  pthread_attr_destroy(&attributes);
}

}  // namespace blixard::rpc
