// Collects problems by kind, and words their summaries.
#ifndef BLIXARD_RPC_MONITORING_PROBLEM_LIST_H_
#define BLIXARD_RPC_MONITORING_PROBLEM_LIST_H_

#include <map>

#include "absl/strings/string_view.h"
#include "rpc/proto/operations.pb.h"

namespace blixard::rpc {

// Whether the kind needs no action, so that it must not fail a health check or raise an alert.
inline bool IsNotice(int kind) {
  return kind == v1::Problem::STOPPED_UNKNOWN_GUESTS || kind == v1::Problem::ADOPTABLE_GUEST;
}

class ProblemList {
 public:
  // An empty `name` stands for the cluster as a whole. `message` may have any bytes.
  void Add(v1::Problem::Kind kind, absl::string_view name = "", absl::string_view message = "",
           absl::string_view tenant = "");
  void CopyTo(v1::ListProblemsResponse& response) const;

 private:
  std::map<v1::Problem::Kind, v1::Problem> problems_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_MONITORING_PROBLEM_LIST_H_
