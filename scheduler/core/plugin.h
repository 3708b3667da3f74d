// The public path of filter/plugin.h.
#ifndef BLIXARD_SCHEDULER_CORE_PLUGIN_H_
#define BLIXARD_SCHEDULER_CORE_PLUGIN_H_

#include "scheduler/filter/plugin.h"  // IWYU pragma: export

#endif  // BLIXARD_SCHEDULER_CORE_PLUGIN_H_
