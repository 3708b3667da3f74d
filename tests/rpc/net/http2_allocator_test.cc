#include "rpc/net/http2_allocator.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>

namespace blixard::rpc {
namespace {

TEST(Http2AllocatorTest, ReallocKeepsContentBetweenPoolAndHeap) {
  const nghttp2_mem& allocator = *Http2Allocator();
  void* data = nullptr;
  std::string content;
  for (const size_t size : {0, 1, 48, 49, 4080, 4081, 100'000, 4080, 7}) {
    data = allocator.realloc(data, size, nullptr);
    ASSERT_NE(data, nullptr);
    EXPECT_EQ(reinterpret_cast<uintptr_t>(data) % alignof(std::max_align_t), 0U);
    content = content.substr(0, size);
    EXPECT_EQ(std::string(static_cast<char*>(data), content.size()), content) << size;
    content.assign(size, static_cast<char>('a' + size % 26));
    content.copy(static_cast<char*>(data), size);
  }
  allocator.free(data, nullptr);
  allocator.free(nullptr, nullptr);
}

TEST(Http2AllocatorTest, CallocClearsAReusedBlock) {
  const nghttp2_mem& allocator = *Http2Allocator();
  allocator.free(std::memset(allocator.malloc(100, nullptr), 1, 100), nullptr);
  void* const data = allocator.calloc(25, 4, nullptr);
  EXPECT_EQ(std::string(static_cast<char*>(data), 100), std::string(100, '\0'));
  allocator.free(data, nullptr);
}

TEST(Http2AllocatorTest, RejectsSizesThatOverflow) {
  EXPECT_EQ(Http2Allocator()->malloc(SIZE_MAX, nullptr), nullptr);
  EXPECT_EQ(Http2Allocator()->calloc(SIZE_MAX / 2 + 1, 2, nullptr), nullptr);
}

}  // namespace
}  // namespace blixard::rpc
