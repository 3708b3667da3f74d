// Reads inventories from strings, and summarizes the results in one line each.
#ifndef BLIXARD_TESTS_RPC_INVENTORY_FIXTURES_H_
#define BLIXARD_TESTS_RPC_INVENTORY_FIXTURES_H_

#include <string>
#include <vector>

#include "rpc/inventory/sources/inventory.h"

namespace blixard::rpc::inventory {

// The file is called "list". A refusal fails the test.
Inventory ReadOrFail(const std::string& bytes, const ReadOptions& options = {});

// "NAME VCPU_MILLI MEMORY_MIB DISK_GIB [@NODE] [STATE] [KEY=VALUE]... [gpu:MODEL:COUNT]..." per
// item, or its error. An unknown disk size is "-".
std::vector<std::string> Items(const std::string& bytes, const ReadOptions& options = {});

// The message of the kInvalidArgument that refuses the whole file.
std::string Refusal(const std::string& bytes, const ReadOptions& options = {});

// "MESSAGE: SUBJECT, ..." lines.
std::string Text(const Warnings& warnings);

inline ReadOptions Vms(const std::string& format) {
  return {.kind = ItemKind::kVm, .format = format};
}

}  // namespace blixard::rpc::inventory

#endif  // BLIXARD_TESTS_RPC_INVENTORY_FIXTURES_H_
