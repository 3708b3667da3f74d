#include "rpc/cli/vm_questions.h"

#include <fmt/format.h>

#include <iostream>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/json.h"
#include "rpc/cli/placement_words.h"

namespace blixard::rpc {
namespace {

constexpr uint32_t kPageSize = 5000;

std::string Describe(const v1::ExplainVmResponse& answer, const std::string& name) {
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

std::string Describe(const v1::NodeVerdict& node) {
  std::string text = fmt::format("{:<24} {}", node.node_name(), Words(node.reason()));
  if (node.wanted() > 0) {
    text += fmt::format(": requested {}, available {}", WithUnit(node.reason(), node.wanted()),
                        WithUnit(node.reason(), node.available()));
  }
  return text + "\n";
}

absl::StatusOr<v1::NewNode> FindNode(PlacementClient& client, const std::string& name) {
  v1::ListNodesRequest request;
  request.set_page_size(kPageSize);
  const absl::StatusOr<v1::ListNodesResponse> all = AskForAll(client, request);
  if (!all.ok()) return all.status();
  for (const v1::Node& node : all->nodes()) {
    if (node.name() != name) continue;
    v1::NewNode found;
    found.set_name(name);
    *found.mutable_capacity() = node.capacity();
    *found.mutable_traits() = node.traits();
    found.mutable_traits()->set_cordoned(false);
    return found;
  }
  return absl::NotFoundError(absl::StrCat("--on-nodes-like: node \"", name, "\" not found"));
}

}  // namespace

absl::Status ExplainVm(const VmFlags& flags, const CommandContext& context) {
  v1::ExplainVmRequest request;
  request.set_tenant(flags.tenant);
  request.set_best(flags.best);
  request.set_consistency(flags.reads.consistency());
  if (flags.each_node) request.set_page_size(kPageSize);
  v1::NewVm& vm = *request.mutable_vm();
  if (flags.resources.any()) {
    if (absl::Status valid = flags.FillIn(vm); !valid.ok()) return valid;
  }
  vm.set_name(flags.name);
  const absl::StatusOr<std::unique_ptr<PlacementClient>> client = context.Connect();
  if (!client.ok()) return client.status();
  do {
    const absl::StatusOr<v1::ExplainVmResponse> answer = (*client)->Ask(request);
    if (!answer.ok()) return answer.status();
    if (context.json()) {
      std::cout << ToJson(*answer) << "\n";
    } else {
      if (request.page_token() == 0) std::cout << Describe(*answer, flags.name);
      for (const v1::NodeVerdict& node : answer->nodes()) std::cout << Describe(node);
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
    const absl::StatusOr<std::unique_ptr<PlacementClient>> client = context.Connect();
    if (!client.ok()) return client.status();
    const absl::StatusOr<v1::NewNode> node = FindNode(**client, flags.like_node);
    if (!node.ok()) return node.status();
    *request.mutable_on_nodes_like() = *node;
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

absl::Status TryVms(const v1::PlaceVmsRequest& batch, const CommandContext& context) {
  v1::TryVmsRequest request;
  *request.mutable_batch() = batch;
  return AskAndPrint(context, request, [&](const v1::TryVmsResponse& answer) {
    std::string text = "dry run, nothing was changed:\n";
    for (int i = 0; i < answer.vms_size(); ++i) {
      const v1::TriedVm& vm = answer.vms(i);
      text += fmt::format("{:<24} {}{}\n", batch.vms(i).name(), Words(vm.outcome()),
                          vm.node_name().empty() ? "" : " on " + vm.node_name());
    }
    const std::string reasons = DescribeReasons(answer.no_fit());
    if (!reasons.empty()) absl::StrAppend(&text, "filtered out: ", reasons, "\n");
    return text;
  });
}

}  // namespace blixard::rpc
