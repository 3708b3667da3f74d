// The Store of examples/sqlite_kv in RocksDB. Its keys are:
//
//   "l"                          the last entry: its term and index, little-endian
//   "m" and a key of the map     that key's value
//   "o" and a big-endian index   that entry's outcomes
#include "examples/sqlite_kv/store.h"

#include <glog/logging.h>
#include <rocksdb/db.h>
#include <rocksdb/utilities/write_batch_with_index.h>

#include <algorithm>
#include <cstdint>
#include <mutex>
#include <utility>

#include "absl/strings/str_cat.h"
#include "examples/rocksdb_kv/instance.h"
#include "examples/sqlite_kv/commands.h"
#include "examples/sqlite_kv/fields.h"
#include "memory_optimization/byte_reader.h"
#include "memory_optimization/byte_writer.h"
#include "raft/core/types.h"

namespace blixard::rocksdb_kv {
namespace {

using Found = absl::StatusOr<std::optional<std::string>>;

constexpr char kLastEntryKey[] = "l";
constexpr char kMapPrefix[] = "m";

rocksdb::Slice ToSlice(absl::string_view bytes) { return {bytes.data(), bytes.size()}; }
absl::string_view ToView(const rocksdb::Slice& bytes) { return {bytes.data(), bytes.size()}; }

std::string MapKey(absl::string_view key) { return absl::StrCat(kMapPrefix, key); }

std::string OutcomesKey(raft::LogIndex index) {
  std::string key;
  memory::AppendLittleEndian(index.value, key);
  std::ranges::reverse(key);
  return "o" + key;
}

std::string EncodeEntry(raft::EntryId id) {
  std::string bytes;
  memory::AppendLittleEndian(id.term.value, bytes);
  memory::AppendLittleEndian(id.index.value, bytes);
  return bytes;
}

// The transaction of one entry, whose commands read what earlier ones have written.
class EntryBatch final : public sqlite_kv::Transaction {
 public:
  explicit EntryBatch(rocksdb::DB& db) : db_(db) {}

  Found Find(absl::string_view key) override {
    std::string value;
    const rocksdb::Status read = batch_.GetFromBatchAndDB(&db_, {}, MapKey(key), &value);
    if (read.IsNotFound()) return std::nullopt;
    return read.ok() ? Found(std::move(value)) : Check(read);
  }

  absl::Status Set(absl::string_view key, absl::string_view value) override {
    return Check(batch_.Put(MapKey(key), ToSlice(value)));
  }

  absl::Status Commit(raft::EntryId id, absl::string_view outcomes) {
    rocksdb::Status status = batch_.Put(kLastEntryKey, EncodeEntry(id));
    if (status.ok()) status = batch_.Put(OutcomesKey(id.index), ToSlice(outcomes));
    return Check(status.ok() ? db_.Write({}, batch_.GetWriteBatch()) : status);
  }

 private:
  rocksdb::DB& db_;
  rocksdb::WriteBatchWithIndex batch_{rocksdb::BytewiseComparator(), 0, /*overwrite_key=*/true};
};

class SnapshotView final : public raft::StateView {
 public:
  explicit SnapshotView(std::shared_ptr<Instance> instance)
      : instance_(std::move(instance)), snapshot_(&instance_->db()) {}

  absl::Status WriteTo(raft::SnapshotSink& sink) override {
    return sqlite_kv::WriteMap(sink, [&](sqlite_kv::RowCallback on_row) { return Scan(on_row); });
  }

  absl::Status Scan(sqlite_kv::RowCallback on_row) {
    rocksdb::ReadOptions options;
    options.snapshot = snapshot_.snapshot();
    options.fill_cache = false;
    const std::unique_ptr<rocksdb::Iterator> row(instance_->db().NewIterator(options));
    for (row->Seek(kMapPrefix); row->Valid() && row->key().starts_with(kMapPrefix); row->Next()) {
      absl::Status status = on_row(ToView(row->key()).substr(1), ToView(row->value()));
      if (!status.ok()) return status;
    }
    return Check(row->status());
  }

 private:
  const std::shared_ptr<Instance> instance_;
  rocksdb::ManagedSnapshot snapshot_;
};

// Every call holds on to its instance, because a restore may replace it meanwhile.
class RocksStore final : public sqlite_kv::Store {
 public:
  explicit RocksStore(std::shared_ptr<Instance> instance) : instance_(std::move(instance)) {}

  Found Get(absl::string_view key) override { return Read(MapKey(key)); }

  absl::Status BackUp(const std::string& path) override { return Current()->BackUp(path); }

  absl::StatusOr<raft::EntryId> ReadLastEntry() override {
    const Found bytes = Read(kLastEntryKey);
    if (!bytes.ok()) return bytes.status();
    const std::string encoded = bytes->value_or(EncodeEntry({}));
    memory::ByteReader reader(encoded);
    const raft::EntryId last = {.term = {reader.Get<uint64_t>("the last entry's term")},
                                .index = {reader.Get<uint64_t>("the last entry's index")}};
    if (!reader.ok()) return reader.status();
    if (last != raft::EntryId{}) return last;
    const absl::Status empty =
        SnapshotView(Current()).Scan([](absl::string_view, absl::string_view) {
          return sqlite_kv::RowsWithoutLastEntryError();
        });
    if (!empty.ok()) return empty;
    return last;
  }

  absl::Status Execute(raft::EntryId id, absl::string_view payload,
                       raft::OutcomeRecord& outcomes) override {
    const std::shared_ptr<Instance> instance = Current();
    EntryBatch batch(instance->db());
    const absl::Status status = batch.RunCommands(payload, outcomes);
    return status.ok() ? batch.Commit(id, outcomes.bytes()) : status;
  }

  absl::StatusOr<std::string> ReadOutcomes(raft::LogIndex index) override {
    const Found bytes = Read(OutcomesKey(index));
    if (!bytes.ok()) return bytes.status();
    if (!bytes->has_value()) return absl::NotFoundError("the entry has no outcomes");
    return **bytes;
  }

  absl::Status Sync(raft::LogIndex prune_through) override {
    LOG(INFO) << "sync started";
    const std::shared_ptr<Instance> instance = Current();
    rocksdb::DB& db = instance->db();
    rocksdb::Status status = db.DeleteRange({}, db.DefaultColumnFamily(), OutcomesKey({}),
                                            OutcomesKey(prune_through + 1));
    if (status.ok()) status = db.FlushWAL(/*sync=*/true);
    LOG(INFO) << "sync ended: " << status.ToString();
    return Check(status);
  }

  std::unique_ptr<raft::StateView> FreezeDatabase() override {
    return std::make_unique<SnapshotView>(Current());
  }

  // One WriteBatch would hold the whole map in memory.
  absl::Status RestoreDatabase(raft::EntryId last, raft::SnapshotSource& source) override {
    LOG(INFO) << "install started";
    rocksdb::WriteOptions unlogged;
    unlogged.disableWAL = true;
    absl::StatusOr<std::shared_ptr<Instance>> next = Current()->Replace([&](rocksdb::DB& db) {
      const auto insert = [&](absl::string_view key, absl::string_view value) {
        return Check(db.Put(unlogged, MapKey(key), ToSlice(value)));
      };
      const absl::Status read = sqlite_kv::ReadMap(source, insert);
      return read.ok() ? Check(db.Put(unlogged, kLastEntryKey, EncodeEntry(last))) : read;
    });
    LOG(INFO) << "install ended: " << next.status();
    if (!next.ok()) return next.status();
    const std::lock_guard lock(mutex_);
    instance_.swap(*next);  // the old one is closed after the unlock
    return absl::OkStatus();
  }

 private:
  std::shared_ptr<Instance> Current() {
    const std::lock_guard lock(mutex_);
    return instance_;
  }

  Found Read(const std::string& key) {
    std::string value;
    const rocksdb::Status read = Current()->db().Get({}, key, &value);
    if (read.IsNotFound()) return std::nullopt;
    return read.ok() ? Found(std::move(value)) : Check(read);
  }

  std::mutex mutex_;
  std::shared_ptr<Instance> instance_;  // guarded by mutex_
};

}  // namespace
}  // namespace blixard::rocksdb_kv

namespace blixard::sqlite_kv {

const char* const Store::kEngine = "rocksdb";
// By default, RocksDB has two write buffers of 64 MiB, and 256 MiB in each of its first two levels.
const uint64_t Store::kReserveBytes = 640 << 20;

absl::StatusOr<std::unique_ptr<Store>> Store::Open(const std::string& path) {
  auto instance = rocksdb_kv::Instance::Open(path);
  if (!instance.ok()) return instance.status();
  return std::make_unique<rocksdb_kv::RocksStore>(*std::move(instance));
}

absl::Status Store::CopyBackup(const std::string& backup, const std::string& path) {
  return rocksdb_kv::Instance::Copy(backup, path);
}

}  // namespace blixard::sqlite_kv
