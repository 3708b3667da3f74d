// The replicated state, with the leader's planned state and controllers.
#include "scheduler/replicated/leader/balancer.h"
#include "scheduler/replicated/leader/placement_planner.h"
#include "scheduler/replicated/lifecycle/editor/views.h"
