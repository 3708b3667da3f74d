// The text of a file, however people and their spreadsheets saved it.
#ifndef BLIXARD_RPC_PARSING_TEXT_FILE_H_
#define BLIXARD_RPC_PARSING_TEXT_FILE_H_

#include <cstddef>
#include <string>

#include "absl/status/statusor.h"

namespace blixard::rpc::traces {

// Room for the tens of millions of rows that a replay can hold; a file without end stops here.
inline constexpr size_t kMaxTextBytes = size_t{1} << 32;

// UTF-16, with a mark at its start or without, comes out as UTF-8, and every line ends with '\n',
// also where the file has the line ends of Windows or of old Macs. The mark is taken off. Other
// encodings keep their bytes: all of them that spreadsheets use agree on digits, separators and
// what names are made of.
// Errors: kNotFound with the path; what errno says when reading fails; kInvalidArgument with FILE
// or FILE:LINE for workbooks and archives, broken UTF-16, a byte 0 and more than kMaxTextBytes.
absl::StatusOr<std::string> ReadTextFile(const std::string& path);

// The two steps of ReadTextFile, for callers that also accept binary files.
absl::StatusOr<std::string> ReadBytes(const std::string& path, size_t max_bytes);
absl::StatusOr<std::string> DecodeText(const std::string& path, std::string bytes);

// Converts from an iconv encoding. `path` appears in errors.
absl::StatusOr<std::string> ToUtf8(const std::string& path, const char* encoding,
                                   std::string bytes);

}  // namespace blixard::rpc::traces

#endif  // BLIXARD_RPC_PARSING_TEXT_FILE_H_
