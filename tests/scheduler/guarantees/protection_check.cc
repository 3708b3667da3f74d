// Guarantee 3: a protected VM exists, and stays protected, until its owner lifts that.
#include <memory>
#include <string>

#include "tests/scheduler/guarantees/check.h"

namespace blixard::scheduler::lifecycle::guarantees {
namespace {

class ProtectionCheck final : public Check {
 public:
  using Check::Check;

  // The view CHECKs that the VM exists.
  void OnSecond() override {
    for (const std::string& vm : truth_.intent.protected_vms) {
      if (!view_.Status(vm).options.protected_())
        Report(3, kUnknownCause, vm, " has lost its protection");
    }
  }
};

}  // namespace

std::unique_ptr<Check> MakeProtectionCheck(const Check::Context& context) {
  return std::make_unique<ProtectionCheck>(context);
}

}  // namespace blixard::scheduler::lifecycle::guarantees
