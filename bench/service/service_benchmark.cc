// CreateVm beside a server that does nothing, and CreateVm and GetVm beside etcd's put and range.
#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <filesystem>
#include <memory>
#include <optional>
#include <ranges>
#include <semaphore>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "bench/cpu_time.h"
#include "bench/result.h"
#include "bench/service/subjects.h"
#include "bench/wanted_rows.h"
#include "tests/rpc/monitoring/http_client.h"

namespace blixard::bench {
namespace {

struct Options {
  std::string directory = ".";
  std::string output = "text";
  std::string blixardd;  // empty: the one that was built with this program
  std::string echo_address;
  int rounds = 7;
  bool quick = false;
};

struct Server {
  std::string name;
  std::shared_ptr<Subject> subject;
  bool is_scraped = false;
  bool is_read = false;
  bool is_wanted = true;  // whether a row needs its next measurement
  std::vector<Measured> rounds = {};

  UnaryLoad& load() const { return is_read ? *subject->reads() : subject->load(); }

  double Median(double Measured::* figure) const {
    std::vector<double> values;
    for (const Measured& round : rounds) values.push_back(round.*figure);
    const auto middle = values.begin() + static_cast<std::ptrdiff_t>(values.size() / 2);
    std::nth_element(values.begin(), middle, values.end());
    return *middle;
  }
};

// Reads the metrics every second.
class Scraper {
 public:
  explicit Scraper(const std::string& address)
      : thread_([this, address] {
          do {
            rpc::Fetch(address, "GET /metrics HTTP/1.1\r\n\r\n");
          } while (!ends_.try_acquire_for(std::chrono::seconds(1)));
        }) {}
  ~Scraper() {
    ends_.release();
    thread_.join();
  }
  Scraper(const Scraper&) = delete;
  Scraper& operator=(const Scraper&) = delete;

 private:
  std::binary_semaphore ends_{0};
  std::thread thread_;
};

double CpuSecondsOfServers(const Subject& subject) {
  double seconds = 0;
  for (const pid_t process : subject.processes()) seconds += CpuSecondsOfProcess(process);
  return seconds;
}

// Of all replicas since their start.
absl::StatusOr<double> ScrapeAllocations(const Subject& subject) {
  double total = 0;
  for (const std::string& address : subject.metrics()) {
    const std::string page = rpc::Fetch(address, "GET /metrics HTTP/1.1\r\n\r\n");
    double count = 0;
    for (absl::string_view line : absl::StrSplit(page, '\n')) {
      if (absl::ConsumePrefix(&line, "blixard_allocations_total ") &&
          absl::SimpleAtod(line, &count))
        break;
    }
    if (count == 0) return absl::FailedPreconditionError(address + " does not count allocations");
    total += count;
  }
  return total;
}

// In turns, so that a busy moment of the machine meets all of them.
absl::Status Measure(std::vector<Server>& servers, int outstanding, int rounds) {
  constexpr std::chrono::seconds kTurn{2};
  auto wanted = servers | std::views::filter(&Server::is_wanted);
  for (Server& server : wanted) {
    server.rounds.clear();
    if (const auto warm = server.load().Run(outstanding, kTurn / 2); !warm.ok()) {
      return warm.status();
    }
  }
  for (int round = 0; round < rounds; ++round) {
    for (Server& server : wanted) {
      std::optional<Scraper> scraper;
      if (server.is_scraped) scraper.emplace(server.subject->metrics().front());
      const double cpu_before = CpuSecondsOfServers(*server.subject);
      absl::StatusOr<Measured> measured = server.load().Run(outstanding, kTurn);
      if (!measured.ok()) return measured.status();
      measured->server_cpu_us =
          (CpuSecondsOfServers(*server.subject) - cpu_before) * 1e6 / measured->calls;
      server.rounds.push_back(*measured);
    }
  }
  for (const Server& server : servers) {
    if (absl::Status unchanged = server.subject->CheckRole(); !unchanged.ok()) return unchanged;
  }
  return absl::OkStatus();
}

Result Summarize(const std::string& what, const Server& server, double Measured::* figure) {
  return {.group = "service",
          .subject = what,
          .value = server.Median(figure),
          .range = RangeOf(server.rounds, figure),
          .unit = figure == &Measured::calls_per_second ? "calls/s" : "us"};
}

Result Compare(const std::string& what, const Server& ours, const Server& peer,
               double Measured::* figure) {
  Result result = Summarize(what, ours, figure);
  const double peer_value = peer.Median(figure);
  const bool is_rate = figure == &Measured::calls_per_second;
  result.peer = peer.name;
  result.peer_value = peer_value;
  result.ratio = is_rate ? result.value / peer_value : peer_value / result.value;
  return result;
}

// Each part has its own servers, which end before the next part starts.
class ServiceBenchmark {
 public:
  ServiceBenchmark(const Options& options, std::filesystem::path program)
      : program_(std::move(program)),
        blixardd_(options.blixardd.empty() ? PathOf("rpc/daemon/blixardd") : options.blixardd),
        data_(options.directory + "/service_benchmark"),
        rounds_(options.quick ? 3 : options.rounds) {
    std::filesystem::create_directories(data_);
  }
  ~ServiceBenchmark() { std::filesystem::remove_all(data_); }

  absl::StatusOr<std::vector<Result>> Run() {
    absl::Status status = MeasurePlaintext();
    if (status.ok()) status = MeasureMutualTls();
    if (status.ok()) status = CountForwardingAllocations();
    if (!status.ok()) return status;
    return results_;
  }

 private:
  enum Position : size_t { kLeader, kScraped, kEcho, kFollower, kEtcd };  // in StartServers' result
  static constexpr auto kRate = &Measured::calls_per_second;
  static constexpr const char* kCpuSuffix = ", replicas' CPU per call";
  static constexpr const char* kFollowerSuffix = ", through a follower";

  std::string PathOf(const char* target) const { return program_.parent_path() / "../.." / target; }

  absl::StatusOr<std::vector<Server>> StartServers() const {
    std::vector<Server> servers;
    auto ours = StartBlixard(blixardd_, data_, Entry::kLeader);
    if (!ours.ok()) return ours.status();
    servers.push_back({"blixardd", *std::move(ours)});
    servers.push_back({"blixardd, scraped", servers.front().subject, /*is_scraped=*/true});
    auto echo = StartEcho(program_, data_);
    if (!echo.ok()) return echo.status();
    servers.push_back({"no-op grpc::Server", *std::move(echo)});
    auto forwarded = StartBlixard(blixardd_, data_ + "/forwarded", Entry::kFollower);
    if (!forwarded.ok()) return forwarded.status();
    servers.push_back({"blixardd, through a follower", *std::move(forwarded)});
    auto etcd = StartEtcd(data_);
    if (absl::IsNotFound(etcd.status())) {
      fmt::print(stderr, "skipped: {}\n", std::string(etcd.status().message()));
      return servers;
    }
    if (!etcd.ok()) return etcd.status();
    servers.push_back({"etcd put", *std::move(etcd)});
    return servers;
  }

  absl::Status MeasurePlaintext() {
    absl::StatusOr<std::vector<Server>> servers = StartServers();
    if (!servers.ok()) return servers.status();
    absl::Status status = MeasureLoneWrites(*servers);
    if (status.ok()) status = MeasureConcurrentWrites(*servers);
    if (status.ok()) status = MeasureReads(*servers);
    return status;
  }

  absl::Status MeasureLoneWrites(const std::vector<Server>& servers) {
    std::vector<Server> lone = {servers[kLeader], servers[kEcho], servers[kFollower]};
    if (servers.size() > kEtcd) lone.push_back(servers[kEtcd]);
    const std::string what = "CreateVm, 1 in flight";
    lone[1].is_wanted = IsWanted(what, lone[1].name);
    lone[2].is_wanted = IsWanted(what + kFollowerSuffix);
    if (absl::Status status = Measure(lone, 1, rounds_); !status.ok()) return status;
    if (lone[1].is_wanted) results_.push_back(Compare(what, lone[0], lone[1], kRate));
    if (lone[2].is_wanted) CompareCosts(what + kFollowerSuffix, lone[2], lone[0]);
    servers.size() > kEtcd ? CompareCosts(what, lone[0], lone.back()) : AddCpuTime(what, lone[0]);
    return absl::OkStatus();
  }

  absl::Status MeasureConcurrentWrites(std::vector<Server>& servers) {
    for (const int outstanding : {64, 512}) {
      const std::string what = fmt::format("CreateVm, {} in flight", outstanding);
      if (!IsWanted(what)) continue;
      const std::string scraped = what + ", scraped every second, p99";
      servers[kScraped].is_wanted = IsWanted(scraped);
      servers[kEcho].is_wanted = IsWanted(what, servers[kEcho].name);
      if (absl::Status status = Measure(servers, outstanding, rounds_); !status.ok()) return status;
      const Server& ours = servers[kLeader];
      if (servers[kScraped].is_wanted)
        results_.push_back(Compare(scraped, servers[kScraped], ours, &Measured::p99_us));
      if (servers[kEcho].is_wanted) results_.push_back(Compare(what, ours, servers[kEcho], kRate));
      CompareCosts(what + kFollowerSuffix, servers[kFollower], ours);
      if (servers.size() <= kEtcd) {
        AddCpuTime(what, ours);
        continue;
      }
      CompareCosts(what, ours, servers[kEtcd]);
      results_.push_back(Compare(what + ", p99", ours, servers[kEtcd], &Measured::p99_us));
    }
    return absl::OkStatus();
  }

  // Reads what the writes stored. On both sides, the leader confirms each read with a quorum.
  absl::Status MeasureReads(const std::vector<Server>& servers) {
    std::vector<Server> readers = {
        {.name = "blixardd", .subject = servers[kLeader].subject, .is_read = true}};
    if (servers.size() > kEtcd)
      readers.push_back({.name = "etcd range", .subject = servers[kEtcd].subject, .is_read = true});
    for (const int outstanding : {1, 64}) {
      const std::string what = fmt::format("GetVm, {} in flight", outstanding);
      if (!IsWanted(what)) continue;
      if (absl::Status status = Measure(readers, outstanding, rounds_); !status.ok()) return status;
      readers.size() > 1 ? CompareCosts(what, readers[0], readers[1]) : AddCosts(what, readers[0]);
    }
    return absl::OkStatus();
  }

  // Has no baseline: with TLS, etcd 3.4 serves gRPC through a slower path (etcd issue 15402).
  absl::Status MeasureMutualTls() {
    const std::string data = data_ + "/tls";
    std::filesystem::create_directories(data);
    const Credentials credentials = IssueCredentials(data);
    auto ours = StartBlixard(blixardd_, data, Entry::kLeader, credentials);
    if (!ours.ok()) return ours.status();
    std::vector<Server> servers = {{"blixardd", *std::move(ours)}};
    for (const int outstanding : {64, 512}) {
      const std::string what = fmt::format("CreateVm, {} in flight, mutual TLS", outstanding);
      if (!IsWanted(what)) continue;
      if (absl::Status status = Measure(servers, outstanding, rounds_); !status.ok()) return status;
      AddCosts(what, servers[0]);
    }
    return absl::OkStatus();
  }

  // Uses a build with the allocation hook, which the timed rows do not pay for.
  absl::Status CountForwardingAllocations() {
    constexpr int kOutstanding = 512;
    constexpr std::chrono::seconds kTime{5};  // of the warm-up, and of the count
    const std::string subject =
        fmt::format("CreateVm, {} in flight, through a follower, allocations", kOutstanding);
    if (!IsWanted(subject)) return absl::OkStatus();
    const auto cluster = StartBlixard(PathOf("tests/rpc/dashboard/tracking_blixardd"),
                                      data_ + "/counted", Entry::kFollower);
    if (!cluster.ok()) return cluster.status();
    UnaryLoad& load = (*cluster)->load();
    if (const auto warm = load.Run(kOutstanding, kTime); !warm.ok()) return warm.status();
    const absl::StatusOr<double> before = ScrapeAllocations(**cluster);
    if (!before.ok()) return before.status();
    const absl::StatusOr<Measured> measured = load.Run(kOutstanding, kTime);
    if (!measured.ok()) return measured.status();
    const absl::StatusOr<double> after = ScrapeAllocations(**cluster);
    if (!after.ok()) return after.status();
    const double per_call = (*after - *before) / measured->calls;
    results_.push_back({.group = "service",
                        .subject = subject,
                        .value = per_call,
                        .unit = "per call",
                        .target = "<= 1",
                        .reached = per_call <= 1});
    return absl::OkStatus();
  }

  void AddCpuTime(const std::string& what, const Server& ours) {
    results_.push_back(Summarize(what + kCpuSuffix, ours, &Measured::server_cpu_us));
  }

  // Both add the rate and the CPU time.
  void AddCosts(const std::string& what, const Server& ours) {
    results_.push_back(Summarize(what, ours, kRate));
    AddCpuTime(what, ours);
  }
  void CompareCosts(const std::string& what, const Server& ours, const Server& peer) {
    results_.push_back(Compare(what, ours, peer, kRate));
    results_.push_back(Compare(what + kCpuSuffix, ours, peer, &Measured::server_cpu_us));
  }

  const std::filesystem::path program_;
  const std::string blixardd_;
  const std::string data_;
  const int rounds_;
  std::vector<Result> results_;
};

int Run(const Options& options, const std::filesystem::path& program) {
  const absl::StatusOr<std::vector<Result>> results = ServiceBenchmark(options, program).Run();
  if (!results.ok()) {
    fmt::print(stderr, "service_benchmark: {}\n", results.status().ToString());
    return 1;
  }
  options.output == "json" ? PrintJson(*results, stdout) : PrintText(*results, stdout);
  return 0;
}

}  // namespace
}  // namespace blixard::bench

int main(int argc, char** argv) {
  blixard::bench::Options options;
  CLI::App app("Measures CreateVm and GetVm beside a bare gRPC server and, if installed, etcd.");
  app.footer(
      "Example: service_benchmark --directory=/var/tmp --output=json\n"
      "Exit codes: 0 measured, targets reached or not; 1 something failed; 2 wrong usage.");
  app.add_option("--directory", options.directory, "where the logs go: a disk, not tmpfs");
  app.add_option("--blixardd", options.blixardd, "another build to time, e.g. a released one")
      ->check(CLI::ExistingFile);
  app.add_option("--output", options.output, "text or json")
      ->check(CLI::IsMember({"text", "json"}));
  app.add_option("--rounds", options.rounds, "of two seconds for each server; medians count")
      ->check(CLI::Range(1, 1000));
  app.add_flag("--quick", options.quick, "3 rounds, for a first look");
  app.add_option("--serve-echo", options.echo_address)->group("");  // how it starts the bare server
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }
  if (!options.echo_address.empty()) {
    blixard::bench::ServeEcho(options.echo_address);
    return 0;
  }
  return blixard::bench::Run(options, std::filesystem::canonical(argv[0]));
}
