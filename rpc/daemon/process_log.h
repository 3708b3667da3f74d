// How the process writes its log, and how much of it.
#ifndef BLIXARD_RPC_DAEMON_PROCESS_LOG_H_
#define BLIXARD_RPC_DAEMON_PROCESS_LOG_H_

#include <cstdint>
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
// Also puts a bounded queue in front of standard error, so that logging never waits for its reader.
void SetLogFormat(const std::string& format);

// For main: logs text to standard error only, through the queue.
void InitProgramLog(const char* program);

// Waits up to two seconds for the queued lines. exit and fatal errors call it, but _Exit does not.
void FlushLog();
uint64_t DroppedLogLines();

// Makes a failed allocation write a line in the current format, at most once a second. The process
// usually aborts next.
void LogAllocationFailures();

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_DAEMON_PROCESS_LOG_H_
