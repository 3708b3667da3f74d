// The agent's own check of the marks beside disks, with programs that check nothing.
#include "agent/disk_marks.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "agent/template_directory.h"
#include "tests/agent/guest_driver.h"

namespace blixard::agent {
namespace {

class DiskMarksTest : public ::testing::Test {
 protected:
  static constexpr char kTheirs[] = "0123456789abcdef";

  void SetUp() override {
    std::filesystem::remove_all(root_);
    std::filesystem::create_directories(root_);
    std::ofstream(root_ + "small.xml")
        << "<domain><metadata><template xmlns='urn:blixard:agent:1'><tenant>blue</tenant>"
           "</template></metadata><devices><disk><source file='/nowhere/${id}'/></disk>"
           "<disk><source file='"
        << root_ << "${id}.img'/></disk></devices></domain>";
    std::ofstream(mark_) << kTheirs << "\n";
    order_.owner_id = "aaaaaaaaaaaaaaaa";
  }

  void UseNetworkDisk(const std::string& marks) const {
    UseDisk("protocol='rbd' name='vms/${id}'", marks);
  }
  void UseDisk(const std::string& source, const std::string& marks) const {
    std::ofstream(root_ + "small.xml")
        << "<domain><metadata><template xmlns='urn:blixard:agent:1'><tenant>blue</tenant><marks>"
        << marks << "</marks></template></metadata><devices><disk><source " << source
        << "/></disk></devices></domain>";
  }

  void Install(const std::string& program) const {
    std::ofstream(root_ + program) << "#!/bin/sh\ntouch '" << root_ << "ran'\n";
    std::filesystem::permissions(root_ + program, std::filesystem::perms::owner_all);
  }
  bool HasRun() const { return std::filesystem::exists(root_ + "ran"); }

  void ExpectNoStart(const std::string& why) {
    EXPECT_THAT(Start(), testing::AllOf(testing::StartsWith("failed"), testing::HasSubstr(why)));
    EXPECT_EQ(host_.count("Start 1"), 0);
  }
  std::string Start() { return GuestDriver(host_, templates_).Settle(order_); }

  const std::string root_ = ::testing::TempDir() + "/disk_marks/";
  const std::string mark_ = root_ + "1.owner";
  Assignment order_ = Order(Action::kRun, 1);
  ScriptedHypervisor host_;
  TemplateDirectory templates_{{.path = root_, .timeout = absl::Minutes(1)}};
};

TEST_F(DiskMarksTest, ForeignDiskIsNeitherBootedNorPreparedUntilItsIdIsInherited) {
  ExpectNoStart(kTheirs);
  Install("small.prepare");
  ExpectNoStart(kTheirs);
  EXPECT_FALSE(HasRun());
  order_.inherited_owner_ids = {kTheirs};
  EXPECT_EQ(Start(), "running");
  EXPECT_TRUE(HasRun());
}

TEST_F(DiskMarksTest, ForeignDiskIsNotReleased) {
  Install("small.release");
  order_.never_ran = true;  // as a backup says
  EXPECT_FALSE(templates_.Release(order_, {}).ok());
  order_.claims_disks = false;
  for (const bool never_ran : {true, false}) {
    order_.never_ran = never_ran;
    EXPECT_EQ(templates_.Release(order_, {}).ok(), never_ran);
  }
  order_.tenant = "no-longer-listed";
  EXPECT_FALSE(templates_.Release(order_, {}).ok());
  EXPECT_FALSE(HasRun());
  order_.owner_id = kTheirs;
  EXPECT_TRUE(templates_.Release(order_, {}).ok());
  EXPECT_TRUE(HasRun());
}

TEST_F(DiskMarksTest, LostTemplateIsNotTakenForOneWithoutPrograms) {
  Install("small.release");
  std::filesystem::remove(root_ + "small.xml");
  ExpectNoStart("not found");
  EXPECT_FALSE(templates_.Release(order_, {}).ok());
  EXPECT_FALSE(HasRun());
}

TEST_F(DiskMarksTest, EmptyMarkRefusesButAnUnmarkedDiskBoots) {
  std::filesystem::resize_file(mark_, 0);
  ExpectNoStart("is unknown");
  std::ofstream(mark_) << "alice\n";
  EXPECT_TRUE(templates_.CheckDisks(order_).ok());
  std::filesystem::remove(mark_);
  EXPECT_EQ(Start(), "running");
}

TEST_F(DiskMarksTest, UnreadableMarkRefusesWithItsError) {
  std::filesystem::remove(mark_);
  std::filesystem::create_symlink(mark_, mark_);
  ExpectNoStart("1.owner: Too many levels of symbolic links");
  std::filesystem::remove(mark_);
  std::filesystem::create_directory(mark_);
  ExpectNoStart("1.owner: Is a directory");
}

TEST_F(DiskMarksTest, NetworkDiskBelongsToTheFirstClusterUntilItsRelease) {
  UseNetworkDisk(root_);
  Assignment theirs = order_;
  theirs.owner_id = kTheirs;
  ASSERT_TRUE(templates_.CheckDisks(theirs).ok());
  ExpectNoStart(kTheirs);
  EXPECT_FALSE(templates_.Release(theirs, {}).ok());  // the program is missing
  for (const char* const program : {"small.prepare", "small.release"}) Install(program);
  order_.claims_disks = false;
  for (const bool never_ran : {true, false}) {
    order_.never_ran = never_ran;
    EXPECT_EQ(templates_.Release(order_, {}).ok(), never_ran);
  }
  ExpectNoStart(kTheirs);
  EXPECT_FALSE(HasRun());
  EXPECT_TRUE(templates_.Release(theirs, {}).ok());
  EXPECT_EQ(Start(), "running");
  EXPECT_FALSE(templates_.CheckDisks(theirs).ok());
}

TEST_F(DiskMarksTest, NewVmDoesNotClaimADiskThatPredatesTheMarks) {
  std::filesystem::remove(mark_);
  std::ofstream(root_ + "1.img") << "data";
  for (const char* const program : {"small.prepare", "small.release"}) Install(program);
  order_.claims_disks = false;
  Assignment theirs = order_;
  theirs.owner_id = kTheirs;
  theirs.never_ran = false;
  order_.never_ran = true;
  for (const char* const kind : {"dev='", "file='"}) {
    UseDisk(kind + root_ + "${id}.img'", root_);
    ExpectNoStart("exists without a mark");
    EXPECT_TRUE(templates_.Release(order_, {}).ok());
  }
  EXPECT_FALSE(HasRun());
  EXPECT_TRUE(templates_.CheckDisks(theirs).ok());
  std::ofstream(root_ + "1.cluster") << order_.owner_id;
  EXPECT_TRUE(templates_.CheckDisks(order_).ok());
}

TEST_F(DiskMarksTest, DiskThatWasMadeByHandIsClaimed) {
  std::filesystem::remove(mark_);
  std::ofstream(root_ + "1.img") << "data";
  UseDisk("dev='" + root_ + "${id}.img'", root_);
  order_.claims_disks = false;
  order_.never_ran = true;
  EXPECT_EQ(Start(), "running");
}

TEST_F(DiskMarksTest, ClusterWithoutAnOwnerIdObeysMarksButMakesNone) {
  UseNetworkDisk(root_);
  Assignment older = order_;
  older.owner_id.clear();
  EXPECT_TRUE(templates_.CheckDisks(older).ok());
  EXPECT_TRUE(templates_.CheckDisks(order_).ok());
  EXPECT_FALSE(templates_.CheckDisks(older).ok());
}

TEST_F(DiskMarksTest, UnusableMarkDirectoryRefuses) {
  for (const char* const invalid : {"", "relative", "/srv/${id}"}) {
    UseNetworkDisk(invalid);
    ExpectNoStart("<marks> must be");
  }
  UseNetworkDisk(root_ + "unmounted");
  ExpectNoStart("cannot write the mark");
  UseNetworkDisk(root_);
  std::ofstream(root_ + "1.cluster") << "damaged\n";
  ExpectNoStart("is unknown");
}

TEST_F(DiskMarksTest, HungStorageRefuses) {
  std::filesystem::remove(mark_);
  ASSERT_EQ(mkfifo(mark_.c_str(), 0600), 0);
  EXPECT_THAT(CheckDiskMarks(order_, {root_ + "1.img"}, absl::Milliseconds(10)).ToString(),
              testing::HasSubstr("does not respond"));
  std::ofstream(mark_).close();  // ends the read
}

}  // namespace
}  // namespace blixard::agent
