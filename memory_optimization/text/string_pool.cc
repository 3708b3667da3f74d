#include "memory_optimization/string_pool.h"

#include <utility>

#include "memory_optimization/intern.h"

namespace blixard::memory {

StringPool::StringPool(const StringPoolOptions& options) : table_(options, {}) {}

StringPool& StringPool::Default() {
  static StringPool& pool = []() -> StringPool& {
    auto* const made = new StringPool;
    // A pool that has no memory for these has none for any other text, and Intern reports that.
    made->Adopt(vm_status::kAll).IgnoreError();
    return *made;
  }();
  return pool;
}

absl::StatusOr<InternedString> Intern(absl::string_view text) {
  return StringPool::Default().Intern(text);
}

absl::Status StringPool::Adopt(absl::Span<const InternedString> constants) {
  for (const InternedString constant : constants) {
    if (constant.empty()) continue;
    const absl::Status status = table_.Adopt(constant);
    if (!status.ok()) return status;
  }
  return absl::OkStatus();
}

absl::StatusOr<StringNamespace> StringPool::AddNamespace(StringQuota quota) {
  const absl::StatusOr<uint16_t> account = table_.AddAccount(std::move(quota));
  if (!account.ok()) return account.status();
  return StringNamespace(&table_, *account);
}

}  // namespace blixard::memory
