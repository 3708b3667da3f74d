#include "memory_optimization/pools/magazine_depot.h"

#include <glog/logging.h>

#include <algorithm>
#include <new>
#include <utility>

#include "memory_optimization/threads/atomics.h"
#include "memory_optimization/threads/this_thread.h"

namespace blixard::memory {

using internal::Magazine;
using internal::ThreadMagazines;

namespace {

// Tries before the thread sleeps: the mutex is held for tens of nanoseconds, waking costs
// thousands.
constexpr int kSpins = 100;

void Pause() {
#if defined(__x86_64__) || defined(__i386__)
  __builtin_ia32_pause();
#elif defined(__aarch64__)
  asm volatile("isb");  // `yield` does not delay a core that has one hardware thread
#endif
}

// A waiter looks again this often: a put under way when it began to wait may have been missed.
constexpr std::chrono::milliseconds kLookAgain(1);

// A thread is idle if it misses this many visits of the others. They also share the barrier's cost.
constexpr int kVisitsPerReclaim = 256;

}  // namespace

MagazineDepot::MagazineDepot(const MagazineDepotOptions& options)
    : options_(options), key_(ThreadMagazines::ClaimNumber()) {
  CHECK(options_.dispose != nullptr) << "depot \"" << options_.name << "\""
                                     << ": dispose is not set";
}

MagazineDepot::~MagazineDepot() {
  ThreadMagazines::ReleaseNumber(key_.number(), magazines_);
  {
    const auto lock = Lock();
    while (Magazine* magazine = magazines_) {
      magazine->slots.Settle();
      PushColdest(magazine->slots, magazine->slots.stacked());
      magazines_ = magazine->next_of_depot;
      delete magazine;
    }
  }
  for (void* item : idle_) options_.dispose(item, options_.context);
}

MagazineDepot::Grant MagazineDepot::TakeFromDepot(CallSite site) {
  Magazine* own = ThreadMagazines::FindOrRegister(*this);
  auto lock = Lock();
  if (void* item = SettleOwn(own); item != nullptr) return {.item = item};
  Grant grant = TryGrant(own, site);
  if (grant.is_empty() && options_.on_exhausted == OnExhausted::kWait) grant = Wait(lock, site);
  if (grant.is_empty()) ++exhausted_;
  return grant;
}

void MagazineDepot::PutIntoDepot(void* item) {
  Magazine* own = ThreadMagazines::FindOrRegister(*this);
  {
    const auto lock = Lock();
    SettleOwn(own, item);
    if (Keep(item, own)) return;
  }
  Discard(item);
}

void MagazineDepot::WarnOfGrowth(CallSite site) const {
  LOG(WARNING) << "pool \"" << options_.name << "\" grows beyond " << options_.max_items
               << " objects at " << site.file_name() << ":" << site.line()
               << "; set max_size to limit it, or on_exhausted to kGrow if this is expected";
}

void MagazineDepot::RefuseBuild() {
  AbandonBuild();
  const auto lock = Lock();
  ++exhausted_;
}

void MagazineDepot::AbandonBuild() {
  const auto lock = Lock();
  CHECK_GT(items_, idle_.size()) << "pool \"" << options_.name
                                 << "\": no leave to build is outstanding";
  --items_;
  --built_;
  returned_.notify_one();
}

bool MagazineDepot::AddIdle(void* item, size_t limit) {
  const auto lock = Lock();
  if (items_ >= limit || DepotRoom() == 0) return false;
  ReserveIdle(items_ + 1);
  ++items_;
  PushIdle(item);
  return true;
}

void MagazineDepot::Discard(void* item) {
  options_.dispose(item, options_.context);  // still counted, so that its owner stays
  const auto lock = Lock();
  NotePeak();
  --items_;
  ++dropped_;
  returned_.notify_one();  // a waiter may build in its place
}

size_t MagazineDepot::Shrink(size_t max_items, size_t min_items) {
  size_t gone = 0;
  for (; gone < max_items; ++gone) {
    void* item = nullptr;
    {
      const auto lock = Lock();
      if (items_ <= min_items || seal_.is_set()) break;  // another thread may be shrinking too
      NotePeak();
      if (idle_.empty()) StealUnlessAllInUse(nullptr, max_items - gone);
      item = PopIdle();
      if (item == nullptr) break;
      --items_;
    }
    options_.dispose(item, options_.context);
  }
  return gone;
}

size_t MagazineDepot::Trim(size_t min_items) {
  const size_t items = CountItems();
  return items > min_items ? Shrink(items - min_items, min_items) : 0;
}

void MagazineDepot::SetExtraIdle(size_t items) {
  {
    const auto lock = Lock();
    extra_idle_ = items;
  }
  while (DisposeAbove(items)) {
  }
}

bool MagazineDepot::DisposeAbove(size_t extra_idle) {
  void* item = nullptr;
  {
    const auto lock = Lock();
    if (seal_.is_set() || idle_.size() <= options_.max_idle - reserved_ + extra_idle) return false;
    NotePeak();
    item = PopIdle();
    --items_;
  }
  options_.dispose(item, options_.context);
  return true;
}

PoolStats MagazineDepot::Stats() const {
  const auto lock = Lock();
  PoolStats stats{.idle = idle_.size(),
                  .peak = ComputePeak(),
                  .acquired = taken_ + built_,
                  .misses = built_,
                  .exhausted = exhausted_,
                  .grown = grown_,
                  .dropped = dropped_,
                  .returned_elsewhere = from_elsewhere_.load(std::memory_order_relaxed)};
  for (const Magazine* m = magazines_; m != nullptr; m = m->next_of_depot) {
    stats.idle += m->slots.idle();
    stats.acquired += m->slots.taken();
    stats.returned_elsewhere += m->from_elsewhere.load(std::memory_order_relaxed);
  }
  stats.hits = stats.acquired - stats.misses;
  // The counts were read one after the other: an item that moved meanwhile may be in two of them.
  stats.idle = std::min<uint64_t>(stats.idle, items_);
  stats.live = items_ - stats.idle;
  return stats;
}

size_t MagazineDepot::CountItems() const {
  const auto lock = Lock();
  return items_;
}

Magazine* MagazineDepot::Register() {
  const auto lock = Lock();
  if (FreeQuota() == 0) visits_ = kVisitsPerReclaim;  // the newcomer gets its share at once
  Magazine* magazine = magazines_;
  while (magazine != nullptr && magazine->entry != nullptr) magazine = magazine->next_of_depot;
  if (magazine == nullptr) {
    magazine = new (std::nothrow) Magazine;
    if (magazine == nullptr) return nullptr;
    magazine->depot = this;
    magazine->next_of_depot = magazines_;
    magazines_ = magazine;
  }
  return magazine;
}

void MagazineDepot::Unregister(Magazine* magazine) {
  const auto lock = Lock();
  NotePeak();
  magazine->slots.Settle();
  PushColdest(magazine->slots, magazine->slots.stacked());
  Magazine** link = &with_quota_;
  while (*link != nullptr && *link != magazine) link = &(*link)->next_with_quota;
  if (*link != nullptr) RevokeQuota(*link);
  magazine->thread.store(nullptr, std::memory_order_relaxed);
  if (waiters_ > 0) returned_.notify_all();
}

std::unique_lock<std::mutex> MagazineDepot::Lock() const {
  for (int i = 0; i < kSpins; ++i) {
    if (mutex_.try_lock()) return std::unique_lock(mutex_, std::adopt_lock);
    Pause();
  }
  return std::unique_lock(mutex_);
}

bool MagazineDepot::MayExceedMaxItems() const {
  if (options_.on_exhausted == OnExhausted::kDefault) return !seal_.is_set() || grown_ > 0;
  return options_.on_exhausted == OnExhausted::kGrow || options_.on_exhausted == OnExhausted::kHeap;
}

MagazineDepot::Grant MagazineDepot::TryGrant(Magazine* own, CallSite site) {
  if (void* item = TakeIdle(own); item != nullptr) return {.item = item};
  const bool is_full = items_ >= options_.max_items;
  const bool may_build = !is_full || MayExceedMaxItems();
  const size_t most = DepotRoom() + 1;  // one of them leaves at once
  if (!may_build || seal_.is_set()) {
    StealUnlessAllInUse(own, most);
  } else if (is_full) {
    StealFromOthers(own, most);  // to miss an item costs only a build
  }
  if (!idle_.empty()) return {.item = TakeIdle(own)};
  if (!may_build) return {};
  Grant grant = GrantBuild(site);
  if (is_full && ++grown_ == 1) grant.must_warn = options_.on_exhausted == OnExhausted::kDefault;
  return grant;
}

MagazineDepot::Grant MagazineDepot::Wait(std::unique_lock<std::mutex>& lock, CallSite site) {
  using Clock = std::chrono::steady_clock;
  const Clock::time_point start = Clock::now();  // a deadline could overflow
  Grant grant;
  ++waiters_;
  for (Clock::duration waited{}; grant.is_empty() && waited < options_.wait_at_most;
       waited = Clock::now() - start) {
    DivertPuts();
    returned_.wait_for(lock, std::min<Clock::duration>(options_.wait_at_most - waited, kLookAgain));
    grant = TryGrant(nullptr, site);
  }
  --waiters_;
  return grant;
}

// What every visit of a magazine's owner does first.
void* MagazineDepot::SettleOwn(Magazine* own, const void* returning) {
  NotePeak();
  if (own == nullptr) return nullptr;
  void* item = own->slots.Settle();
  CHECK(returning == nullptr || own->slots.top() != returning)
      << "pool \"" << options_.name << "\": double release, object " << returning;
  own->slots.MarkLowest();
  own->slots.SetCapacity(own->quota);
  if (waiters_ == 0) own->thread.store(internal::ThisThread(), std::memory_order_relaxed);
  if (++visits_ >= kVisitsPerReclaim) ReclaimQuotas(*own);
  return item;
}

// Doubles the quota if it can. The depot gives up as much room, so the total stays within max_idle.
// It starts at one: a larger refill for a thread that needs one item would make the others build.
void MagazineDepot::Widen(Magazine& own) {
  const size_t most = std::min<size_t>(options_.magazine_items, Magazine::kCapacity);
  const size_t wanted = std::max<size_t>(1, own.quota);
  const size_t added = std::min({wanted, most - own.quota, FreeQuota(), DepotRoom()});
  if (added == 0) return;
  if (own.quota == 0) own.next_with_quota = std::exchange(with_quota_, &own);
  own.quota += static_cast<uint32_t>(added);
  own.slots.SetCapacity(own.quota);
  reserved_ += added;
  --visits_;  // or threads that come back would make each other look idle for ever
}

// From idle threads and, if no quota is free, from those with over twice the caller's. Without a
// shortage, an idle thread keeps its items, or it would have to build others when it comes back.
void MagazineDepot::ReclaimQuotas(const Magazine& own) {
  visits_ = 0;
  if (FreeQuota() > 0 && items_ < options_.max_items) return;
  bool has_closed = false;
  for (Magazine* m = with_quota_; m != nullptr; m = m->next_with_quota) {
    const bool has_too_much = FreeQuota() == 0 && m->quota > 2 * own.quota + 1;
    if (m == &own || !(m->slots.HasRested() || has_too_much)) continue;
    m->slots.Close();
    has_closed = true;
  }
  if (!has_closed || !MachineAtomics::BarrierOnEveryThread()) return;
  for (Magazine** link = &with_quota_; *link != nullptr;) {
    if ((*link)->slots.TryDrain([this](void* item) { PushIdle(item); })) {
      RevokeQuota(*link);
    } else {
      link = &(*link)->next_with_quota;
    }
  }
}

// Takes the empty magazine that `link` points to out of `with_quota_`.
void MagazineDepot::RevokeQuota(Magazine*& link) {
  reserved_ -= std::exchange(link->quota, 0);
  link = link->next_with_quota;
}

size_t MagazineDepot::DepotRoom() const {
  if (seal_.is_set()) return MagazineDepotOptions::kUnbounded;
  const size_t limit = options_.max_idle - reserved_ + extra_idle_;
  return limit > idle_.size() ? limit - idle_.size() : 0;
}

// Room for every item in existence, made before items come into existence: moving them never
// allocates.
void MagazineDepot::ReserveIdle(size_t items) {
  if (idle_.capacity() < items) idle_.reserve(std::max(items, 2 * idle_.capacity()));
}

// At once, because the depot's end is in another processor's cache more often than not.
void MagazineDepot::PushColdest(Slots& slots, uint32_t count) {
  slots.TakeColdest(count,
                    [this](auto first, auto last) { idle_.insert(idle_.end(), first, last); });
}

void* MagazineDepot::PopIdle() {
  if (idle_.empty()) return nullptr;
  void* item = idle_.back();
  idle_.pop_back();
  return item;
}

// Items outside the depot are live or in a magazine; each magazine held at least its `lowest`.
uint64_t MagazineDepot::ComputePeak() const {
  const uint64_t outside = items_ - idle_.size();
  if (outside <= peak_) return peak_;  // spares a cache miss in every other thread's magazine
  uint64_t in_magazines = 0;
  for (const Magazine* m = with_quota_; m != nullptr; m = m->next_with_quota) {
    in_magazines += m->slots.lowest();
  }
  return std::max(peak_, outside - std::min(outside, in_magazines));
}

void* MagazineDepot::TakeIdle(Magazine* own) {
  void* item = own != nullptr ? own->slots.Pop() : nullptr;
  if (item == nullptr) {
    item = PopIdle();
    if (item != nullptr && own != nullptr) Refill(*own);
  }
  if (item != nullptr) ++taken_;
  if (own != nullptr) own->slots.MarkLowest();
  return item;
}

// Half a magazine, the warmest on top.
void MagazineDepot::Refill(Magazine& own) {
  Widen(own);
  const size_t count = std::min<size_t>(own.quota / 2, idle_.size());
  own.slots.PushAll(idle_.data() + idle_.size() - count, static_cast<uint32_t>(count));
  idle_.resize(idle_.size() - count);
}

// A full magazine moves its colder half to the depot first. False: magazine and depot are full.
bool MagazineDepot::Keep(void* item, Magazine* own) {
  if (own != nullptr && own->slots.stacked() >= own->quota) Widen(*own);
  if (own == nullptr || own->quota == 0 || waiters_ > 0) {
    if (DepotRoom() == 0 && waiters_ == 0) return false;
    PushIdle(item);
    if (waiters_ > 0) returned_.notify_one();
    return true;
  }
  const uint32_t stacked = own->slots.stacked();
  if (stacked >= own->quota) {
    const size_t room = DepotRoom();
    if (room == 0) return false;
    const size_t half = std::min<size_t>((stacked + 1) / 2, room);
    PushColdest(own->slots, static_cast<uint32_t>(half));
  }
  own->slots.Push(item);
  own->slots.MarkLowest();
  return true;
}

MagazineDepot::Grant MagazineDepot::GrantBuild(CallSite site) {
  seal_.CheckMayGrow(options_.name, site);
  ReserveIdle(items_ + 1);
  ++items_;
  ++built_;
  return {.may_build = true};
}

// From the first other thread that has some. False: it found none.
bool MagazineDepot::StealFromOthers(const Magazine* own, size_t max_items) {
  for (Magazine* m = with_quota_; m != nullptr; m = m->next_with_quota) {
    if (m == own || m->slots.idle() == 0 || !m->slots.Shut()) continue;
    if (m->slots.Steal(max_items, [this](void* item) { PushIdle(item); }) > 0) return true;
  }
  return false;
}

// Steals nothing only if all magazines were empty at one moment. One pass does not show that: an
// owner that it has passed may put an item, before the next owner takes its last one.
void MagazineDepot::StealUnlessAllInUse(const Magazine* own, size_t max_items) {
  const uint64_t words = SumWords();
  if (StealFromOthers(own, max_items) || SumWords() == words) return;
  for (Magazine* m = with_quota_; m != nullptr; m = m->next_with_quota) {
    if (m != own) m->slots.ShutWithoutBarrier();
  }
  if (!MachineAtomics::BarrierOnEveryThread()) return;
  for (Magazine* m = with_quota_; m != nullptr; m = m->next_with_quota) {
    m->earlier_word = m->slots.word();
  }
  const auto keep = [this](void* item) { PushIdle(item); };
  for (Magazine* m = with_quota_; m != nullptr; m = m->next_with_quota) {
    if (m != own && m->slots.Steal(max_items, keep, m->earlier_word) > 0) return;
  }
}

uint64_t MagazineDepot::SumWords() const {
  uint64_t sum = 0;
  for (const Magazine* m = with_quota_; m != nullptr; m = m->next_with_quota) {
    sum += m->slots.word();
  }
  return sum;
}

// Somebody waits: whoever puts next comes to the depot with it.
void MagazineDepot::DivertPuts() {
  for (Magazine* m = with_quota_; m != nullptr; m = m->next_with_quota) {
    m->thread.store(nullptr, std::memory_order_relaxed);
  }
}

// What waited in their magazines is for everybody. A condition on which they wait cannot be
// destroyed, only begun anew.
void MagazineDepot::ForgetOtherThreads() {
  if (std::exchange(waiters_, 0) > 0) new (&returned_) std::condition_variable;
  const Magazine* own = FindOwnMagazine();
  for (Magazine* m = magazines_; m != nullptr; m = m->next_of_depot) {
    if (m == own || m->entry == nullptr) continue;
    m->entry = nullptr;
    Unregister(m);
  }
}

}  // namespace blixard::memory
