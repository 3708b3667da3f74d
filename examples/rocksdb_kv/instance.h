// A RocksDB database that can be replaced atomically. Independent of the keys.
//
// A rename cannot replace a directory that has files, and RocksDB locks its path for as long as it
// is open. So each instance has a numbered directory of its own, and the symbolic link ROOT/current
// names the one in use.
#ifndef BLIXARD_EXAMPLES_ROCKSDB_KV_INSTANCE_H_
#define BLIXARD_EXAMPLES_ROCKSDB_KV_INSTANCE_H_

#include <rocksdb/db.h>

#include <cstdint>
#include <filesystem>
#include <memory>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace blixard::rocksdb_kv {

// Every error is kInternal.
absl::Status Check(const rocksdb::Status& status);

class Instance {
 public:
  // Opens the current instance, and deletes all others. Creates `root` if it is missing.
  static absl::StatusOr<std::shared_ptr<Instance>> Open(const std::filesystem::path& root);

  // Creates a durable `root` from a result of BackUp, whose checksums are verified. It also imports
  // a plain RocksDB directory that is not open, in which it cannot detect a truncated file.
  static absl::Status Copy(const std::filesystem::path& from, const std::filesystem::path& root);

  Instance(std::filesystem::path root, uint64_t number);
  ~Instance();  // deletes its files if it is obsolete

  rocksdb::DB& db() { return *db_; }

  // Creates a durable copy in the new directory `to`, with a checksum of each file.
  absl::Status BackUp(const std::filesystem::path& to);

  // Fills a new instance, flushes it and makes it the current one. This one stays usable until it
  // is destroyed. `fill` need not write the WAL. For one thread at a time.
  absl::StatusOr<std::shared_ptr<Instance>> Replace(
      absl::FunctionRef<absl::Status(rocksdb::DB&)> fill);

 private:
  std::filesystem::path directory() const;
  absl::Status OpenDatabase();

  const std::filesystem::path root_;
  const uint64_t number_;
  std::unique_ptr<rocksdb::DB> db_;
  bool is_obsolete_ = false;
};

}  // namespace blixard::rocksdb_kv

#endif  // BLIXARD_EXAMPLES_ROCKSDB_KV_INSTANCE_H_
