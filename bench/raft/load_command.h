// What the measuring program tells a replica's process on its standard input, a command a line:
//
//   run OUTSTANDING MILLISECONDS [PAYLOAD_BYTES [BATCH [PER_SECOND]]]
//
// The answer is one line on standard output: figures (load_figures.h), or kNotLeading.
#ifndef BLIXARD_BENCH_RAFT_LOAD_COMMAND_H_
#define BLIXARD_BENCH_RAFT_LOAD_COMMAND_H_

#include <cinttypes>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <optional>
#include <string>

namespace blixard::bench {

inline constexpr size_t kLoadPayloadBytes = 256;
inline constexpr char kNotLeading[] = "not leading";

// Keep `outstanding` proposals open for this long.
struct LoadCommand {
  size_t outstanding = 0;
  uint64_t milliseconds = 0;
  size_t payload_bytes = kLoadPayloadBytes;
  // C-raft only: proposals per entry, a divisor of `outstanding`. Our replicas choose their own.
  size_t batch = 1;
  // Ours only. Unless it is 0, proposals arrive at random at this mean rate, whatever is open.
  uint64_t per_second = 0;
};

inline std::string ToLine(const LoadCommand& command) {
  return "run " + std::to_string(command.outstanding) + " " + std::to_string(command.milliseconds) +
         " " + std::to_string(command.payload_bytes) + " " + std::to_string(command.batch) + " " +
         std::to_string(command.per_second) + "\n";
}

// Nothing when the line is no command.
inline std::optional<LoadCommand> ParseLoadCommand(const std::string& line) {
  LoadCommand command;
  const int fields = std::sscanf(line.c_str(), "run %zu %" SCNu64 " %zu %zu %" SCNu64,
                                 &command.outstanding, &command.milliseconds,
                                 &command.payload_bytes, &command.batch, &command.per_second);
  if (fields < 2 || command.batch == 0 || command.outstanding % command.batch != 0 ||
      command.payload_bytes < sizeof(uint64_t)) {
    return std::nullopt;
  }
  return command;
}

}  // namespace blixard::bench

#endif  // BLIXARD_BENCH_RAFT_LOAD_COMMAND_H_
