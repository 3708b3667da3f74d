// Keyset pagination. A page is named by the key of the row next to it, so a row whose key stays the
// same is on exactly one page in either direction, whatever else is added or deleted.
#ifndef BLIXARD_RPC_DASHBOARD_PAGING_H_
#define BLIXARD_RPC_DASHBOARD_PAGING_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "rpc/dashboard/dashboard.pb.h"

namespace blixard::dashboard {

inline constexpr size_t kPageRows = 50;

// Rows are ordered by `number`, `text` and `id`, which together are unique.
struct RowKey {
  double number = 0;
  std::string text{};
  uint64_t id = 0;
  size_t index = 0;  // for the caller; it has no effect on the order
};

// The boundary just after `key`, and the side of it that has the page.
struct Cursor {
  // Takes a response's next_page or previous_page. Empty: the first page. kInvalidArgument
  // otherwise.
  static absl::StatusOr<Cursor> Parse(absl::string_view text);

  std::optional<RowKey> key{};
  bool is_backward = false;
};

struct PageOptions {
  size_t rows = kPageRows;
  bool is_descending = false;
  bool is_natural = false;  // "r2" precedes "r10"
};

// Selects one page from rows that are offered in any order. It keeps only that page in memory.
class PageFinder {
 public:
  explicit PageFinder(Cursor cursor, const PageOptions& options = {})
      : cursor_(std::move(cursor)), options_(options) {}

  void Offer(RowKey key);

  // Returns the page in order, and sets the response's counts and cursors. Call it once.
  std::vector<RowKey> Finish(Response& response);

 private:
  bool Precedes(const RowKey& a, const RowKey& b) const;
  auto ByDistance() const;

  const Cursor cursor_;
  const PageOptions options_;
  // A heap of the rows nearest to the cursor: those of the page, and the next one.
  std::vector<RowKey> nearest_;
  uint64_t total_ = 0;
  uint64_t before_cursor_ = 0;
};

}  // namespace blixard::dashboard

#endif  // BLIXARD_RPC_DASHBOARD_PAGING_H_
