// CreateVm beside a server that does nothing, and beside etcd's put.
#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <filesystem>
#include <memory>
#include <optional>
#include <semaphore>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "bench/result.h"
#include "bench/service/subjects.h"
#include "tests/rpc/monitoring/http_client.h"

namespace blixard::bench {
namespace {

struct Options {
  std::string directory = ".";
  std::string output = "text";
  std::string echo_address;
  int rounds = 7;
  bool quick = false;
};

struct Server {
  std::string name;
  std::shared_ptr<Subject> subject;
  bool is_scraped = false;
  std::vector<Measured> rounds = {};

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

// In turns, so that a busy moment of the machine meets all of them.
absl::Status Measure(std::vector<Server>& servers, int outstanding, int rounds) {
  constexpr std::chrono::seconds kTurn{2};
  for (Server& server : servers) {
    server.rounds.clear();
    if (const auto warm = server.subject->load().Run(outstanding, kTurn / 2); !warm.ok()) {
      return warm.status();
    }
  }
  for (int round = 0; round < rounds; ++round) {
    for (Server& server : servers) {
      std::optional<Scraper> scraper;
      if (server.is_scraped) scraper.emplace(server.subject->metrics());
      const absl::StatusOr<Measured> measured = server.subject->load().Run(outstanding, kTurn);
      if (!measured.ok()) return measured.status();
      server.rounds.push_back(*measured);
    }
  }
  return absl::OkStatus();
}

// `least` times better than the peer; 0: no target.
Result Compare(const std::string& what, const Server& ours, const Server& peer,
               double Measured::* figure, double least) {
  const bool is_rate = figure == &Measured::calls_per_second;
  const double value = ours.Median(figure);
  const double peer_value = peer.Median(figure);
  const double ratio = is_rate ? value / peer_value : peer_value / value;
  return {.group = "service",
          .subject = what,
          .value = value,
          .range = RangeOf(ours.rounds, figure),
          .unit = is_rate ? "calls/s" : "us",
          .peer = peer.name,
          .peer_value = peer_value,
          .ratio = ratio,
          .target = least == 0 ? "" : fmt::format(">= {:g} times", least),
          .reached = ratio >= least};
}

absl::StatusOr<std::vector<Server>> StartServers(const Options& options,
                                                 const std::filesystem::path& program) {
  std::vector<Server> servers;
  const std::string data = options.directory + "/service_benchmark";
  std::filesystem::create_directories(data + "/forwarded");
  const std::string blixardd = program.parent_path() / "../../rpc/daemon/blixardd";
  auto ours = StartBlixard(blixardd, data, Entry::kLeader);
  if (!ours.ok()) return ours.status();
  servers.push_back({"blixardd", *std::move(ours)});
  servers.push_back({"blixardd, scraped", servers.front().subject, /*is_scraped=*/true});
  auto echo = StartEcho(program, data);
  if (!echo.ok()) return echo.status();
  servers.push_back({"no-op grpc::Server", *std::move(echo)});
  auto forwarded = StartBlixard(blixardd, data + "/forwarded", Entry::kFollower);
  if (!forwarded.ok()) return forwarded.status();
  servers.push_back({"blixardd, through a follower", *std::move(forwarded)});
  auto etcd = StartEtcd(data);
  if (absl::IsNotFound(etcd.status())) {
    fmt::print(stderr, "skipped: {}\n", std::string(etcd.status().message()));
    return servers;
  }
  if (!etcd.ok()) return etcd.status();
  servers.push_back({"etcd put", *std::move(etcd)});
  return servers;
}

absl::StatusOr<std::vector<Result>> MeasureAll(const Options& options,
                                               const std::filesystem::path& program) {
  absl::StatusOr<std::vector<Server>> servers = StartServers(options, program);
  if (!servers.ok()) return servers.status();
  std::vector<Result> results;
  for (const int outstanding : {1, 64, 512}) {
    const absl::Status measured =
        Measure(*servers, outstanding, options.quick ? 3 : options.rounds);
    if (!measured.ok()) return measured;
    const std::string what = fmt::format("CreateVm, {} in flight", outstanding);
    const Server& ours = servers->front();
    if (outstanding == 1) {
      results.push_back(Compare(what, ours, (*servers)[2], &Measured::calls_per_second, 0));
      results.push_back(Compare(what + ", through a follower", (*servers)[3], ours,
                                &Measured::calls_per_second, 0));
      continue;
    }
    results.push_back(Compare(what + ", scraped every second, p99", (*servers)[1], ours,
                              &Measured::p99_us, 0.95));
    results.push_back(Compare(what, ours, (*servers)[2], &Measured::calls_per_second,
                              outstanding == 64 ? 0.6 : 0.7));
    results.push_back(Compare(what + ", through a follower", (*servers)[3], ours,
                              &Measured::calls_per_second, 0));
    if (servers->size() < 5) continue;
    results.push_back(Compare(what, ours, (*servers)[4], &Measured::calls_per_second, 2));
    results.push_back(Compare(what + ", p99", ours, (*servers)[4], &Measured::p99_us, 1));
  }
  return results;
}

int Run(const Options& options, const std::filesystem::path& program) {
  const absl::StatusOr<std::vector<Result>> results = MeasureAll(options, program);
  std::filesystem::remove_all(options.directory + "/service_benchmark");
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
  CLI::App app("Measures calls of CreateVm beside a bare gRPC server and, if installed, etcd.");
  app.footer(
      "Example: service_benchmark --directory=/var/tmp --output=json\n"
      "Exit codes: 0 measured, targets reached or not; 1 something failed; 2 wrong usage.");
  app.add_option("--directory", options.directory, "where the logs go: a disk, not tmpfs");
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
