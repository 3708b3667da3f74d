#include "tests/stored_data/stored_archive.h"

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <sstream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"

namespace blixard::stored_data {

namespace fs = std::filesystem;

std::vector<fs::path> ListArchives() {
  std::vector<fs::path> archives;
  for (const fs::path& file : fs::recursive_directory_iterator("tests/stored_data/releases")) {
    if (file.parent_path().filename() == "libraries" && file.extension() == ".zst") {
      archives.push_back(fs::absolute(file));
    }
  }
  std::ranges::sort(archives);
  return archives;
}

testing::internal::ParamGenerator<fs::path> ArchivesOf(const std::string& kind) {
  std::vector<fs::path> archives = ListArchives();
  std::erase_if(archives,
                [&](const fs::path& path) { return path.filename() != kind + ".tar.zst"; });
  return testing::ValuesIn(archives);
}

std::string ReleaseName(const testing::TestParamInfo<fs::path>& info) {
  const fs::path release = info.param.parent_path().parent_path().filename();
  return absl::StrReplaceAll(release.string(), {{".", "_"}});
}

std::string ReadWholeFile(const fs::path& path) {
  std::ostringstream bytes;
  bytes << std::ifstream(path, std::ios::binary).rdbuf();
  return bytes.str();
}

void StoredArchiveTest::SetUp() {
  fs::current_path(directory_.path());
  const std::string unpack =
      absl::StrCat("tar --zstd --no-same-owner -xf '", GetParam().string(), "'");
  ASSERT_EQ(std::system(unpack.c_str()), 0) << unpack;
}

void StoredArchiveTest::TearDown() { fs::current_path(former_directory_); }

}  // namespace blixard::stored_data
