// Changes a closed store in ways that no checksum notices.
//
//   edit_store ENGINE lose TEXT     deletes the versions whose value contains the text
//   edit_store ENGINE alter TEXT    changes a letter of that text in them
//   edit_store ENGINE divide BYTES  rewrites the versions into table files of about that size
#include <iostream>
#include <string>
#include <vector>

#include "orrery/storage/mvcc/keys.h"
#include "storage/engine/rocksdb_options.h"
#include "storage/engine/rocksdb_store.h"

namespace orrery::storage {
namespace {

Status EditVersions(Engine& engine, const std::string& action, std::string_view text) {
  WriteBatch edits;
  const auto versions = engine.NewIterator(ColumnFamily::kMvcc, {});
  for (versions->SeekToFirst(); versions->Valid(); versions->Next()) {
    VersionValue version;
    RETURN_IF_ERROR(DecodeVersionValue(versions->key(), versions->value(), version));
    std::string payload(version.payload);
    const size_t position = payload.find(text);
    if (position == std::string::npos) continue;
    payload[position] ^= 1;
    version.payload = payload;
    if (action == "lose") edits.Delete(ColumnFamily::kMvcc, versions->key());
    else edits.Put(ColumnFamily::kMvcc, versions->key(), EncodeVersionValue(versions->key(), version));
  }
  RETURN_IF_ERROR(versions->status());
  return edits.empty() ? NotFoundError("no value contains the text") : engine.Write(edits, SyncMode::kSync);
}

// Files that overlap nothing are ingested into the last level, where no compaction merges them.
Status Divide(Engine& engine, size_t file_bytes) {
  std::vector<WriteBatch> files(1);
  {
    const auto versions = engine.NewIterator(ColumnFamily::kMvcc, {});
    for (versions->SeekToFirst(); versions->Valid(); versions->Next()) {
      if (files.back().bytes().size() >= file_bytes) files.emplace_back();
      files.back().Put(ColumnFamily::kMvcc, versions->key(), versions->value());
    }
    RETURN_IF_ERROR(versions->status());
  }
  RETURN_IF_ERROR(engine.Flush());
  rocksdb::DB& db = dynamic_cast<RocksDbEngine&>(engine).db();
  if (!db.WaitForCompact({}).ok() || !db.PauseBackgroundWork().ok()) return InternalError("compactions do not stop");
  for (bool remains = true; std::exchange(remains, false);) {  // only the oldest files can be deleted
    std::vector<rocksdb::LiveFileMetaData> live;
    db.GetLiveFilesMetaData(&live);
    for (const rocksdb::LiveFileMetaData& file : live)
      remains |=
          file.column_family_name == kColumnFamilyNames[size_t(ColumnFamily::kMvcc)] && !db.DeleteFile(file.name).ok();
  }
  if (!db.ContinueBackgroundWork().ok()) return InternalError("compactions do not resume");
  for (const WriteBatch& file : files) {
    const auto staged = engine.Stage(1);
    RETURN_IF_ERROR(staged->Add(file));
    RETURN_IF_ERROR(staged->Finish());
    RETURN_IF_ERROR(engine.IngestStaged(1, {}));
    engine.DropStaged(1);
  }
  return OkStatus();
}

Status Edit(const std::vector<std::string>& words) {
  if (words.size() != 4) return InvalidArgumentError("usage: edit_store ENGINE lose|alter|divide ARGUMENT");
  ASSIGN_OR_RETURN(const auto engine, OpenStore(words[1], {.open_mode = StoreOptions::OpenMode::kMustExist}));
  RETURN_IF_ERROR(words[2] == "divide" ? Divide(*engine, std::stoull(words[3]))
                                       : EditVersions(*engine, words[2], words[3]));
  return engine->Close();
}

}  // namespace
}  // namespace orrery::storage

int main(int count, char** words) {
  const orrery::Status status = orrery::storage::Edit({words, words + count});
  if (!status.ok()) std::cerr << status.ToString() << "\n";
  return status.ok() ? 0 : 1;
}
