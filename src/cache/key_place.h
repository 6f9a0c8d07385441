// KeyPlace: where the name of a key leads, whoever asks. Functions of one request.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cache/server_state.h"
#include "cache/table_directory.h"
#include "orrery/cache/key_name.h"
#include "orrery/runtime/context.h"

namespace orrery::cache {

struct KeyPlace {
  std::string database;
  std::optional<RowKey> row;  // nothing: a string of the default namespace
  int number = 0;             // of that namespace's database, as in SELECT
};

StatusOr<KeyPlace> PlaceOf(const runtime::Context& context, const ServerState& state, TableDirectory& directory,
                           std::string_view key, int number = 0);

std::string NamespaceName(const ServerState& state, int number);
// The default namespace; an empty one stands for that which the first key will make.
StatusOr<TableShapePtr> FindNamespace(const runtime::Context& context, const ServerState& state,
                                      TableDirectory& directory, int number);

struct KeyInTable {
  TableShapePtr table;
  std::vector<std::string> parts;  // the values of table->key
};
// Refused: the table's key has other columns.
StatusOr<KeyInTable> FindInTable(const runtime::Context& context, const ServerState& state, TableDirectory& directory,
                                 KeyPlace place, std::string_view key);

}  // namespace orrery::cache
