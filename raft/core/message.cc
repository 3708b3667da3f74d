#include "raft/core/message.h"

#include <utility>

namespace blixard::raft {

void Message::Reset() {
  // Only a follower that catches up gets more, and a pooled message must not keep that capacity.
  constexpr size_t kMaxKeptEntries = 4096;
  std::vector<Entry> kept;
  if (entries.capacity() <= kMaxKeptEntries) kept = std::move(entries);
  kept.clear();
  *this = Message{};
  entries = std::move(kept);
}

}  // namespace blixard::raft
