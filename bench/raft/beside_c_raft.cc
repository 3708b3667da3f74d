// Three processes on loopback, every proposal synced by two of them before it is answered: our
// default RaftServer, over each of our transports, and C-raft's under the same load, in turns
// within one run.
#include <fmt/format.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <cstdint>
#include <filesystem>
#include <iterator>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "bench/cpu_time.h"
#include "bench/raft/load_command.h"
#include "bench/raft/process_group.h"
#include "bench/result.h"
#include "bench/wanted_rows.h"
#include "raft/runtime/replica_config.h"

namespace blixard::bench {
namespace {

struct Options {
  std::string directory = std::filesystem::temp_directory_path();
  std::string output = "text";
  uint64_t milliseconds = 250;
  size_t turns = 3;
  int rounds = 5;
  bool quick = false;
  bool tmpfs = false;
  bool targets_only = false;
  std::string other_build;                    // a replica_process; empty: none
  std::optional<uint64_t> spin_microseconds;  // nothing: as the transport has it

  std::string tcp() const {
    return spin_microseconds.has_value() ? fmt::format("tcp:{}", *spin_microseconds) : "tcp";
  }
};

// How many times better than the peer our TCP side is to be; 0: only shown.
struct Targets {
  double rate = 0;
};

struct Workload {
  size_t outstanding = 0;
  size_t payload_bytes = kLoadPayloadBytes;
  uint64_t per_second = 0;  // of random arrivals
  LoadCommand::Kind kind = LoadCommand::Kind::kCallbacks;
  Targets on_disk = {};
  Targets on_tmpfs = {};

  std::string name() const {
    if (per_second > 0) return fmt::format("{} random arrivals/s", per_second);
    if (kind == LoadCommand::Kind::kBlocking)
      return fmt::format("{} blocking callers", outstanding);
    if (payload_bytes == kLoadPayloadBytes) return fmt::format("{} in flight", outstanding);
    return fmt::format("{} KiB, {} in flight", payload_bytes >> 10, outstanding);
  }

  LoadCommand command(uint64_t milliseconds) const {
    return {.outstanding = outstanding,
            .milliseconds = milliseconds,
            .payload_bytes = payload_bytes,
            .per_second = per_second,
            .kind = kind};
  }
};
constexpr Workload kWorkloads[] = {
    {.outstanding = 1, .on_disk = {.rate = 0.95}, .on_tmpfs = {.rate = 1.7}},
    {.outstanding = 64, .on_disk = {.rate = 1.1}, .on_tmpfs = {.rate = 1.3}},
    {.outstanding = 512, .on_disk = {.rate = 1.1}, .on_tmpfs = {.rate = 1.0}},
    {.outstanding = 64, .payload_bytes = 4096},
    {.outstanding = 64, .kind = LoadCommand::Kind::kBlocking, .on_disk = {.rate = 1.0}},
    {.per_second = 10'000}};

// The peer has at most this many entries in flight. Each row takes the best choice.
constexpr size_t kPeerEntriesInFlight[] = {1, 2, 4, 8};
constexpr char kPeer[] = "C-raft 0.15";
// It does less than we do: it has no queue, and answers an entry instead of each proposal.
constexpr char kPrepackedPeer[] = "C-raft 0.15, pre-packed";
constexpr char kOtherBuild[] = "other build";

// On tmpfs, where no thread waits for a disk, a lone commit over gRPC may need 1.2 times the
// wake-ups of one over TCP.
constexpr char kGrpcOnTmpfs[] = "gRPC, tmpfs";
constexpr char kSleepingTcp[] = "TCP without busy polling";
constexpr double kWakeupsTarget = 1 / 1.2;

// Logs have their full length, and reuse their files and memory, after this many snapshots.
constexpr uint64_t kWarmUpSnapshots = 2;

// A kind of replica under measurement.
struct Side {
  enum class Role {
    kPeer,      // C-raft
    kPromised,  // has targets
    kShown,
    kBaseline,  // has no rows of its own
  };

  std::string name;  // in the subjects, or of the baseline
  Role role = Role::kShown;
  std::unique_ptr<ProcessGroup> group;
  // Of the group, at the end of its latest turn.
  double cpu_seconds = 0;
  double wakeups = 0;
};

struct Round {
  double per_second = 0;
  double cpu_us = 0;          // of the three processes, per commit
  double wakeups = 0;         // likewise
  double machine_cpu_us = 0;  // per commit
  double p50_us = 0;
  double p99_us = 0;
};

// A side with one command.
struct Series {
  Side* side = nullptr;
  LoadCommand command;
  std::vector<LoadResult> turns = {};  // of the current round
  double cpu_seconds = 0;              // likewise
  double wakeups = 0;                  // likewise
  double machine_cpu_seconds = 0;      // likewise
  std::vector<Round> rounds = {};

  std::string name() const {
    return command.kind == LoadCommand::Kind::kPrepacked ? kPrepackedPeer : side->name;
  }
};

// What a row shows of the rounds.
struct Metric {
  const char* suffix;
  const char* unit;
  double Round::* field;
  double scale = 1;
  bool more_is_better = false;
};
constexpr Metric kRate = {"", "thousand/s", &Round::per_second, 1e-3, true};
constexpr Metric kCpu = {", CPU per commit", "us", &Round::cpu_us};
constexpr Metric kMachineCpu = {", machine's CPU per commit", "us", &Round::machine_cpu_us};
constexpr Metric kWakeups = {", wake-ups per commit", "wake-ups", &Round::wakeups};
constexpr Metric kP50 = {", p50", "us", &Round::p50_us};
constexpr Metric kP99 = {", p99", "us", &Round::p99_us};

template <class Figure>
double Median(size_t count, const Figure& figure) {
  std::vector<double> values;
  for (size_t i = 0; i < count; ++i) values.push_back(figure(i));
  const auto middle = values.begin() + static_cast<std::ptrdiff_t>(count / 2);
  std::nth_element(values.begin(), middle, values.end());
  return *middle;
}

// Of one figure over the rounds.
struct Spread {
  double lowest;
  double median;
  double highest;
};

template <class Figure>
Spread SpreadOf(size_t count, const Figure& figure) {
  Spread spread = {.lowest = figure(0), .median = Median(count, figure), .highest = figure(0)};
  for (size_t i = 1; i < count; ++i) {
    spread.lowest = std::min(spread.lowest, figure(i));
    spread.highest = std::max(spread.highest, figure(i));
  }
  return spread;
}

double MedianOf(const Series& series, const Metric& metric) {
  return Median(series.rounds.size(),
                [&](size_t i) { return series.rounds[i].*metric.field * metric.scale; });
}

// Rate and CPU are means, so that they include the turns with a snapshot or a new log file.
void EndRound(Series& series, uint64_t turn_milliseconds) {
  const std::vector<LoadResult> turns = std::exchange(series.turns, {});
  double rates = 0;
  for (const LoadResult& turn : turns) rates += turn.per_second;
  const double commits = std::max(1.0, rates * static_cast<double>(turn_milliseconds) / 1000);
  series.rounds.push_back(
      {.per_second = rates / static_cast<double>(turns.size()),
       .cpu_us = std::exchange(series.cpu_seconds, 0) * 1e6 / commits,
       .wakeups = std::exchange(series.wakeups, 0) / commits,
       .machine_cpu_us = std::exchange(series.machine_cpu_seconds, 0) * 1e6 / commits,
       .p50_us = Median(turns.size(), [&](size_t i) { return turns[i].p50_us; }),
       .p99_us = Median(turns.size(), [&](size_t i) { return turns[i].p99_us; })});
}

// The series of that name that is best by this metric; null if there is none.
const Series* FindBest(const std::vector<Series>& all, const std::string& name,
                       const Metric& metric) {
  const auto score = [&](const Series& series) {
    return metric.more_is_better ? MedianOf(series, metric) : -MedianOf(series, metric);
  };
  const Series* best = nullptr;
  for (const Series& series : all) {
    if (series.name() != name) continue;
    if (best == nullptr || score(series) > score(*best)) best = &series;
  }
  return best;
}

std::string SubjectOf(const std::string& side, const Workload& workload, const Metric& metric) {
  return fmt::format("Raft commits, {}, {}{}", side, workload.name(), metric.suffix);
}

bool IsAnyRowWanted(const Side& side, const Workload& workload, const std::string& peer = "") {
  return std::ranges::any_of(
      std::array{kRate, kCpu, kMachineCpu, kWakeups, kP50, kP99},
      [&](const Metric& metric) { return IsWanted(SubjectOf(side.name, workload, metric), peer); });
}

Result RowOf(const Workload& workload, const Metric& metric, const Series& ours, const Series& peer,
             double target) {
  Result result = {.group = "raft",
                   .subject = SubjectOf(ours.side->name, workload, metric),
                   .value = MedianOf(ours, metric),
                   .range = RangeOf(ours.rounds, metric.field, metric.scale),
                   .unit = metric.unit};
  const Spread ratio = SpreadOf(ours.rounds.size(), [&](size_t i) {
    const double own = ours.rounds[i].*metric.field;
    const double other = peer.rounds[i].*metric.field;
    return metric.more_is_better ? own / other : other / own;
  });
  result.peer = peer.name();
  result.peer_value = MedianOf(peer, metric);
  result.ratio = ratio.median;
  result.lowest_ratio = ratio.lowest;
  result.highest_ratio = ratio.highest;
  if (target == 0) return result;
  result.target = fmt::format(">= {:.3g} times", target);
  result.reached = ratio.median >= target;
  return result;
}

class Comparison {
 public:
  Comparison(const Options& options, const std::string& folder)
      : options_(options),
        ours_(folder + "/replica_process"),
        scratch_(fmt::format("{}/beside_c_raft.{}", options.directory, getpid())) {
    AddSide(kPeer, Side::Role::kPeer, {folder + "/c_raft_process"});
    AddSide(options.tmpfs ? "TCP, tmpfs" : "TCP", Side::Role::kPromised, {ours_, options.tcp()});
    if (!options.tmpfs && !options.targets_only)
      AddSide("gRPC", Side::Role::kShown, {ours_, "grpc"});
    if (!options.other_build.empty())
      AddSide(kOtherBuild, Side::Role::kBaseline, {options.other_build, options.tcp()});
  }
  ~Comparison() {
    sides_.clear();
    std::filesystem::remove_all(scratch_);
  }

  // Nothing if a side failed.
  std::optional<std::vector<Result>> Run() {
    for (const Workload& workload : kWorkloads) {
      if (options_.targets_only && TargetsOf(workload).rate == 0) continue;
      const std::optional<std::vector<Series>> all = Measure(workload);
      if (!all.has_value()) return {};
      for (const Series& series : *all) AddRows(workload, series, *all);
    }
    std::vector<Result> results;
    for (const Side& side : sides_)
      std::ranges::move(rows_[side.name], std::back_inserter(results));
    if (options_.tmpfs && !CompareWakeups(results)) return {};
    if (!options_.tmpfs && !options_.targets_only && !CompareFollower(results)) return {};
    return results;
  }

 private:
  Targets TargetsOf(const Workload& workload) const {
    return options_.tmpfs ? workload.on_tmpfs : workload.on_disk;
  }

  void AddSide(const std::string& name, Side::Role role, const std::vector<std::string>& program) {
    const std::string directory = fmt::format("{}/{}", scratch_, started_sides_++);
    sides_.push_back(
        {.name = name, .role = role, .group = std::make_unique<ProcessGroup>(program, directory)});
  }

  std::optional<std::vector<Series>> Measure(const Workload& workload) {
    for (Side& side : sides_) {
      if (!WarmUp(side, workload)) return {};
    }
    std::vector<Series> all = SeriesOf(workload);
    for (int round = 0; round < options_.rounds; ++round) {
      if (!RunRound(all)) return {};
    }
    return all;
  }

  // Replaces the sides.
  bool CompareWakeups(std::vector<Result>& results) {
    sides_.clear();
    AddSide(kGrpcOnTmpfs, Side::Role::kShown, {ours_, "grpc"});
    AddSide(kSleepingTcp, Side::Role::kBaseline, {ours_, "tcp:0"});
    const Workload lone = {.outstanding = 1};
    const std::optional<std::vector<Series>> all = Measure(lone);
    if (!all.has_value()) return false;
    results.push_back(RowOf(lone, kWakeups, all->front(), all->back(), kWakeupsTarget));
    return true;
  }

  // Replaces the sides. C-raft takes proposals only at its leader, so the baseline is ours.
  bool CompareFollower(std::vector<Result>& results) {
    sides_.clear();
    AddSide("TCP, at a follower", Side::Role::kShown, {ours_, "follower"});
    AddSide("at the leader", Side::Role::kBaseline, {ours_, "tcp"});
    const Workload writers = {.outstanding = 64};
    const std::optional<std::vector<Series>> all = Measure(writers);
    if (!all.has_value()) return false;
    results.push_back(RowOf(writers, kRate, all->front(), all->back(), 0));
    return true;
  }

  std::optional<LoadResult> Load(Side& side, const LoadCommand& command) const {
    const std::optional<LoadResult> result = side.group->Load(command);
    if (!result.has_value())
      fmt::print(stderr, "beside_c_raft: {} failed at: {}", side.name, ToLine(command));
    return result;
  }

  // Lone proposals would take minutes to reach a snapshot, so they get one turn. Blocking callers
  // and random arrivals come last, and need none.
  bool WarmUp(Side& side, const Workload& workload) const {
    if (workload.per_second > 0 || workload.kind == LoadCommand::Kind::kBlocking) return true;
    const LoadCommand command = workload.command(250);
    const uint64_t bytes = kWarmUpSnapshots * raft::ReplicaConfig().snapshot_bytes;
    const uint64_t commits = workload.outstanding > 1 ? bytes / workload.payload_bytes : 1;
    for (double done = 0; done < static_cast<double>(commits);) {
      const std::optional<LoadResult> result = Load(side, command);
      if (!result.has_value()) return false;
      done += result->per_second * static_cast<double>(command.milliseconds) / 1000;
    }
    return true;
  }

  // Also starts counting CPU time and wake-ups.
  std::vector<Series> SeriesOf(const Workload& workload) {
    std::vector<Series> all;
    for (Side& side : sides_) {
      side.cpu_seconds = side.group->CpuSeconds();
      side.wakeups = side.group->Wakeups();
      if (side.role == Side::Role::kPeer) {
        AddSeriesOfPeer(side, workload, all);
      } else if (side.role != Side::Role::kShown || IsAnyRowWanted(side, workload)) {
        all.push_back({.side = &side, .command = workload.command(options_.milliseconds)});
      }
    }
    return all;
  }

  void AddSeriesOfPeer(Side& side, const Workload& workload, std::vector<Series>& all) const {
    LoadCommand command = workload.command(options_.milliseconds);
    const bool can_prepack = command.outstanding > 1 &&
                             command.kind == LoadCommand::Kind::kCallbacks &&
                             std::ranges::any_of(sides_, [&](const Side& ours) {
                               return IsAnyRowWanted(ours, workload, kPrepackedPeer);
                             });
    for (const size_t entries : kPeerEntriesInFlight) {
      if (command.per_second == 0 && entries > command.outstanding) break;
      command.entries = entries;
      all.push_back({.side = &side, .command = command});
      if (!can_prepack || options_.targets_only) continue;
      all.push_back({.side = &side, .command = command});
      all.back().command.kind = LoadCommand::Kind::kPrepacked;
    }
  }

  // The series take short turns, so that a machine that grows faster or slower meanwhile does so
  // for all of them. What a group does between its turns counts towards its processes' CPU time,
  // but the machine's is that of the turns.
  bool RunRound(std::vector<Series>& all) {
    for (size_t turn = 0; turn < options_.turns; ++turn) {
      std::vector<Series*> order;
      for (Series& series : all) order.push_back(&series);
      std::ranges::shuffle(order, random_);
      for (Series* series : order) {
        Side& side = *series->side;
        const double machine_before = CpuSecondsOfMachine();
        const std::optional<LoadResult> result = Load(side, series->command);
        if (!result.has_value()) return false;
        series->machine_cpu_seconds += CpuSecondsOfMachine() - machine_before;
        series->turns.push_back(*result);
        const double before = std::exchange(side.cpu_seconds, side.group->CpuSeconds());
        series->cpu_seconds += side.cpu_seconds - before;
        const double woken = std::exchange(side.wakeups, side.group->Wakeups());
        series->wakeups += side.wakeups - woken;
      }
    }
    for (Series& series : all) EndRound(series, options_.milliseconds);
    return true;
  }

  void AddRows(const Workload& workload, const Series& series, const std::vector<Series>& all) {
    const Side::Role role = series.side->role;
    if (role == Side::Role::kPeer) {
      fmt::print(stderr, "{}, {}, {} entries in flight: {:.1f} thousand/s, {:.1f} us of CPU each\n",
                 series.name(), workload.name(), series.command.entries, MedianOf(series, kRate),
                 MedianOf(series, kCpu));
    }
    if (role == Side::Role::kPeer || role == Side::Role::kBaseline) return;
    const bool is_promised = role == Side::Role::kPromised;
    const auto add = [&](const Metric& metric, double target) {
      std::vector<Result>& rows = rows_[series.side->name];
      rows.push_back(RowOf(workload, metric, series, *FindBest(all, kPeer, metric), target));
      if (!is_promised) return;
      for (const char* name : {kPrepackedPeer, kOtherBuild}) {
        if (const Series* other = FindBest(all, name, metric); other != nullptr)
          rows.push_back(RowOf(workload, metric, series, *other, 0));
      }
    };
    const Targets targets = is_promised ? TargetsOf(workload) : Targets{};
    if (workload.per_second == 0) add(kRate, targets.rate);
    if (is_promised) add(kCpu, 0);
    if (is_promised) add(kMachineCpu, 0);
    if (workload.per_second > 0) add(kP50, 0);
    add(kP99, 0);
  }

  const Options options_;
  const std::string ours_;  // the program
  const std::string scratch_;
  std::vector<Side> sides_;
  size_t started_sides_ = 0;
  std::mt19937 random_{1};
  std::map<std::string, std::vector<Result>> rows_;  // by side
};

int Run(Options options, const std::string& folder) {
  if (options.quick) {
    options.rounds = 3;  // the fewest of which a median says something
    options.turns = 1;
  }
  Comparison comparison(options, folder);
  const std::optional<std::vector<Result>> results = comparison.Run();
  if (!results.has_value()) return 1;
  options.output == "json" ? PrintJson(*results, stdout) : PrintText(*results, stdout);
  return 0;
}

}  // namespace
}  // namespace blixard::bench

int main(int argc, char** argv) {
  blixard::bench::Options options;
  CLI::App app("Measures three replicas as processes beside three of C-raft.");
  app.footer(
      "Example: beside_c_raft --rounds=3 --output=json\n"
      "Exit codes: 0 measured, targets reached or not; 1 something failed; 2 wrong usage.");
  app.add_flag_callback(
         "--tmpfs",
         [&] {
           options.tmpfs = true;
           options.directory = "/dev/shm";
         },
         "keep the logs in memory, which leaves only the cost of the software")
      ->excludes(app.add_option("--directory", options.directory, "where the logs go: a disk"));
  app.add_option("--output", options.output, "text or json")
      ->check(CLI::IsMember({"text", "json"}));
  app.add_option("--milliseconds", options.milliseconds, "a turn of one side")
      ->check(CLI::Range(50, 600'000));
  app.add_option("--turns", options.turns, "of each side in a round")->check(CLI::Range(1, 1000));
  app.add_option("--rounds", options.rounds, "at each load; medians are over the rounds")
      ->check(CLI::Range(1, 1000));
  app.add_option("--spin-microseconds", options.spin_microseconds,
                 "how long our TCP transport may look before it sleeps; 0: never");
  app.add_option("--other-build", options.other_build,
                 "the replica_process of another commit, as a further baseline")
      ->check(CLI::ExistingFile);
  app.add_flag("--targets-only", options.targets_only, "skip the loads and sides without a target");
  app.add_flag("--quick", options.quick, "3 rounds of 1 turn, for a first look");
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }
  const std::string folder = std::filesystem::canonical(argv[0]).parent_path();
  return blixard::bench::Run(options, folder);
}
