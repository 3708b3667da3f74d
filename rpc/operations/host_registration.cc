#include "rpc/operations/host_registration.h"

#include <google/protobuf/util/message_differencer.h>

#include <algorithm>
#include <bit>
#include <cstdint>
#include <map>
#include <numeric>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "rpc/client/omitted_traits.h"
#include "scheduler/model/vm_spec.h"

namespace blixard::rpc {
namespace {

using HugePages = v1::RegisterHostRequest::HugePages;

uint64_t HugeMemoryMib(const v1::RegisterHostRequest& host, int cell) {
  uint64_t mib = 0;
  for (const HugePages::Size& size : host.huge_pages().sizes())
    mib += uint64_t{size.page_mib()} * size.pages(cell);
  return mib;
}

// Huge pages are not available as ordinary memory.
v1::RegisterHostRequest WithoutHugeMemory(v1::RegisterHostRequest host) {
  for (int cell = 0; cell < std::max(host.cells_size(), 1); ++cell) {
    const auto mib = static_cast<uint32_t>(HugeMemoryMib(host, cell));
    host.mutable_capacity()->set_memory_mib(host.capacity().memory_mib() - mib);
    if (!host.cells().empty())
      host.mutable_cells(cell)->set_memory_mib(host.cells(cell).memory_mib() - mib);
  }
  if (host.has_default_reserved() &&
      host.default_reserved().memory_mib() >= host.capacity().memory_mib())
    host.mutable_default_reserved()->set_memory_mib(host.capacity().memory_mib() / 2);
  return host;
}

void EraseIf(auto& items, const auto& is_erased) {
  items.erase(std::remove_if(items.begin(), items.end(), is_erased), items.end());
}

// A resource that VMs use must stay on its cells, so it keeps one page where all are gone.
void AddPages(const std::string& name, std::vector<uint32_t> pages, const v1::Node& node,
              v1::NodeTraits& traits) {
  const auto usage = std::ranges::find(node.others(), name, &v1::ResourceUsage::name);
  const bool is_used = usage != node.others().end() && usage->used() > 0;
  const auto& before = node.traits().cell_resources();
  const auto split = std::ranges::find(before, name, &v1::CellResource::name);
  const uint32_t total = std::accumulate(pages.begin(), pages.end(), 0U);
  if (total == 0 && !is_used) return;
  if (traits.cells().empty() || (is_used && split == before.end())) {
    v1::NamedAmount& added = *traits.add_others();
    added.set_name(name);
    added.set_amount(std::max(total, 1U));
    return;
  }
  pages.resize(traits.cells_size());
  for (int i = 0; is_used && i < std::min(split->amounts_size(), traits.cells_size()); ++i)
    pages[i] = split->amounts(i) == 0 ? 0 : std::max(pages[i], 1U);
  v1::CellResource& added = *traits.add_cell_resources();
  added.set_name(name);
  added.mutable_amounts()->Add(pages.begin(), pages.end());
}

void ReplaceHugePages(const HugePages& reported, const v1::Node& node, v1::NodeTraits& traits) {
  const auto is_pages = [](const auto& each) {
    return absl::StartsWith(each.name(), scheduler::kHugePagesPrefix);
  };
  std::map<std::string, std::vector<uint32_t>> pages;
  for (const v1::ResourceUsage& known : node.others()) {
    if (is_pages(known)) pages[known.name()] = {};
  }
  for (const HugePages::Size& size : reported.sizes())
    pages[scheduler::HugePagesName(size.page_mib())].assign(size.pages().begin(),
                                                            size.pages().end());
  EraseIf(*traits.mutable_others(), is_pages);
  EraseIf(*traits.mutable_cell_resources(), is_pages);
  for (const auto& [name, counts] : pages) AddPages(name, counts, node, traits);
}

// `node` is empty for a new one.
v1::NodeTraits WithHardware(const v1::Node& node, const v1::RegisterHostRequest& host) {
  v1::NodeTraits traits = node.traits();
  const bool keeps_cells = traits.cells_size() == host.cells_size();
  const bool keeps_gpus =
      std::ranges::equal(traits.gpus(), host.gpus(), [](const v1::Gpus& a, const v1::Gpus& b) {
        return a.model() == b.model() && a.count() == b.count();
      });
  if (!keeps_cells) traits.clear_cell_resources();
  if (!keeps_cells || !keeps_gpus || !host.gpu_cells().empty())
    *traits.mutable_gpu_cells() = host.gpu_cells();
  *traits.mutable_cells() = host.cells();
  *traits.mutable_gpus() = host.gpus();
  if (host.has_huge_pages()) ReplaceHugePages(host.huge_pages(), node, traits);
  // What was reserved for the host may now be more than its ordinary memory.
  if (!host.huge_pages().sizes().empty() &&
      traits.reserved().memory_mib() >= host.capacity().memory_mib())
    traits.mutable_reserved()->set_memory_mib(host.capacity().memory_mib() / 2);
  if (host.has_reserved()) *traits.mutable_reserved() = host.reserved();
  uint64_t gpus = 0;
  for (const v1::Gpus& model : host.gpus()) gpus += model.count();
  for (const uint32_t failed : std::exchange(*traits.mutable_failed_gpus(), {})) {
    if (failed < gpus) traits.add_failed_gpus(failed);
  }
  return traits;
}

}  // namespace

absl::Status CheckHugePages(const v1::RegisterHostRequest& host) {
  const int cells = std::max(host.cells_size(), 1);
  if (host.huge_pages().sizes_size() > int{scheduler::kMaxCellResources}) {
    return absl::InvalidArgumentError(absl::StrCat("huge_pages: want at most ",
                                                   scheduler::kMaxCellResources, " sizes, got ",
                                                   host.huge_pages().sizes_size()));
  }
  for (const HugePages::Size& size : host.huge_pages().sizes()) {
    if (std::has_single_bit(size.page_mib()) && size.pages_size() == cells) continue;
    return absl::InvalidArgumentError(absl::StrCat(
        "huge_pages: want a power of two as each size, with ", cells, " page count(s)"));
  }
  for (int cell = 0; cell < cells; ++cell) {
    if (HugeMemoryMib(host, cell) >
        (host.cells().empty() ? host.capacity().memory_mib() : host.cells(cell).memory_mib()))
      return absl::InvalidArgumentError("huge_pages: they exceed the memory that includes them");
  }
  return absl::OkStatus();
}

v1::RegisterNodeRequest ToRegistration(const v1::RegisterHostRequest& reported) {
  const v1::RegisterHostRequest host = WithoutHugeMemory(reported);
  v1::RegisterNodeRequest request;
  request.set_name(host.node());
  *request.mutable_capacity() = host.capacity();
  *request.mutable_traits() = WithHardware({}, host);
  if (!host.has_reserved() && host.has_default_reserved())
    *request.mutable_traits()->mutable_reserved() = host.default_reserved();
  request.mutable_traits()->set_disk_unknown(host.capacity().disk_gib() == 0);
  return request;
}

std::optional<v1::PatchNodeRequest> ToHardwarePatch(const v1::RegisterHostRequest& reported,
                                                    const v1::Node& node) {
  using google::protobuf::util::MessageDifferencer;
  const v1::RegisterHostRequest host = WithoutHugeMemory(reported);
  const v1::NodeTraits traits = WithHardware(node, host);
  v1::Resources capacity = host.capacity();
  if (capacity.disk_gib() == 0) capacity.set_disk_gib(node.capacity().disk_gib());
  if (MessageDifferencer::Equivalent(traits, node.traits()) &&
      MessageDifferencer::Equivalent(capacity, node.capacity())) {
    return std::nullopt;
  }
  v1::PatchNodeRequest patch;
  patch.set_name(host.node());
  patch.set_if_version(node.version());
  *patch.mutable_replace_traits() = traits;
  RemoveOmittedTraits(node.traits(), patch);
  // Cells within replace_traits would be scaled to the new capacity.
  patch.mutable_cells()->Swap(patch.mutable_replace_traits()->mutable_cells());
  patch.mutable_capacity()->set_vcpu_milli(capacity.vcpu_milli());
  patch.mutable_capacity()->set_memory_mib(capacity.memory_mib());
  if (capacity.disk_gib() > 0) patch.mutable_capacity()->set_disk_gib(capacity.disk_gib());
  return patch;
}

}  // namespace blixard::rpc
