#include "memory_optimization/logging/check.h"

#include <glog/logging.h>
#include <glog/raw_logging.h>

#include <cstdlib>
#include <new>
#include <ostream>

namespace blixard::memory::internal {
namespace {

static_assert(sizeof(google::LogMessage) <= sizeof(LogMessageStorage));
static_assert(alignof(google::LogMessage) <= alignof(LogMessageStorage));

google::LogMessage& MessageIn(LogMessageStorage& storage) {
  return *std::launder(reinterpret_cast<google::LogMessage*>(storage.bytes.data()));
}

}  // namespace

ErrorMessage::ErrorMessage(const char* file, int line) {
  new (storage_.bytes.data()) google::LogMessage(file, line, google::GLOG_ERROR);
}

ErrorMessage::~ErrorMessage() { MessageIn(storage_).~LogMessage(); }

std::ostream& ErrorMessage::stream() { return MessageIn(storage_).stream(); }

FatalMessage::FatalMessage(const char* file, int line) {
  new (storage_.bytes.data()) google::LogMessage(file, line, google::GLOG_FATAL);
}

FatalMessage::~FatalMessage() {
  MessageIn(storage_).~LogMessage();
  std::abort();
}

std::ostream& FatalMessage::stream() { return MessageIn(storage_).stream(); }

void RawLogError(const char* message) { RAW_LOG(ERROR, "%s", message); }

void RawLogFatal(const char* message) {
  RAW_LOG(FATAL, "%s", message);
  std::abort();
}

}  // namespace blixard::memory::internal
