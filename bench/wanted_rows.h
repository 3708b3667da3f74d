// Lets a benchmark program skip the measurements that its caller does not need:
//
//   if (IsWanted("node update")) results.push_back(MeasureNodeUpdates());
//
// `tools/bench --update-docs` sets $BLIXARD_BENCH_ROWS to a regular expression that matches the
// published rows. Without that variable, every row is wanted. A program may still print rows that
// are by-products of a wanted one.
#ifndef BLIXARD_BENCH_WANTED_ROWS_H_
#define BLIXARD_BENCH_WANTED_ROWS_H_

#include <string_view>

namespace blixard::bench {

// Returns whether the expression matches all of "SUBJECT", or with a peer, "SUBJECT vs PEER".
bool IsWanted(std::string_view subject, std::string_view peer = {});

}  // namespace blixard::bench

#endif  // BLIXARD_BENCH_WANTED_ROWS_H_
