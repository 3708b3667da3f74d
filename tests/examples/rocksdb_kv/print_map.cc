// print_map DATABASE: prints each key and value of a stopped rocksdb_kv, in hexadecimal.
#include <rocksdb/db.h>

#include <iostream>
#include <memory>
#include <string>

int main(int argc, char** argv) {
  if (argc != 2) return 2;
  rocksdb::DB* opened = nullptr;
  rocksdb::Status status =
      rocksdb::DB::OpenForReadOnly({}, std::string(argv[1]) + "/current", &opened);
  const std::unique_ptr<rocksdb::DB> db(opened);
  if (status.ok()) {
    const std::unique_ptr<rocksdb::Iterator> row(db->NewIterator({}));
    for (row->Seek("m"); row->Valid() && row->key().starts_with("m"); row->Next()) {
      std::cout << row->key().ToString(/*hex=*/true).substr(2) << ' '
                << row->value().ToString(/*hex=*/true) << '\n';
    }
    status = row->status();
  }
  if (!status.ok()) std::cerr << status.ToString() << '\n';
  return status.ok() ? 0 : 1;
}
