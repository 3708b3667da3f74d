// How the process writes its log, and how much of it.
#ifndef BLIXARD_RPC_DAEMON_PROCESS_LOG_H_
#define BLIXARD_RPC_DAEMON_PROCESS_LOG_H_

#include <string>
#include <vector>

#include "absl/strings/string_view.h"

namespace blixard::rpc {

// Names of settings, and what they may be.
inline const std::vector<std::string> kLogLevels = {"info", "warning", "error"};
inline const std::vector<std::string> kLogFormats = {"text", "json"};

struct LogRecord {
  absl::string_view time = {};
  absl::string_view level = {};
  absl::string_view source = {};
  absl::string_view message = {};  // any bytes; those that are not UTF-8 appear as \xNN
};
// One line without its end.
std::string ToJson(const LogRecord& record);

// From now on, for all threads; each one of those named above (CHECKed). Of a crash the stack comes
// as text whatever the format.
void SetLogLevel(const std::string& level);
void SetLogFormat(const std::string& format);

// Makes a failed allocation write a line in the current format, at most once a second. The process
// usually aborts next.
void LogAllocationFailures();

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_DAEMON_PROCESS_LOG_H_
