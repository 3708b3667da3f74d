#include "rpc/daemon/process_log.h"

#include <glog/logging.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <cstddef>
#include <cstdio>
#include <ctime>
#include <new>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/civil_time.h"
#include "absl/time/time.h"
#include "rpc/status/valid_text.h"

namespace blixard::rpc {

// Null unless the program links mimalloc, whose operator new aborts without calling a new-handler.
extern "C" [[gnu::weak]] void mi_register_error(void (*handler)(int error, void*), void* argument);

namespace {

std::atomic<bool> is_log_json{false};

// Allocates nothing, which rules out glog.
void LogOutOfMemory() {
  static std::atomic<time_t> logged_at{0};
  const time_t now = time(nullptr);
  if (logged_at.exchange(now) == now) return;
  const absl::CivilSecond at = absl::CivilSecond(1970) + now;
  std::array<char, 256> line;
  const int size = std::snprintf(
      line.data(), line.size(), "%s%04d-%02d-%02dT%02d:%02d:%02d.000000Z%s%s%s\n",
      is_log_json ? R"({"time":")" : "E ", static_cast<int>(at.year()), at.month(), at.day(),
      at.hour(), at.minute(), at.second(),
      is_log_json ? R"(","level":"error","source":"process_log.cc","message":")" : " ",
      "out of memory: an allocation failed; raise the memory limit of the replica",
      is_log_json ? R"("})" : "");
  (void)!write(STDERR_FILENO, line.data(), static_cast<size_t>(size));
}

// RFC 8259, 7: what a string may not hold as it is.
void AppendString(absl::string_view text, std::string* json) {
  json->push_back('"');
  for (const char c : text) {
    if (c == '"' || c == '\\') {
      json->append({'\\', c});
    } else if (static_cast<unsigned char>(c) < 0x20) {
      absl::StrAppend(json, "\\u", absl::Hex(static_cast<unsigned char>(c), absl::kZeroPad4));
    } else {
      json->push_back(c);
    }
  }
  json->push_back('"');
}

absl::string_view NameOf(google::LogSeverity severity) {
  if (severity == google::GLOG_FATAL) return "fatal";
  return kLogLevels[static_cast<size_t>(severity)];
}

// glog 0.7 deprecates timestamp() in favour of when(), which 0.6 lacks.
absl::Time TimeOf(const auto& time) {
  if constexpr (requires { time.when(); }) {
    return absl::FromChrono(time.when());
  } else {
    return absl::FromTimeT(time.timestamp()) + absl::Microseconds(time.usec());
  }
}

class JsonLines : public google::LogSink {
 public:
  using google::LogSink::send;
  // The log's lock is held: one line at a time.
  void send(google::LogSeverity severity, const char* /*path*/, const char* file, int line,
            const google::LogMessageTime& time, const char* message, size_t size) override {
    const absl::Time at = TimeOf(time);
    const std::string text = absl::StrCat(
        ToJson({.time = absl::FormatTime("%Y-%m-%dT%H:%M:%E6SZ", at, absl::UTCTimeZone()),
                .level = NameOf(severity),
                .source = absl::StrCat(file, ":", line),
                .message = {message, size}}),
        "\n");
    // A reader that ended takes nothing; there is nobody else to tell.
    (void)!write(STDERR_FILENO, text.data(), text.size());
  }
};

}  // namespace

std::string ToJson(const LogRecord& record) {
  std::string json = "{\"time\":";
  AppendString(record.time, &json);
  json += ",\"level\":";
  AppendString(record.level, &json);
  json += ",\"source\":";
  AppendString(record.source, &json);
  json += ",\"message\":";
  AppendString(ValidText(record.message), &json);
  return json + "}";
}

void SetLogLevel(const std::string& level) {
  const auto found = std::find(kLogLevels.begin(), kLogLevels.end(), level);
  CHECK(found != kLogLevels.end()) << level;
  FLAGS_minloglevel = static_cast<int>(found - kLogLevels.begin());
}

void SetLogFormat(const std::string& format) {
  CHECK(std::find(kLogFormats.begin(), kLogFormats.end(), format) != kLogFormats.end()) << format;
  static auto* const lines = new JsonLines();  // other threads may log until the very end
  google::RemoveLogSink(lines);
  const bool is_json = format == "json";
  is_log_json = is_json;
  FLAGS_stderrthreshold = is_json ? google::NUM_SEVERITIES : int{google::GLOG_INFO};
  if (!is_json) return;
  google::AddLogSink(lines);
  if (!FLAGS_logtostderr) return;  // the program has log files, and keeps them
  // glog would write into files what it does not write to standard error.
  for (int severity = 0; severity < google::NUM_SEVERITIES; ++severity) {
    google::SetLogDestination(static_cast<google::LogSeverity>(severity), "");
  }
  FLAGS_logtostderr = false;
}

void LogAllocationFailures() {
  std::set_new_handler([] {
    LogOutOfMemory();
    std::set_new_handler(nullptr);  // so that the next attempt fails as usual
  });
  if (mi_register_error == nullptr) return;
  mi_register_error(
      [](int error, void*) {
        if (error == ENOMEM) LogOutOfMemory();
      },
      nullptr);
}

}  // namespace blixard::rpc
