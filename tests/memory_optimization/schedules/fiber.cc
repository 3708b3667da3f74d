#include "tests/memory_optimization/schedules/fiber.h"

#include <glog/logging.h>
#include <sys/mman.h>

#include <cstdint>

#include "memory_optimization/threads/sanitizers.h"

#ifdef BLIXARD_ADDRESS_SANITIZER
#include <sanitizer/common_interface_defs.h>
#endif
#ifdef BLIXARD_THREAD_SANITIZER
#include <sanitizer/tsan_interface.h>
#endif

// What a call must preserve goes onto the stack left behind; swapcontext(3) would add two system
// calls to every step.
extern "C" void BlixardSwitchStacks(void** save, void* load);
#if defined(__x86_64__)
// In words from the top of a new stack: where the switch returns to, and the stack pointer.
constexpr int kReturnAddressWord = 2;
constexpr int kSavedWords = 8;
asm(R"(
.text
.globl BlixardSwitchStacks
.type BlixardSwitchStacks, @function
BlixardSwitchStacks:
  pushq %rbp
  pushq %rbx
  pushq %r12
  pushq %r13
  pushq %r14
  pushq %r15
  movq %rsp, (%rdi)
  movq %rsi, %rsp
  popq %r15
  popq %r14
  popq %r13
  popq %r12
  popq %rbx
  popq %rbp
  ret
.size BlixardSwitchStacks, . - BlixardSwitchStacks
.section .note.GNU-stack, "", @progbits
.text
)");
#elif defined(__aarch64__)
constexpr int kReturnAddressWord = 1;
constexpr int kSavedWords = 20;
// It returns through x17, so that Begin starts with a null return address, which ends a backtrace.
asm(R"(
.text
.balign 4
.globl BlixardSwitchStacks
.type BlixardSwitchStacks, %function
BlixardSwitchStacks:
  stp x29, x30, [sp, -16]!
  stp x27, x28, [sp, -16]!
  stp x25, x26, [sp, -16]!
  stp x23, x24, [sp, -16]!
  stp x21, x22, [sp, -16]!
  stp x19, x20, [sp, -16]!
  stp d14, d15, [sp, -16]!
  stp d12, d13, [sp, -16]!
  stp d10, d11, [sp, -16]!
  stp d8, d9, [sp, -16]!
  mov x9, sp
  str x9, [x0]
  mov sp, x1
  ldp d8, d9, [sp], 16
  ldp d10, d11, [sp], 16
  ldp d12, d13, [sp], 16
  ldp d14, d15, [sp], 16
  ldp x19, x20, [sp], 16
  ldp x21, x22, [sp], 16
  ldp x23, x24, [sp], 16
  ldp x25, x26, [sp], 16
  ldp x27, x28, [sp], 16
  ldp x29, x17, [sp], 16
  mov x30, 0
  ret x17
.size BlixardSwitchStacks, . - BlixardSwitchStacks
)");
#else
#error "fiber.cc: the switch is written for x86-64 and AArch64 only"
#endif

namespace blixard::memory::schedules {
namespace {

// The fiber that a switch under way goes to, and the one it comes from.
constinit thread_local Fiber* arriving = nullptr;
constinit thread_local Fiber* departing = nullptr;

}  // namespace

Fiber::Fiber() {
#ifdef BLIXARD_THREAD_SANITIZER
  shadow_ = __tsan_get_current_fiber();
#endif
}

Fiber::Fiber(Entry entry, void* argument) : entry_(entry), argument_(argument) {
  stack_ = mmap(nullptr, kStackBytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  PCHECK(stack_ != MAP_FAILED) << "stack of a fiber: " << kStackBytes << " bytes";
  PCHECK(mprotect(stack_, 4096, PROT_NONE) == 0) << "guard page of a fiber's stack";
  stack_bottom_ = stack_;
  stack_bytes_ = kStackBytes;
  // As if Begin had been called, from address 0: a new mapping holds zeros.
  auto* top = reinterpret_cast<uintptr_t*>(static_cast<char*>(stack_) + kStackBytes);
  top[-kReturnAddressWord] = reinterpret_cast<uintptr_t>(&Fiber::Begin);
  stack_pointer_ = top - kSavedWords;
#ifdef BLIXARD_THREAD_SANITIZER
  shadow_ = __tsan_create_fiber(0);
#endif
}

Fiber::~Fiber() {
  if (stack_ == nullptr) return;
#ifdef BLIXARD_THREAD_SANITIZER
  __tsan_destroy_fiber(shadow_);
#endif
  munmap(stack_, kStackBytes);
}

void Fiber::Begin() {
  Fiber& self = *arriving;
#ifdef BLIXARD_ADDRESS_SANITIZER
  __sanitizer_finish_switch_fiber(nullptr, &departing->stack_bottom_, &departing->stack_bytes_);
#endif
  self.entry_(self.argument_);
  LOG(FATAL) << "the entry of a fiber returned";
  __builtin_unreachable();
}

void Fiber::Jump(Fiber& from, Fiber& to) {
  arriving = &to;
  departing = &from;
#ifdef BLIXARD_THREAD_SANITIZER
  __tsan_switch_to_fiber(to.shadow_, 0);
#endif
  BlixardSwitchStacks(&from.stack_pointer_, to.stack_pointer_);
}

void Fiber::Switch(Fiber& from, Fiber& to) {
#ifdef BLIXARD_ADDRESS_SANITIZER
  __sanitizer_start_switch_fiber(&from.fake_stack_, to.stack_bottom_, to.stack_bytes_);
#endif
  Jump(from, to);
#ifdef BLIXARD_ADDRESS_SANITIZER
  __sanitizer_finish_switch_fiber(from.fake_stack_, &departing->stack_bottom_,
                                  &departing->stack_bytes_);
#endif
}

void Fiber::Leave(Fiber& from, Fiber& to) {
#ifdef BLIXARD_ADDRESS_SANITIZER
  __sanitizer_start_switch_fiber(nullptr, to.stack_bottom_, to.stack_bytes_);
#endif
  Jump(from, to);
  LOG(FATAL) << "a fiber was switched to after it had left";
  __builtin_unreachable();
}

}  // namespace blixard::memory::schedules
