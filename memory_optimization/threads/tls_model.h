// The access model of the thread-local variables on fast paths.
#ifndef BLIXARD_MEMORY_OPTIMIZATION_THREADS_TLS_MODEL_H_
#define BLIXARD_MEMORY_OPTIMIZATION_THREADS_TLS_MODEL_H_

// Initial-exec saves a call of __tls_get_addr in a shared object. But one such access puts all of
// the object's thread-local variables into static TLS, of which glibc has under 2 KiB for dlopen.
// The installed libraries therefore leave the model to the compiler, which still chooses
// initial-exec for code that is compiled for an executable.
#ifdef BLIXARD_DYNAMIC_TLS
#define BLIXARD_FAST_TLS
#else
#define BLIXARD_FAST_TLS [[gnu::tls_model("initial-exec")]]
#endif

#endif  // BLIXARD_MEMORY_OPTIMIZATION_THREADS_TLS_MODEL_H_
