#include "bench/raft/checkpoints/loaded_server.h"

#include <glog/logging.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <iostream>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "examples/sqlite_kv/server.h"
#include "memory_optimization/split_mix.h"
#include "raft/runtime/blocking_calls.h"

namespace blixard::bench {
namespace {

constexpr uint64_t kClients = 16;
constexpr uint64_t kValueBytes = 4096;
constexpr uint64_t kKeysPerMib = (1 << 20) / kValueBytes;
constexpr uint32_t kRetrySeconds = 60;

class Client {
 public:
  Client(sqlite_kv::Server& server, const std::string& kind, uint64_t seed)
      : server_(server), kind_(kind), random_(seed) {
    if (kind_ == "registered") {
      id_.client = raft::ClientId{std::stoull(server.Propose({}).substr(3))};
    } else {
      DrawId();
    }
  }

  void Put(uint64_t key) {
    if (kind_ == "one-shot") DrawId();
    raft::RepeatTerms terms;
    if (kind_ != "registered") terms = {id_.sequence, kRetrySeconds};
    id_.sequence = id_.sequence + 1;
    std::string command = absl::StrCat("put key", absl::Dec(key, absl::kZeroPad9), " ");
    for (uint64_t bytes = 0; bytes < kValueBytes; bytes += sizeof(uint64_t)) {
      const uint64_t word = random_.Next();
      command.append(reinterpret_cast<const char*>(&word), sizeof(word));
    }
    CHECK_EQ(server_.Propose({.id = id_, .payload = command, .terms = terms}), "ok");
  }

  void Overwrite(uint64_t map_mib) { Put(random_.Below(map_mib * kKeysPerMib)); }

 private:
  void DrawId() { id_ = {.client = raft::ClientId{random_.Next() | (uint64_t{1} << 63)}}; }

  sqlite_kv::Server& server_;
  const std::string kind_;
  memory::SplitMix random_;
  raft::RequestId id_;
};

class Load {
 public:
  explicit Load(sqlite_kv::Server& server) : server_(server) {}

  std::string Handle(const std::string& line) {
    std::istringstream words(line);
    std::string verb, text;
    uint64_t first = 0, second = 0;
    words >> verb;
    if (verb == "clients" && words >> text) return StartClients(text);
    if (verb == "fill" && words >> first) return Fill(first);
    if (verb == "overwrite" && words >> first) return Overwrite(first);
    if (verb == "pace" && words >> first >> second) return Pace(first, second);
    if (verb == "join" && words >> first >> second >> text) {
      return Join(first, absl::StrCat("add ", second, " ", text));
    }
    if (verb == "learner" && words >> first >> text) {
      return Change({raft::MemberChangeType::kAddLearner, raft::ReplicaId{first}, text});
    }
    if (verb == "remove" && words >> first) {
      return Change({raft::MemberChangeType::kRemove, raft::ReplicaId{first}});
    }
    if (verb != "progress") return server_.Handle(line);
    const raft::ReplicaStatus status = server_.replica().Status();
    return absl::StrCat(status.applied.value, " ", status.node.snapshot_index.value, " ",
                        status.counters.snapshots.received);
  }

 private:
  void RunClients(const auto& body) {
    std::vector<std::jthread> threads;
    for (uint64_t i = 0; i < kClients; ++i) threads.emplace_back([&, i] { body(clients_[i], i); });
  }

  std::string StartClients(const std::string& kind) {
    clients_.clear();
    memory::SplitMix seeds(server_.replica().Status().applied.value);
    for (uint64_t i = 0; i < kClients; ++i) clients_.emplace_back(server_, kind, seeds.Next());
    return "ok";
  }

  std::string Fill(uint64_t map_mib) {
    std::atomic<uint64_t> next = 0;
    RunClients([&](Client& client, uint64_t) {
      for (uint64_t key = next++; key < map_mib * kKeysPerMib; key = next++) client.Put(key);
    });
    return "ok";
  }

  std::string Overwrite(uint64_t map_mib) {
    RunClients([&](Client& client, uint64_t) {
      for (uint64_t i = 0; i < kKeysPerMib / kClients; ++i) client.Overwrite(map_mib);
    });
    return "ok";
  }

  // After a stall, the clients write at full speed until they are on schedule again.
  std::string Pace(uint64_t map_mib, uint64_t mib_per_second) {
    pacer_ = {};
    const uint64_t written = paced_writes_.exchange(0);
    if (mib_per_second == 0) return absl::StrCat(written / kKeysPerMib);
    pacer_ = std::jthread([=, this](const std::stop_token& stop) {
      const absl::Time start = absl::Now();
      RunClients([&](Client& client, uint64_t first) {
        for (uint64_t write = first; !stop.stop_requested(); write += kClients, ++paced_writes_) {
          absl::SleepFor(start + absl::Seconds(write) / (kKeysPerMib * mib_per_second) -
                         absl::Now());
          client.Overwrite(map_mib);
        }
      });
    });
    return absl::StrCat(written / kKeysPerMib);
  }

  // A latency counts from the write's scheduled time, so a stall delays every write that it meets.
  std::string Join(uint64_t map_mib, const std::string& add) {
    const absl::Time start = absl::Now();
    std::atomic<double> seconds = 0;
    const std::jthread adder([&] {
      for (std::string response; response != "ok"; response = server_.Handle(add)) {
        CHECK_LT(absl::Now() - start, absl::Minutes(15)) << response;
      }
      while (!HavePeersCaughtUp()) absl::SleepFor(absl::Milliseconds(20));
      seconds = absl::ToDoubleSeconds(absl::Now() - start);
    });
    std::vector<double> latencies[kClients];
    RunClients([&](Client& client, uint64_t first) {
      for (uint64_t write = first;; write += kClients) {
        const double due = static_cast<double>(write) / kKeysPerMib;
        if (seconds > 0 && due > seconds) return;
        absl::SleepFor(start + absl::Seconds(due) - absl::Now());
        client.Overwrite(map_mib);
        latencies[first].push_back(1000 * (absl::ToDoubleSeconds(absl::Now() - start) - due));
      }
    });
    std::vector<double> all;
    for (const std::vector<double>& some : latencies)
      all.insert(all.end(), some.begin(), some.end());
    std::ranges::sort(all);
    return absl::StrCat(seconds.load(), " ", all[all.size() * 99 / 100], " ", all.back());
  }

  bool HavePeersCaughtUp() {
    const raft::ReplicaStatus status = server_.replica().Status();
    return std::ranges::all_of(status.node.peers,
                               [&](const auto& peer) { return peer.match >= status.applied; });
  }

  std::string Change(const raft::MemberChange& change) {
    CHECK_EQ(raft::ChangeMembersAndWait(server_.replica(), {.changes = {change}}),
             absl::OkStatus());
    return "ok";
  }

  sqlite_kv::Server& server_;
  std::vector<Client> clients_;
  std::atomic<uint64_t> paced_writes_ = 0;
  std::jthread pacer_;
};

}  // namespace

void RunLoadedServer(const rpc::RaftServerOptions& options) {
  const auto server = sqlite_kv::Server::Start(options);
  CHECK(server.ok()) << server.status();
  Load load(**server);
  for (std::string line; std::getline(std::cin, line);) std::cout << load.Handle(line) << std::endl;
}

}  // namespace blixard::bench
