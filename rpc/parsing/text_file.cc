#include "rpc/parsing/text_file.h"

#include <sys/stat.h>
#include <unicode/ucnv.h>
#include <unicode/unistr.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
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

// The encoding that a byte order mark names, or else UTF-8.
const char* EncodingOf(absl::string_view bytes) {
  const absl::string_view start = bytes.substr(0, 8);
  UErrorCode error = U_ZERO_ERROR;
  const char* const name = ucnv_detectUnicodeSignature(
      start.data(), static_cast<int32_t>(start.size()), nullptr, &error);
  return name != nullptr ? name : "UTF-8";
}

struct Converted {
  std::string text;  // UTF-8, up to the first invalid sequence
  bool is_valid = false;
};

// Works in blocks, because ICU's lengths have 32 bits. glibc's iconv would be shorter, but it
// passes sequences beyond U+10FFFF, which Protobuf refuses.
Converted ToUtf8(absl::string_view bytes, const char* encoding) {
  constexpr size_t kBlockBytes = 1 << 14;
  UErrorCode error = U_ZERO_ERROR;
  const icu::LocalUConverterPointer converter(ucnv_open(encoding, &error));
  ucnv_setToUCallBack(converter.getAlias(), UCNV_TO_U_CALLBACK_STOP, nullptr, nullptr, nullptr,
                      &error);
  std::vector<UChar> units(2 * kBlockBytes);
  std::string text;
  text.reserve(bytes.size());
  while (U_SUCCESS(error) && !bytes.empty()) {
    const char* source = bytes.data();
    bytes.remove_prefix(std::min(bytes.size(), kBlockBytes));
    UChar* end = units.data();
    ucnv_toUnicode(converter.getAlias(), &end, units.data() + units.size(), &source, bytes.data(),
                   nullptr, /*flush=*/bytes.empty(), &error);
    icu::UnicodeString(units.data(), static_cast<int32_t>(end - units.data())).toUTF8String(text);
  }
  return {.text = std::move(text), .is_valid = U_SUCCESS(error) != 0};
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

absl::StatusOr<std::string> ReadTextFile(const std::string& path) {
  absl::StatusOr<std::string> bytes = ReadBytes(path, kMaxTextBytes);
  if (!bytes.ok()) return bytes;
  return DecodeText(path, *bytes);
}

absl::StatusOr<std::string> DecodeText(const std::string& path, absl::string_view bytes) {
  for (const OtherKind& kind : kOtherKinds) {
    if (!absl::StartsWith(bytes, kind.first_bytes)) continue;
    return absl::InvalidArgumentError(absl::StrCat(path, ": not a text file but ", kind.advice));
  }
  const char* const encoding = EncodingOf(bytes);
  auto [text, is_valid] = ToUtf8(bytes, encoding);
  if (absl::StartsWith(text, "\xEF\xBB\xBF")) text.erase(0, 3);
  EndLinesWithNewlines(text);
  const absl::string_view good = absl::string_view(text).substr(0, text.find('\0'));
  const bool has_nul = good.size() < text.size();
  if (is_valid && !has_nul) return std::move(text);
  return absl::InvalidArgumentError(absl::StrCat(path, ":", 1 + std::ranges::count(good, '\n'),
                                                 ": not ", encoding, " text",
                                                 has_nul ? " (found a NUL byte)" : "",
                                                 "; save the file as UTF-8 (in Excel: CSV UTF-8), "
                                                 "or retype this line if the others are UTF-8"));
}

}  // namespace blixard::rpc::traces
