// What the measuring program tells a replica's process on its standard input, a command a line:
//
//   run OUTSTANDING MILLISECONDS [PAYLOAD_BYTES [ENTRIES [PER_SECOND [KIND]]]]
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
  enum class Kind : unsigned {
    kCallbacks,  // each answer is followed by the next proposal, on the thread that brought it
    kBlocking,   // each proposal in flight is a thread that waits for its answer
    kPrepacked,  // C-raft only: as kCallbacks, but a caller proposes a whole entry at once
  };

  size_t outstanding = 0;
  uint64_t milliseconds = 0;
  size_t payload_bytes = kLoadPayloadBytes;
  // C-raft only: entries in flight, a divisor of `outstanding`. Our replicas choose their own.
  size_t entries = 1;
  // Unless it is 0, proposals arrive at random at this mean rate, whatever is open.
  uint64_t per_second = 0;
  Kind kind = Kind::kCallbacks;

  size_t ProposalsPerRequest() const {
    return kind == Kind::kPrepacked ? outstanding / entries : 1;
  }
};

inline std::string ToLine(const LoadCommand& command) {
  return "run " + std::to_string(command.outstanding) + " " + std::to_string(command.milliseconds) +
         " " + std::to_string(command.payload_bytes) + " " + std::to_string(command.entries) + " " +
         std::to_string(command.per_second) + " " +
         std::to_string(static_cast<unsigned>(command.kind)) + "\n";
}

// Nothing when the line is no command.
inline std::optional<LoadCommand> ParseLoadCommand(const std::string& line) {
  LoadCommand command;
  unsigned kind = 0;
  const int fields = std::sscanf(
      line.c_str(), "run %zu %" SCNu64 " %zu %zu %" SCNu64 " %u", &command.outstanding,
      &command.milliseconds, &command.payload_bytes, &command.entries, &command.per_second, &kind);
  command.kind = LoadCommand::Kind{kind};
  if (fields < 2 || command.entries == 0 || command.outstanding % command.entries != 0 ||
      command.payload_bytes < sizeof(uint64_t) || command.kind > LoadCommand::Kind::kPrepacked) {
    return std::nullopt;
  }
  return command;
}

}  // namespace blixard::bench

#endif  // BLIXARD_BENCH_RAFT_LOAD_COMMAND_H_
