#include "rpc/parsing/text_file.h"

#include <iconv.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"

namespace blixard::rpc::traces {
namespace {

// What people name by mistake, by its first bytes.
struct OtherKind {
  absl::string_view first_bytes;
  absl::string_view advice;
};
constexpr OtherKind kOtherKinds[] = {
    {"PK\x03\x04", "a workbook or another zip archive: save the sheet as CSV"},
    {"\xD0\xCF\x11\xE0", "an old workbook: save the sheet as CSV"},
    {"\x1F\x8B", "a compressed file: unpack it with gunzip"},
};

// The name of the UTF-16 that `bytes` are in; nullptr: another encoding. Without a mark it shows in
// the first character, a letter or digit: one of its two bytes is 0.
const char* FindUtf16(absl::string_view bytes) {
  if (bytes.size() < 2) return nullptr;
  if (absl::StartsWith(bytes, "\xFF\xFE")) return "UTF-16LE";
  if (absl::StartsWith(bytes, "\xFE\xFF")) return "UTF-16BE";
  if ((bytes[0] == 0) == (bytes[1] == 0)) return nullptr;
  return bytes[1] == 0 ? "UTF-16LE" : "UTF-16BE";
}

void EndLinesWithNewlines(std::string& text) {
  size_t size = 0;
  for (size_t i = 0; i < text.size(); ++i) {
    const bool ends = text[i] == '\r';
    if (ends && i + 1 < text.size() && text[i + 1] == '\n') ++i;
    text[size++] = ends ? '\n' : text[i];
  }
  text.resize(size);
}

}  // namespace

absl::StatusOr<std::string> ReadBytes(const std::string& path, size_t max_bytes) {
  FILE* const file = std::fopen(path.c_str(), "rbe");
  if (file == nullptr) return absl::ErrnoToStatus(errno, absl::StrCat("open ", path));
  const absl::Cleanup close = [file] { std::fclose(file); };
  const absl::Status too_large = absl::InvalidArgumentError(
      absl::StrCat(path, ": the file is larger than ", max_bytes, " bytes"));
  struct stat info = {};
  if (fstat(fileno(file), &info) == 0 && std::cmp_greater(info.st_size, max_bytes))
    return too_large;
  std::vector<char> block(size_t{1} << 20);
  std::string bytes;
  while (const size_t got = std::fread(block.data(), 1, block.size(), file)) {
    if (got > max_bytes - bytes.size()) return too_large;  // Pipes have no size.
    bytes.append(block.data(), got);
  }
  if (std::ferror(file) != 0) return absl::ErrnoToStatus(errno, absl::StrCat("read ", path));
  return bytes;
}

absl::StatusOr<std::string> ToUtf8(const std::string& path, const char* encoding,
                                   std::string bytes) {
  const iconv_t converter = iconv_open("UTF-8", encoding);
  if (converter == reinterpret_cast<iconv_t>(-1)) {
    return absl::ErrnoToStatus(errno, absl::StrCat("convert ", path, " from ", encoding));
  }
  const absl::Cleanup close = [converter] { iconv_close(converter); };
  std::string text(bytes.size() * 3, '\0');  // One byte becomes at most three.
  char* from = bytes.data();
  size_t from_left = bytes.size();
  char* to = text.data();
  size_t to_left = text.size();
  if (iconv(converter, &from, &from_left, &to, &to_left) == static_cast<size_t>(-1)) {
    return absl::InvalidArgumentError(
        absl::StrCat(path, ": invalid ", encoding, " at byte ", bytes.size() - from_left));
  }
  text.resize(text.size() - to_left);
  return text;
}

absl::StatusOr<std::string> ReadTextFile(const std::string& path) {
  absl::StatusOr<std::string> bytes = ReadBytes(path, kMaxTextBytes);
  if (!bytes.ok()) return bytes;
  return DecodeText(path, *std::move(bytes));
}

absl::StatusOr<std::string> DecodeText(const std::string& path, std::string bytes) {
  absl::StatusOr<std::string> text = std::move(bytes);
  for (const OtherKind& kind : kOtherKinds) {
    if (!absl::StartsWith(*text, kind.first_bytes)) continue;
    return absl::InvalidArgumentError(absl::StrCat(path, ": not a text file but ", kind.advice));
  }
  if (const char* const utf16 = FindUtf16(*text)) text = ToUtf8(path, utf16, std::move(*text));
  if (!text.ok()) return text;
  if (absl::StartsWith(*text, "\xEF\xBB\xBF")) text->erase(0, 3);
  EndLinesWithNewlines(*text);
  const size_t zero = text->find('\0');
  if (zero == std::string::npos) return text;
  const auto line =
      1 + std::count(text->begin(), text->begin() + static_cast<ptrdiff_t>(zero), '\n');
  return absl::InvalidArgumentError(
      absl::StrCat(path, ":", line, ": not a text file: found a NUL byte"));
}

}  // namespace blixard::rpc::traces
