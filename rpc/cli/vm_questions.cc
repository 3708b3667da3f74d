// blixardctl vm explain and vm count.
#include <fmt/format.h>

#include <cstdint>
#include <iostream>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/json.h"
#include "rpc/cli/node/node_show.h"
#include "rpc/cli/text_output.h"
#include "rpc/cli/vm/vm_steps.h"
#include "rpc/proto/placement.pb.h"
#include "rpc/wording/label_words.h"
#include "rpc/wording/placement_words.h"

namespace blixard::rpc {
namespace {

std::string DescribeExplanation(const v1::ExplainVmResponse& answer, const std::string& name) {
  std::string text;
  if (answer.has_placed()) {
    text += fmt::format("VM {} is on node {}; if it were placed now:\n", name,
                        answer.placed().node_name());
  }
  text += fmt::format("{} of {} nodes fit\n", answer.suitable(),
                      answer.suitable() + answer.others().nodes());
  const std::string reasons = DescribeReasons(answer.others());
  if (!reasons.empty()) absl::StrAppend(&text, "filtered out: ", reasons, "\n");
  if (!answer.nearest_node().empty()) {
    text += fmt::format("closest to fitting: {}\n", answer.nearest_node());
  }
  if (!answer.over_quota().empty()) absl::StrAppend(&text, answer.over_quota(), "\n");
  if (!answer.best().empty()) {
    text +=
        fmt::format("{:<24} {:>8}  {}\n", "best nodes", "score", "components (lower is better)");
  }
  for (const v1::ScoredNode& node : answer.best()) {
    std::vector<std::string> pieces;
    for (const v1::ScorePiece& piece : node.pieces()) {
      pieces.push_back(fmt::format("{} {:.4f}", piece.name(), piece.value()));
    }
    text += fmt::format("{:<24} {:>8.4f}  {}\n", node.node_name(), node.score(),
                        absl::StrJoin(pieces, ", "));
  }
  return text;
}

std::string WithUnit(v1::Reason reason, int64_t amount) {
  switch (reason) {
    case v1::REASON_VCPU:
      return fmt::format("{} vCPU", static_cast<double>(amount) / 1000);
    case v1::REASON_MEMORY:
      return fmt::format("{} GiB", static_cast<double>(amount) / 1024);
    case v1::REASON_DISK:
      return fmt::format("{} GiB", amount);
    default:
      return fmt::format("{}", amount);
  }
}

std::string DescribeVerdict(const v1::NodeVerdict& node) {
  std::string text =
      fmt::format("{:<24} {}", node.node_name(), Words(node.reason(), node.filter()));
  if (node.wanted() > 0) {
    text += fmt::format(": requested {}, available {}", WithUnit(node.reason(), node.wanted()),
                        WithUnit(node.reason(), node.available()));
  }
  return text + "\n";
}

v1::NewNode HealthyCopy(const v1::Node& node) {
  v1::NewNode copy;
  copy.set_name(node.name());
  *copy.mutable_capacity() = node.capacity();
  *copy.mutable_traits() = node.traits();
  copy.mutable_traits()->clear_cordoned();
  copy.mutable_traits()->clear_failed_gpus();
  return copy;
}

}  // namespace

absl::Status ExplainVm(const VmFlags& flags, const CommandContext& context) {
  v1::ExplainVmRequest request;
  request.set_tenant(flags.tenant);
  request.set_best(flags.best);
  request.set_consistency(flags.reads.consistency());
  if (flags.each_node) request.set_page_size(kListPageSize);
  v1::NewVm& vm = *request.mutable_vm();
  if (flags.resources.WithoutZeros().any()) {
    if (absl::Status valid = flags.FillIn(vm); !valid.ok()) return valid;
  }
  vm.set_name(flags.name);
  do {
    const absl::StatusOr<v1::ExplainVmResponse> answer = context.Ask(request);
    if (!answer.ok()) return answer.status();
    if (context.json()) {
      std::cout << ToJson(*answer) << "\n";
    } else {
      if (request.page_token() == 0) std::cout << DescribeExplanation(Escaped(*answer), flags.name);
      for (const v1::NodeVerdict& node : answer->nodes())
        std::cout << DescribeVerdict(Escaped(node));
    }
    request.set_page_token(answer->next_page_token());
    request.set_best(0);
  } while (request.page_token() != 0);
  return absl::OkStatus();
}

absl::Status CountVms(const VmFlags& flags, const CommandContext& context) {
  v1::CountVmsRequest request;
  request.set_tenant(flags.tenant);
  request.set_at_most(flags.at_most);
  request.set_consistency(flags.reads.consistency());
  if (absl::Status valid = flags.FillIn(*request.mutable_vm()); !valid.ok()) return valid;
  if (!flags.like_node.empty()) {
    const auto found = FindNode(context, flags.like_node, flags.reads.consistency());
    if (!found.ok()) return OfFlag("--on-nodes-like", found.status());
    *request.mutable_on_nodes_like() = HealthyCopy(found->node());
  }
  return AskAndPrint(context, request, [&](const v1::CountVmsResponse& answer) {
    std::string text = fmt::format("{}{} more VMs of this size fit\n",
                                   answer.vms() == flags.at_most ? "at least " : "", answer.vms());
    if (request.has_on_nodes_like()) {
      text += fmt::format("{} VMs need {} empty nodes like {}\n", flags.at_most, answer.nodes(),
                          flags.like_node);
    }
    return text;
  });
}

}  // namespace blixard::rpc
