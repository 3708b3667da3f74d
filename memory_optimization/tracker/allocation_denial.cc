#include "memory_optimization/allocation_denial.h"

#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <iterator>

#include "memory_optimization/allocation_switch.h"
#include "memory_optimization/tracker/allocation_stack.h"
#include "memory_optimization/tracker/allocation_symbols.h"

// Every sanitizer's runtime defines it. No macro would do, because a sanitized program may link a
// library that was built without the sanitizer.
extern "C" [[gnu::weak]] void __sanitizer_set_report_path(const char* path);

namespace blixard::memory {
namespace {

// Straight to the file: the code that allocates may hold the lock of any stream.
void Write(std::string_view text) {
  while (!text.empty()) {
    const ssize_t written = write(STDERR_FILENO, text.data(), text.size());
    if (written <= 0) return;
    text.remove_prefix(static_cast<size_t>(written));
  }
}

[[noreturn]] void Abort(std::string_view scope, size_t size, const uintptr_t* frames, int depth) {
  char number[24];
  Write("allocation of ");
  Write({number, std::to_chars(number, std::end(number), size).ptr});
  Write(" bytes denied in \"");
  Write(scope);
  Write("\" at\n");
  for (int i = 0; i < depth; ++i) {
    char symbol[1024];
    internal::DescribeAddress(frames[i], symbol, sizeof(symbol));
    Write("    ");
    Write(symbol);
    Write("\n");
  }
  std::abort();
}

}  // namespace

DenyAllocations::DenyAllocations(std::string_view name, OnAllocation on_allocation)
    : name_(name), on_allocation_(on_allocation) {
  if (AllocationHookLinked() || &__sanitizer_set_report_path != nullptr) return;
  Write("cannot deny allocations in \"");
  Write(name);
  Write(
      "\": the allocation hook is not linked. With Bazel, set the program's malloc to "
      "@blixard//memory_optimization:allocation_hook. With CMake, link blixard::allocation_hook, "
      "and with pkg-config blixard_allocation_hook\n");
  std::abort();
}

bool DenyAllocations::Admit(const internal::AllocationRequest& request) {
  uintptr_t frames[kMaxFrames];
  const bool wanted = on_allocation_ == OnAllocation::kAbort || denied_ == 0;
  const int depth = wanted ? internal::CaptureStack(request.frame, frames, kMaxFrames) : 0;
  if (on_allocation_ == OnAllocation::kAbort) Abort(name_, request.size, frames, depth);
  if (denied_++ == 0) {
    std::copy(frames, frames + depth, first_);
    first_depth_ = depth;
  }
  return true;
}

std::string DenyAllocations::FirstCallSite() const {
  const Exemption printing;
  std::string text;
  for (int i = 0; i < first_depth_; ++i) text += internal::SymbolOf(first_[i]) + "\n";
  return text;
}

DenyAllocations::Exemption::Exemption() : suspended_(internal::this_thread.guard) {
  internal::this_thread.guard = nullptr;
  internal::ExpectEvents(*internal::this_thread.record, false);
}

DenyAllocations::Exemption::~Exemption() {
  internal::this_thread.guard = suspended_;
  internal::ExpectEvents(*internal::this_thread.record, suspended_ != nullptr);
}

}  // namespace blixard::memory
