// The replicated state, for the packages above it.
#include "scheduler/replicated/format/records.pb.h"
#include "scheduler/replicated/store/cluster_state.h"
#include "scheduler/replicated/store/lifecycle_table.h"
