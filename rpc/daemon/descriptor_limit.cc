#include "rpc/daemon/descriptor_limit.h"

#include <glog/logging.h>
#include <sys/resource.h>

namespace blixard::rpc {

void RaiseDescriptorLimit() {
  rlimit limit = {};
  PCHECK(getrlimit(RLIMIT_NOFILE, &limit) == 0);
  limit.rlim_cur = limit.rlim_max;
  PLOG_IF(WARNING, setrlimit(RLIMIT_NOFILE, &limit) != 0) << "cannot raise the open file limit";
}

}  // namespace blixard::rpc
