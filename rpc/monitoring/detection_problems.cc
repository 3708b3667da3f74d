// The problems that the leader's failure detector has recorded.
#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "rpc/monitoring/problem_checks.h"
#include "scheduler/replicated/store/node_failures.h"

namespace blixard::rpc {
namespace {

std::string FormatUnixSeconds(int64_t seconds) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", absl::FromUnixSeconds(seconds),
                          absl::UTCTimeZone());
}

std::string DescribeDoubt(const scheduler::stored::Doubt& doubt) {
  return absl::StrCat("since ", FormatUnixSeconds(doubt.since()), ", ", doubt.reason());
}

}  // namespace

void AddReplicaNotes(const scheduler::ClusterState& state, ProblemList& list) {
  const scheduler::stored::ReplicaNotes& notes = state.lifecycle().cluster().replicas();
  if (notes.has_doubt())
    list.Add(v1::Problem::DETECTION_PAUSED, "all nodes", DescribeDoubt(notes.doubt()));
  for (const auto& certificate : notes.expiring()) {
    list.Add(v1::Problem::EXPIRING_CERTIFICATE, absl::StrCat("replica ", certificate.replica()),
             absl::StrCat(certificate.name(), " is valid until ",
                          FormatUnixSeconds(certificate.expiry())));
  }
}

void AddLeaseProblems(const scheduler::ClusterState& state, scheduler::NodeId node,
                      ProblemList& list) {
  const scheduler::Fleet& fleet = state.ledger().fleet();
  const scheduler::stored::NodeRecord& record = state.lifecycle().node(node);
  if (record.certificate_expiry() != 0) {
    list.Add(
        v1::Problem::EXPIRING_CERTIFICATE, fleet.name(node),
        "its certificate chain is valid until " + FormatUnixSeconds(record.certificate_expiry()));
  }
  if (record.fenced()) return;
  if (record.unheard() && !IsEmptyInMaintenance(fleet, state.lifecycle(), node))
    list.Add(v1::Problem::UNHEARD_NODE, fleet.name(node));
  if (record.has_refusal())
    list.Add(v1::Problem::REFUSED_NODE, fleet.name(node), DescribeDoubt(record.refusal()));
}

}  // namespace blixard::rpc
