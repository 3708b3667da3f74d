#include "memory_optimization/tracker/allocation_symbols.h"

#include <dlfcn.h>
#include <link.h>
#include <unistd.h>

#include <cinttypes>
#include <cstdio>
#include <cstring>

#include "absl/debugging/symbolize.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"

namespace blixard::memory::internal {

void DescribeAddress(uintptr_t return_address, char* text, size_t capacity) {
  // The call stands before the address it returns to, which may be in the next function already.
  const void* const call = reinterpret_cast<const void*>(return_address - 1);
  if (!absl::Symbolize(call, text, static_cast<int>(capacity))) {
    std::snprintf(text, capacity, "0x%" PRIxPTR, return_address);
  }
}

std::string SymbolOf(uintptr_t return_address) {
  char text[1024];
  DescribeAddress(return_address, text, sizeof(text));
  return text;
}

std::string ProgramPath() {
  char path[4096];
  const ssize_t length = readlink("/proc/self/exe", path, sizeof(path));
  return {path, length > 0 ? static_cast<size_t>(length) : 0};
}

const CodeLocation& Symbols::Locate(uintptr_t return_address) {
  CodeLocation& location = locations_[return_address];
  if (!location.label.empty()) return location;
  location.symbol = SymbolOf(return_address);
  location.label = absl::StrCat("0x", absl::Hex(return_address));
  const uintptr_t call = return_address - 1;
  Dl_info unused;
  void* found = nullptr;
  if (!dladdr1(reinterpret_cast<void*>(call), &unused, &found, RTLD_DL_LINKMAP)) return location;
  const link_map& module = *static_cast<link_map*>(found);
  location.module = absl::Utf8SafeCHexEscape(*module.l_name != 0 ? module.l_name : ProgramPath());
  location.offset = call - module.l_addr;
  location.label =
      absl::StrCat(basename(location.module.c_str()), "+0x", absl::Hex(location.offset));
  return location;
}

}  // namespace blixard::memory::internal
