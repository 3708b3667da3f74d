// The public path of model/labels.h.
#ifndef BLIXARD_SCHEDULER_CORE_LABELS_H_
#define BLIXARD_SCHEDULER_CORE_LABELS_H_

#include "scheduler/model/labels.h"  // IWYU pragma: export

#endif  // BLIXARD_SCHEDULER_CORE_LABELS_H_
