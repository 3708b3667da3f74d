// Addresses of code as a person reads them.
#ifndef BLIXARD_MEMORY_OPTIMIZATION_TRACKER_ALLOCATION_SYMBOLS_H_
#define BLIXARD_MEMORY_OPTIMIZATION_TRACKER_ALLOCATION_SYMBOLS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

namespace blixard::memory::internal {

// Writes the name of the function that a return address leads back into, or the address in
// hexadecimal if it has no name, to `text`, zero-terminated and cut at `capacity`. Allocates
// nothing.
void DescribeAddress(uintptr_t return_address, char* text, size_t capacity);

// The same as a string.
std::string SymbolOf(uintptr_t return_address);

std::string ProgramPath();  // empty without /proc

// A return address, as the process is mapped now.
struct CodeLocation {
  std::string symbol = {};  // from SymbolOf
  std::string module = {};  // the path of the program or shared object; empty: not known
  uintptr_t offset = 0;     // of the call in the module, as addr2line takes it
  std::string label = {};   // "libc.so.6+0x27249", or the address without a module

  bool has_name() const { return !symbol.starts_with("0x"); }
};

// Looks up each address once.
class Symbols {
 public:
  const CodeLocation& Locate(uintptr_t return_address);
  // The function's name, or else the label.
  const std::string& Of(uintptr_t return_address) {
    const CodeLocation& location = Locate(return_address);
    return location.has_name() ? location.symbol : location.label;
  }

 private:
  std::map<uintptr_t, CodeLocation> locations_;
};

}  // namespace blixard::memory::internal

#endif  // BLIXARD_MEMORY_OPTIMIZATION_TRACKER_ALLOCATION_SYMBOLS_H_
