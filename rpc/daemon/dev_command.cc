// blixardd dev.
#include <glog/logging.h>
#include <google/protobuf/util/json_util.h>
#include <stdlib.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <memory>
#include <string>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "rpc/cli/command_line.h"
#include "rpc/daemon/commands.h"
#include "rpc/daemon/dev_cluster.h"
#include "rpc/daemon/process_log.h"
#include "rpc/daemon/termination.h"
#include "rpc/proto/output.pb.h"
#include "rpc/status/valid_text.h"

namespace blixard::rpc {
namespace {

struct DevFlags {
  size_t replicas = 3;
  std::string data_directory;
  bool processes = false;
  bool has_http = false;
  std::string output = "text";
  std::string log_level{};
};

// Empty: there is no folder for it.
std::string MakeTemporaryDirectory() {
  std::error_code missing;
  std::string path = std::filesystem::temp_directory_path(missing) / "blixard-dev-XXXXXX";
  return missing || ::mkdtemp(path.data()) == nullptr ? "" : path;
}

// The file "ports" keeps the addresses across restarts, so that a context can hold them.
std::vector<std::array<uint16_t, 2>> LoadPorts(const std::string& directory) {
  std::vector<std::array<uint16_t, 2>> ports;
  std::ifstream file(directory + "/ports");
  for (std::array<uint16_t, 2> pair{}; file >> pair[0] >> pair[1];) ports.push_back(pair);
  return ports;
}

void SavePorts(const std::string& directory, const DevCluster& cluster) {
  const auto port_of = [](const std::string& address) {
    return address.empty() ? "0" : address.substr(address.rfind(':') + 1);
  };
  std::ofstream file(directory + "/ports");
  for (const DevCluster::Member& member : cluster.members())
    file << port_of(member.address) << ' ' << port_of(member.http) << '\n';
}

void Print(const DevCluster& cluster, const DevFlags& flags) {
  v1::DevCluster shown;
  for (const DevCluster::Member& member : cluster.members()) {
    v1::DevCluster::Replica& replica = *shown.add_replicas();
    replica.set_replica_id(static_cast<uint32_t>(member.id));
    replica.set_address(member.address);
    replica.set_http_address(member.http);
    replica.set_data_directory(ValidText(member.data_directory));
    replica.set_pid(static_cast<uint32_t>(member.pid));
  }
  if (const std::string& http = shown.replicas(0).http_address(); !http.empty()) {
    shown.set_dashboard_url("http://" + http + "/");
  }
  if (flags.output == "json") {
    google::protobuf::util::JsonPrintOptions options;
    options.preserve_proto_field_names = true;
    std::string json;
    const auto printed = google::protobuf::util::MessageToJsonString(shown, &json, options);
    CHECK(printed.ok()) << printed.ToString();
    std::cout << json << '\n' << std::flush;
    return;
  }
  std::string endpoints;
  std::string metrics;
  for (const v1::DevCluster::Replica& replica : shown.replicas()) {
    std::cout << "replica " << replica.replica_id() << "  " << replica.address() << "  pid "
              << replica.pid() << "  " << replica.data_directory() << "\n";
    endpoints += (endpoints.empty() ? "" : ",") + replica.address();
    if (flags.has_http) {
      metrics += "metrics: http://" + replica.http_address() + "/metrics\n";
    }
  }
  std::cout << "to connect with blixardctl, run:\n"
               "  export BLIXARD_ENDPOINTS="
            << endpoints << "\n"
            << "dashboard: " << shown.dashboard_url() << "\n"
            << metrics << "stop with Ctrl-C\n"
            << std::flush;
}

int Dev(DevFlags flags) {
  const bool temporary = flags.data_directory.empty();
  if (temporary) flags.data_directory = MakeTemporaryDirectory();
  if (flags.data_directory.empty()) {
    std::cerr << "blixardd dev: cannot create a temporary directory; set TMPDIR to a writable "
                 "directory or use --data-dir\n";
    return 2;
  }
  const absl::Cleanup remove_temporary = [&flags, temporary] {
    std::error_code ignored;
    if (temporary) std::filesystem::remove_all(flags.data_directory, ignored);
  };
  HoldTermination();
  std::atomic<bool> failed{false};
  // Scripts take every address in the JSON for a gRPC endpoint, so there HTTP stays opt-in.
  DevClusterOptions options{.replicas = flags.replicas,
                            .data_directory = flags.data_directory,
                            .has_http = flags.has_http || flags.output == "text",
                            .ports = LoadPorts(flags.data_directory)};
  // On a terminal, the log would bury the line to paste.
  if (flags.log_level.empty() && ::isatty(STDERR_FILENO) == 1) flags.log_level = "error";
  if (!flags.log_level.empty()) SetLogLevel(flags.log_level);
  if (flags.processes) options.program = std::filesystem::read_symlink("/proc/self/exe");
  absl::StatusOr<std::unique_ptr<DevCluster>> cluster =
      DevCluster::Start(options, [&failed](const absl::Status& failure) {
        LOG(ERROR) << "a replica stopped: " << failure;
        failed.store(true);
        RequestTermination();
      });
  if (!cluster.ok()) {
    std::cerr << "blixardd dev: " << cluster.status().message() << "\n";
    return absl::IsInvalidArgument(cluster.status()) ? 2 : 1;
  }
  SavePorts(flags.data_directory, **cluster);
  Print(**cluster, flags);
  if (!FlushOutput().ok()) RequestTermination();  // nobody would know where it is
  while (!AwaitTermination(absl::Hours(1))) {
  }
  (*cluster)->Stop();
  return failed.load() ? 1 : 0;
}

}  // namespace

void AddDevCommand(CLI::App& app, int* exit_code) {
  auto flags = std::make_shared<DevFlags>();
  CLI::App* const dev =
      app.add_subcommand("dev", "Run a local development cluster on free loopback ports");
  dev->add_option("--replicas", flags->replicas, "Number of replicas")
      ->capture_default_str()
      ->check(CLI::Range(1, 9));
  dev->add_option("--data-dir", flags->data_directory,
                  "Data directory of the cluster, which also keeps its ports. Default: a temporary "
                  "directory that is removed on exit");
  dev->add_flag("--processes", flags->processes,
                "Run each replica as a separate blixardd serve process");
  dev->add_flag("--http", flags->has_http,
                "Also print each replica's metrics address. With --output json, the dashboard, "
                "probes and metrics are served only with this flag");
  dev->add_option("--output", flags->output, "Output format of the replica addresses")
      ->capture_default_str()
      ->check(CLI::IsMember({"text", "json"}));
  dev->add_option("--log-level", flags->log_level,
                  "Least severe level to log. Default: error on a terminal, otherwise info")
      ->check(CLI::IsMember(kLogLevels));
  dev->footer(
      "Example:\n"
      "  blixardd dev --replicas 5 --http\n\n"
      "Exit codes: 0 stopped by SIGTERM or SIGINT; 1 startup, disk or state failure; 2 usage "
      "error.");
  dev->callback([flags, exit_code] { *exit_code = Dev(*flags); });
}

}  // namespace blixard::rpc
