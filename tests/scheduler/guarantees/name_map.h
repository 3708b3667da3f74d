// A map by the name of a VM or host.
#ifndef BLIXARD_TESTS_SCHEDULER_GUARANTEES_NAME_MAP_H_
#define BLIXARD_TESTS_SCHEDULER_GUARANTEES_NAME_MAP_H_

#include <map>
#include <string>

namespace blixard::scheduler::lifecycle::guarantees {

// The order of std::less for ASCII names. They have a few characters, so its calls of memcmp would
// take a tenth of the simulator's time.
struct NameLess {
  bool operator()(const std::string& left, const std::string& right) const {
    const char* a = left.c_str();
    const char* b = right.c_str();
    for (; *a == *b && *a != '\0'; ++a) ++b;
    return *a < *b;
  }
};

template <class Value>
using NameMap = std::map<std::string, Value, NameLess>;

}  // namespace blixard::scheduler::lifecycle::guarantees

#endif  // BLIXARD_TESTS_SCHEDULER_GUARANTEES_NAME_MAP_H_
