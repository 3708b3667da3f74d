// blixardd serve.
#include <glog/logging.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <iostream>
#include <memory>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "rpc/daemon/commands.h"
#include "rpc/daemon/config_file.h"
#include "rpc/daemon/embedded_service.h"
#include "rpc/daemon/pool_trimmer.h"
#include "rpc/daemon/process_log.h"
#include "rpc/daemon/serve_flags.h"
#include "rpc/daemon/service_manager.h"
#include "rpc/daemon/termination.h"
#include "rpc/monitoring/repeating_thread.h"
#include "rpc/net/server_credentials.h"

namespace blixard::rpc {
namespace {

struct Settings {
  ServeFlags flags;
  std::string text;  // all of them, a line each, as a config file
};

// Takes the flags that `given` has parsed, and the rest from `config_file` unless that is empty.
absl::StatusOr<Settings> ReadSettings(const CLI::App& given, const std::string& config_file) {
  Settings settings;
  CLI::App command;
  settings.flags.AddTo(command);
  for (const CLI::Option* const flag : given.get_options()) {
    if (flag->count() == 0 || !flag->get_configurable()) continue;
    CLI::Option* const option = command.get_option(flag->get_name());
    option->add_result(flag->results());
    option->run_callback();
  }
  if (!config_file.empty()) {
    if (absl::Status read = ReadConfigFile(config_file, command); !read.ok()) return read;
  }
  settings.text = command.config_to_str(/*default_also=*/true);
  return settings;
}

int Usage(const absl::Status& wrong) {
  std::cerr << "blixardd serve: " << wrong.message() << "; see blixardd serve --help\n";
  return 2;
}

// Applies the reloaded settings, and logs each change since `at_start` that needs a restart. If any
// setting is invalid, nothing changes.
void ReloadSettings(const absl::StatusOr<Settings>& settings, const Settings& at_start,
                    EmbeddedService& service) {
  constexpr std::array<absl::string_view, 4> kReloadable = {
      "log-level", "log-format", "client-calls", "client-calls-per-second"};
  const absl::Status valid = settings.ok() ? settings->flags.Parse().status() : settings.status();
  if (!valid.ok()) {
    LOG(ERROR) << "reload failed, keeping the current settings: " << valid.message();
    return;
  }
  const absl::Status applied = service.Reconfigure(settings->flags.service);
  for (const absl::string_view name : kReloadable) {
    LOG_IF(INFO, applied.ok()) << "reload: " << name << ": done";
    LOG_IF(ERROR, !applied.ok()) << "reload: " << name << ": " << applied.message();
  }
  const std::set<absl::string_view> before = absl::StrSplit(at_start.text, '\n');
  for (const absl::string_view line : absl::StrSplit(settings->text, '\n')) {
    const bool is_reloaded = std::ranges::contains(kReloadable, line.substr(0, line.find('=')));
    LOG_IF(WARNING, !is_reloaded && !before.contains(line))
        << "reload: " << line << " takes effect after a restart";
  }
}

// Apart from the settings, because one invalid file makes all settings invalid.
void ReloadCertificates(const ServerTls& tls) {
  const FileErrors errors = ReloadCredentials(tls, FileWatch::Reload::kNow);
  LOG_IF(INFO, errors.empty()) << "reload: certificates: done";
  for (const auto& [path, error] : errors) {
    LOG(ERROR) << "reload: certificates: " << path << " is not in force: " << error;
  }
}

int Serve(const CLI::App& given, const std::string& config_file) {
  absl::StatusOr<Settings> settings = ReadSettings(given, config_file);
  if (!settings.ok()) return Usage(settings.status());
  const absl::StatusOr<EmbeddedServiceOptions> options = settings->flags.Parse();
  if (!options.ok()) return Usage(options.status());
  LogAllocationFailures();
  HoldTermination();
  HoldReload();
  std::atomic<bool> failed{false};
  absl::StatusOr<std::unique_ptr<EmbeddedService>> server =
      EmbeddedService::Start(*options, [&failed](const absl::Status& failure) {
        LOG(ERROR) << "fatal error, stopping the replica: " << failure;
        failed.store(true);
        RequestTermination();
      });
  if (!server.ok()) {
    FlushLog();
    std::cerr << "blixardd serve: " << server.status().message() << "\n";
    return 1;
  }
  LOG(INFO) << "replica " << options->id << " is listening on " << options->listen;
  TellServiceManager("READY=1");
  PoolTrimmer trimmer;
  const RepeatingThread trimming(PoolTrimmer::kInterval, [&trimmer] { trimmer.Tick(); });
  const absl::Duration interval = std::min(WatchdogInterval(), absl::Hours(1));
  for (Wakeup why = AwaitReloadOrTermination(interval); why != Wakeup::kEnd;
       why = AwaitReloadOrTermination(interval)) {
    if (why == Wakeup::kReload) {
      ReloadSettings(ReadSettings(given, config_file), *settings, **server);
      ReloadCertificates(options->tls);
    }
    if ((*server)->IsLive()) TellServiceManager("WATCHDOG=1");
  }
  TellServiceManager("STOPPING=1");
  server->reset();
  return failed.load() ? 1 : 0;
}

}  // namespace

void AddServeCommand(CLI::App& app, int* exit_code) {
  auto flags = std::make_shared<ServeFlags>();
  auto config = std::make_shared<std::string>();
  CLI::App* const serve = app.add_subcommand("serve", "Run one replica of a cluster");
  serve
      ->add_option("--config", *config,
                   "Config file with NAME = VALUE lines, e.g. id = 1. Flags take precedence. "
                   "Validate it with blixardd check-config")
      ->configurable(false);  // a file does not name another
  flags->AddTo(*serve);
  serve->footer(
      "Example (bootstrap one of three replicas):\n"
      "  blixardd serve --id 1 --data-dir /var/lib/blixard/1 \\\n"
      "    --peer 1=127.0.0.1:7001 --peer 2=127.0.0.1:7002 --peer 3=127.0.0.1:7003\n\n"
      "Example (join an existing cluster):\n"
      "  blixardd serve --join --id 4 --data-dir /var/lib/blixard/4 --peer 4=127.0.0.1:7004 \\\n"
      "    --peer 1=127.0.0.1:7001 --peer 2=127.0.0.1:7002 --peer 3=127.0.0.1:7003\n"
      "  blixardctl cluster add 4 127.0.0.1:7004\n\n"
      "Exit codes: 0 stopped by SIGTERM or SIGINT; 1 startup, disk or state failure; 2 usage "
      "error.");
  serve->callback([serve, flags, config, exit_code] { *exit_code = Serve(*serve, *config); });
}

}  // namespace blixard::rpc
