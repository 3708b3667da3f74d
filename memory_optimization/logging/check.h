// CHECK and LOG for headers that embedders include. Messages go to glog, in glog's format.
//
// A program that has its own LOG and CHECK, such as Abseil's, defines BLIXARD_NO_GLOG_MACROS to
// keep glog's headers out. The macros below do not depend on that setting, so translation units
// with and without it can be linked together.
#ifndef BLIXARD_MEMORY_OPTIMIZATION_LOGGING_CHECK_H_
#define BLIXARD_MEMORY_OPTIMIZATION_LOGGING_CHECK_H_

// Existing programs rely on getting glog through our headers.
#ifndef BLIXARD_NO_GLOG_MACROS
#include <glog/logging.h>
#include <glog/raw_logging.h>
#endif

#include <array>
#include <cstddef>
#include <ostream>

namespace blixard::memory::internal {

// Holds glog's message object, so that reporting a failed allocation needs no further one.
struct alignas(std::max_align_t) LogMessageStorage {
  std::array<std::byte, 128> bytes;
};

// Logs what was written to stream() as an error on destruction.
class ErrorMessage {
 public:
  [[gnu::cold]] ErrorMessage(const char* file, int line);
  ErrorMessage(const ErrorMessage&) = delete;
  ErrorMessage& operator=(const ErrorMessage&) = delete;
  ~ErrorMessage();

  std::ostream& stream();

 private:
  LogMessageStorage storage_;
};

// Logs what was written to stream() and aborts the process on destruction.
class FatalMessage {
 public:
  [[gnu::cold]] FatalMessage(const char* file, int line);
  FatalMessage(const FatalMessage&) = delete;
  FatalMessage& operator=(const FatalMessage&) = delete;
  [[noreturn]] ~FatalMessage();

  std::ostream& stream();

 private:
  LogMessageStorage storage_;
};

// Write straight to standard error, without allocating or locking.
void RawLogError(const char* message);
[[noreturn]] void RawLogFatal(const char* message);

template <typename Left, typename Right>
struct CheckOperands {
  constexpr CheckOperands(Left first, Right second) : left(first), right(second) {}

  Left left;
  Right right;
};

}  // namespace blixard::memory::internal

#define BLIXARD_LOG_ERROR() ::blixard::memory::internal::ErrorMessage(__FILE__, __LINE__).stream()
#define BLIXARD_LOG_FATAL() ::blixard::memory::internal::FatalMessage(__FILE__, __LINE__).stream()

// The loops run at most once. Unlike an `if`, they cannot capture a following `else`.
#define BLIXARD_CHECK(condition) \
  while (__builtin_expect(!(condition), 0)) BLIXARD_LOG_FATAL() << "Check failed: " #condition " "

// Evaluates and copies each operand once.
#define BLIXARD_CHECK_OP(a, op, b)                                                        \
  for (const ::blixard::memory::internal::CheckOperands blixard_operands((a), (b));       \
       __builtin_expect(!(blixard_operands.left op blixard_operands.right), 0);)          \
  BLIXARD_LOG_FATAL() << "Check failed: " #a " " #op " " #b " (" << blixard_operands.left \
                      << " vs. " << blixard_operands.right << ") "

#define BLIXARD_CHECK_NE(a, b) BLIXARD_CHECK_OP(a, !=, b)
#define BLIXARD_CHECK_LE(a, b) BLIXARD_CHECK_OP(a, <=, b)
#define BLIXARD_CHECK_LT(a, b) BLIXARD_CHECK_OP(a, <, b)
#define BLIXARD_CHECK_GE(a, b) BLIXARD_CHECK_OP(a, >=, b)
#define BLIXARD_CHECK_GT(a, b) BLIXARD_CHECK_OP(a, >, b)

#if defined(NDEBUG) && !defined(DCHECK_ALWAYS_ON)
#define BLIXARD_DCHECK(condition) \
  while (false) BLIXARD_CHECK(condition)
#else
#define BLIXARD_DCHECK(condition) BLIXARD_CHECK(condition)
#endif

#endif  // BLIXARD_MEMORY_OPTIMIZATION_LOGGING_CHECK_H_
