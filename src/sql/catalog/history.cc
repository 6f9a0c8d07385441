#include "orrery/sql/catalog/history.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <string_view>

#include "orrery/base/wire.h"
#include "orrery/sql/catalog/kept_storage.h"
#include "sql/catalog/records.h"

namespace orrery::sql {

using runtime::Context;

Duration HistoryOf(const TableDescriptor& table) {
  constexpr std::string_view kName = "history_seconds=";
  for (const std::string& option : table.options) {
    if (!option.starts_with(kName)) continue;
    int64_t seconds = 0;  // the binder has seen that it is a number
    std::from_chars(option.data() + kName.size(), option.data() + option.size(), seconds);
    return std::chrono::seconds(std::max<int64_t>(seconds, 0));
  }
  return kUsualHistory;
}

StatusOr<std::vector<TableHistory>> ListHistories(const Context& context, kv::Database& database) {
  std::vector<TableHistory> out;
  std::optional<kv::Span> rest = AllDescriptors();
  while (rest) {
    kv::Batch read;
    read.Scan(*rest);
    read.max_bytes = 4 << 20;
    RETURN_IF_ERROR(database.Read(context, read));
    const auto& page = std::get<kv::ScanResponse>(read.responses[0]);
    for (auto row = page.rows.Begin(); row.Next();) {
      ASSIGN_OR_RETURN(const TableDescriptor table, DecodeDescriptor(row.value()));
      const Duration length = HistoryOf(table);
      if (table.state == DescriptorState::kDropped) continue;
      out.push_back({{kv::TablePrefix(table.storage), kv::TablePrefix(table.storage.Next())}, length, table.id});
      for (const ChildTable& child : table.children) out.back().children.push_back(child.id);
    }
    rest = page.resume;
  }
  ASSIGN_OR_RETURN(const std::vector<KeptStorage> kept, ListKeptStorages(context, database));
  for (const KeptStorage& storage : kept)
    out.push_back({storage.span, Duration(storage.until_wall_ns - storage.since.wall_ns)});
  std::ranges::sort(out, {}, [](const TableHistory& history) { return history.storage.start; });
  return out;
}

}  // namespace orrery::sql
