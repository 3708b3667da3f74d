// A finished run as one web page: index.html with inline SVG, readable from a mail attachment, with
// nothing fetched and no script needed. Pictures: heat maps of the nodes' CPU and memory, CPU
// against memory (stranded resources stand off the diagonal), placements a second and VMs alive,
// latency. The input (report_data.h) is plain values.
#ifndef BLIXARD_RPC_REPLAY_REPORT_H_
#define BLIXARD_RPC_REPLAY_REPORT_H_

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <string>

#include "absl/status/status.h"
#include "absl/types/span.h"
#include "rpc/replay/report_data.h"

namespace blixard::rpc {

// Ten logarithmic buckets to a power of ten, as many as the samples span, and p50, p90, p99, p99.9
// and max of `samples_us`, which is sorted in place. What is not above 0.001 us (negative, not
// a number) counts as that. No samples: nothing in either list.
ReportLatency SummarizeLatency(absl::Span<double> samples_us);

// The page as text. Pure; every string of the input is escaped. A part without data says so.
std::string RenderReport(const Report& report);

// Writes RenderReport to `directory`/index.html; the directory and its parents are created when
// missing, an existing index.html is replaced as a whole. Errors name the path and the reason:
// kInvalidArgument for an empty path, else what errno maps to.
absl::Status WriteReport(const Report& report, const std::string& directory);

// The smallest of the ascending `sorted` that at least `share` (0 to 1) of them do not exceed; 0
// when there are none.
inline double Percentile(absl::Span<const double> sorted, double share) {
  if (sorted.empty()) return 0;
  const auto rank = static_cast<size_t>(std::ceil(share * static_cast<double>(sorted.size())));
  return sorted[std::clamp<size_t>(rank, 1, sorted.size()) - 1];
}

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_REPLAY_REPORT_H_
