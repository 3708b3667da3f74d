// The text of a file, however people and their spreadsheets saved it.
#ifndef BLIXARD_RPC_PARSING_TEXT_FILE_H_
#define BLIXARD_RPC_PARSING_TEXT_FILE_H_

#include <cstddef>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace blixard::rpc::traces {

// Room for the tens of millions of rows that a replay can hold; a file without end stops here.
inline constexpr size_t kMaxTextBytes = size_t{1} << 32;

// Returns UTF-8 without a byte order mark, in which every line ends with '\n'. The file is in the
// encoding that its mark names, or else in UTF-8.
// Errors: kNotFound with the path; what errno says when reading fails; kInvalidArgument with FILE
// or FILE:LINE for workbooks and archives, invalid text, a NUL and more than kMaxTextBytes.
absl::StatusOr<std::string> ReadTextFile(const std::string& path);

// The two steps of ReadTextFile, for callers that also accept binary files.
absl::StatusOr<std::string> ReadBytes(const std::string& path, size_t max_bytes);
absl::StatusOr<std::string> DecodeText(const std::string& path, absl::string_view bytes);

}  // namespace blixard::rpc::traces

#endif  // BLIXARD_RPC_PARSING_TEXT_FILE_H_
