// The calling thread and its thread-local variables, for code that is inlined into a program.
//
// A compiler assumes that a function stays on one thread, so it keeps the thread pointer and the
// addresses of thread-local variables across calls. A fiber (brpc, Boost.Fiber, swapcontext) can
// return from a call on another thread. Everything here is therefore evaluated at each use.
#ifndef BLIXARD_MEMORY_OPTIMIZATION_THREADS_THIS_THREAD_H_
#define BLIXARD_MEMORY_OPTIMIZATION_THREADS_THIS_THREAD_H_

namespace blixard::memory::internal {

// Returns `address`, with a side effect. So the compiler can neither merge two calls of the
// enclosing function, nor move one out of a loop.
template <class T>
[[gnu::always_inline]] inline T* Unmerged(T* address) {
  asm volatile("" : "+r"(address));
  return address;
}

// Identifies the calling thread while it lives.
#if defined(__x86_64__) && defined(__LP64__)
[[gnu::always_inline]] inline void* ThisThread() {
  void* thread = nullptr;
  asm volatile("mov {%%fs:0, %0|%0, qword ptr fs:[0]}" : "=r"(thread));
  return thread;
}
#elif defined(__aarch64__)
[[gnu::always_inline]] inline void* ThisThread() {
  void* thread = nullptr;
  asm volatile("mrs %0, tpidr_el0" : "=r"(thread));
  return thread;
}
#else
[[gnu::noinline]] inline void* ThisThread() { return Unmerged(__builtin_thread_pointer()); }
#endif

}  // namespace blixard::memory::internal

// The calling thread's instance of a thread-local variable. Costs a function call.
#define BLIXARD_THREAD_LOCAL(variable) \
  (*[]() __attribute__((noinline)) { return ::blixard::memory::internal::Unmerged(&(variable)); }())

// BLIXARD_FAST_THREAD_LOCAL does the same for a variable that is declared with BLIXARD_TLS_SYMBOL,
// and defined with [[gnu::used]]. In an x86-64 executable it needs no call, because the variable
// has the same offset from every thread's pointer (the ABI's initial-exec model).
#define BLIXARD_TLS_SYMBOL(variable) asm("blixard_" #variable)
#if defined(__x86_64__) && defined(__LP64__) && (defined(__PIE__) || !defined(__PIC__))
#define BLIXARD_FAST_THREAD_LOCAL(variable)                      \
  (*[]() __attribute__((always_inline)) {                        \
    void* address = ::blixard::memory::internal::ThisThread();   \
    asm("add {blixard_" #variable                                \
        "@gottpoff(%%rip), %0"                                   \
        "|%0, qword ptr [rip + blixard_" #variable "@gottpoff]}" \
        : "+r"(address)                                          \
        :                                                        \
        : "cc");                                                 \
    return static_cast<decltype(&(variable))>(address);          \
  }())
#else
#define BLIXARD_FAST_THREAD_LOCAL(variable) BLIXARD_THREAD_LOCAL(variable)
#endif

#endif  // BLIXARD_MEMORY_OPTIMIZATION_THREADS_THIS_THREAD_H_
