#include "rpc/net/http2_allocator.h"

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <new>
#include <utility>

#include "absl/status/statusor.h"
#include "memory_optimization/buffer_pool.h"

namespace blixard::rpc {
namespace {

constexpr size_t kMaxPooledBytes = size_t{4} << 10;
constexpr size_t kMaxIdleBytesPerClass = size_t{1} << 20;

// Precedes each allocation, because nghttp2 frees and reallocates by pointer alone.
struct alignas(std::max_align_t) Header {
  memory::Buffer block;  // owns the memory that holds this header; empty: from the heap
  size_t size_bytes;
};

memory::BufferPool& Pool() {
  static auto& pool = *new memory::BufferPool({.name = "http2",
                                               .max_block_bytes = kMaxPooledBytes,
                                               .max_retained_bytes = kMaxIdleBytesPerClass,
                                               .exempt_from_registry_seal = true});
  return pool;
}

Header* HeaderOf(void* data) { return static_cast<Header*>(data) - 1; }

void* Allocate(size_t size_bytes, void* /*user_data*/) {
  if (size_bytes > PTRDIFF_MAX - sizeof(Header)) return nullptr;
  const size_t total_bytes = sizeof(Header) + size_bytes;
  if (total_bytes > kMaxPooledBytes) {
    void* const start = std::malloc(total_bytes);
    return start == nullptr ? nullptr : new (start) Header{{}, size_bytes} + 1;
  }
  absl::StatusOr<memory::Buffer> block = Pool().Acquire(total_bytes);
  if (!block.ok()) return nullptr;
  void* const start = block->mutable_data();
  return new (start) Header{*std::move(block), size_bytes} + 1;
}

void Free(void* data, void* /*user_data*/) {
  if (data == nullptr) return;
  const memory::Buffer block = std::move(HeaderOf(data)->block);
  if (!block) std::free(HeaderOf(data));
}

void* AllocateZeroed(size_t count, size_t element_bytes, void* user_data) {
  size_t size_bytes = 0;
  if (__builtin_mul_overflow(count, element_bytes, &size_bytes)) return nullptr;
  void* const data = Allocate(size_bytes, user_data);
  return data == nullptr ? nullptr : std::memset(data, 0, size_bytes);
}

void* Reallocate(void* data, size_t size_bytes, void* user_data) {
  void* const moved = Allocate(size_bytes, user_data);
  if (moved == nullptr || data == nullptr) return moved;
  std::memcpy(moved, data, std::min(size_bytes, HeaderOf(data)->size_bytes));
  Free(data, user_data);
  return moved;
}

}  // namespace

nghttp2_mem* Http2Allocator() {
  static nghttp2_mem allocator = {nullptr, Allocate, Free, AllocateZeroed, Reallocate};
  return &allocator;
}

}  // namespace blixard::rpc
