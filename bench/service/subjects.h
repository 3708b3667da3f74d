// What answers the calls of the benchmark: servers on the loopback interface, in processes of their
// own.
#ifndef BLIXARD_BENCH_SERVICE_SUBJECTS_H_
#define BLIXARD_BENCH_SERVICE_SUBJECTS_H_

#include <sys/types.h>

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "bench/service/credentials.h"
#include "bench/service/unary_load.h"

namespace blixard::bench {

inline constexpr uint64_t kNamesRead = 1000;

class Subject {
 public:
  virtual ~Subject() = default;  // ends its processes
  virtual UnaryLoad& load() = 0;
  // Linearizable reads of the first kNamesRead names that `load` wrote. Null if it has no state.
  virtual UnaryLoad* reads() { return nullptr; }
  virtual std::vector<pid_t> processes() const = 0;
  // The host:port of each process's metrics, starting with the one that receives the calls.
  virtual std::vector<std::string> metrics() const { return {}; }
  // Fails if the replica that receives the calls has gained or lost the leadership.
  virtual absl::Status CheckRole() const { return absl::OkStatus(); }
};

enum class Entry { kLeader, kFollower };  // the replica that receives the calls

// CreateVm and GetVm on three replicas of `program`, blixardd, with their logs in `directory`.
absl::StatusOr<std::unique_ptr<Subject>> StartBlixard(const std::string& program,
                                                      const std::string& directory, Entry entry,
                                                      const Credentials& credentials = {});

// CreateVm answered at once, without anything behind it: `program` runs ServeEcho.
absl::StatusOr<std::unique_ptr<Subject>> StartEcho(const std::string& program,
                                                   const std::string& directory);
void ServeEcho(const std::string& address);  // until the process is ended

// Put and Range on three members of etcd, with a value as long as a CreateVm. kNotFound: it is not
// installed.
absl::StatusOr<std::unique_ptr<Subject>> StartEtcd(const std::string& directory);

}  // namespace blixard::bench

#endif  // BLIXARD_BENCH_SERVICE_SUBJECTS_H_
