// The node agent: runs the VMs that Blixard assigns to this host on libvirt.
#include <glog/logging.h>

#include <CLI/CLI.hpp>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "agent/embedded_agent.h"
#include "agent/libvirt/host_identity.h"
#include "agent/libvirt/host_topology.h"
#include "agent/libvirt/libvirt_hypervisor.h"
#include "agent/libvirt/migration_uri.h"
#include "agent/libvirt/termination_log.h"
#include "agent/template_directory.h"
#include "rpc/cli/command_line.h"
#include "rpc/client/operations_client.h"
#include "rpc/client/placement_client.h"
#include "rpc/daemon/config_file.h"
#include "rpc/daemon/process_log.h"
#include "rpc/daemon/termination.h"
#include "rpc/status/valid_text.h"

namespace blixard::agent {
namespace {

constexpr int kUsageError = 2;

struct Flags {
  std::string config{};
  bool check_config = false;
  std::string node{};
  rpc::ClientOptions client{};
  LibvirtOptions libvirt{.uri = "qemu:///system", .template_directory = "/etc/blixard/templates"};
  uint32_t vcpus = 0;
  std::vector<std::string> cells{};
  std::vector<std::string> gpus{};
  uint32_t stop_timeout_s = kDefaultStopTimeout.count();
  uint32_t program_timeout_s = 300;
  uint32_t stall_timeout_s = 15;
  std::string migration_transport = "tunnel";
};

void AddClusterFlags(CLI::App& app, Flags& flags) {
  app.add_option("--config", flags.config, "File of NAME = VALUE settings; flags take precedence")
      ->configurable(false);
  app.add_flag("--check-config", flags.check_config,
               "Validate the settings and templates, and exit")
      ->configurable(false);
  app.add_option("--node", flags.node, "Name of this node, unique in the cluster. Required");
  app.add_option("--endpoints", flags.client.endpoints, "Replicas as HOST:PORT,... Required")
      ->delimiter(',');
  auto& tls = flags.client.tls;
  app.add_option("--tls-ca", tls.authority, "CA certificate (PEM) of the replicas; enables TLS");
  app.add_option("--tls-cert", tls.certificate, "Client certificate (PEM) with this node's role");
  app.add_option("--tls-key", tls.key, "Private key (PEM) for --tls-cert");
  app.add_option("--token-file", tls.token, "File with a bearer token; requires --tls-ca");
}

void AddHardwareFlags(CLI::App& app, Flags& flags) {
  app.add_option("--vcpu", flags.vcpus, "vCPU capacity. Default: the host's CPU threads")
      ->check(CLI::Range(1, 1 << 16));
  app.add_option("--memory-mib", flags.libvirt.host.memory_mib,
                 "Memory capacity in MiB. Default: the host's memory, of which a new node reserves "
                 "512 MiB and 1/64")
      ->check(CLI::Range(1, 1 << 29));
  app.add_option("--numa", flags.libvirt.host.numa,
                 "Register NUMA cells: true or false. Default: true");
  app.add_option("--numa-cell", flags.cells,
                 "Capacity of the next NUMA cell as VCPUS:MEMORY_MIB. Default: as detected");
  app.add_option("--huge-pages", flags.libvirt.host.huge_pages,
                 "Register the host's huge pages apart from its other memory: true or false. "
                 "Default: true, unless the memory is set or a template has <hugepages>");
  app.add_option("--gpu", flags.gpus,
                 "A GPU as MODEL=PCI_ADDRESS[+PCI_ADDRESS...], e.g. T4=0000:3b:00.0; repeatable");
}

void AddGuestFlags(CLI::App& app, Flags& flags) {
  app.add_option("--libvirt-uri", flags.libvirt.uri, "URI of this host's libvirt")
      ->capture_default_str();
  app.add_option("--template-dir", flags.libvirt.template_directory,
                 "Directory of the domain templates, NAME.xml, and their programs, NAME.prepare "
                 "and NAME.release")
      ->capture_default_str();
  app.add_option("--migration-uri", flags.libvirt.migration_uri,
                 "URI at which other hosts reach this libvirt, e.g. qemu+tls://HOST/system. "
                 "Default: no live migration");
  app.add_option("--migration-bandwidth-mib", flags.libvirt.migration_bandwidth_mib,
                 "Limit of each outgoing migration in MiB/s. Default: unlimited")
      ->check(CLI::Range(1, 1 << 20));
  app.add_option("--migration-transport", flags.migration_transport,
                 "How outgoing migrations carry memory: tunnel, through the migration URI, or tls, "
                 "directly from QEMU to QEMU")
      ->capture_default_str()
      ->check(CLI::IsMember({"tunnel", "tls"}));
  app.add_option("--migration-stall-timeout-s", flags.stall_timeout_s,
                 "Seconds without any data after which an outgoing migration is aborted")
      ->capture_default_str()
      ->check(CLI::Range(1, 86400));
  app.add_option("--program-timeout-s", flags.program_timeout_s,
                 "Seconds after which a prepare or release program is killed")
      ->capture_default_str()
      ->check(CLI::Range(1, 86400));
  app.add_option("--stop-timeout-s", flags.stop_timeout_s,
                 "Seconds that a guest gets to shut down before it is killed")
      ->capture_default_str()
      ->check(CLI::Range(0, 86400));
}

absl::Status ResolveHardware(Flags& flags) {
  HostOverrides& host = flags.libvirt.host;
  if (!flags.cells.empty() && (flags.vcpus != 0 || host.memory_mib != 0 || !host.numa)) {
    return absl::InvalidArgumentError(
        "--numa-cell cannot be combined with --vcpu, --memory-mib or --numa false");
  }
  const auto cells = ParseCells(flags.cells);
  if (!cells.ok()) return cells.status();
  const auto gpus = ParseGpus(flags.gpus);
  if (!gpus.ok()) return gpus.status();
  host.vcpu_milli = flags.vcpus * 1000;
  host.cells = *cells;
  host.gpus = *gpus;
  return absl::OkStatus();
}

absl::Status Resolve(CLI::App& app, Flags& flags) {
  if (!flags.config.empty()) {
    if (absl::Status read = rpc::ReadConfigFile(flags.config, app); !read.ok()) return read;
  }
  // The host name is no default, because it need not be unique or stay the same.
  if (flags.node.empty() || flags.client.endpoints.empty()) {
    return absl::InvalidArgumentError("--node and --endpoints are required, as flags or settings");
  }
  const LibvirtOptions& libvirt = flags.libvirt;
  if (std::error_code error; !std::filesystem::is_directory(libvirt.template_directory, error)) {
    return absl::InvalidArgumentError(
        absl::StrCat("--template-dir: \"", libvirt.template_directory, "\" is not a directory"));
  }
  if (!libvirt.migration_uri.empty()) {
    const auto scheme = ParseMigrationScheme(libvirt.migration_uri);
    if (!scheme.ok()) return scheme.status();
  }
  flags.libvirt.migrates_directly = flags.migration_transport == "tls";
  return ResolveHardware(flags);
}

int FailUsage(const absl::Status& status) {
  std::cerr << "blixard-agent: " << rpc::EscapeText(status.message()) << "\n";
  return kUsageError;
}

int CheckTemplates(Templates& templates) {
  int exit_code = 0;
  for (const TemplateStatus& each : templates.List()) {
    if (each.problem.empty()) continue;
    exit_code = FailUsage(
        absl::InvalidArgumentError(absl::StrCat("template \"", each.name, "\": ", each.problem)));
  }
  return exit_code;
}

absl::StatusOr<std::string> FetchUserData(rpc::PlacementClient& client, const std::string& node,
                                          VmId vm) {
  v1::GetUserDataRequest request;
  request.set_node(node);
  request.set_vm_id(Number(vm));
  const auto response = rpc::OperationsClient(client).Ask(request);
  if (!response.ok()) return response.status();
  return response->user_data();
}

int Serve(CLI::App& app, Flags& flags) {
  if (const absl::Status status = Resolve(app, flags); !status.ok()) return FailUsage(status);
  rpc::HoldTermination();
  // Every node retries during an outage, so pause for longer than an interactive client would.
  flags.client.retry_pause = absl::Milliseconds(200);
  flags.client.routing = rpc::Routing::kAnyReplica;
  flags.client.call_timeout = absl::Seconds(10);
  const auto client = rpc::PlacementClient::Create(flags.client);
  if (!client.ok()) return FailUsage(client.status());
  if (const absl::Status valid = flags.client.tls.Validate(); !valid.ok()) {
    if (flags.check_config) return FailUsage(valid);
    LOG(WARNING) << valid.message() << "; connecting anyway, so that this host is not fenced";
  }

  TemplateDirectory templates(
      {.path = std::filesystem::absolute(flags.libvirt.template_directory),
       .timeout = absl::Seconds(flags.program_timeout_s),
       .fetch_user_data = [&](VmId vm) { return FetchUserData(**client, flags.node, vm); }});
  if (flags.check_config) return CheckTemplates(templates);
  const std::string host_id = ReadHostId({.libvirt_uri = flags.libvirt.uri});
  LOG_IF(INFO, !host_id.empty()) << "this host's ID is " << host_id;
  LOG_IF(WARNING, host_id.empty()) << "/etc/machine-id is missing or invalid, so a second host "
                                      "with this node name cannot be refused";
  const std::vector<uint64_t> hardware_ids = ReadHardwareIds("/sys/class/net");
  LOG_IF(WARNING, hardware_ids.empty())
      << "no network card has a permanent address, so a clone of this host is recognized only if "
         "both agents run at once";
  StartEventLoop();
  LibvirtHypervisor hypervisor(flags.libvirt);
  const auto agent = EmbeddedAgent::Start(**client, hypervisor,
                                          {.node = flags.node,
                                           .migration_address = flags.libvirt.migration_uri,
                                           .templates = &templates,
                                           .stop_timeout = absl::Seconds(flags.stop_timeout_s),
                                           .stall_timeout = absl::Seconds(flags.stall_timeout_s),
                                           .host_id = host_id,
                                           .hardware_ids = hardware_ids});
  if (!agent.ok()) return FailUsage(agent.status());
  while (!rpc::AwaitTermination(absl::Hours(1))) {
  }
  // There is no state to save, and destructors would wait for libvirt calls that may never return.
  LOG(INFO) << "exiting; guests keep running";
  rpc::FlushLog();
  std::_Exit(0);
}

int Main(const rpc::Arguments& arguments) {
  CLI::App app("Runs the VMs that Blixard assigns to this host on libvirt", "blixard-agent");
  Flags flags;
  rpc::AddCommonFlags(app);
  AddClusterFlags(app, flags);
  AddHardwareFlags(app, flags);
  AddGuestFlags(app, flags);
  app.footer(
      "Example:\n"
      "  blixard-agent --node rack1-a --endpoints 10.0.0.1:7000,10.0.0.2:7000,10.0.0.3:7000\n\n"
      "The agent retries while libvirt or the cluster is down. Guests keep running when it exits.\n"
      "Exit codes: 0 stopped by SIGTERM or SIGINT; 2 usage error.");
  int exit_code = 0;
  app.callback([&] { exit_code = Serve(app, flags); });
  return rpc::Run(app, arguments, exit_code);
}

}  // namespace
}  // namespace blixard::agent

int main(int argc, char** argv) {
  setenv("GRPC_VERBOSITY", "NONE", 0);
  setenv("LIBVIRT_AUTOSTART", "0",
         0);  // a libvirtd spawned by the agent would end with its service
  blixard::rpc::InitProgramLog(argv[0]);
  return blixard::agent::Main({.count = argc, .values = argv});
}
