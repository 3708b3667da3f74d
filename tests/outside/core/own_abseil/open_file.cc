// Receives an absl::StatusOr from compiled code. With two Abseils, success would read as an error.
#include "memory_optimization/mapped_file.h"

int main(int /*argc*/, char** argv) {
  const bool opens_itself = blixard::memory::MappedFile::Open(argv[0]).ok();
  const absl::Status missing = blixard::memory::MappedFile::Open("/no/such/file").status();
  return opens_itself && absl::IsNotFound(missing) ? 0 : 1;
}
