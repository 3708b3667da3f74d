// blixardd check-config.
#include <iostream>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "rpc/daemon/commands.h"
#include "rpc/daemon/config_file.h"
#include "rpc/daemon/serve_flags.h"

namespace blixard::rpc {
namespace {

// Prints every setting with its value, in the format of the file.
absl::Status Check(const std::string& path) {
  CLI::App settings;
  ServeFlags flags;
  flags.AddTo(settings);
  if (absl::Status read = ReadConfigFile(path, settings); !read.ok()) return read;
  const absl::StatusOr<EmbeddedServiceOptions> options = flags.Parse();
  if (!options.ok()) {
    return absl::InvalidArgumentError(path + ": " + std::string(options.status().message()));
  }
  std::cout << settings.config_to_str(/*default_also=*/true);
  return absl::OkStatus();
}

}  // namespace

void AddCheckConfigCommand(CLI::App& app, int* exit_code) {
  auto path = std::make_shared<std::string>();
  CLI::App* const check =
      app.add_subcommand("check-config", "Validate a config file and print the effective settings");
  check->add_option("FILE", *path, "Config file with NAME = VALUE lines, e.g. id = 1")->required();
  check->footer(
      "Setting names are the flags of blixardd serve. The output is itself a valid config file.\n\n"
      "Example:\n"
      "  blixardd check-config /etc/blixard/blixardd.conf\n\n"
      "Exit codes: 0 valid; 2 invalid.");
  check->callback([path, exit_code] {
    const absl::Status checked = Check(*path);
    if (checked.ok()) return;
    std::cerr << "blixardd check-config: " << checked.message() << "\n";
    *exit_code = 2;
  });
}

}  // namespace blixard::rpc
