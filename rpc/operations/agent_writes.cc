// Converts the writes of the Nodes service. They bound everything that a node can store.

#include <algorithm>
#include <cstddef>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "rpc/operations/lifecycle_writes.h"
#include "rpc/service/lifecycle_status.h"
#include "scheduler/model/cpu_features.h"
#include "scheduler/model/names.h"
#include "scheduler/replicated/format/lifecycle_limits.h"
#include "scheduler/replicated/format/short_text.h"
#include "scheduler/replicated/store/ownership.h"
#include "scheduler/replicated/store/record_fields.h"

namespace blixard::rpc {
namespace {

constexpr size_t kMacAddressBytes = 17;
constexpr size_t kMaxFurtherMacs = 128;  // of a node, after the first of each template

// A set that is invalid counts as unknown, since refusing it would lose the rest of the report.
std::string JoinReported(const google::protobuf::RepeatedPtrField<std::string>& features) {
  return scheduler::JoinCpuFeatures(std::vector(features.begin(), features.end())).value_or("");
}

// Returns the set's number, or 0. The guests of a host have few distinct sets.
uint32_t AddCpu(std::string features, scheduler::stored::LifecycleRequest::Report& report) {
  constexpr size_t kMaxBytes = size_t{128} << 10;
  size_t bytes = features.size();
  for (int i = 0; i < report.cpus_size(); bytes += report.cpus(i++).size()) {
    if (report.cpus(i) == features) return i + 1;
  }
  if (features.empty() || bytes > kMaxBytes) return 0;
  report.add_cpus(std::move(features));
  return report.cpus_size();
}

// Adds each list that fits whole, since a part of one would forbid tenants that the host permits.
// It comes last, because the rest of the record may leave less room than the limit.
void AddTemplateTenants(const v1::HostStatus& host, scheduler::stored::HostRecord& record) {
  constexpr size_t kRecordFrameBytes = 32;
  constexpr size_t kNameFrameBytes = 2;
  const size_t used = record.ByteSizeLong() + kRecordFrameBytes + record.templates_size();
  size_t room = std::min(scheduler::kMaxTemplateTenantBytes,
                         std::max(scheduler::kMaxLifecycleRecordBytes, used) - used);
  for (scheduler::stored::HostRecord::Template& added : *record.mutable_templates()) {
    const auto reported =
        std::ranges::find(host.templates(), added.name(), &v1::HostStatus::Template::name);
    std::set<std::string> tenants;
    size_t bytes = 0;
    for (const std::string& tenant : reported->tenants()) {
      if (bytes <= room && scheduler::IsValidName(tenant) && tenants.insert(tenant).second)
        bytes += tenant.size() + kNameFrameBytes;
    }
    if (bytes > room) continue;
    room -= bytes;
    added.mutable_tenants()->Add(tenants.begin(), tenants.end());
  }
}

// A template that no VM could name is left out.
void TranslateHost(const v1::HostStatus& host, scheduler::stored::LifecycleRequest& command) {
  command.set_host_problem(scheduler::ShortenText(host.problem()));
  scheduler::stored::HostRecord& record = *command.mutable_host();
  for (const int capability : host.capabilities()) {
    if (v1::HostStatus::Capability_IsValid(capability))
      record.set_capabilities(record.capabilities() | 1U << capability);
  }
  record.set_cpu_features(JoinReported(host.cpu_features()));
  record.set_low_space(scheduler::ShortenText(host.low_space()));
  record.set_more_templates(host.more_templates() ||
                            host.templates_size() > int{scheduler::kMaxTemplates});
  const bool runs_programs = (record.capabilities() & scheduler::stored::HostRecord::PROGRAMS) != 0;
  std::set<absl::string_view> names;
  size_t problems = 0;
  size_t further_macs = 0;
  for (const v1::HostStatus::Template& each : host.templates()) {
    if (names.size() == scheduler::kMaxTemplates) break;
    if (!scheduler::IsValidName(each.name()) || !names.insert(each.name()).second) continue;
    auto& added = *record.add_templates();
    added.set_name(each.name());
    added.set_prepares(runs_programs && each.prepares());
    added.set_releases(runs_programs && each.releases());
    if (each.problem().empty()) {
      for (const std::string& mac : each.literal_macs()) {
        if (added.literal_macs().empty() || ++further_macs <= kMaxFurtherMacs)
          added.add_literal_macs(mac.substr(0, kMacAddressBytes));
      }
      continue;
    }
    added.set_storage_failed(each.storage_failed());
    added.set_problem(++problems <= scheduler::kMaxTemplateProblems
                          ? scheduler::ShortenText(each.problem())
                          : "it is invalid");
  }
  AddTemplateTenants(host, record);
}

void TranslateDisks(const v1::DiskReport& reported, scheduler::stored::DiskReport& disks) {
  if (reported.has_size_gib())
    disks.set_size_gib(std::min(reported.size_gib(), scheduler::kMaxReportedDiskGib));
  if (reported.has_location()) disks.set_location(scheduler::ShortenText(reported.location()));
  if (reported.has_local()) disks.set_local(reported.local());
}

void TranslateGuest(const v1::GuestReport& reported,
                    scheduler::stored::LifecycleRequest::Report::Guest& guest) {
  guest.set_vm(reported.vm_id());
  guest.set_generation(reported.generation());
  guest.set_state(static_cast<scheduler::stored::VmState>(reported.state()));
  guest.set_message(scheduler::ShortenText(reported.message()));
  guest.set_exit(static_cast<decltype(guest.exit())>(reported.exit()));
  guest.set_prepared(reported.prepared());
  guest.set_released(reported.released());
  if (reported.has_disks()) TranslateDisks(reported.disks(), *guest.mutable_disks());
  if (reported.has_on_local_file_system())
    guest.set_on_local_file_system(reported.on_local_file_system());
  guest.set_killed(reported.killed());
  guest.set_mac_prefix(reported.mac_prefix() & 0xffff);
  if (!reported.has_status()) return;
  CopyGuestStatus(reported.status(), *guest.mutable_status(), [](const std::string& text) {
    return scheduler::ShortenText(text, scheduler::kMaxGuestStatusBytes);
  });
}

// The list is cut, since refusing it would lose the rest of the report.
void TranslateUnknownGuests(const v1::ReportGuestsRequest& message,
                            scheduler::stored::LifecycleRequest::Report& report) {
  constexpr size_t kMaxMarkBytes = 20;  // longer than an owner ID, so that cutting makes none valid
  for (const v1::UnknownGuest& reported : message.unknown_guests()) {
    if (report.unknown_guests_size() == int{scheduler::kMaxUnknownGuests}) return;
    scheduler::stored::UnknownGuest& guest = *report.add_unknown_guests();
    guest.set_vm(reported.vm_id());
    guest.set_name(reported.name().substr(0, 2 * scheduler::kMaxNameBytes + 1));
    guest.set_owner_id(reported.owner_id().substr(0, kMaxMarkBytes));
    guest.set_stopped(reported.stopped());
    guest.set_generation(reported.generation());
    scheduler::SetResources(scheduler::ResourcesOf(reported.resources()), guest);
    if (scheduler::IsValidName(reported.template_name()))
      guest.set_template_name(reported.template_name());
  }
}

absl::Status TranslatePosition(const std::string& position,
                               scheduler::stored::LifecycleRequest& command) {
  constexpr size_t kMaxBytes = 256;
  if (position.empty() ||
      (position.size() <= kMaxBytes && command.mutable_position()->ParseFromString(position)))
    return absl::OkStatus();
  return absl::InvalidArgumentError("position is not that of a ListAssignmentsResponse");
}

}  // namespace

absl::Status Translate(const v1::JoinNodeRequest& message, LifecycleWrite& write) {
  write.name = message.node();
  write.command.set_join(message.migration_address());
  write.command.set_boot_id(message.boot_id());
  write.command.set_host_id(message.host_id());
  *write.command.mutable_hardware_ids() = message.hardware_ids();
  write.command.set_checks_owner(message.checks_owner());
  write.command.set_former_incarnation(message.former_incarnation());
  write.command.set_former_registration(message.former_registration());
  if (message.has_host()) TranslateHost(message.host(), write.command);
  absl::Status valid = scheduler::ValidateHost(scheduler::HostIdentityOf(message));
  valid.Update(TranslatePosition(message.position(), write.command));
  return valid;
}

absl::Status Translate(const v1::ReportGuestsRequest& message, LifecycleWrite& write) {
  write.name = message.node();
  auto& report = *write.command.mutable_report();
  report.set_incarnation(message.incarnation());
  report.set_sequence(message.sequence());
  report.set_complete(message.complete());
  *report.mutable_unknown_vms() = message.unknown_vms();
  TranslateUnknownGuests(message, report);
  for (const v1::GuestReport& reported : message.guests()) {
    auto& guest = *report.add_guests();
    TranslateGuest(reported, guest);
    guest.set_cpu(AddCpu(JoinReported(reported.cpu_features()), report));
  }
  if (message.has_host()) TranslateHost(message.host(), write.command);
  return TranslatePosition(message.position(), write.command);
}

}  // namespace blixard::rpc
