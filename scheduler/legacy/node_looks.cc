#include "scheduler/legacy/node_looks.h"

#include <glog/logging.h>

// Keys are short: a call would take longer than the hash.
#define XXH_INLINE_ALL
#include <xxhash.h>

#include <array>
#include <cstring>
#include <functional>
#include <type_traits>

namespace blixard::scheduler {
namespace {

constexpr size_t kMinLooks = size_t{1} << 16;

constexpr std::array<uint64_t, 2> kNothingToSee = {};  // nothing may be placed there

std::array<uint64_t, 2> AsHash(const XXH128_hash_t& hash) { return {hash.low64, hash.high64}; }

}  // namespace

NodeLooks::Hash NodeLooks::HashOf(const Fleet& fleet, size_t row) {
  const NodeRoom& room = fleet.room(row);
  if (!room.is_node() || room.cordoned) return kNothingToSee;
  const Amounts amounts = {room.free[0],
                           room.free[1],
                           room.free[2],
                           room.promised[0],
                           room.promised[1],
                           room.promised[2],
                           static_cast<int32_t>(room.crowd())};
  if (room.parts != 0) return HashOf(amounts, fleet.parts(row));
  return AsHash(XXH3_128bits(amounts.data(), sizeof(amounts)));
}

// Of the parts that are there: most nodes have far fewer than there is room for.
NodeLooks::Hash NodeLooks::HashOf(const Amounts& amounts, const NodeParts& parts) {
  std::array<char, sizeof(amounts) + sizeof(parts)> bytes;
  char* end = bytes.data();
  const auto add = [&end]<class T>(const T* first, size_t count) {
    static_assert(std::has_unique_object_representations_v<T>);
    std::memcpy(end, first, count * sizeof(T));
    end += count * sizeof(T);
  };
  add(amounts.data(), amounts.size());
  const std::array<uint8_t, 3> counts = {parts.cell_count, parts.device_count, parts.other_count};
  add(counts.data(), counts.size());
  add(parts.cells.data(), parts.cell_count);
  add(parts.devices.data(), parts.device_count);
  add(parts.others.data(), parts.other_count);
  return AsHash(XXH3_128bits(bytes.data(), static_cast<size_t>(end - bytes.data())));
}

NodeLooks::NodeLooks() {
  looks_.reserve(kFewLooks);
  by_hash_.Reserve(kFewLooks);
}

void NodeLooks::Follow(const Fleet& fleet) {
  const ChangeLog& log = fleet.log();
  if (log.end() - changes_seen_ > ChangeLog::kKept ||
      looks_.size() >= std::max(kMinLooks, fleet.rows() * 2)) {
    LookAtAll(fleet);
  }
  if (numbers_.size() < fleet.rows()) numbers_.resize(fleet.rows(), kNone);
  std::array<Hash, kChangesAtOnce> hashes;
  while (changes_seen_ < log.end()) {
    const size_t count = std::min<size_t>(log.end() - changes_seen_, kChangesAtOnce);
    for (size_t i = 0; i < count; ++i) {
      hashes[i] = HashOf(fleet, log.at(changes_seen_ + i));
      by_hash_.Prefetch(static_cast<uint32_t>(hashes[i][0]));
    }
    for (size_t i = 0; i < count; ++i) Move(log.at(changes_seen_++), NumberOf(hashes[i]));
  }
}

void NodeLooks::LookAtAll(const Fleet& fleet) {
  by_hash_.Clear();
  looks_.clear();
  ++version_;
  numbers_.assign(fleet.rows(), kNone);
  for (size_t row = 0; row < fleet.rows(); ++row) Move(row, NumberOf(HashOf(fleet, row)));
  changes_seen_ = fleet.log().end();
}

uint32_t NodeLooks::NumberOf(const Hash& hash) {
  if (hash[0] == 0 && hash[1] == 0) return kNone;
  const uint32_t short_hash = static_cast<uint32_t>(hash[0]);
  uint32_t number = by_hash_.Find(short_hash, [&](uint32_t look) {
    return looks_[look].hash[0] == hash[0] && looks_[look].hash[1] == hash[1];
  });
  if (number == PositionIndex::kNotFound) {
    number = static_cast<uint32_t>(looks_.size());
    looks_.emplace_back().hash = hash;
    by_hash_.Insert({.hash = short_hash, .position = number});
  }
  return number;
}

void NodeLooks::Enter(uint32_t number, size_t row) {
  Look& look = looks_[number];
  if (look.nodes++ == 0) log_.Add(number);
  // Where a few are alike, many are.
  if (look.rows.size() == look.rows.capacity()) {
    look.rows.reserve(std::max<size_t>(64, 2 * look.rows.size()));
  }
  look.rows.push_back(static_cast<uint32_t>(row));
}

void NodeLooks::Leave(uint32_t number, size_t row) {
  Look& look = looks_[number];
  CHECK_GT(look.nodes, 0u);
  if (--look.nodes == 0) {
    look.rows.resize(0);  // clear would give its room away
    look.heaped = 0;
    return;
  }
  if (look.heaped > 0 && look.rows.front() == row) PopFirst(look);
  if (look.rows.size() > 4 * size_t{look.nodes} + 64) DropGone(look, number);
}

// Most that stand there have left.
void NodeLooks::DropGone(Look& look, uint32_t number) {
  const auto is_gone_or_seen = [&](uint32_t row) {
    if (numbers_[row] != number) return true;
    numbers_[row] = kNone;  // until all were seen
    return false;
  };
  look.rows.erase(std::remove_if(look.rows.begin(), look.rows.end(), is_gone_or_seen),
                  look.rows.end());
  for (const uint32_t row : look.rows) numbers_[row] = number;
  look.heaped = 0;
}

void NodeLooks::PopFirst(Look& look) {
  std::pop_heap(look.rows.begin(), look.rows.begin() + look.heaped, std::greater<>());
  look.rows[--look.heaped] = look.rows.back();
  look.rows.pop_back();
}

size_t NodeLooks::FirstRow(size_t number) {
  Look& look = looks_[number];
  while (look.heaped < look.rows.size()) {
    std::push_heap(look.rows.begin(), look.rows.begin() + ++look.heaped, std::greater<>());
  }
  // As many as have the look: all of them do.
  while (look.rows.size() > look.nodes && numbers_[look.rows.front()] != number) PopFirst(look);
  return look.rows.front();
}

}  // namespace blixard::scheduler
