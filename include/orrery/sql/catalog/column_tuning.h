// What ALTER COLUMN sets beside a column's definition, in PostgreSQL's words: storage and compression are checked and
// shown, and change nothing here. Pure functions.
#pragma once

#include <string_view>

#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/descriptor.h"

namespace orrery::sql {

// pg_type.typstorage of the types columns can have.
char StorageOfType(const TypeInfo& type);
// PLAIN, EXTERNAL, EXTENDED and MAIN as in pg_attribute.attstorage. 22023 for other words.
StatusOr<char> StorageNamed(std::string_view word);
// The same or DEFAULT, for a column of that type: 0 if it is the type's own. 0A000 if the type does not allow it.
StatusOr<char> TunedStorage(std::string_view word, Oid type);
// pglz and lz4 as in pg_attribute.attcompression, 0 for default. 22023 for other words, 0A000 for types without it.
StatusOr<char> CompressionNamed(std::string_view word, Oid type);

// As ANALYZE wants them: how much it keeps of the column, and how many values somebody says that there are.
struct AnalyzedAs {
  size_t target = 0;    // 0: it is not looked at
  double distinct = 0;  // as StatisticsCollector::Column
};
AnalyzedAs HowToAnalyze(const ColumnDescriptor& column, size_t default_target);

}  // namespace orrery::sql
