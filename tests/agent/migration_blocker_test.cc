#include "agent/libvirt/migration_blocker.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "agent/libvirt/xml.h"

namespace blixard::agent {
namespace {

// /proc stands for a network file system, since its type is not known to be local.
class LocalDiskTest : public testing::Test {
 protected:
  LocalDiskTest() {
    std::filesystem::create_directories(directory_ / "vms");
    std::ofstream(directory_ / "vms/disk") << "data";
  }
  ~LocalDiskTest() override { std::filesystem::remove_all(directory_); }

  std::string Disk(const std::string& file, const std::string& more = "") const {
    return absl::StrCat("<disk><source file='", (directory_ / file).string(),
                        "'/><target dev='vda'/>", more, "</disk>");
  }
  static std::optional<std::string> FindIn(const std::string& disks,
                                           const std::string& type = "kvm") {
    return FindLocalDisk(XmlDocument::Parse(absl::StrCat("<domain type='", type, "'><devices>",
                                                         disks, "</devices></domain>"))
                             ->root());
  }

  const std::filesystem::path directory_ =
      std::filesystem::path(testing::TempDir()) / "local-disks";
};

TEST_F(LocalDiskTest, OnlyWritableFilesOfQemuCount) {
  EXPECT_EQ(FindIn(Disk("vms/disk")), "vda");
  EXPECT_EQ(FindIn(Disk("/proc/disk") + Disk("vms/disk"), "qemu"), "vda");
  EXPECT_EQ(FindIn(Disk("vms/disk"), "test"), "");
  EXPECT_EQ(FindIn(Disk("/proc/disk")), "");
  EXPECT_EQ(FindIn("<disk><source protocol='rbd' name='vms/1'/></disk>"), "");
  for (const char* flag : {"<readonly/>", "<shareable/>", "<transient/>"})
    EXPECT_EQ(FindIn(Disk("vms/disk", flag)), "") << flag;
}

TEST_F(LocalDiskTest, LinksAreFollowed) {
  std::filesystem::create_symlink("./vms/../vms", directory_ / "local");
  std::filesystem::create_symlink("/proc", directory_ / "shared");
  std::filesystem::create_symlink("loop", directory_ / "loop");
  EXPECT_EQ(FindIn(Disk("local/disk")), "vda");
  EXPECT_EQ(FindIn(Disk("shared/disk")), "");
  EXPECT_EQ(FindIn(Disk("loop/disk")), std::nullopt);
}

TEST_F(LocalDiskTest, MissingFileProvesNothing) {
  EXPECT_EQ(FindIn(Disk("unmounted/disk") + Disk("/proc/disk")), std::nullopt);
  EXPECT_EQ(FindIn(Disk("unmounted/disk") + Disk("vms/disk")), "vda");
}

}  // namespace
}  // namespace blixard::agent
