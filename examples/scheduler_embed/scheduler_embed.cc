// The scheduler library alone: places one VM, and explains why another does not fit.
#include <iostream>
#include <utility>

#include "scheduler/core/scheduler.h"

int main() {
  blixard::scheduler::Scheduler scheduler;
  if (!scheduler.AddNode({.name = "n1", .capacity = {.vcpu_milli = 4000, .memory_mib = 8192}}).ok())
    return 1;
  for (const auto& [name, vcpu_milli] : {std::pair{"web", 2000U}, {"huge", 8000U}}) {
    const auto vm =
        scheduler.Place({.vm = {.resources = {.vcpu_milli = vcpu_milli, .memory_mib = 4096}}});
    if (vm.ok()) {
      std::cout << name << " runs on " << scheduler.fleet().name(vm->node()) << '\n';
    } else {
      std::cout << name << ": " << vm.status().message() << '\n';
    }
  }
}
