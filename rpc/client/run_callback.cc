#include "rpc/client/run_callback.h"

#include <glog/logging.h>

#include <exception>
#include <string>

#include "absl/strings/str_cat.h"

namespace blixard::rpc {

absl::Status RunCallback(const char* name, absl::FunctionRef<void()> callback) {
  std::string detail;
  try {
    callback();
    return absl::OkStatus();
  } catch (const std::exception& exception) {
    detail = absl::StrCat(": ", exception.what());
  } catch (...) {
    detail = " of an unknown type";
  }
  const std::string error = absl::StrCat("the callback ", name, " threw an exception", detail);
  LOG(ERROR) << error;
  return absl::InternalError(error);
}

}  // namespace blixard::rpc
