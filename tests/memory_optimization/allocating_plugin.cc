// Loaded by allocation_callers_test.
#include <string>

// The loader allocates thread-local storage at a thread's first call.
extern "C" size_t AllocateInPlugin() {
  thread_local size_t length = 0;
  const std::string text(100 + length % 100, 'x');
  asm volatile("" : : "r"(text.data()) : "memory");
  return length += text.size();
}
