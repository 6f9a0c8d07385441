// A cluster whose stores were rolled back does not continue the backups of the history that it has lost.
#include "cluster_fixture.h"
#include "orrery/kv/client/protection.h"

namespace orrery::backup {
namespace {

class LineageTest : public ClusterFixture {
 protected:
  using Records = std::map<std::string, std::optional<std::string>>;

  // The records about backups, as a disk snapshot would hold them.
  StatusOr<Records> SaveRecords(const Context& context) {
    Records saved;
    for (const char* name : {"exported_backups", "exported_segments", "archive_status"}) {
      kv::Batch read;
      read.Get(kv::ClusterKey(name));
      RETURN_IF_ERROR(database_->Read(context, read, nullptr));
      saved[name] = std::get<kv::GetResponse>(read.responses[0]).value;
    }
    return saved;
  }
  Status RollBack(const Context& context, const Records& saved) {
    kv::Batch write;
    for (const auto& [name, value] : saved)
      value ? write.Put(kv::ClusterKey(name), *value) : write.Delete(kv::ClusterKey(name));
    RETURN_IF_ERROR(database_->Begin({})->RunAndCommit(context, write));
    ASSIGN_OR_RETURN(const ArchiveStatus status, ReadArchiveStatus(context, *database_));
    return kv::Protect(context, *database_, kArchiveOwner, status.watermark, kOutageMax).status();
  }
  // Runs an archiver until it has caught up, and returns the number of gaps.
  StatusOr<size_t> Archive(const Context& context) {
    RETURN_IF_ERROR(StartArchive(context, *database_, {.url = "memory:"}));
    const auto archiver = Archiver::Start(context, Deps(context));
    RETURN_IF_ERROR(CatchUp(context));
    ASSIGN_OR_RETURN(const ArchiveStatus status, ReadArchiveStatus(context, *database_));
    return status.gaps.size();
  }
};

TEST_F(LineageTest, AnUnrecordedBackupIsNoParent) {
  RunWithCatalog([&](const Context& context) -> Status {
    RETURN_IF_ERROR(Create(context, {}).status());
    ASSIGN_OR_RETURN(const Records saved, SaveRecords(context));
    EXPECT_EQ(Create(context, {.incremental = true})->kind, Kind::kIncremental);
    RETURN_IF_ERROR(RollBack(context, saved));
    ASSIGN_OR_RETURN(const Manifest after, Create(context, {.incremental = true}));
    EXPECT_EQ(after.kind, Kind::kFull);
    EXPECT_EQ(Create(context, {.incremental = true})->parent, after.id);
    return OkStatus();
  });
}

TEST_F(LineageTest, AScheduleFollowsItsOwnBackups) {
  RunWithCatalog([&](const Context& context) -> Status {
    ASSIGN_OR_RETURN(const Manifest daily, Create(context, {.schedule = "daily"}));
    EXPECT_EQ(Create(context, {.incremental = true, .schedule = "hourly"})->kind, Kind::kFull);
    EXPECT_EQ(Create(context, {.incremental = true, .schedule = "daily"})->parent, daily.id);
    return OkStatus();
  });
}

TEST_F(LineageTest, TheArchiveRestartsAfterUnrecordedSegmentsOrBackups) {
  RunWithCatalog([&](const Context& context) -> Status {
    EXPECT_EQ(Archive(context).value(), 0U);
    ASSIGN_OR_RETURN(Records saved, SaveRecords(context));
    EXPECT_EQ(Archive(context).value(), 0U);
    RETURN_IF_ERROR(RollBack(context, saved));
    EXPECT_EQ(Archive(context).value(), 1U);

    ASSIGN_OR_RETURN(saved, SaveRecords(context));
    RETURN_IF_ERROR(Create(context, {}).status());
    RETURN_IF_ERROR(RollBack(context, saved));
    EXPECT_EQ(Archive(context).value(), 2U);
    return OkStatus();
  });
}

TEST_F(LineageTest, TheArchiveContinuesIfANodeFailedAfterPublishing) {
  RunWithCatalog([&](const Context& context) -> Status {
    EXPECT_EQ(Archive(context).value(), 0U);
    ASSIGN_OR_RETURN(const Records saved, SaveRecords(context));
    EXPECT_EQ(Archive(context).value(), 0U);
    RETURN_IF_ERROR(Create(context, {}).status());
    RETURN_IF_ERROR(RollBack(context, {*saved.find("archive_status")}));
    EXPECT_EQ(Archive(context).value(), 0U);
    return OkStatus();
  });
}

}  // namespace
}  // namespace orrery::backup
