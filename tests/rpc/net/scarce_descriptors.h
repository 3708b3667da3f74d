// A process that may open no further file, for as long as this lives.
#ifndef BLIXARD_TESTS_RPC_NET_SCARCE_DESCRIPTORS_H_
#define BLIXARD_TESTS_RPC_NET_SCARCE_DESCRIPTORS_H_

#include <glog/logging.h>
#include <sys/resource.h>
#include <unistd.h>

namespace blixard::rpc {

class ScarceDescriptors {
 public:
  // `left` may still be opened.
  explicit ScarceDescriptors(int left) {
    PCHECK(getrlimit(RLIMIT_NOFILE, &before_) == 0);
    const int lowest_free = dup(0);
    PCHECK(lowest_free >= 0);
    close(lowest_free);
    rlimit scarce = before_;
    scarce.rlim_cur = static_cast<rlim_t>(lowest_free + left);
    PCHECK(setrlimit(RLIMIT_NOFILE, &scarce) == 0);
  }
  ~ScarceDescriptors() { PCHECK(setrlimit(RLIMIT_NOFILE, &before_) == 0); }

  ScarceDescriptors(const ScarceDescriptors&) = delete;
  ScarceDescriptors& operator=(const ScarceDescriptors&) = delete;

 private:
  rlimit before_ = {};
};

}  // namespace blixard::rpc

#endif  // BLIXARD_TESTS_RPC_NET_SCARCE_DESCRIPTORS_H_
