#include "agent/embedded_agent.h"

#include <memory>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "agent/grpc_control_plane.h"
#include "agent/reconcile/node_agent.h"

namespace blixard::agent {
namespace {

constexpr absl::Duration kMaxTimeout = absl::Hours(24);

class NoTemplates final : public Templates {
 public:
  std::vector<TemplateStatus> List() override { return {}; }
  bool HasPrepare(const Assignment&) const override { return false; }
  absl::Status Prepare(const Assignment&, const std::stop_token&) override { return Refuse(); }
  absl::Status Release(const Assignment&, const std::stop_token&) override { return Refuse(); }

 private:
  static absl::Status Refuse() {
    return absl::UnimplementedError("the agent runs no template programs");
  }
};

absl::Status CheckTimeout(absl::string_view name, absl::Duration timeout, absl::Duration min) {
  if (timeout >= min && timeout <= kMaxTimeout) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(name, ": want ", absl::FormatDuration(min), " to ",
                                                 absl::FormatDuration(kMaxTimeout), ", got ",
                                                 absl::FormatDuration(timeout)));
}

NodeAgentOptions ToNodeAgentOptions(const EmbeddedAgentOptions& options) {
  return {
      .reconciler = {.guest = {.stop_timeout = absl::ToChronoNanoseconds(options.stop_timeout),
                               .stall_timeout = absl::ToChronoNanoseconds(options.stall_timeout)}}};
}

}  // namespace

class EmbeddedAgent::Parts {
 public:
  Parts(rpc::PlacementClient& client, Hypervisor& hypervisor, const EmbeddedAgentOptions& options)
      : control_plane_(client, {.name = options.node,
                                .migration_address = options.migration_address,
                                .knows_templates = options.templates != nullptr,
                                .host_id = options.host_id,
                                .hardware_ids = options.hardware_ids}),
        agent_(control_plane_, hypervisor,
               options.templates != nullptr ? *options.templates : no_templates_,
               ToNodeAgentOptions(options)) {}

  // Otherwise the agent would wait for a cluster that is down.
  ~Parts() { control_plane_.Cancel(); }

 private:
  NoTemplates no_templates_;
  GrpcControlPlane control_plane_;
  NodeAgent agent_;
};

absl::StatusOr<std::unique_ptr<EmbeddedAgent>> EmbeddedAgent::Start(
    rpc::PlacementClient& client, Hypervisor& hypervisor, const EmbeddedAgentOptions& options) {
  if (options.node.empty()) return absl::InvalidArgumentError("node is required");
  absl::Status valid = CheckTimeout("stop_timeout", options.stop_timeout, absl::ZeroDuration());
  valid.Update(CheckTimeout("stall_timeout", options.stall_timeout, absl::Seconds(1)));
  if (!valid.ok()) return valid;
  return std::unique_ptr<EmbeddedAgent>(
      new EmbeddedAgent(std::make_unique<Parts>(client, hypervisor, options)));
}

EmbeddedAgent::EmbeddedAgent(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}

EmbeddedAgent::~EmbeddedAgent() = default;

}  // namespace blixard::agent
