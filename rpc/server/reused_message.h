// A protobuf message that is reused from call to call without allocating.
#ifndef BLIXARD_RPC_SERVER_REUSED_MESSAGE_H_
#define BLIXARD_RPC_SERVER_REUSED_MESSAGE_H_

#include <google/protobuf/arena.h>
#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>

#include <array>
#include <cstddef>
#include <memory>

namespace blixard::rpc {

// Message::Clear keeps the capacity of strings and submessages, but frees the content of a oneof. A
// message with a oneof therefore lives in an arena with an inline block.
class ReusedMessage {
 public:
  ReusedMessage() : arena_(block_.data(), block_.size()) {}
  ReusedMessage(const ReusedMessage&) = delete;
  ReusedMessage& operator=(const ReusedMessage&) = delete;

  // `prototype` must have the same type on every call.
  google::protobuf::Message& Get(const google::protobuf::Message& prototype) {
    if (on_heap_ != nullptr) return *on_heap_;
    if (on_arena_ != nullptr) return *on_arena_;
    if (prototype.GetDescriptor()->real_oneof_decl_count() > 0) {
      on_arena_ = prototype.New(&arena_);
      return *on_arena_;
    }
    on_heap_.reset(prototype.New());
    return *on_heap_;
  }

  // Includes the capacity that Clear has kept. Takes time in proportion to it.
  size_t ComputeHeapBytes() const { return on_heap_ != nullptr ? on_heap_->SpaceUsedLong() : 0; }

  // Keeps the capacity.
  void Clear() {
    if (on_heap_ != nullptr) on_heap_->Clear();
    if (on_arena_ != nullptr) arena_.Reset();
    on_arena_ = nullptr;
  }

  void Free() {
    on_heap_.reset();
    Clear();
  }

 private:
  alignas(std::max_align_t) std::array<char, 512> block_;
  google::protobuf::Arena arena_;
  std::unique_ptr<google::protobuf::Message> on_heap_;
  google::protobuf::Message* on_arena_ = nullptr;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_REUSED_MESSAGE_H_
