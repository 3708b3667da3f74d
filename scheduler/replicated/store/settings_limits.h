// The valid values of the cluster's settings.
#ifndef BLIXARD_SCHEDULER_REPLICATED_STORE_SETTINGS_LIMITS_H_
#define BLIXARD_SCHEDULER_REPLICATED_STORE_SETTINGS_LIMITS_H_

#include <string>
#include <vector>

#include "scheduler/replicated/format/lifecycle.pb.h"

namespace blixard::scheduler {

// Returns "NAME: PROBLEM" for each invalid setting. `all` includes the defaults.
std::vector<std::string> FindInvalidSettings(const stored::Settings& all);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_STORE_SETTINGS_LIMITS_H_
