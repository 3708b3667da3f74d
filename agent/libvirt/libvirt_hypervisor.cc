#include "agent/libvirt/libvirt_hypervisor.h"

#include <glog/logging.h>

#include <set>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "agent/libvirt/domain_state.h"
#include "agent/libvirt/domain_template.h"
#include "agent/libvirt/domain_xml.h"
#include "agent/libvirt/migration_uri.h"

namespace blixard::agent {
namespace {

// libvirtd drives a peer-to-peer migration, so it survives the agent. The tunnel gives guest memory
// the encryption of the migration URI. The source keeps its definition until it is told to delete.
constexpr unsigned kMigrationFlags = VIR_MIGRATE_LIVE | VIR_MIGRATE_PEER2PEER |
                                     VIR_MIGRATE_TUNNELLED | VIR_MIGRATE_PERSIST_DEST |
                                     VIR_MIGRATE_AUTO_CONVERGE;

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
  return ComputeHost(
      {.vcpu_milli = node.cpus * 1000, .memory_mib = static_cast<uint32_t>(node.memory / 1024)},
      *capabilities, options_.host);
}

absl::StatusOr<ActiveGuests> LibvirtHypervisor::ListActive() {
  const std::lock_guard lock(scan_mutex_);
  if (scan_connection_ == nullptr) {
    absl::StatusOr<Connection> connection = Connect(options_.uri);
    if (!connection.ok()) return connection.status();
    scan_connection_ = *std::move(connection);
    owners_.clear();
  }
  absl::StatusOr<ActiveGuests> active = Scan();
  if (!active.ok()) scan_connection_.reset();
  return active;
}

// Two calls for any number of guests, plus one for each domain that is new.
absl::StatusOr<ActiveGuests> LibvirtHypervisor::Scan() {
  const auto domains = ListDomains(scan_connection_.get(), VIR_CONNECT_LIST_DOMAINS_ACTIVE);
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
    if (id == static_cast<unsigned>(-1)) continue;  // it ended during the listing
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
  return active;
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

absl::StatusOr<Guest> LibvirtHypervisor::Inspect(VmId vm) {
  Guest guest;
  const absl::Status status = WithDomain(vm, [&guest](virDomain* domain) {
    const absl::StatusOr<Guest> state = ReadGuestState(domain);
    if (!state.ok()) return state.status();
    const absl::StatusOr<Ownership> owner = ReadOwnership(domain);
    if (!owner.ok()) return owner.status();
    guest = *state;
    guest.start_generation = owner->generation;
    return absl::OkStatus();
  });
  if (!status.ok() && !absl::IsNotFound(status)) return status;
  return guest;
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

absl::Status LibvirtHypervisor::Shutdown(VmId vm) {
  LOG(INFO) << "shutting down " << DomainName(vm);
  return WithDomain(vm, [](virDomain* domain) {
    return ToStatus(virDomainShutdown(domain), "shut down the domain");
  });
}

absl::Status LibvirtHypervisor::Kill(VmId vm) {
  LOG(INFO) << "killing " << DomainName(vm);
  return WithDomain(
      vm, [](virDomain* domain) { return ToStatus(virDomainDestroy(domain), "kill the domain"); });
}

absl::Status LibvirtHypervisor::Remove(VmId vm) {
  return WithDomain(vm, [](virDomain* domain) {
    constexpr unsigned kDiscard =
        VIR_DOMAIN_UNDEFINE_MANAGED_SAVE | VIR_DOMAIN_UNDEFINE_SNAPSHOTS_METADATA;
    // Like disks, these may be on shared storage and in use on another host.
    constexpr unsigned kKeep = VIR_DOMAIN_UNDEFINE_KEEP_NVRAM | VIR_DOMAIN_UNDEFINE_KEEP_TPM;
    constexpr unsigned kQemuOnly = kKeep | VIR_DOMAIN_UNDEFINE_CHECKPOINTS_METADATA;
    const char* const driver = virConnectGetType(virDomainGetConnect(domain));
    if (driver == nullptr) return LastError("query the driver");
    const unsigned flags = absl::string_view(driver) == "QEMU" ? kDiscard | kQemuOnly : kDiscard;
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
    return ToStatus(virDomainMigrateToURI2(domain, assignment.peer_address.c_str(), nullptr,
                                           xml->Serialize().c_str(), kMigrationFlags, nullptr,
                                           options_.migration_bandwidth_mib),
                    "migrate the domain");
  });
}

absl::Status LibvirtHypervisor::CancelSend(VmId vm) {
  return WithDomain(vm, [](virDomain* domain) {
    return ToStatus(virDomainAbortJob(domain), "cancel the migration");
  });
}

}  // namespace blixard::agent
