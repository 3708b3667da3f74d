#include "tests/rpc/inventory/fixtures.h"

#include <gtest/gtest.h>

#include <array>
#include <cstddef>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace blixard::rpc::inventory {

Inventory ReadOrFail(const std::string& bytes, const ReadOptions& options) {
  absl::StatusOr<Inventory> inventory = ReadInventory({.path = "list", .bytes = bytes}, options);
  EXPECT_TRUE(inventory.ok()) << inventory.status();
  return inventory.value_or(Inventory());
}

std::vector<std::string> Items(const std::string& bytes, const ReadOptions& options) {
  constexpr std::array kStates = {"", " stopped", " pending", " template", " deleted"};
  std::vector<std::string> lines;
  for (const Item& item : ReadOrFail(bytes, options).items) {
    std::string line = absl::StrCat(item.name, " ", item.vcpu_milli, " ", item.memory_mib, " ",
                                    item.disk_gib ? absl::StrCat(*item.disk_gib) : "-",
                                    item.node.empty() ? "" : " @", item.node,
                                    kStates[static_cast<size_t>(item.state)]);
    for (const auto& [key, value] : item.labels) absl::StrAppend(&line, " ", key, "=", value);
    for (const auto& [model, count] : item.gpus) absl::StrAppend(&line, " gpu:", model, ":", count);
    lines.push_back(item.error.empty() ? line : item.where + ": " + item.error);
  }
  return lines;
}

std::string Refusal(const std::string& bytes, const ReadOptions& options) {
  const absl::Status status = ReadInventory({.path = "list", .bytes = bytes}, options).status();
  EXPECT_TRUE(absl::IsInvalidArgument(status)) << status;
  return std::string(status.message());
}

std::string Text(const Warnings& warnings) {
  std::string text;
  for (const auto& [message, subjects] : warnings.by_message())
    absl::StrAppend(&text, message, ": ", absl::StrJoin(subjects, ", "), "\n");
  return text;
}

}  // namespace blixard::rpc::inventory
