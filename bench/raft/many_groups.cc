// Three processes with many groups of three voters, with the default settings of MultiRaft and of
// its replicas. Costs are the highest of the three processes.
#include <glog/logging.h>
#include <sys/stat.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <csignal>
#include <ctime>
#include <filesystem>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "bench/raft/process_group.h"
#include "bench/result.h"
#include "bench/wanted_rows.h"

namespace blixard::bench {
namespace {

namespace fs = std::filesystem;
using Clock = std::chrono::steady_clock;

double SecondsSince(Clock::time_point start) {
  return std::chrono::duration<double>(Clock::now() - start).count();
}

class Fleet {
 public:
  Fleet(const std::string& folder, size_t groups, std::string directory)
      : groups_(groups),
        directory_(std::move(directory)),
        program_(folder + "/many_groups_process") {
    fs::create_directories(directory_);
  }
  ~Fleet() {
    processes_.clear();
    fs::remove_all(directory_);
  }
  Fleet(const Fleet&) = delete;
  Fleet& operator=(const Fleet&) = delete;

  // Both return the seconds until all groups have a leader.
  double Start() {
    processes_.clear();
    const Clock::time_point start = Clock::now();
    const std::vector<std::string> addresses = FreeAddresses(ProcessGroup::kReplicas);
    for (size_t id = 1; id <= addresses.size(); ++id) {
      const std::string own = absl::StrCat(directory_, "/", id);
      std::vector<std::string> command = {program_, absl::StrCat(groups_), absl::StrCat(id), own};
      command.insert(command.end(), addresses.begin(), addresses.end());
      processes_.push_back(std::make_unique<MeasuredProcess>(command, own + ".log"));
    }
    return AwaitLeaders(start);
  }
  double KillBusiest() {
    processes_.erase(std::ranges::max_element(
        processes_, {}, [](const auto& process) { return Ask(*process, "led"); }));
    return AwaitLeaders(Clock::now());
  }

  double Load(size_t groups, size_t outstanding, int milliseconds) {
    AwaitLeaders(Clock::now());
    return AskAll(absl::StrCat("run ", groups, " ", outstanding, " ", milliseconds));
  }

  double Highest(const auto& measure) const {
    std::vector<std::future<double>> values;
    for (const auto& process : processes_)
      values.push_back(std::async(std::launch::async, measure, std::cref(*process)));
    double highest = 0;
    for (std::future<double>& value : values) highest = std::max(highest, value.get());
    return highest;
  }

  double DiskMiB() const {
    double blocks = 0;
    for (const fs::directory_entry& entry : fs::recursive_directory_iterator(directory_ + "/1")) {
      struct stat facts{};
      if (stat(entry.path().c_str(), &facts) == 0) blocks += static_cast<double>(facts.st_blocks);
    }
    return blocks / 2048;
  }

 private:
  static double Ask(MeasuredProcess& process, const std::string& command) {
    const std::optional<std::string> answer = process.Ask(command + "\n");
    CHECK(answer) << "a process has ended";
    return std::stod(answer.value_or(""));
  }
  double AskAll(const std::string& command) {
    std::vector<std::future<double>> answers;
    for (const auto& process : processes_)
      answers.push_back(std::async(std::launch::async, Ask, std::ref(*process), command));
    double sum = 0;
    for (std::future<double>& answer : answers) sum += answer.get();
    return sum;
  }
  double AwaitLeaders(Clock::time_point start) {
    while (AskAll("led") != static_cast<double>(groups_)) {
      CHECK_LT(SecondsSince(start), 300) << "some group has no leader";
      std::this_thread::sleep_for(std::chrono::milliseconds(50));
    }
    return SecondsSince(start);
  }

  const size_t groups_;
  const std::string directory_;
  const std::string program_;
  std::vector<std::unique_ptr<MeasuredProcess>> processes_;
};

auto CountIn(const char* directory) {
  return [directory](const MeasuredProcess& process) {
    return static_cast<double>(std::distance(
        fs::directory_iterator(absl::StrCat("/proc/", process.pid(), "/", directory)), {}));
  };
}

double MeasureCpuPercent(const MeasuredProcess& process) {
  clockid_t clock = 0;
  CHECK_EQ(clock_getcpuclockid(process.pid(), &clock), 0);
  const auto read = [&] {
    timespec time{};
    clock_gettime(clock, &time);
    return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_nsec) / 1e9;
  };
  const Clock::time_point start = Clock::now();
  const double before = read();
  std::this_thread::sleep_for(std::chrono::seconds(10));  // each group checks its disk once
  return 100 * (read() - before) / SecondsSince(start);
}

double Median(std::vector<double> values) {
  std::ranges::sort(values);
  return values[values.size() / 2];
}

constexpr size_t kOutstanding = 64;

// The groups are stopped while the lone one runs, so that their idle work does not slow it down.
Result CompareOneBusyGroup(Fleet& many, Fleet& one, size_t turns) {
  std::vector<double> among;
  std::vector<double> alone;
  std::vector<double> ratios;
  const auto signal = [&](int number) {
    many.Highest(
        [=](const MeasuredProcess& process) -> double { return kill(process.pid(), number); });
  };
  while (ratios.size() < turns) {
    among.push_back(many.Load(1, kOutstanding, 1000) / 1000);
    signal(SIGSTOP);
    alone.push_back(one.Load(1, kOutstanding, 1000) / 1000);
    signal(SIGCONT);
    ratios.push_back(among.back() / alone.back());
  }
  return {.group = "raft",
          .value = Median(among),
          .range = RangeOf(among),
          .unit = "thousand/s",
          .peer = "a group alone",
          .peer_value = Median(alone),
          .ratio = Median(ratios)};
}

std::vector<Result> Measure(const std::string& folder, size_t groups, const std::string& directory,
                            size_t turns) {
  std::vector<Result> results;
  const auto subject_of = [&](const std::string& what) {
    return absl::StrCat(groups, " groups: ", what);
  };
  const auto add = [&](const std::string& what, Result result) {
    result.group = "raft";
    result.subject = subject_of(what);
    results.push_back(std::move(result));
  };
  const auto at_most = [&](const char* what, double value, const char* unit, double target) {
    add(what, {.value = value,
               .unit = unit,
               .target = absl::StrCat("<= ", target),
               .reached = value <= target});
  };
  Fleet one(folder, 1, directory + "-one");
  one.Start();
  Fleet many(folder, groups, directory);
  add("leaders after the first start", {.value = many.Start(), .unit = "s"});
  add("leaders after a restart", {.value = many.Start(), .unit = "s"});
  std::this_thread::sleep_for(std::chrono::seconds(1));
  add("idle CPU per process", {.value = many.Highest(MeasureCpuPercent), .unit = "% of a core"});
  at_most("threads per process", many.Highest(CountIn("task")), "", 24);
  at_most("descriptors per process", many.Highest(CountIn("fd")), "", 2100);
  at_most("disk per process, idle", many.DiskMiB(), "MiB", 256);
  const auto resident = &MeasuredProcess::ResidentMiB;
  at_most("resident memory per idle group",
          1024 * (many.Highest(resident) - one.Highest(resident)) / static_cast<double>(groups - 1),
          "KiB", 100);
  if (const char* what = "one busy group among them"; IsWanted(subject_of(what)))
    add(what, CompareOneBusyGroup(many, one, turns));
  for (size_t busy = 1; busy <= groups; busy *= 10) {
    const std::string what = absl::StrCat(busy, " busy, 16 in flight each");
    if (!IsWanted(subject_of(what))) continue;
    std::vector<double> rates;
    while (rates.size() < 3) rates.push_back(many.Load(busy, 16, 1500) / 1000);
    add(what, {.value = Median(rates), .range = RangeOf(rates), .unit = "thousand/s"});
  }
  if (const char* what = "leaders after the loss of a process"; IsWanted(subject_of(what)))
    add(what, {.value = many.KillBusiest(), .unit = "s"});
  return results;
}

}  // namespace

int RunManyGroups(int argc, char** argv) {
  CLI::App app("Measures three processes that run many Raft groups on shared threads");
  app.footer("Example: many_groups --groups=100 --output=json");
  std::string directory = fs::temp_directory_path();
  std::string output = "text";
  size_t groups = 1000;
  bool quick = false;
  app.add_option("--directory", directory, "For the logs")->capture_default_str();
  app.add_option("--groups", groups)->capture_default_str()->check(CLI::Range(2, 100'000));
  app.add_option("--output", output)->check(CLI::IsMember({"text", "json"}));
  app.add_flag("--quick", quick, "Fewer turns");
  CLI11_PARSE(app, argc, argv);
  (output == "json" ? PrintJson : PrintText)(
      Measure(fs::canonical(argv[0]).parent_path(), groups,
              absl::StrCat(directory, "/many_groups.", getpid()), quick ? 3 : 9),
      stdout);
  return 0;
}

}  // namespace blixard::bench

int main(int argc, char** argv) { return blixard::bench::RunManyGroups(argc, argv); }
