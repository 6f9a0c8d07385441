#include "sql/exec/dml/values_apart.h"

#include <algorithm>
#include <set>

#include "orrery/base/hash.h"
#include "orrery/base/wire.h"
#include "orrery/sql/catalog/table_family.h"
#include "orrery/sql/exec/kv_errors.h"

namespace orrery::sql {
namespace {

constexpr size_t kInRowBytesMax = size_t{32} << 10;
constexpr size_t kSmallInRowBytesMax = 2;
constexpr size_t kFetchedTogether = 4 * kValueChunkBytes;

ValuePointer PointerIn(const Datum& placeholder) {
  ValuePointer pointer;
  const Status decoded = wire::Decode(placeholder.as_bytes().substr(PlaceholderTag().size()), pointer);
  ORRERY_ASSERT(decoded.ok(), "a placeholder holds a pointer");
  return pointer;
}

std::string ChunkKey(const Table& table, std::string_view row_key, uint32_t column_id, uint64_t offset) {
  std::string key(kv::kTableDataStart);
  AppendIndexPrefix(key, table.descriptor.storage.value(), 0);
  key += row_key.substr(table.key_prefix().size());
  ordered::AppendUint(key, column_id);
  ordered::AppendUint(key, offset / kValueChunkBytes);
  return key;
}

bool IsMarked(const Table& table, std::string_view key, std::string_view value) {
  return value.starts_with(char(kValuesApartMark)) && key.starts_with(table.key_prefix());
}

bool HasMarkedRows(const Table& table, const kv::Batch& batch) {
  for (size_t i = 0; i < batch.responses.size(); ++i) {
    if (const auto* get = std::get_if<kv::GetResponse>(&batch.responses[i])) {
      if (get->value && IsMarked(table, std::get<kv::GetRequest>(batch.requests[i]).key, *get->value)) return true;
    } else if (const auto* scan = std::get_if<kv::ScanResponse>(&batch.responses[i])) {
      const std::string& start = std::get<kv::ScanRequest>(batch.requests[i]).span.start;
      if (start > table.key_prefix() && !start.starts_with(table.key_prefix())) continue;  // another index
      for (auto row = scan->rows.Begin(); row.Next();)
        if (IsMarked(table, row.key(), row.value())) return true;
    }
  }
  return false;
}

class ValueFetcher {
 public:
  ValueFetcher(const Table& table, const ValueSource& source, kv::Batch& batch)
      : table_(table), source_(source), batch_(batch), reader_(RowReader::Full(table)), writer_(table) {}

  Status Run() {
    for (size_t i = 0; i < batch_.responses.size(); ++i) {
      if (auto* scan = std::get_if<kv::ScanResponse>(&batch_.responses[i]))
        RETURN_IF_ERROR(CompletePage(std::get<kv::ScanRequest>(batch_.requests[i]), *scan));
      auto* const get = std::get_if<kv::GetResponse>(&batch_.responses[i]);
      if (get == nullptr || !get->value) continue;
      const auto& request = std::get<kv::GetRequest>(batch_.requests[i]);
      ASSIGN_OR_RETURN(get->value, Complete(request.key, *get->value, request.lock));
      if (batch_.max_bytes != 0 && batch_.requests.size() > 1 && fetched_ > batch_.max_bytes)
        return {Code::kResourceExhausted, "53200", "the rows are too large"};  // as in kv/api/get_limit.h
    }
    return OkStatus();
  }

 private:
  Status CompletePage(const kv::ScanRequest& request, kv::ScanResponse& page) {
    const auto is_full = [&] {
      return (batch_.max_keys != 0 || batch_.max_bytes != 0) && fetched_ >= kFetchedTogether;
    };
    KvBlock rows;
    if (is_cut_) page.resume = request.span;
    for (auto row = page.rows.Begin(); !is_cut_ && row.Next();) {
      is_cut_ = is_full();
      if (is_cut_) {
        const std::string key(row.key());
        page.resume = request.direction == kv::Direction::kForward ? kv::Span{key, request.span.end}
                                                                   : kv::Span{request.span.start, key + '\0'};
        break;
      }
      ASSIGN_OR_RETURN(const std::string value, Complete(row.key(), row.value(), request.lock));
      rows.Append(row.key(), value);
    }
    page.rows = std::move(rows);
    return OkStatus();
  }

  // A key-share lock admits updates, which can replace a value before it is fetched. Each round follows such a commit.
  StatusOr<std::string> Complete(std::string_view key, std::string_view stored, kv::LockStrength lock) {
    for (std::string later;; stored = later) {
      StatusOr<std::string> row = CompleteVersion(key, stored, lock);
      if (row.status().code() != Code::kDataLoss || lock != kv::LockStrength::kKeyShared) return row;
      kv::Batch read = NewRead();
      read.requests.emplace_back(
          kv::GetRequest{.key = std::string(key), .lock = lock, .mode = kv::GetMode::kMustExist});
      RETURN_IF_ERROR(source_.run(read));
      std::optional<std::string>& newest = std::get<kv::GetResponse>(read.responses[0]).value;
      if (!newest || *newest == stored) return row;
      later = *std::move(newest);
    }
  }

  kv::Batch NewRead() const {
    kv::Batch read;
    read.own_writes_up_to = batch_.own_writes_up_to;
    read.lock_timeout = batch_.lock_timeout;
    return read;
  }

  StatusOr<std::string> CompleteVersion(std::string_view key, std::string_view stored, kv::LockStrength lock) {
    if (!IsMarked(table_, key, stored)) return std::string(stored);
    MarkedRow marked;
    RETURN_IF_ERROR(wire::Decode(stored.substr(1), marked));
    std::vector<Datum> row(table_.columns().size());
    RETURN_IF_ERROR(reader_.Read(key, marked.tuple, row));
    for (const ValuePointer& pointer : marked.values) {
      const int ordinal = table_.OrdinalOfId(pointer.column_id);
      if (ordinal < 0) continue;  // dropped
      if (std::ranges::binary_search(source_.unread_columns, StoredColumn{table_.id(), pointer.column_id})) {
        row[ordinal] = Datum::Bytes(PlaceholderTag() + wire::Encode(pointer));
        continue;
      }
      fetched_ += pointer.bytes;
      if (fetched_ > source_.bytes_max) return Status(Code::kResourceExhausted, "53200", "out of memory");
      StatusOr<Datum> value = Fetch(key, pointer, kv::LockStrength::kNone);
      // A locking read may have found a row that is newer than the snapshot. A key-share lock would be taken for the
      // check of a foreign key, and miss the chunks that the snapshot lacks.
      if (value.status().code() == Code::kDataLoss && lock != kv::LockStrength::kNone)
        value = Fetch(key, pointer, kv::LockStrength::kShared);
      ASSIGN_OR_RETURN(row[ordinal], std::move(value));
    }
    std::string tuple;
    writer_.AppendValue(row, tuple);
    return tuple;
  }

  StatusOr<Datum> Fetch(std::string_view key, const ValuePointer& pointer, kv::LockStrength lock) const {
    const kv::GetMode mode = lock == kv::LockStrength::kNone ? kv::GetMode::kPlain : kv::GetMode::kNewest;
    std::string value;
    value.reserve(pointer.bytes);
    for (uint64_t offset = 0; offset < pointer.bytes;) {
      kv::Batch read = NewRead();
      for (const uint64_t end = std::min(pointer.bytes, offset + kFetchedTogether); offset < end;
           offset += kValueChunkBytes)
        read.requests.emplace_back(
            kv::GetRequest{.key = ChunkKey(table_, key, pointer.column_id, offset), .lock = lock, .mode = mode});
      RETURN_IF_ERROR(source_.run(read));
      for (const kv::Response& response : read.responses)
        if (const auto& chunk = std::get<kv::GetResponse>(response).value) value += *chunk;
    }
    if (value.size() == pointer.bytes && Hash64(value) == pointer.hash) return Datum::Bytes(value);
    return DataLossError("a large value of table \"" + table_.name() + "\" does not match its row");
  }

  const Table& table_;
  const ValueSource& source_;
  kv::Batch& batch_;
  const RowReader reader_;
  const RowWriter writer_;
  uint64_t fetched_ = 0;
  bool is_cut_ = false;
};

bool HasVariableLength(Oid type) {
  const TypeInfo* const info = type < kFirstUserOid ? FindType(type) : nullptr;
  return info == nullptr || info->length < 0;
}

}  // namespace

bool IsPlaceholder(const Datum& value) {
  return value.kind() == Datum::Kind::kBytes && value.as_bytes().starts_with(PlaceholderTag());
}

StatusOr<std::string> TupleOfMarkedRow(const Table& table, std::string_view stored,
                                       std::span<const uint32_t> ordinals) {
  MarkedRow marked;
  RETURN_IF_ERROR(wire::Decode(stored.substr(1), marked));
  for (const ValuePointer& pointer : marked.values) {
    if (std::ranges::count(ordinals, uint32_t(table.OrdinalOfId(pointer.column_id))) > 0)
      return UnsupportedError("a value stored apart");
  }
  return std::move(marked.tuple);
}

ApartWriter::ApartWriter(const Table& table) : table_(table) {
  if (table.descriptor.values_apart) ordinals_ = table.value_ordinals;
}

uint64_t ApartWriter::BytesApart(std::span<const Datum> row, uint32_t ordinal) const {
  if (row.empty() || row[ordinal].kind() != Datum::Kind::kBytes) return 0;
  if (IsPlaceholder(row[ordinal])) return PointerIn(row[ordinal]).bytes;
  const size_t bytes = row[ordinal].as_bytes().size();
  const bool is_forced = table_.descriptor.small_values_apart && table_.KeyPosition(ordinal) < 0 &&
                         HasVariableLength(table_.columns()[ordinal].type);
  return bytes > (is_forced ? kSmallInRowBytesMax : kInRowBytesMax) ? bytes : 0;
}

bool ApartWriter::Applies(std::span<const Datum> row) const {
  return std::ranges::any_of(ordinals_, [&](uint32_t ordinal) { return BytesApart(row, ordinal) > 0; });
}

void ApartWriter::AppendValue(const RowWriter& rows, std::span<const Datum> row, std::string& value,
                              uint32_t version) const {
  MarkedRow marked;
  std::vector<Datum> rest(row.begin(), row.end());
  for (const uint32_t ordinal : ordinals_) {
    const uint64_t bytes = BytesApart(row, ordinal);
    if (bytes == 0) continue;
    const Datum large = std::exchange(rest[ordinal], Datum());
    const uint64_t hash = IsPlaceholder(large) ? PointerIn(large).hash : Hash64(large.as_bytes());
    marked.values.push_back({table_.columns()[ordinal].id, bytes, hash});
  }
  rows.AppendValue(rest, marked.tuple, version);
  value.append(1, char(kValuesApartMark)).append(wire::Encode(marked));
}

void ApartWriter::WriteChunks(std::string_view key, std::span<const Datum> before, std::span<const Datum> after,
                              WriteChunk write) const {
  for (const uint32_t ordinal : ordinals_) {
    const uint64_t old_bytes = BytesApart(before, ordinal);
    const uint64_t new_bytes = BytesApart(after, ordinal);
    if (old_bytes + new_bytes == 0) continue;
    if (new_bytes > 0 && IsPlaceholder(after[ordinal])) {
      ORRERY_ASSERT(old_bytes > 0 && before[ordinal].as_bytes() == after[ordinal].as_bytes(),
                    "a value that was not fetched stays in its row and column");
      continue;
    }
    const ColumnDescriptor& column = table_.columns()[ordinal];
    // A row that predates its column has the default without any chunks.
    const bool is_stored = !column.missing || column.missing->size() < old_bytes;
    if (is_stored && old_bytes == new_bytes && before[ordinal].as_bytes() == after[ordinal].as_bytes()) continue;
    for (uint64_t offset = 0; offset < std::max(old_bytes, new_bytes); offset += kValueChunkBytes) {
      write(ChunkKey(table_, key, column.id, offset),
            offset < new_bytes ? std::optional(after[ordinal].as_bytes().substr(offset, kValueChunkBytes))
                               : std::nullopt);
    }
  }
}

Status FetchValuesApart(const Table& table, const ValueSource& source, kv::Batch& batch) {
  return HasMarkedRows(table, batch) ? ValueFetcher(table, source, batch).Run() : OkStatus();
}

Status FetchValuesApart(const runtime::Context& context, ExecEnv& env, const Table& table, kv::Batch& batch) {
  if (table.family) {  // its scans are those of its members, but rows of several are locked together
    std::set<ptrdiff_t> members;
    for (const kv::Request& request : batch.requests) {
      const auto* const get = std::get_if<kv::GetRequest>(&request);
      const auto* const member = get != nullptr ? table.family->MemberOfKey(get->key) : nullptr;
      if (member != nullptr && members.insert(member - table.family->members.data()).second)
        RETURN_IF_ERROR(FetchValuesApart(context, env, *member->table, batch));
    }
    return OkStatus();
  }
  if (!table.descriptor.values_apart || !HasMarkedRows(table, batch)) return OkStatus();
  const auto fetch = [&](kv::Txn& txn) {
    // Without a transaction the rows are read again, in one snapshot with their values.
    if (env.txn == nullptr) RETURN_IF_ERROR(txn.Run(context, batch));
    const auto run = [&](kv::Batch& read) { return txn.Run(context, read); };
    // A scan that reads ahead must not touch the account, and has a limit.
    const uint64_t bytes_max = batch.max_bytes != 0 ? UINT64_MAX : env.memory.free_bytes();
    return FetchValuesApart(table, {run, env.unread_columns, bytes_max}, batch);
  };
  return ToSqlError(env.txn != nullptr ? fetch(*env.txn) : env.database.RunTxn(context, "large values", fetch), &table);
}

}  // namespace orrery::sql
