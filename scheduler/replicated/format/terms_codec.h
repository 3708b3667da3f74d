// A client's terms in requests and commands: repeat_seconds (2) and, unless that is 0,
// answered_through (8).
#ifndef BLIXARD_SCHEDULER_REPLICATED_FORMAT_TERMS_CODEC_H_
#define BLIXARD_SCHEDULER_REPLICATED_FORMAT_TERMS_CODEC_H_

#include <cstddef>
#include <cstdint>

#include "memory_optimization/byte_reader.h"
#include "memory_optimization/byte_writer.h"
#include "raft/runtime/repeat_terms.h"

namespace blixard::scheduler {

inline size_t TermsBytes(const raft::RepeatTerms& terms) {
  return terms.repeat_seconds > 0 ? 2 + 8 : 2;
}

inline void PutTerms(const raft::RepeatTerms& terms, memory::ByteWriter& out) {
  static_assert(raft::kMaxRepeatSeconds <= UINT16_MAX);
  out.Put(static_cast<uint16_t>(terms.repeat_seconds));
  if (terms.repeat_seconds > 0) out.Put(terms.answered_through.value);
}

inline raft::RepeatTerms GetTerms(memory::ByteReader& in) {
  raft::RepeatTerms terms;
  terms.repeat_seconds = in.Get<uint16_t>();
  if (terms.repeat_seconds > 0) terms.answered_through = {in.Get<uint64_t>()};
  return terms;
}

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_FORMAT_TERMS_CODEC_H_
