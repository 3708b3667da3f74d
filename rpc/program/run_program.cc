#include "rpc/program/run_program.h"

#include <fcntl.h>
#include <glog/logging.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstddef>
#include <filesystem>
#include <fstream>
#include <optional>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "absl/time/clock.h"
#include "rpc/program/reaper.h"
#include "rpc/status/valid_text.h"

namespace blixard::rpc {
namespace {

constexpr size_t kMaxOutputBytes = 512;
constexpr absl::Duration kExitPollInterval = absl::Milliseconds(10);

// Without the variables that systemd addresses to this process: with them, the program
// could report readiness or feed the watchdog in its name.
std::vector<char*> ChildEnvironment(std::vector<std::string>& added) {
  constexpr std::array<absl::string_view, 4> kPrivate = {"NOTIFY_SOCKET=", "WATCHDOG_", "LISTEN_",
                                                         "JOURNAL_STREAM="};
  std::vector<char*> variables;
  for (char** variable = environ; *variable != nullptr; ++variable) {
    const auto matches = [&](absl::string_view start) {
      return absl::StartsWith(*variable, start);
    };
    const auto replaces = [&](absl::string_view other) {
      return matches(other.substr(0, other.find('=') + 1));
    };
    if (std::ranges::none_of(kPrivate, matches) && std::ranges::none_of(added, replaces))
      variables.push_back(*variable);
  }
  for (std::string& variable : added) variables.push_back(variable.data());
  variables.push_back(nullptr);
  return variables;
}

// -1 stands for /dev/null.
struct ChildStreams {
  int input = -1;
  int output = -1;
};

// Starts a process in a new process group. Unlike fork, posix_spawn does not copy the parent's
// page tables, which would pause it. Without a `reaper`, it is a child of this process.
absl::StatusOr<pid_t> Spawn(std::vector<std::string> words, std::vector<std::string> environment,
                            ChildStreams streams, Reaper* reaper = nullptr) {
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  for (const int stream : {STDOUT_FILENO, STDERR_FILENO, STDIN_FILENO}) {
    const int source = stream == STDIN_FILENO ? streams.input : streams.output;
    if (source >= 0) {
      posix_spawn_file_actions_adddup2(&files, source, stream);
    } else {
      posix_spawn_file_actions_addopen(&files, stream, "/dev/null", O_RDWR, 0);
    }
  }
  posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t signals;
  sigemptyset(&signals);
  posix_spawnattr_setsigmask(&attributes, &signals);
  sigfillset(&signals);
  posix_spawnattr_setsigdefault(&attributes, &signals);
  posix_spawnattr_setflags(&attributes,
                           POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
  std::vector<char*> arguments(words.size() + 1, nullptr);
  std::ranges::transform(words, arguments.begin(), [](std::string& word) { return word.data(); });
  const std::vector<char*> variables = ChildEnvironment(environment);
  const auto spawn = [&] {
    pid_t child = 0;
    const int error =
        posix_spawn(&child, arguments[0], &files, &attributes, arguments.data(), variables.data());
    return error == 0 ? child : -error;
  };
  const pid_t pid = reaper != nullptr ? reaper->Start(spawn) : spawn();
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&files);
  if (pid < 0) return absl::ErrnoToStatus(-pid, absl::StrCat("failed: cannot run ", words[0]));
  return pid;
}

// Kills a process group if this process dies first. A shell waits for the end of a pipe that only
// this process can write to. PR_SET_PDEATHSIG would need fork, and would miss the grandchildren.
class OrphanGuard {
 public:
  explicit OrphanGuard(pid_t group) {
    std::array<int, 2> pipe = {};
    if (pipe2(pipe.data(), O_CLOEXEC) != 0) {
      shell_ = absl::ErrnoToStatus(errno, "cannot create a pipe");
      return;
    }
    lifeline_ = pipe[1];
    shell_ = Spawn({"/bin/sh", "-c", absl::StrCat("read line; kill -s KILL -- -", group)}, {},
                   {.input = pipe[0]});
    close(pipe[0]);
  }
  OrphanGuard(const OrphanGuard&) = delete;
  OrphanGuard& operator=(const OrphanGuard&) = delete;

  ~OrphanGuard() {
    if (shell_.ok()) {
      kill(*shell_, SIGKILL);
      while (waitpid(*shell_, nullptr, 0) < 0 && errno == EINTR) {
      }
    }
    if (lifeline_ >= 0) close(lifeline_);
  }

  const absl::Status& status() const { return shell_.status(); }

 private:
  absl::StatusOr<pid_t> shell_;
  int lifeline_ = -1;
};

bool IsExecutableFile(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::is_regular_file(path, ignored) && access(path.c_str(), X_OK) == 0;
}

// Returns why execve would reject the file's format, or nothing. A binary may be unreadable.
std::string FindFormatError(const std::string& program) {
  std::ifstream file(program, std::ios::binary);
  if (!file.is_open()) return "";
  std::array<char, 256> bytes;  // as much as Linux reads
  file.read(bytes.data(), bytes.size());
  absl::string_view start(bytes.data(), static_cast<size_t>(file.gcount()));
  if (absl::StartsWith(start, "\177ELF")) return "";
  if (!absl::ConsumePrefix(&start, "#!")) {
    return "is neither a binary nor a script whose first line starts with #!";
  }
  start.remove_prefix(std::min(start.find_first_not_of(" \t"), start.size()));
  const std::string interpreter(start.substr(0, start.find_first_of(" \t\n")));
  if (IsExecutableFile(interpreter)) return "";
  return absl::StrCat("needs the interpreter \"", absl::CHexEscape(interpreter),
                      "\", which is not an executable file");
}

void ReadOutput(int pipe, std::string& output) {
  std::array<char, 65'536> buffer;
  const ssize_t size = read(pipe, buffer.data(), buffer.size());
  if (size <= 0) return;
  output.append(buffer.data(), static_cast<size_t>(size));
  // The cause of a failure usually comes last. HideInput judges the two cut lines separately.
  constexpr absl::string_view kGap = "\n...\n";
  if (output.size() <= kMaxOutputBytes) return;
  output.replace(kMaxOutputBytes / 2, output.size() - kMaxOutputBytes + kGap.size(), kGap.data(),
                 kGap.size());
}

// Unlike a pipe, a file in memory takes any amount without a reader.
absl::StatusOr<int> OpenInput(absl::string_view input) {
  const int file = memfd_create("input", MFD_CLOEXEC);
  if (file >= 0 &&
      pwrite(file, input.data(), input.size(), 0) == static_cast<ssize_t>(input.size()))
    return file;
  absl::Status error = absl::ErrnoToStatus(errno, "cannot pass the input");
  if (file >= 0) close(file);
  return error;
}

std::vector<absl::string_view> WordsOf(absl::string_view text) {
  std::vector<absl::string_view> words;
  for (size_t start = 0, end = 0; start < text.size(); start = end + 1) {
    for (end = start; end < text.size() && absl::ascii_isalnum(text[end]);) ++end;
    words.push_back(text.substr(start, end - start));
  }
  return words;
}

// A program may quote its input when it fails, or trace its commands. This hides each line of the
// output that shares a run of characters with the input. If the program has read the input, it may
// also have extracted or encoded values, so a shared word or a very long one is enough.
std::string HideInput(absl::string_view output, absl::string_view input, bool was_read) {
  constexpr size_t kRunBytes = 12;
  constexpr size_t kSharedWordBytes = 4;
  constexpr size_t kEncodedWordBytes = 16;
  if (input.empty()) return std::string(output);
  const auto may_be_derived = [&](absl::string_view word) {
    return word.size() >= kEncodedWordBytes ||
           (word.size() >= kSharedWordBytes && absl::StrContains(input, word));
  };
  const auto quotes = [&](absl::string_view line) {
    const size_t run = std::min(kRunBytes, line.size());
    for (size_t start = 0; start + run <= line.size(); ++start) {
      if (absl::StrContains(input, line.substr(start, run))) return true;
    }
    return was_read && std::ranges::any_of(WordsOf(line), may_be_derived);
  };
  std::string shown;
  for (const absl::string_view line : absl::StrSplit(output, '\n', absl::SkipEmpty()))
    absl::StrAppend(&shown, shown.empty() ? "" : "\n", quotes(line) ? "[hidden]" : line);
  return shown;
}

absl::Status Await(pid_t pid, Reaper& reaper, ChildStreams streams, const Program& program,
                   absl::FunctionRef<bool()> is_cancelled) {
  const OrphanGuard guard(pid);
  LOG_IF(WARNING, !guard.status().ok())
      << program.words[0] << " would outlive a crash of this process: " << guard.status().message();
  const auto start = std::chrono::steady_clock::now();
  std::string output;
  std::string failure;
  while (failure.empty() && !reaper.has_exited()) {
    ReadOutput(streams.output, output);
    absl::SleepFor(kExitPollInterval);
    if (is_cancelled()) failure = "was cancelled";
    if (absl::FromChrono(std::chrono::steady_clock::now() - start) > program.timeout) {
      failure = absl::StrCat("timed out after ", absl::FormatDuration(program.timeout));
    }
  }
  kill(-pid, SIGKILL);
  const std::optional<int> status = reaper.Reap();
  if (!status.has_value()) return absl::UnknownError("failed: cannot get its exit code");
  if (failure.empty() && status == 0) return absl::OkStatus();
  if (failure.empty()) {
    failure = WIFEXITED(*status) ? absl::StrCat("exited with code ", WEXITSTATUS(*status))
                                 : absl::StrCat("was killed by signal ", WTERMSIG(*status));
  }
  ReadOutput(streams.output, output);
  output = HideInput(absl::StripTrailingAsciiWhitespace(output), program.input,
                     lseek(streams.input, 0, SEEK_CUR) != 0);
  return absl::AbortedError(absl::StrCat(failure, output.empty() ? "" : ": ", EscapeText(output)));
}

}  // namespace

std::string FindProgramError(const std::string& path) {
  return IsExecutableFile(path) ? FindFormatError(path) : "is not an executable file";
}

absl::Status RunProgram(const Program& program, absl::FunctionRef<bool()> is_cancelled) {
  const absl::StatusOr<int> input = OpenInput(program.input);
  if (!input.ok()) return input.status();
  const absl::Cleanup close_input = [&] { close(*input); };
  std::array<int, 2> pipe = {};
  if (pipe2(pipe.data(), O_CLOEXEC) != 0) return absl::ErrnoToStatus(errno, "cannot create a pipe");
  fcntl(pipe[0], F_SETFL, O_NONBLOCK);
  Reaper reaper;
  const absl::StatusOr<pid_t> pid =
      Spawn(program.words, program.environment, {.input = *input, .output = pipe[1]}, &reaper);
  close(pipe[1]);
  absl::Status status =
      pid.ok() ? Await(*pid, reaper, {.input = *input, .output = pipe[0]}, program, is_cancelled)
               : pid.status();
  close(pipe[0]);
  return status;
}

}  // namespace blixard::rpc
