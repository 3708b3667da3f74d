#include "rpc/cli/command_line.h"

#include <openssl/crypto.h>

#include <cerrno>
#include <cstdio>
#include <iostream>
#include <string>

#include "absl/synchronization/mutex.h"
#include "rpc/cli/help_format.h"
#include "rpc/cli/usage_error.h"

namespace blixard::rpc {
namespace {

constexpr char kVersion[] = "0.8.0";
constexpr int kOutputLost = 1;
constexpr int kWrongUsage = 2;

// CLI11's own help of everything ends at the first level of sub-commands.
std::string HelpOfAll(const CLI::App& app, const std::string& parents) {
  std::string text = app.help(parents);
  const std::string path = parents.empty() ? app.get_name() : parents + " " + app.get_name();
  for (const CLI::App* const command : SubcommandsOf(app)) {
    text += "\n" + HelpOfAll(*command, path);
  }
  return text;
}

int Parse(CLI::App& app, const Arguments& arguments, const int& command_exit_code) {
  try {
    app.parse(arguments.count, arguments.values);
  } catch (const CLI::CallForAllHelp&) {
    const ChosenCommand chosen = FindChosen(app);
    std::cout << HelpOfAll(*chosen.command, chosen.parents);
    return 0;
  } catch (const CLI::RuntimeError& error) {  // already reported
    return error.get_exit_code();
  } catch (const CLI::ParseError& error) {  // "wrong usage", and "help was asked for"
    return app.exit(error) == 0 ? 0 : kWrongUsage;
  }
  return command_exit_code;
}

}  // namespace

void AddCommonFlags(CLI::App& app) {
  SetHelpFormat(app);
  app.set_help_all_flag("--help-all", "Print the help of all subcommands and exit");
  app.set_version_flag("--version", app.get_name() + " " + kVersion, "Print the version and exit");
  app.failure_message(DescribeUsageError);
}

int Run(CLI::App& app, const Arguments& arguments, const int& command_exit_code) {
  // gRPC's threads may still be inside OpenSSL when the process exits.
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);
  // Debian builds Abseil without NDEBUG, so each of gRPC's locks would update a global lock graph.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  const int exit_code = Parse(app, arguments, command_exit_code);
  const absl::Status written = FlushOutput();
  if (written.ok()) return exit_code;
  std::cerr << app.get_name() << ": " << written.message() << "\n";
  return exit_code == 0 ? kOutputLost : exit_code;
}

absl::Status FlushOutput() {
  errno = 0;
  std::cout.flush();
  const bool flushed = std::fflush(stdout) == 0;
  if (flushed && std::ferror(stdout) == 0 && std::cout.good()) return absl::OkStatus();
  if (errno == 0) {  // an earlier write failed: one more tells why
    std::fputc('\n', stdout);
    std::fflush(stdout);
  }
  return absl::ErrnoToStatus(errno == 0 ? EIO : errno, "write standard output");
}

}  // namespace blixard::rpc
