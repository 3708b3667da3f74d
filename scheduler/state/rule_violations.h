// Finds the group rules that placed VMs violate. Placement never breaks a required rule, but
// adoptions, deletions and changes of labels, rules or membership can.
#ifndef BLIXARD_SCHEDULER_STATE_RULE_VIOLATIONS_H_
#define BLIXARD_SCHEDULER_STATE_RULE_VIOLATIONS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/types/span.h"
#include "scheduler/model/types.h"
#include "scheduler/state/groups.h"
#include "scheduler/state/ledger.h"

namespace blixard::scheduler {

// One domain with more members than a rule allows. For affinity, that is every domain but the one
// with the most members.
struct RuleViolation {
  std::string group{};
  GroupRule rule{};
  std::string domain{};  // a label value; a node name if the rule has no key or `lacks_label`
  uint32_t members = 0;
  uint32_t allowed = 0;
  bool lacks_label = false;  // the members are on a node without the rule's label

  friend bool operator==(const RuleViolation&, const RuleViolation&) = default;
};

// Results include preferred rules, and are ordered by group name, rule and domain.
//
// The ledger does not keep the members' specs, so skew is measured against the uncordoned nodes
// that members are known to be able to use: those that host one and, unless a member has a
// selector, those without a NoSchedule taint or a reservation that could exclude it.
//
// A group costs O(nodes with members), plus O(nodes) for a spread rule whose counts are uneven.
// `held` has the node of each member that is only booked, e.g. as a migration's target, and so does
// not count.
std::vector<RuleViolation> FindViolations(const Ledger& ledger, GroupTable::GroupId group,
                                          absl::Span<const NodeId> held = {});
// Of the groups with a member on `node`, or of all groups.
std::vector<RuleViolation> FindViolations(const Ledger& ledger, NodeId node = kNoNode);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_STATE_RULE_VIOLATIONS_H_
