// Measures examples/sqlite_kv with and without ReplicaConfig::checkpoints, on one voter: the bytes
// of snapshots, restarts after SIGKILL, and the catch-up of a new member during writes.
#include <glog/logging.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "bench/cpu_time.h"
#include "bench/raft/checkpoints/loaded_server.h"
#include "bench/raft/measured_process.h"
#include "bench/result.h"
#include "examples/sqlite_kv/server.h"

namespace blixard::bench {
namespace {

namespace fs = std::filesystem;

constexpr double kMib = 1 << 20;
constexpr double kMemoryTargetMib = 256;

raft::ReplicaConfig ConfigOf(bool checkpoints) {
  raft::ReplicaConfig config = sqlite_kv::DefaultConfig();
  if (!checkpoints) sqlite_kv::TurnOffCheckpoints(config);
  return config;
}

struct Side {
  fs::path directory;
  bool checkpoints;
  size_t interval_mib = ConfigOf(checkpoints).snapshot_bytes >> 20;  // between snapshots
};

std::string FreeAddress() {
  const int listener = socket(AF_INET, SOCK_STREAM, 0);
  CHECK(listener >= 0) << "cannot open a socket";
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof(address);
  PCHECK(bind(listener, reinterpret_cast<sockaddr*>(&address), size) == 0);
  PCHECK(getsockname(listener, reinterpret_cast<sockaddr*>(&address), &size) == 0);
  close(listener);
  return absl::StrCat("127.0.0.1:", ntohs(address.sin_port));
}

// A replica in another process. The destructor kills it.
class Process {
 public:
  // Without a leader, it is the only voter, and the constructor returns once it serves reads.
  explicit Process(const Side& side, int id = 1, const Process* leader = nullptr)
      : side_(side), process_(Command(id, leader), side.directory.string() + ".log") {
    while (leader == nullptr && Ask("get nothing") != "not found") Pause();
  }

  std::string Ask(const std::string& line) {
    const std::optional<std::string> response = process_.Ask(line + "\n");
    CHECK(response.has_value()) << "the replica has ended; see " << side_.directory << ".log";
    return *response;
  }

  struct Progress {
    uint64_t applied = 0;
    uint64_t snapshot = 0;
  };
  Progress AskProgress() {
    Progress progress;
    std::istringstream(Ask("progress")) >> progress.applied >> progress.snapshot;
    return progress;
  }

  static void Pause() { absl::SleepFor(absl::Milliseconds(20)); }

  size_t interval_mib() const { return side_.interval_mib; }
  const std::string& address() const { return address_; }
  double CpuSeconds() const { return CpuSecondsOfProcess(process_.pid()); }
  double PeakMib() const { return ReadCounter("status", "VmHWM:") / 1024; }
  double WrittenMib() const { return ReadCounter("io", "wchar:") / kMib; }

 private:
  std::vector<std::string> Command(int id, const Process* leader) const {
    return {fs::read_symlink("/proc/self/exe"),
            "serve",
            side_.directory,
            side_.checkpoints ? "1" : "0",
            absl::StrCat(side_.interval_mib),
            absl::StrCat(id),
            address_,
            leader == nullptr ? address_ : leader->address()};
  }

  double ReadCounter(const char* file, const std::string& name) const {
    std::ifstream words(absl::StrCat("/proc/", process_.pid(), "/", file));
    for (std::string word; words >> word && word != name;) {
    }
    double value = 0;
    CHECK(words >> value) << name;
    return value;
  }

  const Side side_;
  const std::string address_ = FreeAddress();
  MeasuredProcess process_;
};

// Names start with the index, and so sort by it.
fs::path NewestSnapshot(const Side& side) {
  fs::path newest;
  for (const fs::path& file : fs::directory_iterator(side.directory / "raft/snapshots")) {
    if (file.extension() == ".snapshot") newest = std::max(newest, file);
  }
  return newest;
}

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

// Fills the map once for both sides: a learner makes the leader write a full snapshot, from which
// the side without checkpoints can start. Returns the peak memory.
double Fill(const Side& with, const Side& without, size_t map_mib) {
  double peak_mib = 0;
  {
    Process leader(with);
    leader.Ask("clients registered");
    // A small map is written again, until its first entries have left the log.
    for (size_t mib = 0; mib < 128; mib += map_mib) {
      leader.Ask(absl::StrCat("fill ", map_mib));
    }
    const Process learner({with.directory.string() + "-learner", true}, 2, &leader);
    leader.Ask("learner 2 " + learner.address());
    std::error_code gone;
    while (fs::file_size(NewestSnapshot(with), gone) < map_mib * kMib || gone) Process::Pause();
    leader.Ask("remove 2");
    leader.Ask(absl::StrCat("overwrite ", map_mib));  // or the next start would restore the copy
    peak_mib = leader.PeakMib();
  }
  fs::remove_all(with.directory.string() + "-learner");
  fs::create_directory(without.directory);
  fs::copy(with.directory / "raft", without.directory / "raft", fs::copy_options::recursive);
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
  app.add_option("--part", part,
                 "Only this part. Run fill, costs and catch-up in that order, with the same "
                 "--directory. Only catch-up needs a quiet machine")
      ->check(CLI::IsMember({"tenth", "fill", "costs", "catch-up"}));
  CLI11_PARSE(app, argc, argv);
  const fs::path data =
      fs::path(directory) / absl::StrCat("checkpoints.", part.empty() ? getpid() : 0);
  fs::create_directory(data);
  Benchmark benchmark(data, quick);
  if (part.empty() || part == "tenth") benchmark.MeasureTenth();
  if (part.empty() || part == "fill") benchmark.MeasureFill();
  if (part.empty() || part == "costs") benchmark.MeasureCosts();
  if (part.empty() || part == "catch-up") benchmark.MeasureCatchUp();
  if (part.empty() || part == "catch-up") fs::remove_all(data);
  (output == "json" ? PrintJson : PrintText)(benchmark.results(), stdout);
  return 0;
}

// The child process. Its arguments come from Process::Command.
int Serve(const std::vector<std::string>& arguments) {
  rpc::RaftServerOptions options = {.id = raft::ReplicaId{std::stoull(arguments.at(3))},
                                    .directory = arguments.at(0),
                                    .config = ConfigOf(arguments.at(1) == "1")};
  options.config.snapshot_bytes = std::stoull(arguments.at(2)) << 20;
  options.peers = {{options.id, arguments.at(4)}, {raft::ReplicaId{1}, arguments.at(5)}};
  options.join = options.peers.size() > 1;
  RunLoadedServer(options);
  return 0;
}

}  // namespace
}  // namespace blixard::bench

int main(int argc, char** argv) {
  if (argc > 1 && argv[1] == std::string("serve"))
    return blixard::bench::Serve({argv + 2, argv + argc});
  return blixard::bench::RunCheckpoints(argc, argv);
}
