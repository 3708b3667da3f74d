// Converts the requests that register, remove and replace nodes.

#include <cstddef>
#include <string>

#include "absl/status/status.h"
#include "rpc/client/field_levels.h"
#include "rpc/service/change_requests.h"
#include "rpc/service/specs.h"
#include "rpc/service/write_head.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/format/updates.h"

namespace blixard::rpc {
namespace {

using scheduler::RequestOp;

absl::Status AppendTraits(const scheduler::NodeSpec& node, std::string& out) {
  const size_t before = out.size();
  absl::Status status = scheduler::ValidateNode(node);
  if (!status.ok()) return status;
  scheduler::EncodeTraits(node, out);
  return scheduler::CheckSpecSize("traits", out.size() - before);
}

}  // namespace

absl::Status Convert(const v1::RegisterNodeRequest& message, std::string& body,
                     scheduler::Request& request) {
  request = HeadOf(message.has_traits() ? RequestOp::kAddNode : RequestOp::kRegisterNode, message);
  request.name = message.name();
  request.resources = ToResources(message.capacity());
  if (!message.has_traits()) return absl::OkStatus();
  scheduler::NodeSpec node = {.name = message.name(), .capacity = request.resources};
  if (absl::Status valid = CheckTraits(message.traits()); !valid.ok()) return valid;
  TakeTraits(message.traits(), node);
  absl::Status status = AppendTraits(node, body);
  request.body = body;
  return status;
}

absl::Status Convert(const v1::RemoveNodeRequest& message, std::string& /*body*/,
                     scheduler::Request& request) {
  request = HeadOf(RequestOp::kRemoveNode, message);
  request.name = message.name();
  return absl::OkStatus();
}

absl::Status Convert(const v1::UpdateNodeRequest& message, std::string& body,
                     scheduler::Request& request) {
  request = HeadOf(RequestOp::kUpdateNode, message);
  request.name = message.name();
  scheduler::NodeUpdate update;
  std::string traits;
  if (message.has_capacity()) {
    update.capacity = ToResources(message.capacity());
    absl::Status valid = scheduler::ValidateResources("capacity", *update.capacity);
    if (!valid.ok()) return valid;
  }
  if (message.has_traits()) {
    // Of a node whose capacity is not said, the cells tell it.
    scheduler::NodeSpec node = {.name = message.name(),
                                .capacity = update.capacity.value_or(
                                    scheduler::Resources{.vcpu_milli = 1, .memory_mib = 1})};
    if (absl::Status valid = CheckTraits(message.traits()); !valid.ok()) return valid;
    TakeTraits(message.traits(), node);
    if (!update.capacity) node.capacity = node.capacity + node.reserved;
    if (!update.capacity && !node.cells.empty()) {
      node.capacity = {.disk_gib = node.capacity.disk_gib};
      for (const scheduler::CellSpec& cell : node.cells) {
        node.capacity.vcpu_milli += cell.vcpu_milli;
        node.capacity.memory_mib += cell.memory_mib;
      }
    }
    if (absl::Status valid = AppendTraits(node, traits); !valid.ok()) return valid;
    update.traits = traits;
    request.kept_traits = ComputeKeptFields(*v1::UpdateNodeRequest::descriptor());
  }
  if (message.has_cordoned()) update.cordoned = message.cordoned();
  scheduler::EncodeNodeUpdate(update, body);
  request.body = body;
  return absl::OkStatus();
}

}  // namespace blixard::rpc
