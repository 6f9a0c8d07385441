#include "orrery/backup/archive.h"

#include <set>

#include "cluster_fixture.h"
#include "orrery/kv/client/protection.h"

namespace orrery::backup {
namespace {

class ArchiveTest : public ClusterFixture {
 protected:
  size_t CountRows(const Context& context, const std::string& prefix) {
    kv::Batch read;
    read.Scan({prefix, ordered::PrefixEnd(prefix)});
    EXPECT_TRUE(database_->Read(context, read, nullptr).ok());
    return std::get<kv::ScanResponse>(read.responses[0]).rows.count();
  }
};

TEST_F(ArchiveTest, AnyMomentComesBack) {
  RunWithCatalog([&](const Context& context) -> Status {
    RETURN_IF_ERROR(MakeTable(context, "t"));
    ASSIGN_OR_RETURN(const std::string prefix, PrefixOf(context, "t"));
    RETURN_IF_ERROR(StartArchive(context, *database_, {.url = "memory:"}));
    auto archiver = Archiver::Start(context, Deps(context));
    RETURN_IF_ERROR(CatchUp(context));
    std::vector<std::pair<Timestamp, Rows>> moments;
    Rows rows;
    for (int i = 0; i < 60; ++i) {
      const std::string key = "k" + std::to_string(i % 7);
      const std::string value = i % 5 == 4 ? "" : std::to_string(i);
      RETURN_IF_ERROR(Write(context, "t", {{key, value}}));
      value.empty() ? void(rows.erase(prefix + key)) : void(rows[prefix + key] = value);
      moments.emplace_back(database_->Now(), rows);
      Sleep(context, 700ms);
      if (i == 30) archiver.reset();  // and another one goes on
      if (i == 40) archiver = Archiver::Start(context, Deps(context));
    }
    RETURN_IF_ERROR(CatchUp(context));
    for (const auto& [at, expected] : moments) {
      ASSIGN_OR_RETURN(const Rows found, RowsAt(context, prefix, at));
      EXPECT_EQ(found, expected) << at.ToString();
    }
    ASSIGN_OR_RETURN(const ArchiveStatus status, ReadArchiveStatus(context, *database_));
    EXPECT_TRUE(status.gaps.empty() && status.error.empty()) << status.error;
    EXPECT_EQ(Repository::Open(context, {}).value()->ListBackups(context)->size(), 1u);
    return OkStatus();
  });
}

// A cluster at rest costs next to nothing, and loses nothing.
TEST_F(ArchiveTest, WhileNothingIsWrittenSegmentsBecomeRare) {
  RunWithCatalog([&](const Context& context) -> Status {
    RETURN_IF_ERROR(MakeTable(context, "t"));
    ASSIGN_OR_RETURN(const std::string prefix, PrefixOf(context, "t"));
    RETURN_IF_ERROR(StartArchive(context, *database_, {.url = "memory:"}));
    const auto archiver = Archiver::Start(context, Deps(context));
    RETURN_IF_ERROR(Write(context, "t", {{"a", "1"}}));
    RETURN_IF_ERROR(CatchUp(context));
    ASSIGN_OR_RETURN(const auto repository, Repository::Open(context, {}));
    const size_t before = repository->ListSegments(context, {})->size();
    Sleep(context, 10h);
    EXPECT_LE(repository->ListSegments(context, {})->size(), before + 20);
    ASSIGN_OR_RETURN(ArchiveStatus status, ReadArchiveStatus(context, *database_));
    EXPECT_LT(database_->Now().wall_ns - status.SafeUntil().wall_ns, 10'000'000'000);
    EXPECT_LT(database_->Now().wall_ns - status.watermark.wall_ns, int64_t{2} * 3600 * 1'000'000'000);

    const Timestamp quiet = database_->Now();
    RETURN_IF_ERROR(Write(context, "t", {{"a", "2"}}));
    const Timestamp written = database_->Now();
    Sleep(context, 10s);
    ASSIGN_OR_RETURN(status, ReadArchiveStatus(context, *database_));
    EXPECT_GE(status.watermark, written) << "what is written is archived at once";
    ASSIGN_OR_RETURN(const Rows rows, RowsAt(context, prefix, quiet));
    EXPECT_EQ(rows, (Rows{{prefix + "a", "1"}}));
    return OkStatus();
  });
}

// Requests grow with what is written, and not with the number of ranges.
TEST_F(ArchiveTest, RangesAtRestAreNotAskedOneByOne) {
  RunWithCatalog([&](const Context& context) -> Status {
    constexpr int kRanges = 1000;
    RETURN_IF_ERROR(MakeTable(context, "t"));
    ASSIGN_OR_RETURN(const std::string prefix, PrefixOf(context, "t"));
    const auto key_of = [](int row) { return "k" + std::to_string(kRanges + row); };
    for (int i = 0; i < kRanges; ++i) RETURN_IF_ERROR(database_->Split(context, prefix + key_of(i)));
    RETURN_IF_ERROR(StartArchive(context, *database_, {.url = "memory:"}));
    uint64_t requests[2] = {};
    for (const bool names_unchanged : {false, true}) {
      names_unchanged_ = names_unchanged;
      const auto archiver = Archiver::Start(context, Deps(context));
      RETURN_IF_ERROR(CatchUp(context));
      const uint64_t before = database_->exports;
      Sleep(context, 60s);
      requests[names_unchanged ? 1 : 0] = database_->exports - before;
    }
    EXPECT_GT(requests[0], uint64_t{5} * kRanges) << "several rounds, and each asks every range";
    EXPECT_LT(requests[1], uint64_t{20} * 8) << "twenty rounds, and the few ranges that the cluster itself writes to";

    const auto archiver = Archiver::Start(context, Deps(context));
    Rows rows;
    for (int i = 0; i < kRanges; i += 100) rows[key_of(i)] = "x";
    const uint64_t before = database_->exports;
    RETURN_IF_ERROR(Write(context, "t", rows));
    const Timestamp written = database_->Now();
    RETURN_IF_ERROR(CatchUp(context));
    EXPECT_LT(database_->exports - before, uint64_t{10} * 8);
    ASSIGN_OR_RETURN(const Rows found, RowsAt(context, prefix, written));
    EXPECT_EQ(found.size(), rows.size());
    return OkStatus();
  });
}

TEST_F(ArchiveTest, AnOutageMakesTheNextSegmentLarger) {
  RunWithCatalog([&](const Context& context) -> Status {
    RETURN_IF_ERROR(MakeTable(context, "t"));
    ASSIGN_OR_RETURN(const std::string prefix, PrefixOf(context, "t"));
    RETURN_IF_ERROR(StartArchive(context, *database_, {.url = "memory:"}));
    const auto archiver = Archiver::Start(context, Deps(context));
    RETURN_IF_ERROR(CatchUp(context));
    objects_.SetFault([](auto, auto) { return UnavailableError("the network is down"); });
    RETURN_IF_ERROR(Write(context, "t", {{"a", "1"}}));
    const Timestamp during = database_->Now();
    Sleep(context, 60s);
    ASSIGN_OR_RETURN(ArchiveStatus status, ReadArchiveStatus(context, *database_));
    EXPECT_NE(status.error.find("the network is down"), std::string::npos) << status.error;
    EXPECT_LT(status.watermark, during);
    objects_.SetFault(nullptr);
    RETURN_IF_ERROR(CatchUp(context));
    ASSIGN_OR_RETURN(const Rows rows, RowsAt(context, prefix, during));
    EXPECT_EQ(rows.size(), 1u);
    ASSIGN_OR_RETURN(status, ReadArchiveStatus(context, *database_));
    EXPECT_TRUE(status.gaps.empty() && status.error.empty());

    // Too long a one: deletions are gone that nobody has archived.
    objects_.SetFault([](auto, auto) { return UnavailableError("the network is down"); });
    Sleep(context, 2min);
    database_->collected = database_->Now();
    objects_.SetFault(nullptr);
    RETURN_IF_ERROR(CatchUp(context));
    ASSIGN_OR_RETURN(status, ReadArchiveStatus(context, *database_));
    EXPECT_NE(log_.find("the archive is broken"), std::string::npos) << log_;
    if (status.gaps.size() != 1) return InternalError(std::to_string(status.gaps.size()) + " gaps");
    // What was read before it was collected may still have been stored: the gap begins behind it.
    const ArchiveGap& gap = status.gaps[0];
    const Timestamp lost{gap.from.wall_ns + (gap.to.wall_ns - gap.from.wall_ns) / 2, 0};
    EXPECT_LT(gap.from, database_->collected);
    EXPECT_EQ(RowsAt(context, prefix, lost).status().code(), Code::kOutOfRange);
    return OkStatus();
  });
}

// The archiver is restarted each time, because only its first segment lists the location.
TEST_F(ArchiveTest, NoRejectedRequestCausesAGap) {
  RunWithCatalog([&](const Context& context) -> Status {
    RETURN_IF_ERROR(MakeTable(context, "t"));
    RETURN_IF_ERROR(StartArchive(context, *database_, {.url = "memory:"}));
    for (const Code code : {Code::kOk, Code::kFailedPrecondition, Code::kNotFound, Code::kDataLoss, Code::kInternal,
                            Code::kPermissionDenied, Code::kResourceExhausted}) {
      for (int failing = 1, calls = 1; failing <= calls; ++failing) {
        calls = 0;
        objects_.SetFault([&](runtime::MemoryObjects::Call call, std::string_view) {
          const bool describes_object =
              call == runtime::MemoryObjects::Call::kGet && (code == Code::kNotFound || code == Code::kDataLoss);
          return code != Code::kOk && !describes_object && ++calls == failing ? Status(code, "rejected") : OkStatus();
        });
        RETURN_IF_ERROR(Write(context, "t", {{"a", std::to_string(failing)}}));
        const auto archiver = Archiver::Start(context, Deps(context));
        RETURN_IF_ERROR(CatchUp(context));
        objects_.SetFault(nullptr);
        if (!ReadArchiveStatus(context, *database_)->gaps.empty())
          return InternalError(std::string(CodeName(code)) + " for request " + std::to_string(failing));
      }
    }
    return OkStatus();
  });
}

TEST_F(ArchiveTest, AnUnansweredManifestMayArriveLate) {
  RunWithCatalog([&](const Context& context) -> Status {
    RETURN_IF_ERROR(MakeTable(context, "t"));
    RETURN_IF_ERROR(StartArchive(context, *database_, {.url = "memory:"}));
    auto archiver = Archiver::Start(context, Deps(context));
    RETURN_IF_ERROR(CatchUp(context));
    for (const bool arrives : {true, false}) {
      Rows held;
      Sleep(context, 5min);  // until segments without changes are rare
      RETURN_IF_ERROR(Write(context, "t", {{"a", "1"}}));
      HoldManifest("archive/", held);
      RETURN_IF_ERROR(CatchUp(context));
      if (held.empty()) return InternalError("no manifest was written");
      if (arrives) objects_.Write(held.begin()->first, held.begin()->second);
    }
    Sleep(context, 2h);
    archiver.reset();
    ASSIGN_OR_RETURN(const auto repository, Repository::Open(context, {}));
    RETURN_IF_ERROR(VerifyBackup(context, *repository, "", nullptr));
    RETURN_IF_ERROR(repository->Delete(context, repository->ListBackups(context)->front().id));
    EXPECT_EQ(objects_.Names(), std::vector<std::string>());
    return OkStatus();
  });
}

TEST_F(ArchiveTest, ATruncatedResponseIsNotTakenForACorruptObject) {
  RunWithCatalog([&](const Context& context) -> Status {
    RETURN_IF_ERROR(MakeTable(context, "t"));
    ASSIGN_OR_RETURN(const std::string prefix, PrefixOf(context, "t"));
    ASSIGN_OR_RETURN(const Manifest oldest, Create(context, {}));
    RETURN_IF_ERROR(StartArchive(context, *database_, {.url = "memory:"}));
    auto archiver = Archiver::Start(context, Deps(context));
    RETURN_IF_ERROR(CatchUp(context));
    RETURN_IF_ERROR(Write(context, "t", {{"a", "1"}}));
    const Timestamp written = database_->Now();
    RETURN_IF_ERROR(CatchUp(context));
    archiver.reset();
    Rows whole;  // every other read of an object returns half of it
    objects_.SetFault([&](runtime::MemoryObjects::Call call, std::string_view name) {
      if (call != runtime::MemoryObjects::Call::kGet || objects_.Read(name).empty()) return OkStatus();
      const auto [saved, is_new] = whole.try_emplace(std::string(name), objects_.Read(name));
      objects_.Write(name, saved->second.substr(0, saved->second.size() / (is_new ? 2 : 1)));
      if (!is_new) whole.erase(saved);
      return OkStatus();
    });
    ASSIGN_OR_RETURN(const auto repository, Repository::Open(context, {}));
    RETURN_IF_ERROR(repository->Delete(context, oldest.id));
    ASSIGN_OR_RETURN(const Rows rows, RowsAt(context, prefix, written));
    EXPECT_EQ(rows.size(), 1U);
    return OkStatus();
  });
}

// Nothing else notices that a dropped table was erased while the archive had no protection.
TEST_F(ArchiveTest, AGapIsRememberedWhenTheNewBackupFails) {
  RunWithCatalog([&](const Context& context) -> Status {
    RETURN_IF_ERROR(MakeTable(context, "t"));
    ASSIGN_OR_RETURN(const std::string prefix, PrefixOf(context, "t"));
    RETURN_IF_ERROR(StartArchive(context, *database_, {.url = "memory:"}));
    const auto archiver = Archiver::Start(context, Deps(context));
    RETURN_IF_ERROR(CatchUp(context));
    RETURN_IF_ERROR(StopArchive(context, *database_).status());
    Sleep(context, 1min);
    RETURN_IF_ERROR(Write(context, "t", {{"a", "1"}}));
    const Timestamp lost = database_->Now();
    sql::TruncateTablesCommand truncate;
    truncate.tables = {{.name = "t"}};
    RETURN_IF_ERROR(RunDdl(context, truncate));
    Sleep(context, 5h);
    EXPECT_EQ(CountRows(context, prefix), 0U);

    int manifests = 0;
    objects_.SetFault([&](runtime::MemoryObjects::Call call, std::string_view name) {
      const bool fails = call == runtime::MemoryObjects::Call::kPut && name.starts_with("backups/") && ++manifests == 1;
      return fails ? ResourceExhaustedError("no room") : OkStatus();
    });
    RETURN_IF_ERROR(StartArchive(context, *database_, {.url = "memory:"}));
    RETURN_IF_ERROR(CatchUp(context));
    objects_.SetFault(nullptr);
    EXPECT_EQ(manifests, 2);
    EXPECT_EQ(ReadArchiveStatus(context, *database_)->gaps.size(), 1U);
    EXPECT_EQ(RowsAt(context, prefix, lost).status().code(), Code::kOutOfRange);
    return OkStatus();
  });
}

TEST_F(ArchiveTest, AKeyWithManyVersionsMakesSegmentsShorter) {
  RunWithCatalog([&](const Context& context) -> Status {
    RETURN_IF_ERROR(MakeTable(context, "t"));
    ASSIGN_OR_RETURN(const std::string prefix, PrefixOf(context, "t"));
    RETURN_IF_ERROR(StartArchive(context, *database_, {.url = "memory:"}));
    const auto archiver = Archiver::Start(context, Deps(context));
    RETURN_IF_ERROR(CatchUp(context));
    database_->exported_versions_max = 20;
    objects_.SetFault([](auto, auto) { return UnavailableError("the network is down"); });
    std::vector<Timestamp> times;
    for (int i = 0; i < 100; ++i) {
      RETURN_IF_ERROR(Write(context, "t", {{"a", std::to_string(i)}}));
      times.push_back(database_->Now());
      Sleep(context, 20ms);
    }
    objects_.SetFault(nullptr);
    RETURN_IF_ERROR(CatchUp(context));
    for (size_t i = 0; i < times.size(); ++i) {
      ASSIGN_OR_RETURN(const Rows rows, RowsAt(context, prefix, times[i]));
      EXPECT_EQ(rows, Rows({{prefix + "a", std::to_string(i)}}));
    }
    return OkStatus();
  });
}

TEST_F(ArchiveTest, OverloadIsReportedAndFollowedByAPause) {
  RunWithCatalog([&](const Context& context) -> Status {
    names_unchanged_ = false;
    RETURN_IF_ERROR(StartArchive(context, *database_, {.url = "memory:"}));
    const auto archiver = Archiver::Start(context, Deps(context));
    RETURN_IF_ERROR(CatchUp(context));
    std::set<int64_t> attempts;
    size_t requests = 0;
    database_->before_export = [&](const kv::Span&) {
      attempts.insert(context.runtime().clock().WallNowNs() / 1'000'000'000);
      ++requests;
      return ResourceExhaustedError("overloaded");
    };
    Sleep(context, 1min);
    database_->before_export = nullptr;
    EXPECT_LE(requests, 2 * attempts.size()) << "attempts follow each other without a pause";
    EXPECT_NE(ReadArchiveStatus(context, *database_)->error.find("overloaded"), std::string::npos);
    return CatchUp(context);
  });
}

// What was written since the last segment is erased only when the next one has it.
TEST_F(ArchiveTest, AnEmptiedTableComesBackAsItWasJustBefore) {
  RunWithCatalog([&](const Context& context) -> Status {
    RETURN_IF_ERROR(MakeTable(context, "t"));
    ASSIGN_OR_RETURN(const std::string prefix, PrefixOf(context, "t"));
    RETURN_IF_ERROR(StartArchive(context, *database_, {.url = "memory:"}));
    const auto archiver = Archiver::Start(context, Deps(context));
    RETURN_IF_ERROR(Write(context, "t", {{"a", "1"}}));
    RETURN_IF_ERROR(CatchUp(context));
    objects_.SetFault([](auto, auto) { return UnavailableError("the network is down"); });
    RETURN_IF_ERROR(Write(context, "t", {{"b", "2"}}));
    const Timestamp before = database_->Now();
    sql::TruncateTablesCommand truncate;
    truncate.tables = {{.name = "t"}};
    RETURN_IF_ERROR(RunDdl(context, truncate));
    const Timestamp after = database_->Now();
    Sleep(context, 5min);
    EXPECT_EQ(CountRows(context, prefix), 2u);
    objects_.SetFault(nullptr);
    RETURN_IF_ERROR(CatchUp(context));
    EXPECT_EQ(RowsAt(context, prefix, before)->size(), 2u);
    EXPECT_TRUE(RowsAt(context, prefix, after).ok());
    Sleep(context, 5h);  // as long it can be read AS OF SYSTEM TIME
    EXPECT_EQ(CountRows(context, prefix), 0u);
    return OkStatus();
  });
}

// Nothing waits for an archive that is not there any more, or has not been written for long.
TEST_F(ArchiveTest, NothingWaitsForOneThatHasEnded) {
  RunWithCatalog([&](const Context& context) -> Status {
    RETURN_IF_ERROR(StartArchive(context, *database_, {.url = "memory:"}));
    EXPECT_EQ(StartArchive(context, *database_, {.url = "other:"}).code(), Code::kAlreadyExists);
    const auto archiver = Archiver::Start(context, Deps(context));
    RETURN_IF_ERROR(CatchUp(context));
    ASSIGN_OR_RETURN(Timestamp since, kv::ProtectedSince(context, *database_));
    EXPECT_LT(since, database_->Now());
    RETURN_IF_ERROR(StopArchive(context, *database_).status());
    Sleep(context, 20s);
    ASSIGN_OR_RETURN(since, kv::ProtectedSince(context, *database_));
    EXPECT_EQ(since, Timestamp::Max());

    EXPECT_FALSE(*kv::Protect(context, *database_, "somebody", {5, 0}, 1min));
    EXPECT_TRUE(*kv::Protect(context, *database_, "somebody", {7, 0}, 1min));
    EXPECT_FALSE(*kv::Protect(context, *database_, "somebody", {6, 0}, 1min)) << "what was before may be gone";
    EXPECT_FALSE(*kv::Protect(context, *database_, "another", {9, 0}, 10min));
    EXPECT_EQ(*kv::ProtectedSince(context, *database_), (Timestamp{6, 0}));
    Sleep(context, 2min);
    EXPECT_EQ(*kv::ProtectedSince(context, *database_), (Timestamp{9, 0}));
    EXPECT_FALSE(*kv::Protect(context, *database_, "somebody", {8, 0}, 1min)) << "it had lapsed";
    return OkStatus();
  });
}

TEST_F(ArchiveTest, ContinuesWhenItsLastSegmentIsDeletedWithAnOldBackup) {
  RunWithCatalog([&](const Context& context) -> Status {
    RETURN_IF_ERROR(MakeTable(context, "t"));
    ASSIGN_OR_RETURN(const std::string prefix, PrefixOf(context, "t"));
    RETURN_IF_ERROR(StartArchive(context, *database_, {.url = "memory:"}));
    const auto archiver = Archiver::Start(context, Deps(context));
    ASSIGN_OR_RETURN(const auto repository, Repository::Open(context, {}));
    for (const Duration idle : {Duration(0s), Duration(20min), Duration(0s)}) {
      RETURN_IF_ERROR(CatchUp(context));
      Sleep(context, idle);
      RETURN_IF_ERROR(Create(context, {}).status());
      RETURN_IF_ERROR(repository->Delete(context, repository->ListBackups(context)->front().id));
      const std::string value = database_->Now().ToString();
      RETURN_IF_ERROR(Write(context, "t", {{"a", value}}));
      const Timestamp written = database_->Now();
      RETURN_IF_ERROR(CatchUp(context));
      ASSIGN_OR_RETURN(const Rows rows, RowsAt(context, prefix, written));
      EXPECT_EQ(rows, Rows({{prefix + "a", value}}));
      RETURN_IF_ERROR(VerifyBackup(context, *repository, "", nullptr));
    }
    EXPECT_TRUE(ReadArchiveStatus(context, *database_)->gaps.empty());
    return OkStatus();
  });
}

// A schedule trims the archive although an older backup stays: a manual one, or the parent of its own.
TEST_F(ArchiveTest, ContinuesWhenItsLastSegmentIsTrimmed) {
  RunWithCatalog([&](const Context& context) -> Status {
    RETURN_IF_ERROR(MakeTable(context, "t"));
    ASSIGN_OR_RETURN(const std::string prefix, PrefixOf(context, "t"));
    RETURN_IF_ERROR(StartArchive(context, *database_, {.url = "memory:"}));
    const auto archiver = Archiver::Start(context, Deps(context));
    ASSIGN_OR_RETURN(const auto repository, Repository::Open(context, {}));
    for (const bool incremental : {false, true}) {
      RETURN_IF_ERROR(CatchUp(context));
      Sleep(context, 20min);
      ASSIGN_OR_RETURN(const Manifest start, Create(context, {.incremental = incremental}));
      RETURN_IF_ERROR(repository->TrimArchive(context, start.cluster_id, start.to));
      EXPECT_TRUE(repository->ListSegments(context, {})->empty());
      RETURN_IF_ERROR(Write(context, "t", {{"a", start.id}}));
      const Timestamp written = database_->Now();
      RETURN_IF_ERROR(CatchUp(context));
      ASSIGN_OR_RETURN(const Rows rows, RowsAt(context, prefix, written));
      EXPECT_EQ(rows, Rows({{prefix + "a", start.id}}));
      RETURN_IF_ERROR(VerifyBackup(context, *repository, "", nullptr));
    }
    EXPECT_TRUE(ReadArchiveStatus(context, *database_)->gaps.empty());
    return OkStatus();
  });
}

// A rehearsal asks for the time of the newest backup, and must then read that backup.
TEST_F(ArchiveTest, AnIdleMomentIsRestoredFromTheLastBackupBeforeIt) {
  RunWithCatalog([&](const Context& context) -> Status {
    RETURN_IF_ERROR(MakeTable(context, "t"));
    RETURN_IF_ERROR(StartArchive(context, *database_, {.url = "memory:"}));
    const auto archiver = Archiver::Start(context, Deps(context));
    Sleep(context, 20min);
    ASSIGN_OR_RETURN(const Manifest newest, Create(context, {}));
    const Timestamp later = database_->Now();
    Sleep(context, 10s);
    EXPECT_LT(ReadArchiveStatus(context, *database_)->watermark, newest.to);
    ASSIGN_OR_RETURN(const auto repository, Repository::Open(context, {}));
    for (const bool keeps_first : {true, false}) {
      if (!keeps_first) RETURN_IF_ERROR(repository->Delete(context, repository->ListBackups(context)->front().id));
      for (const Timestamp to : {newest.to, later}) {
        RestoreOptions options{.to = to, .table = "t", .to_name = "u", .dry_run = true};
        options.place.address.url = "memory:";
        ASSIGN_OR_RETURN(const RestoreReport report, Restore(context, Deps(context), options, nullptr));
        EXPECT_EQ(report.manifests, std::vector{newest.id});
      }
    }
    return OkStatus();
  });
}

TEST_F(ArchiveTest, RestartsIfItsLastManifestIsLostOrCorrupt) {
  RunWithCatalog([&](const Context& context) -> Status {
    RETURN_IF_ERROR(MakeTable(context, "t"));
    ASSIGN_OR_RETURN(const std::string prefix, PrefixOf(context, "t"));
    RETURN_IF_ERROR(StartArchive(context, *database_, {.url = "memory:"}));
    const auto archiver = Archiver::Start(context, Deps(context));
    size_t gaps = 0;
    for (const bool is_lost : {true, false}) {
      RETURN_IF_ERROR(Write(context, "t", {{"a", "archived"}}));
      Sleep(context, 20min);
      const std::string last = "archive/" + ReadArchiveStatus(context, *database_)->last;
      is_lost ? objects_.Remove(last) : objects_.Write(last, objects_.Read(last).substr(1));
      RETURN_IF_ERROR(Write(context, "t", {{"a", last}}));
      RETURN_IF_ERROR(CatchUp(context));
      EXPECT_EQ(ReadArchiveStatus(context, *database_)->gaps.size(), ++gaps);
      ASSIGN_OR_RETURN(const Rows rows, RowsAt(context, prefix, {}));
      EXPECT_EQ(rows, Rows({{prefix + "a", last}}));
    }
    return OkStatus();
  });
}

// W3. Such attempts get as far as the manifest, as do those of an empty segment in any outage.
TEST_F(ArchiveTest, FailedAttemptsDoNotExtendItsProtection) {
  RunWithCatalog([&](const Context& context) -> Status {
    RETURN_IF_ERROR(MakeTable(context, "t"));
    RETURN_IF_ERROR(StartArchive(context, *database_, {.url = "memory:"}));
    const auto archiver = Archiver::Start(context, Deps(context));
    RETURN_IF_ERROR(CatchUp(context));
    objects_.SetFault([](runtime::MemoryObjects::Call call, std::string_view name) {
      const bool fails = call == runtime::MemoryObjects::Call::kPut && !name.starts_with("data/");
      return fails ? UnavailableError("the network is down") : OkStatus();
    });
    const auto is_protected = [&] {
      const std::vector<kv::Protection> all = kv::ListProtections(context, *database_).value();
      return std::ranges::count(all, kArchiveOwner, &kv::Protection::owner) > 0;
    };
    Sleep(context, kOutageMax - 5min);
    EXPECT_TRUE(is_protected());
    Sleep(context, 10min);
    EXPECT_FALSE(is_protected());
    objects_.SetFault(nullptr);
    RETURN_IF_ERROR(CatchUp(context));
    EXPECT_EQ(ReadArchiveStatus(context, *database_)->gaps.size(), 1U);
    return OkStatus();
  });
}

TEST_F(ArchiveTest, BeginsAnewWhenItsBackupIsDeleted) {
  RunWithCatalog([&](const Context& context) -> Status {
    RETURN_IF_ERROR(StartArchive(context, *database_, {.url = "memory:"}));
    const auto archiver = Archiver::Start(context, Deps(context));
    RETURN_IF_ERROR(CatchUp(context));
    Sleep(context, 20s);
    ASSIGN_OR_RETURN(const auto repository, Repository::Open(context, {}));
    ASSIGN_OR_RETURN(const std::vector<Manifest> chain, repository->FindChain(context, {}));
    EXPECT_GT(chain.size(), 2u);
    RETURN_IF_ERROR(repository->Delete(context, chain.front().id));
    EXPECT_EQ(objects_.Names(), std::vector<std::string>());
    RETURN_IF_ERROR(CatchUp(context));
    EXPECT_EQ(ReadArchiveStatus(context, *database_)->gaps.size(), 1u);
    const Timestamp now = database_->Now();
    RETURN_IF_ERROR(CatchUp(context));
    EXPECT_TRUE(repository->FindChain(context, now).ok());
    RETURN_IF_ERROR(StopArchive(context, *database_).status());
    Sleep(context, 20s);
    const size_t objects = objects_.Names().size();
    Sleep(context, 20s);
    EXPECT_EQ(objects_.Names().size(), objects) << "it has ended";
    return OkStatus();
  });
}

}  // namespace
}  // namespace orrery::backup
