// The public path of model/node_spec.h.
#ifndef BLIXARD_SCHEDULER_CORE_NODE_SPEC_H_
#define BLIXARD_SCHEDULER_CORE_NODE_SPEC_H_

#include "scheduler/model/node_spec.h"  // IWYU pragma: export

#endif  // BLIXARD_SCHEDULER_CORE_NODE_SPEC_H_
