// Answers ListEvents.
#include <algorithm>
#include <cstddef>
#include <vector>

#include "absl/strings/str_cat.h"
#include "rpc/operations/operation_reads.h"
#include "rpc/status/valid_text.h"
#include "scheduler/replicated/store/lifecycle_table.h"
#include "scheduler/state/tenants.h"

namespace blixard::rpc {
namespace {

constexpr size_t kEventsPerPage = 1000;

bool MatchesEvent(const v1::ListEventsRequest& request, const scheduler::stored::Event& event) {
  const bool is_of_vm = event.vm_id() != 0;
  if ((request.has_tenant() || !request.vm().empty()) &&
      (!is_of_vm || event.tenant() != scheduler::TenantKey(request.tenant())))
    return false;
  return !(request.nodes_only() && is_of_vm) &&
         (request.vm_id() == 0 || event.vm_id() == request.vm_id()) &&
         (request.vm().empty() || event.vm() == request.vm()) &&
         (request.node().empty() || event.node() == request.node() ||
          event.target() == request.node()) &&
         event.unix_ms() >= request.since_unix_ms() &&
         (request.until_unix_ms() == 0 || event.unix_ms() < request.until_unix_ms());
}

// The history of one node leaves out the removed nodes that had its name.
bool IsOfNamesake(const scheduler::Fleet& fleet, const v1::ListEventsRequest& request,
                  const scheduler::stored::Event& event) {
  if (!request.nodes_only()) return false;
  const scheduler::NodeId node = fleet.Find(request.node());
  return node != scheduler::kNoNode &&
         event.subject() / 2 != static_cast<uint64_t>(fleet.registration(node));
}

}  // namespace

v1::Event DescribeEvent(const scheduler::stored::Record& record) {
  const scheduler::stored::Event& event = record.event();
  v1::Event message;
  message.set_id(record.id());
  message.set_unix_ms(event.unix_ms());
  message.set_kind(static_cast<v1::Event::Kind>(event.kind()));
  message.set_cause(static_cast<v1::Event::Cause>(event.cause()));
  message.set_operation(event.operation());
  message.set_tenant(event.tenant());
  message.set_vm(event.vm());
  message.set_vm_id(event.vm_id());
  message.set_node(event.node());
  message.set_target(event.target());
  message.set_message(ValidText(event.message()));
  return message;
}

// The whole history is no longer than what another listing scans for one page.
absl::Status ReadState(const scheduler::ClusterState& state, const v1::ListEventsRequest& request,
                       v1::ListEventsResponse& response) {
  if (request.last() > kEventsPerPage)
    return absl::InvalidArgumentError(
        absl::StrCat("last: want at most ", kEventsPerPage, ", got ", request.last()));
  std::vector<const scheduler::stored::Record*> matches;
  const auto collect = [&](const scheduler::stored::Record& record) {
    if (request.last() == 0 && matches.size() == kEventsPerPage) {
      response.set_next_page_token(record.id());
      return false;
    }
    if (MatchesEvent(request, record.event()) &&
        !IsOfNamesake(state.ledger().fleet(), request, record.event()))
      matches.push_back(&record);
    return true;
  };
  state.lifecycle().records().Scan(scheduler::RecordKind::kEvent, request.page_token(), collect);
  const size_t shown =
      std::min(matches.size(), request.last() == 0 ? kEventsPerPage : request.last());
  for (size_t i = matches.size() - shown; i < matches.size(); ++i)
    *response.add_events() = DescribeEvent(*matches[i]);
  return absl::OkStatus();
}

}  // namespace blixard::rpc
