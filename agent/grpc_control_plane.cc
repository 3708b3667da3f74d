#include "agent/grpc_control_plane.h"

#include <glog/logging.h>

#include <algorithm>
#include <atomic>
#include <fstream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "rpc/client/field_levels.h"
#include "rpc/client/operations_client.h"
#include "rpc/net/mac_address.h"
#include "rpc/proto/operations.pb.h"
#include "rpc/proto/placement.pb.h"
#include "rpc/status/valid_text.h"

namespace blixard::agent {
namespace {

// Also limits how long a replica that has gone silent can hide a change.
constexpr uint32_t kLongPollSeconds = 20;
// The API's limits.
constexpr int kMaxUnknownVms = 2048;
constexpr int kMaxUnknownGuests = 512;
constexpr int kMaxTemplates = 256;
constexpr size_t kMaxTenantBytes = size_t{4} << 10;

Action FromProto(v1::Assignment::Action action) {
  switch (action) {
    case v1::Assignment::RUN:
      return Action::kRun;
    case v1::Assignment::STOP:
      return Action::kStop;
    case v1::Assignment::REMOVE:
      return Action::kDelete;
    case v1::Assignment::OBSERVE:
      return Action::kObserve;
    case v1::Assignment::RECEIVE:
      return Action::kReceive;
    case v1::Assignment::SEND:
      return Action::kSend;
    default:
      return Action::kUnsupported;
  }
}

Removal FromProto(v1::Assignment::Removal removal) {
  if (removal == v1::Assignment::SUPERSEDED) return Removal::kSuperseded;
  if (removal == v1::Assignment::DELETED) return Removal::kDeleted;
  return removal == v1::Assignment::RELEASE ? Removal::kRelease : Removal::kUnspecified;
}

Assignment FromProto(const v1::Assignment& assignment, const v1::ListAssignmentsResponse& listing) {
  const v1::Vm& vm = assignment.vm();
  return {.vm = VmId{vm.vm_id()},
          .generation = assignment.generation(),
          .action = FromProto(assignment.action()),
          .name = vm.name(),
          .tenant = vm.tenant().empty() ? "default" : vm.tenant(),
          .template_name = assignment.template_name(),
          .vcpu_milli = vm.resources().vcpu_milli(),
          .memory_mib = vm.resources().memory_mib(),
          .disk_gib = vm.resources().disk_gib(),
          .cells = {vm.cells().begin(), vm.cells().end()},
          .gpus = {vm.gpus().begin(), vm.gpus().end()},
          .shares_gpu = vm.needs().gpus().share_milli() % 1000 != 0,
          .was_running = vm.status().observed() == v1::VM_STATE_RUNNING,
          .mac_address = rpc::MacAddressOfVm(vm.vm_id(), assignment.mac_prefix()),
          .mac_prefix = assignment.mac_prefix(),
          .removal = FromProto(assignment.removal()),
          .has_user_data = assignment.has_user_data(),
          .never_ran = assignment.never_ran(),
          .resume = assignment.resume(),
          .unblocked = assignment.unblocked(),
          .expects_guest = assignment.expects_guest(),
          .is_migrating = !assignment.peer().empty(),
          .peer_address = assignment.peer_address(),
          .peer_cells = {assignment.peer_cells().begin(), assignment.peer_cells().end()},
          .huge_page_mib = vm.needs().huge_page_mib(),
          .owner_id = listing.owner_id(),
          .inherited_owner_ids = {listing.inherited_owner_ids().begin(),
                                  listing.inherited_owner_ids().end()},
          .claims_domain = !assignment.requires_domain_mark(),
          .claims_disks = !assignment.requires_disk_mark()};
}

v1::VmState ToProto(ReportedState state) {
  switch (state) {
    case ReportedState::kRunning:
      return v1::VM_STATE_RUNNING;
    case ReportedState::kStopping:
      return v1::VM_STATE_STOPPING;
    case ReportedState::kStopped:
      return v1::VM_STATE_STOPPED;
    case ReportedState::kMigrating:
      return v1::VM_STATE_MIGRATING;
    case ReportedState::kFailed:
      return v1::VM_STATE_FAILED;
    case ReportedState::kUnknown:
      break;
  }
  return v1::VM_STATE_UNSPECIFIED;
}

std::string ToMessage(const std::string& text) {
  return rpc::TruncateMessage(rpc::EscapeText(text));
}

// Pause and Exit have the numbers of the API.
v1::GuestStatus ToProto(const GuestStatus& guest) {
  v1::GuestStatus status;
  status.set_pause(static_cast<v1::GuestStatus::Pause>(guest.pause));
  status.set_mac_address(guest.mac_address);
  status.mutable_ip_addresses()->Add(guest.ip_addresses.begin(), guest.ip_addresses.end());
  status.set_changed_disks(ToMessage(guest.changed_disks));
  status.set_departure(guest.departure);
  status.set_local_state(guest.local_state);
  status.set_migration_blocker(ToMessage(guest.migration_blocker));
  if (!guest.console.empty()) status.set_console(ToMessage(guest.console));
  if (!guest.boot_log.empty()) status.set_boot_log(ToMessage(guest.boot_log));
  if (guest.migration_percent) status.set_migration_percent(*guest.migration_percent);
  return status;
}

// The first 32 bits of the kernel's random ID, or 0. A collision only makes a host settle.
uint64_t ReadBootId() {
  uint64_t id = 0;
  std::ifstream("/proc/sys/kernel/random/boot_id") >> std::hex >> id;
  return id;
}

v1::HostStatus ToProto(const HostStatus& host, const NodeIdentity& node) {
  v1::HostStatus status;
  status.set_problem(ToMessage(host.problem));
  if (!host.low_space.empty()) status.set_low_space(ToMessage(host.low_space));
  if (node.knows_templates) status.add_capabilities(v1::HostStatus::PROGRAMS);
  status.add_capabilities(v1::HostStatus::MAC_PREFIX);
  status.add_capabilities(v1::HostStatus::RESTART_POLICY);
  if (host.features.backs_huge_pages) status.add_capabilities(v1::HostStatus::HUGE_PAGES);
  status.mutable_cpu_features()->Add(host.features.cpu.begin(), host.features.cpu.end());
  status.set_more_templates(!node.knows_templates || !host.templates ||
                            host.templates->size() > kMaxTemplates);
  for (const TemplateStatus& each : host.templates.value_or(std::vector<TemplateStatus>())) {
    if (status.templates_size() == kMaxTemplates) break;
    v1::HostStatus::Template& added = *status.add_templates();
    added.set_name(each.name);
    added.set_prepares(each.prepares);
    added.set_releases(each.releases);
    added.set_problem(ToMessage(each.problem));
    if (each.has_storage_fault) added.set_storage_failed(true);
    for (const std::string& mac : each.literal_macs) added.add_literal_macs(ToMessage(mac));
    const size_t without_tenants = added.ByteSizeLong();
    for (const std::string& tenant : each.tenants) added.add_tenants(ToMessage(tenant));
    // The cluster would not store the list, which could make the report too large.
    if (added.ByteSizeLong() - without_tenants > kMaxTenantBytes) added.clear_tenants();
  }
  return status;
}

v1::GuestReport ToProto(const GuestReport& guest) {
  v1::GuestReport report;
  report.set_vm_id(Number(guest.vm));
  report.set_generation(guest.generation);
  report.set_state(ToProto(guest.state));
  report.set_message(ToMessage(guest.message));
  if (guest.status) {
    *report.mutable_status() = ToProto(*guest.status);
    report.mutable_cpu_features()->Add(guest.status->cpu_features.begin(),
                                       guest.status->cpu_features.end());
    if (const std::optional<bool> is_local = guest.status->on_local_file_system)
      report.set_on_local_file_system(*is_local);
  }
  report.set_exit(static_cast<v1::GuestReport::Exit>(guest.exit));
  report.set_killed(guest.killed);
  report.set_prepared(guest.prepared);
  report.set_released(guest.released);
  const DiskReport& disks = guest.disks;
  if (disks.size_gib) report.mutable_disks()->set_size_gib(*disks.size_gib);
  if (disks.location) report.mutable_disks()->set_location(ToMessage(*disks.location));
  if (disks.is_local) report.mutable_disks()->set_local(*disks.is_local);
  report.set_mac_prefix(guest.mac_prefix);
  return report;
}

v1::UnknownGuest ToProto(const DefinedGuest& defined) {
  v1::UnknownGuest guest;
  guest.set_vm_id(Number(defined.vm));
  guest.set_name(ToMessage(defined.name));
  guest.set_owner_id(ToMessage(defined.owner_id));
  guest.set_stopped(defined.is_stopped);
  guest.set_generation(defined.start_generation);
  if (!defined.template_name.empty()) guest.set_template_name(ToMessage(defined.template_name));
  if (defined.vcpu_milli == 0 || defined.memory_mib == 0) return guest;
  guest.mutable_resources()->set_vcpu_milli(defined.vcpu_milli);
  guest.mutable_resources()->set_memory_mib(defined.memory_mib);
  guest.mutable_resources()->set_disk_gib(defined.disk_gib);
  return guest;
}

v1::LoadSamples ToProto(const LoadReport::Guest& guest) {
  v1::LoadSamples samples;
  samples.set_vm_id(Number(guest.vm));
  samples.mutable_cpu_milli()->Add(guest.cpu_milli.begin(), guest.cpu_milli.end());
  if (guest.memory_mib) samples.set_memory_mib(*guest.memory_mib);
  return samples;
}

class GrpcSession final : public Session {
 public:
  GrpcSession(rpc::PlacementClient& client, NodeIdentity node, uint64_t incarnation,
              LastPosition& position)
      : client_(client), node_(std::move(node)), incarnation_(incarnation), position_(position) {}

  absl::StatusOr<Clock::duration> Heartbeat() override {
    const auto response = client_.Ask(NewRequest<v1::HeartbeatRequest>());
    if (!response.ok()) return response.status();
    leader_term_ = response->term();
    return std::chrono::seconds(response->lease_seconds());
  }

  absl::StatusOr<std::vector<Assignment>> AwaitAssignments() override {
    auto request = NewRequest<v1::ListAssignmentsRequest>();
    request.set_known_version(version_);
    request.set_wait_seconds(version_ == 0 ? 0 : kLongPollSeconds);
    absl::StatusOr<v1::ListAssignmentsResponse> response;
    do {
      request.set_position(position_.Get());
      response = client_.Ask(request);
      if (!response.ok()) return response.status();
      position_.Set(response->position());
      load_interval_seconds_ = response->load_interval_seconds();
    } while (response->unchanged());
    // Such a cluster drops parts of the reports. Heartbeats go on, so that the host is not fenced.
    if (!response->records_file_systems()) {
      was_level_too_low_ = true;
      return absl::UnavailableError(
          absl::StrCat("the agent needs feature level ", rpc::kOldestClusterLevel,
                       ", and changes no guest until then; finish upgrading every replica"));
    }
    if (response->join_again() || was_level_too_low_)
      return absl::FailedPreconditionError(
          "the cluster needs a new report after an upgrade or a restore; joining again");
    version_ = response->version();
    owes_report_ = response->report_again();
    std::vector<Assignment> assignments;
    for (const auto& listed : response->assignments())
      assignments.push_back(FromProto(listed, *response));
    return assignments;
  }

  absl::Status Report(const NodeReport& report) override {
    auto request = NewRequest<v1::ReportGuestsRequest>();
    request.set_sequence(++sequence_);
    request.set_position(position_.Get());
    for (const GuestReport& guest : report.guests) *request.add_guests() = ToProto(guest);
    if (report.host) *request.mutable_host() = ToProto(*report.host, node_);
    request.set_complete(report.unknown.has_value());
    for (const VmId vm : report.unknown.value_or(std::vector<VmId>())) {
      if (request.unknown_vms_size() < kMaxUnknownVms) request.add_unknown_vms(Number(vm));
    }
    for (const DefinedGuest& guest : report.unassigned) {
      if (request.unknown_guests_size() < kMaxUnknownGuests)
        *request.add_unknown_guests() = ToProto(guest);
    }
    if (absl::Status status = client_.Ask(request).status(); !status.ok()) return status;
    for (const v1::GuestReport& guest : request.guests()) {
      LOG(INFO) << "VM " << guest.vm_id() << ", generation " << guest.generation() << ": "
                << v1::VmState_Name(guest.state()) << " " << guest.message();
    }
    for (const uint64_t vm : request.unknown_vms()) {
      LOG(WARNING) << "VM " << vm << " runs without an assignment; leaving it alone";
    }
    return absl::OkStatus();
  }

  std::optional<std::chrono::seconds> load_interval() const override {
    const uint32_t seconds = load_interval_seconds_;
    return seconds == 0 ? std::nullopt : std::optional(std::chrono::seconds(seconds));
  }

  bool owes_report() const override { return owes_report_; }
  uint64_t leader_term() const override { return leader_term_; }

  // Returns the term of the first call, so that a change of leader in between is noticed.
  absl::StatusOr<LoadSchedule> ReportLoad(const LoadReport& report) override {
    constexpr size_t kGuestsPerCall = 128;
    std::optional<uint64_t> term;
    for (absl::Span<const LoadReport::Guest> rest = report.guests;;) {
      auto request = NewRequest<v1::ReportGuestLoadRequest>();
      request.set_interval_seconds(static_cast<uint32_t>(report.interval.count()));
      for (const LoadReport::Guest& guest : rest.subspan(0, kGuestsPerCall))
        *request.add_vms() = ToProto(guest);
      const auto response = client_.Ask(request);
      if (!response.ok()) return response.status();
      if (!term) term = response->term();
      for (const auto& refusal : response->refusals()) {
        if (refusal.position() < rest.size())
          LOG(WARNING) << "VM " << Number(rest[refusal.position()].vm)
                       << ": a load sample was refused: " << refusal.message();
      }
      rest.remove_prefix(request.vms_size());
      if (rest.empty())
        return LoadSchedule{std::chrono::milliseconds(response->next_report_ms()), *term};
    }
  }

  void Cancel() override { client_.Cancel(); }

 private:
  template <class Request>
  Request NewRequest() const {
    Request request;
    request.set_node(node_.name);
    request.set_incarnation(incarnation_);
    return request;
  }

  rpc::OperationsClient client_;
  const NodeIdentity node_;
  const uint64_t incarnation_;
  LastPosition& position_;
  uint64_t version_ = 0;
  bool owes_report_ = false;
  uint64_t sequence_ = 0;
  bool was_level_too_low_ = false;
  std::atomic<uint32_t> load_interval_seconds_ = 0;
  std::atomic<uint64_t> leader_term_ = 0;
};

}  // namespace

absl::Status GrpcControlPlane::Register(const Host& host) {
  v1::RegisterHostRequest request;
  request.set_node(node_.name);
  request.set_host_id(node_.host_id);
  request.mutable_hardware_ids()->Add(node_.hardware_ids.begin(), node_.hardware_ids.end());
  request.mutable_capacity()->set_vcpu_milli(host.vcpu_milli);
  request.mutable_capacity()->set_memory_mib(host.memory_mib);
  if (host.reserved_memory_mib > 0)
    request.mutable_default_reserved()->set_memory_mib(host.reserved_memory_mib);
  for (const HostCell& cell : host.cells) {
    v1::NumaCell& added = *request.add_cells();
    added.set_vcpu_milli(cell.vcpu_milli);
    added.set_memory_mib(cell.memory_mib);
  }
  v1::Gpus* group = nullptr;
  for (const HostGpu& gpu : host.gpus) {
    if (group == nullptr || group->model() != gpu.model) group = request.add_gpus();
    group->set_model(gpu.model);
    group->set_count(group->count() + 1);
  }
  if (!host.cells.empty() &&
      std::ranges::all_of(host.gpus, [](const HostGpu& gpu) { return gpu.cell.has_value(); })) {
    for (const HostGpu& gpu : host.gpus) request.add_gpu_cells(*gpu.cell);
  }
  if (host.huge_pages) {
    auto& sizes = *request.mutable_huge_pages()->mutable_sizes();
    for (const auto& [page_mib, counts] : *host.huge_pages) {
      auto& added = *sizes.Add();
      added.set_page_mib(page_mib);
      added.mutable_pages()->Add(counts.begin(), counts.end());
    }
  }
  const std::lock_guard lock(registration_mutex_);
  registration_ = request;
  return calls_.Ask(request).status();
}

// Returns why the join has failed.
absl::Status GrpcControlPlane::RegisterLostNode() {
  const std::lock_guard lock(registration_mutex_);
  if (absl::Status status = calls_.Ask(registration_).status(); !status.ok()) return status;
  joined_.clear_registration();
  return absl::AbortedError("the cluster had gone back to before the node; registered it again");
}

absl::StatusOr<std::unique_ptr<Session>> GrpcControlPlane::Join(const HostStatus& host) {
  v1::JoinNodeRequest request;
  request.set_node(node_.name);
  request.set_boot_id(ReadBootId());
  request.set_host_id(node_.host_id);
  request.mutable_hardware_ids()->Add(node_.hardware_ids.begin(), node_.hardware_ids.end());
  request.set_checks_owner(true);
  request.set_former_incarnation(joined_.incarnation());
  request.set_former_registration(joined_.registration());
  request.set_position(position_.Get());
  request.set_migration_address(node_.migration_address);
  *request.mutable_host() = ToProto(host, node_);
  const auto response = calls_.Ask(request);
  was_refused_ |= absl::IsFailedPrecondition(response.status());
  // A later restore must not bring a removed node back.
  if (absl::IsNotFound(response.status())) joined_.clear_registration();
  if (!response.ok()) return response.status();
  if (response->register_again()) return RegisterLostNode();
  joined_ = *response;
  // The node may have the hardware of the host that it was bound to.
  if (std::exchange(was_refused_, false)) {
    const std::lock_guard lock(registration_mutex_);
    was_refused_ = registration_.has_capacity() && !calls_.Ask(registration_).ok();
  }
  LOG(INFO) << "joined as node " << node_.name << ", incarnation " << response->incarnation();
  return std::make_unique<GrpcSession>(client_, node_, response->incarnation(), position_);
}

}  // namespace blixard::agent
