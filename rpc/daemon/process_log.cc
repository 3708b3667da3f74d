#include "rpc/daemon/process_log.h"

#include <glog/logging.h>
#include <google/protobuf/stubs/common.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <mutex>
#include <new>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/civil_time.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "rpc/log/line_queue.h"
#include "rpc/status/valid_text.h"

#if GOOGLE_PROTOBUF_VERSION < 4022000
#include <google/protobuf/stubs/logging.h>
#endif

namespace blixard::rpc {

// Null unless the program links mimalloc, whose operator new aborts without calling a new-handler.
extern "C" [[gnu::weak]] void mi_register_error(void (*handler)(int error, void*), void* argument);

namespace {

constexpr size_t kMaxQueuedLogBytes = size_t{1} << 20;
constexpr std::chrono::seconds kLogFlushTimeout{2};

std::atomic<bool> is_log_json{false};

bool AwaitStandardError(int timeout_ms) {
  pollfd output = {.fd = STDERR_FILENO, .events = POLLOUT, .revents = 0};
  return poll(&output, 1, timeout_ms) == 1;
}

bool WriteStandardError(absl::string_view text) {
  while (!text.empty()) {
    const ssize_t written = write(STDERR_FILENO, text.data(), text.size());
    if (written >= 0) {
      text.remove_prefix(static_cast<size_t>(written));
    } else if (errno == EAGAIN) {
      AwaitStandardError(-1);
    } else if (errno != EINTR) {
      return false;
    }
  }
  return true;
}

// Allocates nothing, which rules out glog.
void LogOutOfMemory() {
  static std::atomic<time_t> logged_at{0};
  const time_t now = time(nullptr);
  if (logged_at.exchange(now) == now || !AwaitStandardError(0)) return;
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

std::string JsonLine(absl::Time at, LogRecord record) {
  const std::string time = absl::FormatTime("%Y-%m-%dT%H:%M:%E6SZ", at, absl::UTCTimeZone());
  record.time = time;
  return ToJson(record) + "\n";
}

// Bypasses glog, because the queue is probably still full.
std::string DropNotice(uint64_t lines) {
  const std::string message = absl::StrCat(
      lines, " log line(s) were dropped, because standard error was blocked or failed");
  const std::string source = absl::StrCat("process_log.cc:", __LINE__);
  if (is_log_json)
    return JsonLine(absl::Now(), {.level = "warning", .source = source, .message = message});
  return absl::StrCat(absl::FormatTime("W%Y%m%d %H:%M:%E6S ", absl::Now(), absl::LocalTimeZone()),
                      gettid(), " ", source, "] ", message, "\n");
}

// glog calls a sink under its global lock, so a sink that blocks would block every thread that
// logs.
class QueuedSink : public google::LogSink {
 public:
  using google::LogSink::send;
  void send(google::LogSeverity severity, const char* /*path*/, const char* file, int line,
            const google::LogMessageTime& time, const char* message, size_t size) override {
    std::string text = is_log_json
                           ? JsonLine(TimeOf(time), {.level = NameOf(severity),
                                                     .source = absl::StrCat(file, ":", line),
                                                     .message = {message, size}})
                           : ToString(severity, file, line, time, message, size) + "\n";
    if (IsForked()) {
      WriteStandardError(text);
    } else if (severity != google::GLOG_FATAL) {
      queue_.Push(std::move(text));
    } else if (!Flush() || !queue_.Push(std::move(text)) || !Flush()) {
      std::abort();  // glog would hang while it prints the stack trace
    }
  }

  bool Flush() { return IsForked() || queue_.Flush(kLogFlushTimeout); }
  uint64_t dropped() const { return queue_.dropped() + failed_.load(); }

 private:
  bool IsForked() const { return getpid() != process_; }  // a child lacks the queue's thread

  void Write(LineQueue::Lines& lines) {
    for (; !lines.empty(); lines.pop_front()) {
      if (!WriteStandardError(lines.front())) ++failed_;
    }
    const uint64_t unreported = dropped() - reported_;
    if (unreported > 0 && WriteStandardError(DropNotice(unreported))) reported_ += unreported;
  }

  const pid_t process_ = getpid();
  std::atomic<uint64_t> failed_{0};
  uint64_t reported_ = 0;  // only used by the queue's thread
  LineQueue queue_{kMaxQueuedLogBytes, [this](LineQueue::Lines& lines) { Write(lines); }};
};

std::atomic<QueuedSink*> queued_sink{nullptr};  // never deleted: threads may log until the very end

void InstallQueuedSink() {
  queued_sink = new QueuedSink();
  google::AddLogSink(queued_sink);
  std::atexit(FlushLog);
}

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
  is_log_json = format == "json";
  // Until it is initialized, glog writes text to standard error regardless of its flags.
  if (!is_log_json && !google::IsGoogleLoggingInitialized()) return;
  static std::once_flag installed;
  std::call_once(installed, InstallQueuedSink);
  FLAGS_stderrthreshold = google::NUM_SEVERITIES;
  FLAGS_alsologtostderr = false;
  if (!FLAGS_logtostderr) return;  // the program has log files, and keeps them
  // glog would write into files what it does not write to standard error.
  for (int severity = 0; severity < google::NUM_SEVERITIES; ++severity) {
    google::SetLogDestination(static_cast<google::LogSeverity>(severity), "");
  }
  FLAGS_logtostderr = false;
}

void FlushLog() {
  if (QueuedSink* const sink = queued_sink.load()) sink->Flush();
}

uint64_t DroppedLogLines() {
  const QueuedSink* const sink = queued_sink.load();
  return sink == nullptr ? 0 : sink->dropped();
}

void InitProgramLog(const char* program) {
  FLAGS_logtostderr = true;
  google::InitGoogleLogging(program);
  SetLogFormat("text");
#if GOOGLE_PROTOBUF_VERSION < 4022000
  // Any client can make the parser log, with a string that is not UTF-8.
  google::protobuf::SetLogHandler([](google::protobuf::LogLevel level, const char* /*file*/,
                                     int /*line*/, const std::string& message) {
    LOG_IF(FATAL, level == google::protobuf::LOGLEVEL_FATAL) << "protobuf: " << message;
    LOG_EVERY_T(WARNING, 60) << "protobuf: " << message;
  });
#endif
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
