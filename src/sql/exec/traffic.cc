#include "sql/exec/traffic.h"

#include <variant>

namespace orrery::sql {

void CountWrites(const kv::Batch& batch, Traffic& traffic) {
  for (const kv::Request& request : batch.requests) {
    const kv::WriteSize size = kv::WriteSizeOf(request);
    traffic.writes += size.rows;
    traffic.bytes_written += size.bytes;
  }
}

void CountReads(const kv::Batch& batch, Traffic& traffic) {
  for (size_t i = 0; i < batch.responses.size(); ++i) {
    const kv::Response& response = batch.responses[i];
    if (const auto* const get = std::get_if<kv::GetResponse>(&response); get != nullptr && get->value) {
      const auto* const request = std::get_if<kv::GetRequest>(&batch.requests[i]);
      traffic.bytes_read += get->value->size() + (request == nullptr ? 0 : request->key.size());
      ++traffic.rows_read;
    }
    if (const auto* const scan = std::get_if<kv::ScanResponse>(&response)) {
      traffic.bytes_read += scan->rows.bytes();
      traffic.rows_read += scan->rows.count();
    }
  }
}

}  // namespace orrery::sql
