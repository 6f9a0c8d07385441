#include "orrery/kv/api/index_of_key.h"
#include "orrery/kv/api/residence.h"
#include "orrery/kv/client/database.h"

namespace orrery::kv {
void Batch::Get(std::string_view key, LockStrength lock, LockDurability durability) {
  requests.emplace_back(GetRequest{.key = std::string(key), .lock = lock, .durability = durability});
}

void Batch::Scan(Span span, Direction direction, LockStrength lock, LockDurability durability) {
  requests.emplace_back(
      ScanRequest{.span = std::move(span), .direction = direction, .lock = lock, .durability = durability});
}

void Batch::Put(std::string_view key, std::string_view value, KeyColumns key_columns) {
  requests.emplace_back(PutRequest{.key = std::string(key), .value = std::string(value), .key_columns = key_columns});
}

void Batch::Insert(std::string_view key, std::string_view value, InsertedKey whose) {
  requests.emplace_back(ConditionalPutRequest{.key = std::string(key),
                                              .value = std::string(value),
                                              .expected = std::nullopt,
                                              .is_fresh = whose == InsertedKey::kFresh});
}

void Batch::InsertMany(KvBlock rows) {
  if (!rows.empty()) requests.emplace_back(InsertManyRequest{SpanOfBlock(rows), std::move(rows)});
}

void Batch::ConditionalPut(std::string_view key, std::string_view value, std::optional<std::string> expected,
                           KeyColumns key_columns) {
  requests.emplace_back(ConditionalPutRequest{.key = std::string(key), .value = std::string(value),
                                              .expected = std::move(expected), .key_columns = key_columns});
}

void Batch::Delete(std::string_view key) { requests.emplace_back(DeleteRequest{.key = std::string(key)}); }

void Batch::DeleteMoved(std::string_view key, std::string_view new_key) {
  DeleteRequest request{.key = std::string(key), .is_move = true};
  // R17: the departure is stored with the former key, so it names only the index of a row that enters a residence.
  const bool enters = ResidenceOfData(new_key) && ResidenceOfData(new_key) != ResidenceOfData(key);
  request.departures.push_back({.to = std::string(enters ? IndexOfKey(new_key) : new_key)});
  requests.emplace_back(std::move(request));
}

void Batch::PutEntry(std::string_view key, std::string_view value) {
  requests.emplace_back(PutRequest{.key = std::string(key), .value = std::string(value), .is_entry = true});
}

void Batch::DeleteEntry(std::string_view key) {
  requests.emplace_back(DeleteRequest{.key = std::string(key), .is_entry = true});
}

void Batch::Clear() {
  wait = WaitPolicy::kBlock;
  max_keys = 0;
  max_bytes = 0;
  own_writes_up_to = 0;
  requests.clear();
  responses.clear();
}

}  // namespace orrery::kv
