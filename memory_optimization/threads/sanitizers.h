// Which sanitizer this is built with: BLIXARD_ADDRESS_SANITIZER and BLIXARD_THREAD_SANITIZER are
// defined when it is.
#ifndef BLIXARD_MEMORY_OPTIMIZATION_THREADS_SANITIZERS_H_
#define BLIXARD_MEMORY_OPTIMIZATION_THREADS_SANITIZERS_H_

#if __has_feature(address_sanitizer)
#define BLIXARD_ADDRESS_SANITIZER 1
#endif
#if __has_feature(thread_sanitizer)
#define BLIXARD_THREAD_SANITIZER 1
#endif

#endif  // BLIXARD_MEMORY_OPTIMIZATION_THREADS_SANITIZERS_H_
