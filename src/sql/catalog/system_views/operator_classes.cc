#include "sql/catalog/system_views/operator_classes.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "orrery/base/assert.h"
#include "sql/catalog/system_views/shown_types.h"
#include "sql/catalog/system_views/virtual_tables.h"

namespace orrery::sql {
namespace {

struct ListedClass {
  Oid oid = 0, method = 0, type = 0;
  std::string name;
  bool is_default = false;
};

std::vector<ListedClass> ReadListedClasses() {
  enum Column : uint8_t { kOid = 0, kMethod = 1, kName = 2, kInputType = 6, kIsDefault = 7 };
  const std::string rows(
      std::ranges::find(ConstantCatalogRows(), "pg_catalog.pg_opclass", &ConstantRows::relation)->rows);
  std::vector<ListedClass> classes;
  for (const auto row : absl::StrSplit(rows, '\n')) {
    const std::vector<std::string> cells = absl::StrSplit(row, '|');
    ListedClass listed{.name = cells[kName], .is_default = cells[kIsDefault] == "true"};
    const bool is_valid = absl::SimpleAtoi(cells[kOid], &listed.oid) &&
                          absl::SimpleAtoi(cells[kMethod], &listed.method) &&
                          absl::SimpleAtoi(cells[kInputType], &listed.type);
    ORRERY_ASSERT(is_valid, "the generated rows of pg_opclass have OIDs");
    classes.push_back(listed);
  }
  return classes;
}

}  // namespace

Oid FindOperatorClass(Oid method, std::string_view stored_name, Oid type) {
  constexpr Oid kGist = 783;
  static const std::vector<ListedClass> kClasses = ReadListedClasses();
  const std::string_view name = method == kGist && stored_name == "gin_trgm_ops" ? "gist_trgm_ops" : stored_name;
  const Oid btree_class = OperatorClassOf(type);
  // The B-tree class shows whose classes the type uses: varchar has those of text.
  const auto btree = std::ranges::find(kClasses, btree_class, &ListedClass::oid);
  const Oid input = btree != kClasses.end() ? btree->type : type;
  const auto found = std::ranges::find_if(kClasses, [&](const ListedClass& listed) {
    return listed.method == method && (name.empty() ? listed.is_default && listed.type == input : listed.name == name);
  });
  return found != kClasses.end() ? found->oid : btree_class;
}

}  // namespace orrery::sql
