#include "agent/libvirt/libvirt_hypervisor.h"

#include <glog/logging.h>

#include <algorithm>
#include <set>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "agent/libvirt/domain_state.h"
#include "agent/libvirt/domain_template.h"
#include "agent/libvirt/domain_xml.h"
#include "agent/libvirt/guest_devices.h"
#include "agent/libvirt/host_state.h"
#include "agent/libvirt/ip_addresses.h"
#include "agent/libvirt/migration_blocker.h"
#include "agent/libvirt/migration_uri.h"

namespace blixard::agent {
namespace {

// libvirtd drives a peer-to-peer migration, so it survives the agent. The source keeps its
// definition until it is told to delete. A guest that pauses for an I/O error stays where it is.
constexpr unsigned kMigrationFlags = VIR_MIGRATE_LIVE | VIR_MIGRATE_PEER2PEER |
                                     VIR_MIGRATE_PERSIST_DEST | VIR_MIGRATE_AUTO_CONVERGE |
                                     VIR_MIGRATE_ABORT_ON_ERROR;

absl::Status ResumeDomain(virDomain* domain) {
  const absl::StatusOr<Guest> guest = ReadGuestState(domain);
  if (!guest.ok() || guest->status.pause == Pause::kNone) return guest.status();
  return guest->status.pause == Pause::kSuspended
             ? ToStatus(virDomainPMWakeup(domain, 0), "wake the domain")
             : ToStatus(virDomainResume(domain), "resume the domain");
}

// Defining or receiving a domain would replace one of the same name and UUID.
absl::Status CheckNameIsOurs(virConnect* connection, VmId vm) {
  const Domain domain(virDomainLookupByName(connection, DomainName(vm).c_str()));
  if (domain == nullptr) {
    const absl::Status error = LastError("look up the domain");
    return absl::IsNotFound(error) ? absl::OkStatus() : error;
  }
  absl::Status owned = ReadOwnership(domain.get()).status();
  if (!absl::IsNotFound(owned)) return owned;
  return absl::AlreadyExistsError(
      absl::StrCat("domain \"", DomainName(vm), "\" exists but does not belong to the agent"));
}

// A host with one cell may not say that its devices belong to it.
std::optional<uint32_t> FindCell(virConnect* connection, const PciAddress& address, size_t cells) {
  if (cells == 1) return 0;
  const std::string name = absl::StrFormat("pci_%04x_%02x_%02x_%x", address.domain, address.bus,
                                           address.slot, address.function);
  virNodeDevice* const device = virNodeDeviceLookupByName(connection, name.c_str());
  if (device == nullptr) return std::nullopt;
  const absl::StatusOr<std::string> text =
      TakeString(virNodeDeviceGetXMLDesc(device, 0), "query a GPU");
  virNodeDeviceFree(device);
  const absl::StatusOr<XmlDocument> xml = XmlDocument::Parse(text.value_or(""));
  const uint64_t cell =
      xml.ok() ? xml->root().Integer("capability/numa/@node").value_or(cells) : cells;
  return cell < cells ? std::optional<uint32_t>(cell) : std::nullopt;
}

std::vector<unsigned char> CpuBitmap(const std::string& cpus) {
  std::vector<unsigned char> bitmap;
  for (const absl::string_view text : absl::StrSplit(cpus, ',')) {
    uint32_t cpu = 0;
    if (!absl::SimpleAtoi(text, &cpu)) continue;
    if (bitmap.size() <= cpu / 8) bitmap.resize(cpu / 8 + 1);
    VIR_USE_CPU(bitmap, cpu);
  }
  return bitmap;
}

}  // namespace

absl::StatusOr<Host> LibvirtHypervisor::ReadHost() const {
  const absl::StatusOr<Connection> connection = Connect(options_.uri);
  if (!connection.ok()) return connection.status();
  virNodeInfo node{};
  if (virNodeGetInfo(connection->get(), &node) < 0) return LastError("query the host");
  const absl::StatusOr<std::string> capabilities =
      TakeString(virConnectGetCapabilities(connection->get()), "query the host");
  if (!capabilities.ok()) return capabilities.status();
  // The guests of such a template are booked as ordinary memory.
  HostOverrides overrides = options_.host;
  if (!overrides.huge_pages && AnyTemplateHasHugePages(options_.template_directory))
    overrides.huge_pages = false;
  absl::StatusOr<Host> host = ComputeHost(
      {.vcpu_milli = node.cpus * 1000, .memory_mib = static_cast<uint32_t>(node.memory / 1024)},
      *capabilities, overrides);
  if (!host.ok()) return host;
  for (HostGpu& gpu : host->gpus)
    gpu.cell = FindCell(connection->get(), gpu.functions.front(), host->cells.size());
  return host;
}

HostCpu LibvirtHypervisor::host_cpu() const {
  const std::lock_guard lock(cpu_mutex_);
  return cpu_;
}

HostFeatures LibvirtHypervisor::ReadFeatures() {
  return {.cpu = host_cpu().features, .backs_huge_pages = true};
}

absl::StatusOr<ActiveGuests> LibvirtHypervisor::ListActive() {
  const std::lock_guard lock(scan_mutex_);
  if (scan_connection_ == nullptr) {
    absl::StatusOr<Connection> connection = Connect(options_.uri);
    if (!connection.ok()) return connection.status();
    scan_connection_ = *std::move(connection);
    terminations_.Subscribe(scan_connection_.get());
    owners_.clear();
    HostCpu cpu = ReadHostCpu(scan_connection_.get());
    const std::lock_guard cpu_lock(cpu_mutex_);
    cpu_ = std::move(cpu);
  }
  absl::StatusOr<ActiveGuests> active = Scan();
  if (active.ok()) return active;
  terminations_.Unsubscribe();
  scan_connection_.reset();
  return active;
}

// Two calls for any number of guests, plus one for each domain that is new, and the samples.
absl::StatusOr<ActiveGuests> LibvirtHypervisor::Scan() {
  const auto domains = ListDomains(scan_connection_.get(), 0);
  if (!domains.ok()) return domains.status();
  const auto halted = ListDomains(scan_connection_.get(),
                                  VIR_CONNECT_LIST_DOMAINS_PAUSED | VIR_CONNECT_LIST_DOMAINS_OTHER);
  if (!halted.ok()) return halted.status();
  std::set<unsigned> halted_ids;
  for (const Domain& domain : *halted) halted_ids.insert(virDomainGetID(domain.get()));

  ActiveGuests active;
  const auto known = std::exchange(owners_, {});
  for (const Domain& domain : *domains) {
    const unsigned id = virDomainGetID(domain.get());
    if (id == static_cast<unsigned>(-1)) continue;  // it is inactive
    std::optional<VmId>& vm = owners_[id];
    if (const auto found = known.find(id); found != known.end()) {
      vm = found->second;
    } else if (const absl::StatusOr<Ownership> owner = ReadOwnership(domain.get()); owner.ok()) {
      vm = owner->vm;
    } else if (!absl::IsNotFound(owner.status())) {
      return owner.status();
    }
    if (vm) active[*vm] = halted_ids.contains(id) ? -int64_t{id} : int64_t{id};
  }
  sampler_.Sample(*domains, Clock::now());
  for (const VmId vm : sampler_.ListStoppedWithChangedDisks()) active.emplace(vm, INT64_MIN);
  return active;
}

std::vector<VmId> LibvirtHypervisor::TakeChanged() {
  const std::lock_guard lock(scan_mutex_);
  std::vector<VmId> changed = sampler_.TakeChanged();
  for (const VmId vm : usage_.TakeUnresponsive()) changed.push_back(vm);
  return changed;
}

std::vector<DefinedGuest> LibvirtHypervisor::ListDefined() {
  const std::lock_guard lock(scan_mutex_);
  return sampler_.ListDefined();
}

absl::Status LibvirtHypervisor::Mark(const Assignment& assignment) {
  return WithDomain(assignment.vm,
                    [&](virDomain* domain) { return MarkDomain(domain, assignment.owner_id); });
}

absl::Status LibvirtHypervisor::WithDomain(
    VmId vm, const std::function<absl::Status(virDomain*)>& use) const {
  const absl::StatusOr<Connection> connection = Connect(options_.uri);
  if (!connection.ok()) return connection.status();
  const Domain domain(virDomainLookupByName(connection->get(), DomainName(vm).c_str()));
  if (domain == nullptr) return LastError("look up the domain");
  const absl::Status owned = ReadOwnership(domain.get()).status();
  return owned.ok() ? use(domain.get()) : owned;
}

absl::StatusOr<Guest> LibvirtHypervisor::Inspect(const Assignment& assignment) {
  Guest guest;
  const absl::Status status = WithDomain(assignment.vm, [&](virDomain* domain) {
    const absl::StatusOr<Guest> state = ReadGuestState(domain);
    if (!state.ok()) return state.status();
    const absl::StatusOr<Ownership> owner = ReadOwnership(domain);
    if (!owner.ok()) return owner.status();
    guest = *state;
    guest.start_generation = owner->generation;
    guest.owner_id = owner->owner_id;
    if (guest.has_powered_off && terminations_.Contains(DomainName(assignment.vm))) {
      guest.has_powered_off = false;
      guest.detail = "the guest's process was terminated";
    }
    if (guest.state == GuestState::kRunning) {
      if (absl::Status read = ReadMigratability(domain, guest.status); !read.ok()) return read;
    }
    return ReadDefinition(domain, assignment, guest);
  });
  if (absl::IsNotFound(status)) return Guest();
  if (!status.ok()) return status;
  return guest;
}

absl::Status LibvirtHypervisor::ReadMigratability(virDomain* domain, GuestStatus& status) const {
  const absl::StatusOr<XmlDocument> xml = ReadXml(domain, 0);
  if (!xml.ok()) return xml.status();
  status.migration_blocker = options_.migration_uri.empty()
                                 ? "its agent has no migration-uri"
                                 : FindMigrationBlocker(domain, xml->root());
  status.cpu_features = ReadGuestCpu(virDomainGetConnect(domain), xml->root(), host_cpu());
  return absl::OkStatus();
}

absl::Status LibvirtHypervisor::ReadDefinition(virDomain* domain, const Assignment& assignment,
                                               Guest& guest) const {
  const absl::StatusOr<XmlDocument> xml = ReadXml(domain, VIR_DOMAIN_XML_INACTIVE);
  if (!xml.ok()) return xml.status();
  const XmlNode root = xml->root();
  GuestStatus& status = guest.status;
  guest.mac_prefix = MacPrefixOf(root.Text("uuid"));
  status.local_state = DescribeLocalState(root);
  if (const std::optional<std::string> disk = FindLocalDisk(root))
    status.on_local_file_system = !disk->empty();
  status.console = ConsoleCommand(root, options_.uri);
  status.boot_log = FindBootLog(root);
  status.changed_disks = FindChangedDisk(root);
  // The operator may have changed the template to match, and older agents recorded less.
  if (!status.changed_disks.empty() ||
      !root.Has("metadata/blixard:vm[@disks and not(*[@source and not(@address)])]")) {
    if (const auto instance = LoadTemplate(options_.template_directory, assignment);
        instance.ok()) {
      const XmlNode current = instance->root();
      status.changed_disks = FindChangedDisk(root, &current);
    }
  }
  const std::vector<XmlNode> macs = root.Select("devices/interface/mac/@address");
  if (macs.empty()) return absl::OkStatus();
  if (std::ranges::none_of(
          macs, [&](const XmlNode& mac) { return mac.Text() == assignment.mac_address; }))
    status.mac_address = macs.front().Text();
  if (guest.state == GuestState::kRunning) status.ip_addresses = ReadIpAddresses(domain, root);
  return absl::OkStatus();
}

absl::StatusOr<std::string> LibvirtHypervisor::BuildXml(const Assignment& assignment) const {
  const absl::StatusOr<XmlDocument> xml = LoadTemplate(options_.template_directory, assignment);
  if (!xml.ok()) return xml.status();
  const absl::StatusOr<Host> host = ReadHost();
  if (!host.ok()) return host.status();
  const absl::Status applied = ApplyAssignment(xml->root(), assignment, *host);
  if (!applied.ok()) return applied;
  return xml->Serialize();
}

absl::Status LibvirtHypervisor::Start(const Assignment& assignment) {
  LOG(INFO) << "starting " << DomainName(assignment.vm);
  const absl::StatusOr<std::string> xml = BuildXml(assignment);
  if (!xml.ok()) return xml.status();
  const absl::StatusOr<Connection> connection = Connect(options_.uri);
  if (!connection.ok()) return connection.status();
  if (absl::Status ours = CheckNameIsOurs(connection->get(), assignment.vm); !ours.ok())
    return ours;
  const Domain domain(virDomainDefineXML(connection->get(), xml->c_str()));
  if (domain == nullptr) return LastError("define the domain");
  // Memory saved at a host shutdown is stale if the VM has run elsewhere since.
  if (virDomainHasManagedSaveImage(domain.get(), 0) != 0 &&
      virDomainManagedSaveRemove(domain.get(), 0) < 0) {
    return LastError("discard the domain's saved memory");
  }
  return ToStatus(virDomainCreate(domain.get()), "start the domain");
}

absl::Status LibvirtHypervisor::Adjust(const Assignment& assignment) {
  return WithDomain(assignment.vm, [&](virDomain* domain) {
    const absl::StatusOr<XmlDocument> xml = ReadXml(domain, 0);
    if (!xml.ok()) return xml.status();
    if (absl::Status same = CheckUnchanged(xml->root(), assignment); !same.ok()) return same;
    // A migrated guest arrives without pins.
    const bool pinned = xml->root().Has("self::*[count(cputune/vcpupin) = vcpu]");
    return assignment.cells.empty() || pinned ? absl::OkStatus() : PinVcpus(domain, assignment);
  });
}

absl::Status LibvirtHypervisor::PinVcpus(virDomain* domain, const Assignment& assignment) const {
  const absl::StatusOr<Host> host = ReadHost();
  if (!host.ok()) return host.status();
  const absl::StatusOr<std::vector<std::string>> pins = ComputeVcpuPins(assignment, *host);
  if (!pins.ok()) return pins.status();
  for (unsigned vcpu = 0; vcpu < pins->size(); ++vcpu) {
    std::vector<unsigned char> bitmap = CpuBitmap((*pins)[vcpu]);
    if (virDomainPinVcpu(domain, vcpu, bitmap.data(), static_cast<int>(bitmap.size())) < 0) {
      return LastError("pin the vCPUs");
    }
  }
  return absl::OkStatus();
}

absl::Status LibvirtHypervisor::Resume(VmId vm) {
  LOG(INFO) << "resuming " << DomainName(vm);
  return ClassifyResume(WithDomain(vm, ResumeDomain));
}

absl::Status LibvirtHypervisor::Shutdown(VmId vm) {
  LOG(INFO) << "shutting down " << DomainName(vm);
  return WithDomain(vm, [](virDomain* domain) {
    if (absl::Status resumed = ResumeDomain(domain); !resumed.ok()) return resumed;
    return ToStatus(virDomainShutdown(domain), "shut down the domain");
  });
}

absl::Status LibvirtHypervisor::Kill(VmId vm) {
  LOG(INFO) << "killing " << DomainName(vm);
  return WithDomain(
      vm, [](virDomain* domain) { return ToStatus(virDomainDestroy(domain), "kill the domain"); });
}

absl::Status LibvirtHypervisor::Remove(const Assignment& assignment) {
  return WithDomain(assignment.vm, [&](virDomain* domain) {
    constexpr unsigned kDiscard =
        VIR_DOMAIN_UNDEFINE_MANAGED_SAVE | VIR_DOMAIN_UNDEFINE_SNAPSHOTS_METADATA;
    const absl::StatusOr<XmlDocument> xml = ReadXml(domain, VIR_DOMAIN_XML_INACTIVE);
    if (!xml.ok()) return xml.status();
    // Even the default directories may be on shared storage, and in use by the VM on another host.
    const bool is_deleted = assignment.removal == Removal::kDeleted;
    const unsigned qemu_only =
        VIR_DOMAIN_UNDEFINE_CHECKPOINTS_METADATA |
        (is_deleted && HasLocalFirmware(xml->root()) ? VIR_DOMAIN_UNDEFINE_NVRAM
                                                     : VIR_DOMAIN_UNDEFINE_KEEP_NVRAM) |
        (is_deleted && HasLocalTpm(xml->root()) ? VIR_DOMAIN_UNDEFINE_TPM
                                                : VIR_DOMAIN_UNDEFINE_KEEP_TPM);
    const char* const driver = virConnectGetType(virDomainGetConnect(domain));
    if (driver == nullptr) return LastError("query the driver");
    const unsigned flags = absl::string_view(driver) == "QEMU" ? kDiscard | qemu_only : kDiscard;
    return ToStatus(virDomainUndefineFlags(domain, flags), "remove the domain");
  });
}

absl::Status LibvirtHypervisor::CheckMigratable(const Assignment& assignment) const {
  if (!assignment.gpus.empty()) {
    return absl::UnimplementedError("a guest with GPUs cannot migrate live; stop the VM first");
  }
  if (options_.migration_uri.empty() || assignment.peer_address.empty()) {
    return absl::FailedPreconditionError("live migration needs migration-uri on both agents");
  }
  const absl::StatusOr<std::string> scheme = ParseMigrationScheme(assignment.peer_address);
  if (!scheme.ok()) return scheme.status();
  if (scheme != ParseMigrationScheme(options_.migration_uri)) {
    return absl::FailedPreconditionError("the agents' migration URIs use different transports");
  }
  return absl::OkStatus();
}

absl::Status LibvirtHypervisor::CheckReceive(const Assignment& assignment) {
  if (absl::Status status = CheckMigratable(assignment); !status.ok()) return status;
  // Without a usable template, the guest could not be restarted here.
  if (absl::Status status = BuildXml(assignment).status(); !status.ok()) return status;
  const absl::StatusOr<Connection> connection = Connect(options_.uri);
  return connection.ok() ? CheckNameIsOurs(connection->get(), assignment.vm) : connection.status();
}

absl::Status LibvirtHypervisor::Send(const Assignment& assignment) {
  if (absl::Status status = CheckMigratable(assignment); !status.ok()) return status;
  LOG(INFO) << "migrating " << DomainName(assignment.vm) << " to " << assignment.peer_address;
  return WithDomain(assignment.vm, [&](virDomain* domain) {
    const absl::StatusOr<XmlDocument> xml =
        ReadXml(domain, VIR_DOMAIN_XML_MIGRATABLE | VIR_DOMAIN_XML_SECURE);
    if (!xml.ok()) return xml.status();
    if (xml->root().Has("metadata/blixard:vm/@cells") || !assignment.peer_cells.empty()) {
      BindToCells(xml->root(), assignment.peer_cells);
    }
    // The tunnel has the encryption of the migration URI. For a direct transfer, the target would
    // offer its own host name, which others may not resolve.
    const std::string host = MigrationHostOf(assignment.peer_address);
    const std::string direct = options_.migrates_directly && !host.empty() ? "tcp://" + host : "";
    const unsigned transport = options_.migrates_directly ? VIR_MIGRATE_TLS : VIR_MIGRATE_TUNNELLED;
    return ToStatus(virDomainMigrateToURI2(domain, assignment.peer_address.c_str(),
                                           direct.empty() ? nullptr : direct.c_str(),
                                           xml->Serialize().c_str(), kMigrationFlags | transport,
                                           nullptr, options_.migration_bandwidth_mib),
                    "migrate the domain");
  });
}

absl::Status LibvirtHypervisor::CancelSend(VmId vm) {
  return WithDomain(vm, [](virDomain* domain) {
    return ToStatus(virDomainAbortJob(domain), "cancel the migration");
  });
}

absl::StatusOr<std::map<VmId, GuestUsage>> LibvirtHypervisor::ReadUsage() {
  const absl::StatusOr<Connection> connection = Connect(options_.uri);
  if (!connection.ok()) return connection.status();
  absl::StatusOr<std::vector<Domain>> active =
      ListDomains(connection->get(), VIR_CONNECT_LIST_DOMAINS_ACTIVE);
  if (!active.ok()) return active.status();
  std::map<VmId, Domain> guests;
  for (Domain& domain : *active) {
    if (const absl::StatusOr<Ownership> owner = ReadOwnership(domain.get()); owner.ok())
      guests[owner->vm] = std::move(domain);
  }
  return usage_.Read(std::move(guests));
}

}  // namespace blixard::agent
