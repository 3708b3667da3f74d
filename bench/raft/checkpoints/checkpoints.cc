// Measures examples/sqlite_kv with and without ReplicaConfig::checkpoints, on one voter: the bytes
// of snapshots, restarts after SIGKILL, and the catch-up of a member during writes.
#include <glog/logging.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "bench/raft/checkpoints/lagging_member.h"
#include "bench/raft/checkpoints/process.h"
#include "bench/result.h"

namespace blixard::bench {
namespace {

namespace fs = std::filesystem;

constexpr double kMemoryTargetMib = 256;
constexpr double kJoinMemoryTargetMib = 200;  // however long the copy takes

// Overwrites random keys. It waits for a snapshot that is due, as a slower load would.
class Overwrites {
 public:
  Overwrites(Process& process, size_t map_mib) : process_(process), map_mib_(map_mib) {}

  void UntilNextSnapshot() {
    const uint64_t before = process_.AskProgress().snapshot;
    while (process_.AskProgress().snapshot == before) Step();
  }

  void UntilReplayIsLong() {
    while (MibSinceSnapshot() <= process_.interval_mib() * 7 / 8) Step();
  }

  // These count only what was written here.
  size_t mib() const { return applied_.size(); }
  size_t MibBeforeSnapshot() {
    return std::ranges::upper_bound(applied_, process_.AskProgress().snapshot) - applied_.begin();
  }

 private:
  size_t MibSinceSnapshot() { return mib() - MibBeforeSnapshot(); }

  void Step() {
    if (MibSinceSnapshot() > process_.interval_mib()) return Process::Pause();
    process_.Ask(absl::StrCat("overwrite ", map_mib_));
    applied_.push_back(process_.AskProgress().applied);
  }

  Process& process_;
  const size_t map_mib_;
  std::vector<uint64_t> applied_;  // after each MiB
};

struct Costs {
  double snapshot_bytes = 0;  // per byte of values proposed
  double all_bytes = 0;
  double peak_mib = 0;
};

// Measures from one snapshot to a later one, and leaves seven eighths of an interval to replay.
Costs MeasureIntervals(const Side& side, size_t map_mib, const std::string& clients) {
  Process process(side);
  process.Ask("clients " + clients);
  Overwrites overwrites(process, map_mib);
  overwrites.UntilNextSnapshot();
  const size_t first_snapshot_mib = overwrites.MibBeforeSnapshot();
  const size_t mib_before = overwrites.mib();
  const double written_before = process.WrittenMib();
  double snapshots_mib = 0;
  size_t covered_mib = 0;
  while (covered_mib < 60) {
    overwrites.UntilNextSnapshot();
    snapshots_mib += fs::file_size(NewestSnapshot(side)) / kMib;
    covered_mib = overwrites.MibBeforeSnapshot() - first_snapshot_mib;
  }
  Costs costs = {
      .snapshot_bytes = snapshots_mib / covered_mib,
      .all_bytes = (process.WrittenMib() - written_before) / (overwrites.mib() - mib_before)};
  if (clients == "registered") overwrites.UntilReplayIsLong();
  costs.peak_mib = process.PeakMib();
  return costs;
}

// Fills the map once for both sides: the side without checkpoints starts from the leader's log and
// a learner's copy. Returns the peak memory.
double Fill(const Side& with, const Side& without, size_t map_mib) {
  const Side learner_side = {with.directory.string() + "-learner", true};
  double peak_mib = 0;
  {
    Process leader(with);
    leader.Ask("clients registered");
    // A small map is written again, until its first entries have left the log.
    for (size_t mib = 0; mib < 128; mib += map_mib) {
      leader.Ask(absl::StrCat("fill ", map_mib));
    }
    Process learner(learner_side, 2, &leader);
    leader.Ask("learner 2 " + learner.address());
    while (learner.AskProgress().copies == 0) Process::Pause();
    leader.Ask("remove 2");
    peak_mib = leader.PeakMib();
  }
  const fs::path snapshots = without.directory / "raft/snapshots";
  fs::create_directories(snapshots);
  fs::copy(with.directory / "raft/wal", without.directory / "raft/wal");
  const fs::path copy = NewestSnapshot(learner_side);
  fs::rename(copy, snapshots / copy.filename());
  fs::remove_all(learner_side.directory);
  return peak_mib;
}

double Median(std::vector<double> samples) {
  std::ranges::sort(samples);
  return samples[samples.size() / 2];
}

class Benchmark {
 public:
  Benchmark(const fs::path& directory, bool quick)
      : directory_(directory), map_mib_(quick ? 80 : 2048), rounds_(quick ? 1 : 3) {}

  // Also has the rows that do not depend on the map's size.
  void MeasureTenth() {
    Side with = {directory_ / "tenth-with", true};
    const Side without = {directory_ / "tenth-without", false};
    const size_t map_mib = map_mib_ / 10;
    Fill(with, without, map_mib);
    Add("snapshot bytes per byte, retry terms", "",
        MeasureIntervals(with, map_mib, "terms").snapshot_bytes);
    for (const Side& side : {with, without}) MeasureIntervals(side, map_mib, "registered");
    MeasureRestarts("restart CPU, a tenth of the size", with, without);

    with.interval_mib = without.interval_mib;
    MeasureIntervals(with, map_mib, "registered");
    {
      const Process restarted(with);
      Add("restart CPU, checkpoints every 64 MiB", "s", restarted.CpuSeconds());
      Add("restart's peak memory, checkpoints every 64 MiB", "MiB", restarted.PeakMib());
    }
    Add("snapshot bytes per byte, one-shot clients", "",
        MeasureIntervals({with.directory, true}, map_mib, "one-shot").snapshot_bytes);
    for (const Side& side : {with, without}) fs::remove_all(side.directory);
  }

  void MeasureFill() {
    // Each side has a database and up to three snapshots, and a new member one of each.
    const double needed = (9 * map_mib_ + 2048) * kMib;
    CHECK_GT(fs::space(directory_).available, needed) << "too little space in " << directory_;
    Below(kMemoryTargetMib,
          Add("peak memory, writes at full speed", "MiB", Fill(with_, without_, map_mib_)));
  }

  void MeasureCosts() {
    const Costs ours = MeasureIntervals(with_, map_mib_, "registered");
    const Costs theirs = MeasureIntervals(without_, map_mib_, "registered");
    Below(0.01, Add("snapshot bytes per byte", "", ours.snapshot_bytes, theirs.snapshot_bytes));
    Add("all bytes written per byte", "", ours.all_bytes, theirs.all_bytes);
    Below(kMemoryTargetMib,
          Add("peak memory, restart and overwrites", "MiB", ours.peak_mib, theirs.peak_mib));
    Result& restart = MeasureRestarts("restart CPU", with_, without_);
    restart.target = ">= 20 times";
    restart.reached = restart.ratio >= 20;
  }

  void MeasureLagging() {
    Side unkept = with_;
    unkept.keeps_log = false;
    const Joined looping = JoinDuringWrites(unkept, map_mib_);
    const Joined joined = JoinDuringWrites(with_, map_mib_);
    AddAgainstNoLog("copies for a new member at 4 MiB/s", "", joined.copies, looping.copies, 1);
    AddAgainstNoLog("that member's final lag", "entries", joined.lag_entries, looping.lag_entries);
    AddAgainstNoLog("write rate while it joins", "MiB/s", joined.mib_per_second,
                    looping.mib_per_second);
    Below(kJoinMemoryTargetMib,
          Add("leader's peak memory while it joins", "MiB", joined.leader_mib));
    const Returned copied = ReturnAfterAbsence(unkept, map_mib_);
    const Returned fed = ReturnAfterAbsence(with_, map_mib_);
    AddAgainstNoLog("copies after missing half the size", "", fed.copies, copied.copies, 0);
    Below(kMemoryTargetMib, Add("leader's peak memory in that absence", "MiB", fed.leader_mib));
    AddAgainstNoLog("bytes written per byte, healthy member", "", fed.healthy_bytes,
                    copied.healthy_bytes);
  }

  void MeasureCatchUp() {
    const CatchUp ours = RunCatchUp(with_), theirs = RunCatchUp(without_);
    Below(kMemoryTargetMib,
          Add("catch-up, leader's peak memory", "MiB", ours.leader_mib, theirs.leader_mib));
    Below(kMemoryTargetMib,
          Add("catch-up, new member's peak memory", "MiB", ours.member_mib, theirs.member_mib));
    Add("catch-up, duration", "s", ours.seconds, theirs.seconds);
    Add("catch-up, p99 of writes", "ms", ours.p99_ms, theirs.p99_ms);
    Add("catch-up, longest write", "ms", ours.longest_ms, theirs.longest_ms);
  }

  const std::vector<Result>& results() const { return results_; }

 private:
  struct CatchUp {
    double seconds = 0, p99_ms = 0, longest_ms = 0, leader_mib = 0, member_mib = 0;
  };

  CatchUp RunCatchUp(const Side& side) const {
    Process leader(side);
    leader.Ask("clients registered");
    Process member({side.directory.string() + "-member", side.checkpoints}, 3, &leader);
    CatchUp result;
    std::istringstream(leader.Ask(absl::StrCat("join ", map_mib_, " 3 ", member.address()))) >>
        result.seconds >> result.p99_ms >> result.longest_ms;
    while (!member.Ask("get key000000000").starts_with("ok ")) Process::Pause();
    result.leader_mib = leader.PeakMib();
    result.member_mib = member.PeakMib();
    return result;
  }

  // Until the first linearizable read. Each process is killed, so each replays the same entries.
  Result& MeasureRestarts(const char* subject, const Side& with, const Side& without) {
    std::vector<double> ours, theirs;
    for (int round = 0; round < rounds_; ++round) {
      theirs.push_back(Process(without).CpuSeconds());
      ours.push_back(Process(with).CpuSeconds());
    }
    Result& result = Add(subject, "s", Median(ours), Median(theirs));
    result.range = RangeOf(ours);
    return result;
  }

  // Less is better.
  Result& Add(const char* subject, const char* unit, double ours,
              std::optional<double> theirs = std::nullopt) {
    Result& result = results_.emplace_back(Result{.group = "raft",
                                                  .subject = absl::StrCat("SQLite: ", subject),
                                                  .value = ours,
                                                  .unit = unit});
    if (!theirs.has_value()) return result;
    result.peer = "no checkpoints";
    result.peer_value = theirs;
    result.ratio = *theirs / ours;
    return result;
  }

  void AddAgainstNoLog(const char* subject, const char* unit, double ours, double theirs,
                       std::optional<int> target = std::nullopt) {
    Result& result = Add(subject, unit, ours);
    result.peer = "no kept log";
    result.peer_value = theirs;
    if (!target.has_value()) return;
    result.target = absl::StrCat("<= ", *target);
    result.reached = ours <= *target;
  }

  static void Below(double target, Result& result) {
    result.target = absl::StrCat("< ", target);
    result.reached = result.value < target;
  }

  const fs::path directory_;
  const Side with_ = {directory_ / "with", true};
  const Side without_ = {directory_ / "without", false};
  const size_t map_mib_;
  const int rounds_;
  std::vector<Result> results_;
};

int RunCheckpoints(int argc, char** argv) {
  CLI::App app("Measures examples/sqlite_kv with and without checkpoints. Needs 20 GiB of disk");
  app.footer("Example: checkpoints --quick");
  std::string directory = fs::temp_directory_path(), output = "text", part;
  bool quick = false;
  app.add_option("--directory", directory, "For the data")->check(CLI::ExistingDirectory);
  app.add_option("--output", output)->check(CLI::IsMember({"text", "json"}));
  app.add_flag("--quick", quick, "80 MiB instead of 2 GiB, and one restart instead of three");
  app.add_option(
         "--part", part,
         "Only this part. Run fill, costs, lagging and catch-up in that order, with the same "
         "--directory. Only catch-up needs a quiet machine")
      ->check(CLI::IsMember({"tenth", "fill", "costs", "lagging", "catch-up"}));
  CLI11_PARSE(app, argc, argv);
  const fs::path data =
      fs::path(directory) / absl::StrCat("checkpoints.", part.empty() ? getpid() : 0);
  fs::create_directory(data);
  Benchmark benchmark(data, quick);
  if (part.empty() || part == "tenth") benchmark.MeasureTenth();
  if (part.empty() || part == "fill") benchmark.MeasureFill();
  if (part.empty() || part == "costs") benchmark.MeasureCosts();
  if (part.empty() || part == "lagging") benchmark.MeasureLagging();
  if (part.empty() || part == "catch-up") benchmark.MeasureCatchUp();
  if (part.empty() || part == "catch-up") fs::remove_all(data);
  (output == "json" ? PrintJson : PrintText)(benchmark.results(), stdout);
  return 0;
}

}  // namespace
}  // namespace blixard::bench

int main(int argc, char** argv) {
  if (argc > 1 && argv[1] == std::string("serve"))
    return blixard::bench::Serve({argv + 2, argv + argc});
  return blixard::bench::RunCheckpoints(argc, argv);
}
