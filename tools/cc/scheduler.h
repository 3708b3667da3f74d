// The scheduler headers that every planner includes.
#include "scheduler/search/engine.h"
