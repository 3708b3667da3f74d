// blixardctl replay: VM requests of a trace, or of the built-in sample, against a running cluster.
#include <fmt/format.h>

#include <iostream>
#include <iterator>
#include <memory>
#include <numeric>
#include <string>
#include <utility>
#include <vector>

#include "rpc/cli/ask.h"
#include "rpc/cli/commands.h"
#include "rpc/cli/json.h"
#include "rpc/cli/known_nodes.h"
#include "rpc/cli/progress.h"
#include "rpc/cli/text_output.h"
#include "rpc/replay/replay.h"
#include "rpc/replay/replay_result.h"
#include "rpc/replay/report.h"
#include "rpc/replay/traces/node_file.h"
#include "rpc/replay/traces/read_trace.h"
#include "rpc/replay/traces/sample.h"
#include "rpc/replay/traces/uniform_nodes.h"
#include "rpc/replay/verification.h"
#include "rpc/status/valid_text.h"

namespace blixard::rpc {
namespace {

using traces::NodeSpec;
using traces::Trace;

constexpr absl::Duration kConvergenceTimeout = absl::Seconds(60);

struct ReplayFlags {
  std::string trace_file;
  std::string format;
  std::string nodes_file;
  std::string uniform_nodes;
  size_t requests = 0;  // VMs; 0 = all
  uint64_t seed = 1;
  size_t sample_vms = traces::SampleOptions().vms;
  size_t outstanding = 256;
  std::string report_directory;
};

absl::StatusOr<Trace> ReadVms(const ReplayFlags& flags) {
  if (flags.trace_file.empty()) {
    if (!flags.format.empty()) {
      return absl::InvalidArgumentError("--format requires --trace");
    }
    return traces::GenerateSample({.seed = flags.seed, .vms = flags.sample_vms});
  }
  if (flags.format.empty()) {
    return absl::InvalidArgumentError(
        "--trace requires --format: azure-packing, openb or huawei-topology");
  }
  return traces::ReadTrace(flags.format, flags.trace_file);
}

absl::StatusOr<std::vector<NodeSpec>> ReadNodes(const ReplayFlags& flags, Trace& trace) {
  if (!flags.nodes_file.empty() && !flags.uniform_nodes.empty()) {
    return absl::InvalidArgumentError("--nodes and --uniform-nodes are mutually exclusive");
  }
  if (!flags.nodes_file.empty()) return traces::ReadNodeFile(flags.nodes_file);
  if (!flags.uniform_nodes.empty()) {
    return traces::ParseUniformNodes(flags.uniform_nodes);
  }
  if (trace.nodes.empty()) {
    return absl::InvalidArgumentError(
        "--trace requires --nodes FILE or --uniform-nodes N:VCPU:MEMORY_GIB");
  }
  return std::move(trace.nodes);
}

absl::StatusOr<Trace> ReadInput(const ReplayFlags& flags) {
  absl::StatusOr<Trace> trace = ReadVms(flags);
  if (!trace.ok()) return trace.status();
  absl::StatusOr<std::vector<NodeSpec>> nodes = ReadNodes(flags, *trace);
  if (!nodes.ok()) return nodes.status();
  trace->nodes = *std::move(nodes);
  if (flags.requests > 0 && flags.requests < trace->vms.size()) trace->vms.resize(flags.requests);
  return trace;
}

// A failed call is nobody's wrong usage: the input was checked before.
absl::Status Unavailable(const absl::Status& status) {
  return status.ok() || absl::IsDeadlineExceeded(status) ? status
                                                         : absl::UnavailableError(status.message());
}

// A replay in which no VM was either placed or rejected has shown nothing.
absl::Status Answered(const ReplayLog& log) {
  const uint32_t rejected = std::accumulate(std::begin(log.rejected), std::end(log.rejected), 0u);
  if (log.requested == 0 || log.placed + rejected > 0) return absl::OkStatus();
  return absl::AbortedError(
      fmt::format("none of {} VMs is known to be created: {}", log.requested, log.first_failure));
}

absl::Status Replay(const ReplayFlags& flags, CommandContext& context) {
  absl::StatusOr<Trace> trace = ReadInput(flags);
  if (!trace.ok()) return absl::InvalidArgumentError(trace.status().message());
  absl::StatusOr<std::unique_ptr<PlacementClient>> client = context.Connect();
  if (!client.ok()) return client.status();

  v1::ListNodesRequest list_nodes;
  list_nodes.set_page_size(kListPageSize);
  const absl::StatusOr<v1::ListNodesResponse> known = AskForAll(**client, list_nodes);
  if (!known.ok()) return known.status();
  if (absl::Status same = CheckSizes(trace->nodes, *known); !same.ok()) return same;
  std::cerr << fmt::format("registering {} nodes\n", trace->nodes.size());
  absl::Status registered = RegisterNodes(**client, trace->nodes, flags.outstanding);
  if (!registered.ok()) return Unavailable(registered);
  // VMs may go to the nodes that were there before, too.
  for (const v1::Node& node : known->nodes()) trace->nodes.push_back(ToSpec(node));
  absl::StatusOr<std::vector<ReplicaContent>> before =
      ReadReplicas(context.endpoints, kConvergenceTimeout, context.tls);
  if (!before.ok()) return Unavailable(before.status());
  std::vector<v1::ReplicaStatus> statuses_before;
  for (ReplicaContent& replica : *before) statuses_before.push_back(std::move(replica.status));
  before->clear();

  const uint64_t retries_before = (*client)->counters().retries;
  Progress progress("replaying", Progress::IsTerminal());
  const ReplayLog log =
      ReplayTrace(**client, *trace,
                  {.outstanding = flags.outstanding,
                   .progress = [&progress](size_t done, size_t all) { progress.Show(done, all); }});
  progress.Finish();
  if (log.failed > 0) std::cerr << "first failure: " << EscapeText(log.first_failure) << "\n";

  std::cerr << "verifying the replicas against the acknowledged requests\n";
  const absl::StatusOr<std::vector<ReplicaContent>> replicas =
      ReadReplicas(context.endpoints, kConvergenceTimeout, context.tls);
  if (!replicas.ok()) return Unavailable(replicas.status());
  const Verdict verdict = rpc::Verify(*trace, log.vms, *replicas);
  const v1::ReplayResult result =
      Summarize(log, verdict, statuses_before, *replicas,
                static_cast<uint32_t>((*client)->counters().retries - retries_before));
  std::cout << (context.json() ? ToJson(result) + "\n" : RenderTable(Escaped(result)))
            << std::flush;
  if (!verdict.clean()) context.exit_code = kExitRefused;
  if (flags.report_directory.empty()) return Answered(log);

  const std::string source = flags.trace_file.empty() ? "generated sample" : flags.trace_file;
  absl::Status written =
      WriteReport(MakeReport(result, log, *replicas, source), flags.report_directory);
  if (!written.ok()) return written;
  std::cerr << "report: " << EscapeText(flags.report_directory) << "/index.html\n";
  return Answered(log);
}

}  // namespace

void AddReplayCommand(CLI::App& app, CommandContext& context) {
  auto flags = std::make_shared<ReplayFlags>();
  CLI::App* const replay =
      app.add_subcommand("replay", "Replay a trace of VM requests and verify every replica");
  replay->add_option("--trace", flags->trace_file,
                     "CSV file of VM requests. Default: a synthetic sample based on the published "
                     "statistics of Azure's 2020 packing trace");
  replay->add_option("--format", flags->format,
                     "Format of --trace: azure-packing, openb or huawei-topology");
  replay->add_option("--nodes", flags->nodes_file,
                     "CSV file of nodes with the columns name, vcpu_milli, memory_mib and "
                     "disk_gib, or an openb or huawei-topology node list");
  replay->add_option(
      "--uniform-nodes", flags->uniform_nodes,
      "Register N identical nodes, N:VCPU:MEMORY_GIB, e.g. 1460:48:768 or 100:64:1.5T");
  replay
      ->add_option("--requests", flags->requests,
                   "Replay only this many VMs from the start of the trace; 0 means all")
      ->capture_default_str();
  replay->add_option("--seed", flags->seed, "Random seed of the synthetic sample")
      ->capture_default_str();
  replay->add_option("--sample-vms", flags->sample_vms, "Number of VMs in the synthetic sample")
      ->capture_default_str()
      ->check(CLI::Range(size_t{1}, traces::kMaxSampleVms));
  replay->add_option("--outstanding", flags->outstanding, "Maximum number of requests in flight")
      ->capture_default_str()
      ->check(CLI::Range(1, 16'384));
  replay->add_option("--report", flags->report_directory,
                     "Directory in which to write an HTML report. Default: no report");
  replay->footer(
      "Registers the nodes and creates the VMs in the cluster. --endpoints must list every "
      "replica.\n\n"
      "Example:\n"
      "  blixardctl replay --endpoints 127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003 \\\n"
      "    --trace bernoulli_0.csv --format azure-packing --uniform-nodes 1460:48:768\n\n"
      "Exits with code 0 only if at least one VM request got a result, all replicas have the same "
      "state, and no acknowledged VM is lost or duplicated.");
  replay->callback([flags, &context] {
    const absl::Status done = Replay(*flags, context);
    if (!done.ok()) context.Fail(done);
  });
}

}  // namespace blixard::rpc
