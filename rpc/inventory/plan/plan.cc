#include "rpc/inventory/plan/plan.h"

#include <fmt/format.h>

#include <cmath>
#include <type_traits>
#include <utility>

#include "absl/strings/str_cat.h"
#include "rpc/inventory/readers/record.h"

namespace blixard::rpc::inventory {
namespace {

std::string DescribeCompute(const v1::Resources& size) {
  return fmt::format("{} vCPU, {} GiB memory", size.vcpu_milli() / 1000.0,
                     std::round(size.memory_mib() / 1.024) / 1000);
}

}  // namespace

void AddPreconditions(v1::Precondition read, std::vector<Request>& requests) {
  const auto add = [&]<class Message>(Message& request) {
    if constexpr (requires { request.precondition(); }) *request.mutable_precondition() = read;
    if constexpr (std::is_same_v<Message, v1::PatchVmRequest>) read.clear_version();
    if constexpr (std::is_same_v<Message, v1::SetGuestOptionsRequest>) read.clear_guest_options();
    if constexpr (std::is_same_v<Message, v1::SetVmOptionsRequest> ||
                  std::is_same_v<Message, v1::SetVmTemplateRequest>)
      read.clear_options();
  };
  for (Request& request : requests) std::visit(add, request);
}

void Plan::Add(const Item& item, const Match& match, Change change) {
  const auto locate = [&] {
    return absl::StrCat(item.where, item.name.empty() ? "" : " " + Quoted(item.name), ": ");
  };
  if (!change.resizes.empty()) change.source = locate();
  if (!item.error.empty()) {
    failures.push_back(locate() + item.error);
    if (change.requests.empty()) return;
  }
  for (const std::string& warning : item.warnings) warnings.Add(warning, match.name);
  if (!match.existing && match.name != item.name) {
    warnings.Add(absl::StrCat("renamed, with the original in label ", kNameLabel),
                 absl::StrCat(Quoted(item.name), " -> ", match.name));
  }
  if (change.requests.empty()) {
    ++unchanged;
  } else {
    changes.push_back(std::move(change));
  }
}

std::string Describe(const v1::Resources& size) {
  return absl::StrCat(DescribeCompute(size), ", ", size.disk_gib(), " GiB disk");
}

std::string Describe(const v1::Node& node) {
  return node.traits().disk_unknown() ? DescribeCompute(node.capacity()) + ", unknown disk"
                                      : Describe(node.capacity());
}

v1::Resources SizeOf(const Item& item, const v1::Resources& current) {
  v1::Resources size;
  size.set_vcpu_milli(item.vcpu_milli);
  size.set_memory_mib(item.memory_mib);
  size.set_disk_gib(item.disk_gib.value_or(current.disk_gib()));
  return size;
}

std::optional<v1::ResourcesPatch> Difference(const v1::Resources& from, const v1::Resources& to) {
  v1::ResourcesPatch patch;
  if (to.vcpu_milli() != from.vcpu_milli()) patch.set_vcpu_milli(to.vcpu_milli());
  if (to.memory_mib() != from.memory_mib()) patch.set_memory_mib(to.memory_mib());
  if (to.disk_gib() != from.disk_gib()) patch.set_disk_gib(to.disk_gib());
  if (patch.ByteSizeLong() == 0) return std::nullopt;
  return patch;
}

}  // namespace blixard::rpc::inventory
