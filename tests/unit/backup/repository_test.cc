#include "orrery/backup/repository.h"

#include "backup_fixture.h"
#include "orrery/backup/objects.h"
#include "orrery/kv/api/export.h"

namespace orrery::backup {
namespace {

Timestamp At(int64_t second) { return {1'767'225'600'000'000'000 + second * 1'000'000'000, 0}; }

struct TestVersion {
  std::string key;
  int64_t second = 0;
  std::optional<std::string> value;
};

KvBlock BlockOf(const std::vector<TestVersion>& versions) {
  KvBlock out;
  for (const TestVersion& version : versions) {
    std::string bytes;
    kv::AppendExportedVersion(bytes, {At(version.second), version.value});
    out.Append(version.key, bytes);
  }
  return out;
}

class RepositoryTest : public BackupFixture {
 protected:
  static std::unique_ptr<Repository> Open(const Context& context, const std::string& passphrase = "") {
    auto opened = Repository::Open(context, {.passphrase = passphrase});
    EXPECT_TRUE(opened.ok()) << opened.status().ToString();
    return *std::move(opened);
  }
  // A manifest with an object for each block.
  static StatusOr<Manifest> Store(const Context& context, Repository& repository, Manifest manifest,
                                  const std::vector<std::vector<TestVersion>>& blocks) {
    manifest.id = ManifestId(manifest.to, context.runtime().random().Next());
    for (const auto& versions : blocks) {
      const kv::Span span = {versions.front().key, versions.back().key + '\0'};
      ASSIGN_OR_RETURN(DataObject object, repository.Write(context, manifest.id, span, BlockOf(versions)));
      manifest.objects.push_back(std::move(object));
    }
    RETURN_IF_ERROR(repository.Publish(context, manifest));
    return manifest;
  }
  static Manifest Full(int64_t to) { return {.kind = Kind::kFull, .to = At(to)}; }
  static Manifest Incremental(const Manifest& parent, int64_t to) {
    return {.kind = Kind::kIncremental, .parent = parent.id, .from = parent.to, .to = At(to)};
  }
  static Manifest Segment(const Manifest& parent, int64_t to) {
    return {.kind = Kind::kSegment, .parent = parent.id, .from = parent.to, .to = At(to)};
  }
};

TEST_F(RepositoryTest, ReadsWhatWasWrittenAndNamesWhatIsDamaged) {
  Run([&](const Context& context) -> Status {
    for (const std::string passphrase : {"", "secret"}) {
      for (const std::string& name : objects_.Names()) objects_.Remove(name);  // a place has one passphrase
      const auto repository = Open(context, passphrase);
      const std::vector<TestVersion> versions = {{"a", 1, "1"}, {"b", 2, std::nullopt}};
      ASSIGN_OR_RETURN(const Manifest manifest, Store(context, *repository, Full(10), {versions}));
      const DataObject& object = manifest.objects[0];
      ASSIGN_OR_RETURN(const KvBlock read, Open(context, passphrase)->Read(context, object));
      EXPECT_EQ(RowsOf(read), RowsOf(BlockOf(versions)));
      ASSIGN_OR_RETURN(const Manifest found, Open(context, passphrase)->FindBackup(context, manifest.id));
      EXPECT_EQ(found.objects.size(), 1u);
      EXPECT_EQ(found.key_check.empty(), passphrase.empty());

      for (const std::string& name : {object.name, ManifestName(Kind::kFull, manifest.id)}) {
        const std::string good = objects_.Read(name);
        for (const size_t at : {size_t(0), good.size() / 2, good.size() - 1}) {
          std::string bad = good;
          bad[at] = char(bad[at] ^ 1);
          objects_.Write(name, bad);
          const Status status = VerifyBackup(context, *repository, manifest.id, nullptr);
          EXPECT_EQ(status.code(), Code::kDataLoss) << at << " " << status.ToString();
          EXPECT_NE(status.message().find(name), std::string::npos) << status.ToString();
        }
        objects_.Write(name, good);
      }
      EXPECT_TRUE(VerifyBackup(context, *repository, manifest.id, nullptr).ok());
      objects_.Remove(object.name);
      const Status missing = VerifyBackup(context, *repository, manifest.id, nullptr);
      EXPECT_EQ(missing.code(), Code::kDataLoss);
      EXPECT_NE(missing.message().find(object.name), std::string::npos) << missing.ToString();
    }
    return OkStatus();
  });
}

// Whatever kind of object it is: each has one bit changed.
TEST_F(RepositoryTest, NamesWhateverIsDamaged) {
  Run([&](const Context& context) -> Status {
    const auto repository = Open(context);
    EXPECT_EQ(VerifyBackup(context, *repository, "", nullptr).code(), Code::kNotFound);
    ASSIGN_OR_RETURN(const Manifest full, Store(context, *repository, Full(10), {{{"a", 1, "1"}}}));
    ASSIGN_OR_RETURN(const Manifest next, Store(context, *repository, Incremental(full, 20), {{{"a", 12, "2"}}}));
    ASSIGN_OR_RETURN(const Manifest segment, Store(context, *repository, Segment(next, 30), {{{"a", 25, "3"}}}));
    RETURN_IF_ERROR(Store(context, *repository, Segment(segment, 40), {{{"a", 35, "4"}}}).status());
    RETURN_IF_ERROR(VerifyBackup(context, *repository, "", nullptr));
    const std::vector<std::string> names = objects_.Names();
    EXPECT_EQ(names.size(), 8u);
    for (const std::string& name : names) {
      const std::string good = objects_.Read(name);
      std::string bad = good;
      const size_t bit = context.runtime().random().Below(8 * good.size());
      bad[bit / 8] = char(bad[bit / 8] ^ (1 << bit % 8));
      objects_.Write(name, bad);
      const Status status = VerifyBackup(context, *repository, "", nullptr);
      EXPECT_EQ(status.code(), Code::kDataLoss) << name << ", bit " << bit;
      EXPECT_NE(status.message().find(name), std::string::npos) << status.ToString();
      objects_.Write(name, good);
    }
    return OkStatus();
  });
}

TEST_F(RepositoryTest, AWrongPassphraseIsNotDamage) {
  Run([&](const Context& context) -> Status {
    ASSIGN_OR_RETURN(const Manifest manifest,
                     Store(context, *Open(context, "secret"), Full(10), {{{"a", 1, "visible"}}}));
    for (const std::string& name : objects_.Names()) EXPECT_EQ(objects_.Read(name).find("visible"), std::string::npos);
    for (const std::string passphrase : {"", "another"}) {
      const Status status = Open(context, passphrase)->FindBackup(context, manifest.id).status();
      EXPECT_EQ(status.code(), Code::kPermissionDenied) << status.ToString();
      EXPECT_EQ(Open(context, passphrase)->ListBackups(context).status().code(), Code::kPermissionDenied);
    }
    return OkStatus();
  });
}

TEST_F(RepositoryTest, WhoHasReadGoesOnWithTheSameKey) {
  Run([&](const Context& context) -> Status {
    ASSIGN_OR_RETURN(const Manifest first, Store(context, *Open(context, "secret"), Full(10), {}));
    const auto repository = Open(context, "secret");
    RETURN_IF_ERROR(repository->FindBackup(context, first.id).status());
    ASSIGN_OR_RETURN(const Manifest second, Store(context, *repository, Full(20), {}));
    EXPECT_EQ(second.key_check, first.key_check);
    return OkStatus();
  });
}

TEST_F(RepositoryTest, AMomentNeedsItsBackupAndWhatFollowsWithoutAGap) {
  Run([&](const Context& context) -> Status {
    const auto repository = Open(context);
    EXPECT_EQ(repository->FindChain(context, {}).status().code(), Code::kNotFound);
    ASSIGN_OR_RETURN(const Manifest full, Store(context, *repository, Full(10), {}));
    ASSIGN_OR_RETURN(const Manifest incremental, Store(context, *repository, Incremental(full, 20), {}));
    ASSIGN_OR_RETURN(const Manifest first, Store(context, *repository, Segment(full, 15), {}));
    ASSIGN_OR_RETURN(const Manifest second, Store(context, *repository, Segment(first, 25), {}));
    Manifest later = Segment(second, 40);
    later.from = At(30);  // the archive was broken for a while
    ASSIGN_OR_RETURN(later, Store(context, *repository, later, {}));
    ASSIGN_OR_RETURN(const Manifest newest, Store(context, *repository, Full(35), {}));

    const auto chain_to = [&](int64_t second) {
      std::vector<std::string> ids;
      const auto chain = Open(context)->FindChain(context, second == 0 ? Timestamp() : At(second));
      if (!chain.ok()) return std::vector{std::string(CodeName(chain.status().code()))};
      for (const Manifest& manifest : *chain) ids.push_back(manifest.id);
      return ids;
    };
    using Ids = std::vector<std::string>;
    const Ids nothing = {std::string(CodeName(Code::kOutOfRange))};
    EXPECT_EQ(chain_to(9), nothing);
    EXPECT_EQ(chain_to(10), Ids{full.id});
    EXPECT_EQ(chain_to(12), (Ids{full.id, first.id}));
    EXPECT_EQ(chain_to(18), (Ids{full.id, first.id, second.id}));
    EXPECT_EQ(chain_to(20), (Ids{full.id, incremental.id}));
    EXPECT_EQ(chain_to(25), (Ids{full.id, incremental.id, second.id}));
    EXPECT_EQ(chain_to(26), nothing);
    EXPECT_EQ(chain_to(35), Ids{newest.id});
    EXPECT_EQ(chain_to(0), (Ids{newest.id, later.id}));
    EXPECT_EQ(chain_to(41), nothing);
    const Status status = repository->FindChain(context, At(26)).status();
    EXPECT_EQ(status.message(),
              "nothing in memory covers the time 2026-01-01 00:00:26 UTC: the last backup before is as of "
              "2026-01-01 00:00:20 UTC, and the archive continues from there to 2026-01-01 00:00:25 UTC");
    return OkStatus();
  });
}

TEST_F(RepositoryTest, AGapInTheArchiveIsReported) {
  Run([&](const Context& context) -> Status {
    const auto repository = Open(context);
    ASSIGN_OR_RETURN(const Manifest full, Store(context, *repository, Full(10), {}));
    ASSIGN_OR_RETURN(const Manifest first, Store(context, *repository, Segment(full, 20), {}));
    ASSIGN_OR_RETURN(const Manifest second, Store(context, *repository, Segment(first, 30), {}));
    RETURN_IF_ERROR(Store(context, *repository, Segment(second, 40), {}).status());
    for (const Manifest& lost : {first, second}) {
      const std::string name = ManifestName(Kind::kSegment, lost.id);
      const std::string bytes = objects_.Read(name);
      objects_.Remove(name);
      EXPECT_EQ(VerifyBackup(context, *repository, "", nullptr).code(), Code::kDataLoss);
      EXPECT_EQ(repository->FindChain(context, {}).status().fields().hint,
                "To restore the older state, add --to '" + ShownTime(lost.from) + "'.");
      EXPECT_TRUE(repository->FindChain(context, lost.from).ok());
      objects_.Write(name, bytes);
    }
    ASSIGN_OR_RETURN(const Manifest restart, Store(context, *repository, Full(50), {}));
    RETURN_IF_ERROR(Store(context, *repository, Segment(restart, 60), {}).status());
    RETURN_IF_ERROR(VerifyBackup(context, *repository, "", nullptr));
    objects_.Remove(ManifestName(Kind::kSegment, second.id));
    EXPECT_EQ(VerifyBackup(context, *repository, "", nullptr).code(), Code::kDataLoss);
    EXPECT_EQ(repository->FindChain(context, {})->back().to, At(60)) << "the gap precedes the newest backup";
    return OkStatus();
  });
}

TEST_F(RepositoryTest, AnOlderChainDoesNotReplaceABrokenOne) {
  Run([&](const Context& context) -> Status {
    const auto repository = Open(context);
    RETURN_IF_ERROR(Store(context, *repository, Full(10), {}).status());
    ASSIGN_OR_RETURN(const Manifest lost, Store(context, *repository, Full(20), {}));
    RETURN_IF_ERROR(Store(context, *repository, Incremental(lost, 30), {}).status());
    objects_.Remove(ManifestName(Kind::kFull, lost.id));
    EXPECT_EQ(repository->FindChain(context, {}).status().code(), Code::kFailedPrecondition);
    return repository->FindChain(context, At(10)).status();
  });
}

TEST_F(RepositoryTest, TheNewestBackupThatContainsTheWantedPartIsChosen) {
  Run([&](const Context& context) -> Status {
    const auto repository = Open(context);
    const auto newest = [&](const BackupPart& wanted, Timestamp to = {}) -> StatusOr<Timestamp> {
      ASSIGN_OR_RETURN(const auto chain, Repository::Open(context, {.wanted = wanted}).value()->FindChain(context, to));
      return chain.back().to;
    };
    ASSIGN_OR_RETURN(const Manifest full, Store(context, *repository, Full(10), {}));
    RETURN_IF_ERROR(Store(context, *repository, {.database = "shop", .to = At(20)}, {}).status());
    EXPECT_EQ(newest({"shop", "", ""}).value(), At(20));
    EXPECT_EQ(newest({"shop", "public", "t"}).value(), At(20));
    EXPECT_EQ(newest({"other", "", ""}).value(), At(10));
    EXPECT_EQ(newest({}).status().code(), Code::kFailedPrecondition);
    EXPECT_EQ(newest({"shop", "", ""}, At(20)).value(), At(20));
    RETURN_IF_ERROR(Store(context, *repository, Segment(full, 30), {}).status());
    EXPECT_EQ(newest({"shop", "", ""}).value(), At(30));
    EXPECT_EQ(newest({}).value(), At(30));
    return OkStatus();
  });
}

TEST_F(RepositoryTest, ATrimmedArchiveHasNoGap) {
  Run([&](const Context& context) -> Status {
    const auto repository = Open(context);
    ASSIGN_OR_RETURN(const Manifest full, Store(context, *repository, Full(10), {}));
    ASSIGN_OR_RETURN(const Manifest first, Store(context, *repository, Segment(full, 20), {{{"a", 12, "1"}}}));
    RETURN_IF_ERROR(Store(context, *repository, Segment(first, 30), {}).status());
    RETURN_IF_ERROR(Store(context, *repository, Full(25), {}).status());
    RETURN_IF_ERROR(repository->TrimArchive(context, "another", At(25)));
    EXPECT_EQ(objects_.Names().size(), 5U);
    RETURN_IF_ERROR(repository->TrimArchive(context, full.cluster_id, At(25)));
    EXPECT_EQ(objects_.Names().size(), 3U);
    EXPECT_TRUE(repository->FindChain(context, At(10)).ok());
    EXPECT_TRUE(repository->FindChain(context, At(28)).ok());
    return VerifyBackup(context, *repository, "", nullptr);
  });
}

TEST_F(RepositoryTest, AListingMayLagBehind) {
  Run([&](const Context& context) -> Status {
    const auto repository = Open(context);
    ASSIGN_OR_RETURN(const Manifest full, Store(context, *repository, Full(10), {}));
    ASSIGN_OR_RETURN(const Manifest first, Store(context, *repository, Incremental(full, 20), {}));
    ASSIGN_OR_RETURN(const Manifest second, Store(context, *repository, Incremental(first, 30), {}));
    ASSIGN_OR_RETURN(const Manifest segment, Store(context, *repository, Segment(second, 35), {}));
    ASSIGN_OR_RETURN(const Manifest next, Store(context, *repository, Segment(segment, 40), {}));
    for (const std::string& id : {full.id, first.id}) objects_.Unlist(ManifestName(Kind::kFull, id));
    objects_.Unlist(ManifestName(Kind::kSegment, segment.id));
    ASSIGN_OR_RETURN(const std::vector<Manifest> chain, repository->FindChain(context, {}));
    EXPECT_EQ(chain.size(), 5u) << "each names the one before";
    EXPECT_EQ(chain.back().id, next.id);
    return OkStatus();
  });
}

TEST_F(RepositoryTest, AStoreThatIsAwayForAMomentIsAskedAgain) {
  Run([&](const Context& context) -> Status {
    const auto repository = Open(context);
    int calls = 0;
    objects_.SetFault([&](auto, auto) { return ++calls % 3 != 0 ? UnavailableError("try later") : OkStatus(); });
    ASSIGN_OR_RETURN(const Manifest full, Store(context, *repository, Full(10), {{{"a", 1, "1"}}}));
    EXPECT_TRUE(VerifyBackup(context, *repository, full.id, nullptr).ok());
    objects_.SetFault([&](auto, auto) { return UnavailableError("try later"); });
    EXPECT_EQ(repository->ListBackups(context).status().code(), Code::kUnavailable);
    return OkStatus();
  });
}

TEST_F(RepositoryTest, WhatRestsOnABackupGoesWithIt) {
  Run([&](const Context& context) -> Status {
    const auto repository = Open(context);
    ASSIGN_OR_RETURN(const Manifest full, Store(context, *repository, Full(10), {{{"a", 1, "1"}}}));
    ASSIGN_OR_RETURN(const Manifest first, Store(context, *repository, Incremental(full, 20), {{{"a", 12, "2"}}}));
    ASSIGN_OR_RETURN(const Manifest second, Store(context, *repository, Incremental(first, 30), {{{"a", 22, "3"}}}));
    ASSIGN_OR_RETURN(const Manifest segment, Store(context, *repository, Segment(full, 15), {{{"a", 12, "2"}}}));
    ASSIGN_OR_RETURN(const Manifest other, Store(context, *repository, Full(40), {{{"a", 22, "3"}}}));
    ASSIGN_OR_RETURN(const Manifest goes_on, Store(context, *repository, Segment(other, 50), {{{"a", 45, "4"}}}));
    RETURN_IF_ERROR(repository->Delete(context, second.id));
    ASSIGN_OR_RETURN(std::vector<Manifest> left, repository->ListBackups(context));
    EXPECT_EQ(left.size(), 3u);
    RETURN_IF_ERROR(repository->Delete(context, full.id));
    ASSIGN_OR_RETURN(left, repository->ListBackups(context));
    EXPECT_EQ(left.size(), 1u);
    EXPECT_EQ(objects_.Names().size(), 4u) << "the other backup and its segment, an object each";
    EXPECT_EQ(repository->FindChain(context, {})->size(), 2u);
    EXPECT_EQ(repository->Delete(context, full.id).code(), Code::kNotFound);
    EXPECT_EQ(repository->Delete(context, "../" + other.id).code(), Code::kNotFound);
    // What a failed one has left, though no listing shows it yet.
    objects_.LagFromNowOn();
    const auto object = repository->Write(context, "failed", {"a", "b"}, BlockOf({{"a", 1, "1"}}));
    EXPECT_EQ(objects_.Names().size(), 5u);
    RETURN_IF_ERROR(repository->Delete(context, "failed"));
    EXPECT_EQ(objects_.Names().size(), 4u);
    return object.ok() ? OkStatus() : object.status();
  });
}

// By a lock, or as the key may not delete: it is said what stays, and once the store lets it go, so does the same call.
TEST_F(RepositoryTest, WhatTheStoreKeepsStaysWholeAndGoesLater) {
  Run([&](const Context& context) -> Status {
    const auto repository = Open(context);
    ASSIGN_OR_RETURN(const Manifest full, Store(context, *repository, Full(10), {{{"a", 1, "1"}}, {{"b", 1, "1"}}}));
    ASSIGN_OR_RETURN(const Manifest next, Store(context, *repository, Incremental(full, 20), {{{"a", 12, "2"}}}));
    RETURN_IF_ERROR(Store(context, *repository, Segment(full, 15), {{{"a", 12, "2"}}}).status());
    using Call = runtime::MemoryObjects::Call;
    objects_.SetFault([&](Call call, std::string_view name) {
      const bool is_kept = call == Call::kDelete || (call == Call::kPut && !objects_.Read(name).empty());
      return is_kept ? Status(Code::kPermissionDenied, "it is locked") : OkStatus();
    });
    const Status kept = repository->Delete(context, full.id);
    EXPECT_EQ(kept.code(), Code::kPermissionDenied);
    EXPECT_TRUE(kept.message().starts_with("backup " + next.id + " stays: ")) << kept.ToString();
    EXPECT_TRUE(VerifyBackup(context, *repository, "", nullptr).ok()) << "nothing of it has gone";
    // The same once more, as after a lost answer; nothing else may take its place.
    Manifest again = full;
    EXPECT_TRUE(repository->Publish(context, again).ok());
    EXPECT_TRUE(repository->Write(context, full.id, full.objects[0].span, BlockOf({{"a", 1, "1"}})).ok());
    again.finished_wall_ns = 5;
    EXPECT_EQ(repository->Publish(context, again).code(), Code::kPermissionDenied);

    // The manifest may go, and an object not yet: the others go.
    objects_.SetFault([&](Call call, std::string_view name) {
      const bool is_kept = call == Call::kDelete && name == full.objects[0].name;
      return is_kept ? Status(Code::kPermissionDenied, "it is locked") : OkStatus();
    });
    const Status some = repository->Delete(context, full.id);
    EXPECT_TRUE(some.message().starts_with("1 objects of " + full.id + " stay: ")) << some.ToString();
    objects_.SetFault(nullptr);
    RETURN_IF_ERROR(repository->Delete(context, full.id));
    ASSIGN_OR_RETURN(const std::vector<Manifest> left, repository->ListBackups(context));
    EXPECT_TRUE(left.empty());
    return OkStatus();
  });
}

TEST_F(RepositoryTest, OverlappingObjectsOfAResumedBackupBringNoDeletedRowBack) {
  Run([&](const Context& context) -> Status {
    const auto repository = Open(context);
    ASSIGN_OR_RETURN(const Manifest full,
                     Store(context, *repository, Full(10), {{{"a", 1, "1"}, {"c", 1, "3"}}, {{"b", 1, "2"}}}));
    ASSIGN_OR_RETURN(const Manifest later,
                     Store(context, *repository, Incremental(full, 20), {{{"b", 15, std::nullopt}}}));
    const auto reader = ChainReader::Create(*repository, {full, later}, {"a", "z"}, At(20));
    ASSIGN_OR_RETURN(const KvBlock rows, reader->Next(context));
    EXPECT_EQ(rows.count(), 2U);
    return OkStatus();
  });
}

// Random histories, cut into a backup, incremental ones and segments, against a map; some of them with objects so
// large that the reader has to go in rounds.
TEST_F(RepositoryTest, AChainGivesTheNewestVersionOfEachKey) {
  Run([&](const Context& context) -> Status {
    runtime::Random& random = context.runtime().random();
    for (int round = 0; round < 60; ++round) {
      const auto repository = Open(context);
      std::map<std::string, std::map<int64_t, std::optional<std::string>, std::greater<>>> history;
      for (int i = 0; i < 300; ++i) {
        std::optional<std::string> value;
        if (random.Below(4) != 0) value = std::to_string(i);
        history["k" + std::to_string(100 + random.Below(80))][int64_t(random.Below(100))] = value;
      }
      const bool is_large = round % 2 == 1;
      const auto store = [&](Manifest manifest, int64_t from, int64_t to) -> StatusOr<Manifest> {
        std::vector<std::vector<TestVersion>> blocks;
        for (const auto& [key, versions] : history) {
          if (blocks.empty() || random.Below(10) == 0) blocks.emplace_back();
          for (const auto& [second, value] : versions) {
            if (second > to || second <= from) continue;
            if (value || manifest.kind != Kind::kFull) blocks.back().push_back({key, second, value});
            if (manifest.kind != Kind::kSegment) break;
          }
        }
        std::erase_if(blocks, [](const auto& block) { return block.empty(); });
        ASSIGN_OR_RETURN(manifest, Store(context, *repository, manifest, blocks));
        for (DataObject& object : manifest.objects) object.read_bytes = is_large ? 100 << 20 : object.read_bytes;
        return manifest;
      };
      ASSIGN_OR_RETURN(Manifest last, store(Full(20), -1, 20));
      std::vector<Manifest> chain = {last};
      for (int64_t to = 30; to <= 100; to += 10) {
        ASSIGN_OR_RETURN(last, store(to <= 50 ? Incremental(last, to) : Segment(last, to), to - 10, to));
        chain.push_back(last);
      }
      const auto wanted = int64_t(50 + random.Below(50));
      const kv::Span span = {"k" + std::to_string(100 + random.Below(20)),
                             "k" + std::to_string(150 + random.Below(40))};
      Rows expected;
      for (const auto& [key, versions] : history) {
        const auto newest = versions.lower_bound(wanted);
        if (span.Contains(key) && newest != versions.end() && newest->second) expected.emplace(key, *newest->second);
      }
      const size_t objects = objects_.Names().size();
      ASSIGN_OR_RETURN(const Rows rows, ReadAll(context, *repository, chain, At(wanted), span));
      EXPECT_EQ(rows, expected) << "round " << round;
      EXPECT_EQ(objects_.Names().size(), objects) << "nothing stays of what was written between rounds";
    }
    return OkStatus();
  });
}

}  // namespace
}  // namespace orrery::backup
