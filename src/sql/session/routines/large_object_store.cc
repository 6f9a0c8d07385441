#include "sql/session/routines/large_object_store.h"

#include <algorithm>

#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/large_objects.h"
#include "orrery/sql/types/version_19.h"
#include "sql/session/runner/restricted_operation.h"
#include "sql/session/teams/storage_quota.h"

namespace orrery::sql {
namespace {

// Roles do not know their large objects, so the view hides dropped roles. The REVOKEs undo default privileges.
constexpr std::string_view kCreateLargeObjectTables = R"(DO $$ DECLARE grantee text; BEGIN
  SET LOCAL client_min_messages = error;
  SET LOCAL session_replication_role = replica;
  CREATE SCHEMA IF NOT EXISTS pg_large_objects;
  IF to_regclass('pg_large_objects.objects') IS NOT NULL THEN RETURN; END IF;
  CREATE TABLE pg_large_objects.objects (oid oid PRIMARY KEY, owner oid NOT NULL, acl aclitem[]);
  CREATE TABLE pg_large_objects.pg_largeobject (loid oid, pageno int, data bytea NOT NULL, PRIMARY KEY (loid, pageno));
  CREATE VIEW pg_large_objects.pg_largeobject_metadata AS SELECT o.oid,
    CASE WHEN owner IN (SELECT r.oid FROM pg_roles r) THEN owner ELSE 10::oid END AS lomowner,
    CASE WHEN acl IS NOT NULL AND owner IN (SELECT r.oid FROM pg_roles r) THEN ARRAY(SELECT item FROM unnest(acl) item
      WHERE EXISTS (SELECT FROM aclexplode(ARRAY[item]) e
                    WHERE e.grantee = 0 OR e.grantee IN (SELECT r.oid FROM pg_roles r))) END AS lomacl
    FROM pg_large_objects.objects o;
  FOR grantee IN SELECT DISTINCT CASE e.grantee WHEN 0 THEN 'PUBLIC' ELSE e.grantee::regrole::text END
                 FROM pg_default_acl, aclexplode(defaclacl) e WHERE e.grantee <> 10 LOOP
    EXECUTE 'REVOKE ALL ON ALL TABLES IN SCHEMA pg_large_objects FROM ' || grantee;
    EXECUTE 'REVOKE ALL ON SCHEMA pg_large_objects FROM ' || grantee;
  END LOOP;
  GRANT USAGE ON SCHEMA pg_large_objects TO PUBLIC;
  GRANT SELECT ON pg_large_objects.pg_largeobject_metadata TO PUBLIC;
END $$)";

std::pair<Oid, Datum> PageParameter(int64_t offset) {
  return {oid::kInt4, Datum::Int(offset / LargeObjectStore::kPageBytes)};
}

std::pair<Oid, Datum> ArrayParameter(Oid element, std::vector<Datum> values) {
  return {ArrayTypeOf(element), Array::OfList(element, std::move(values)).Pack()};
}

}  // namespace

StatusOr<LargeObjectStore::Rows> LargeObjectStore::Run(std::string_view text, const Parameters& parameters) {
  Statement& statement = statements_[text];
  if (!statement.parsed) {
    ASSIGN_OR_RETURN(std::vector<ParsedStatement> parsed, Parse(text));
    statement.parsed = std::make_shared<const ParsedStatement>(std::move(parsed[0]));
    statement.plan.has_built_in_names = true;
  }
  RoutineQuery query;
  std::vector<Oid> types;
  for (const auto& [type, value] : parameters) {
    types.push_back(type);
    query.parameters.push_back(value);
  }
  const SessionParts& parts = sql_.parts();
  const RestrictedOperation as_server(parts.state, parts.transaction, *parts.roles.known(), kRoleOid);
  // No user's function or operator may run with these privileges.
  RETURN_IF_ERROR(parts.state.settings.Set("search_path", "pg_catalog, pg_temp", SettingScope::kLocal));
  RETURN_IF_ERROR(sql_.Prepare(statement.parsed, nullptr, types, statement.plan));
  query.compiled = statement.plan.compiled;
  Rows rows;
  const auto take = [&](std::span<const Datum> row) {
    std::ranges::transform(row, std::back_inserter(rows.emplace_back()),
                           [](const Datum& cell) { return cell.Owned(); });
    return OkStatus();
  };
  RETURN_IF_ERROR(sql_.Run(query, take).status());
  return rows;
}

StatusOr<LargeObjectStore::Rows> LargeObjectStore::Query(std::string_view text, Oid object, const Parameters& more) {
  Parameters parameters{{oid::kOid, Datum::Int(object)}};
  parameters.insert(parameters.end(), more.begin(), more.end());
  return HasTables() ? Run(text, parameters) : Rows();
}

bool LargeObjectStore::HasTables() const { return bool(sql_.parts().catalog.Get().FindSchema(kLargeObjectSchema)); }

Status LargeObjectStore::CreateTables() {
  const kv::ClusterVersion* const version = sql_.parts().state.shared.services.version;
  if (version != nullptr && !version->IsActive(kv::Feature::kLargeObjects)) return AwaitsUpgrade("a large object");
  RETURN_IF_ERROR(Run(kCreateLargeObjectTables, {}).status());
  return sql_.parts().names.Refresh();
}

StatusOr<Oid> LargeObjectStore::Create(Oid object, RoleId owner) {
  if (!HasTables()) RETURN_IF_ERROR(CreateTables());
  do {
    // Random OIDs spread the writes over ranges, and need no counter that a restore would have to advance.
    const auto unused = Oid(kFirstUserOid + sql_.parts().state.runtime.random().Next() % (INT32_MAX - kFirstUserOid));
    RETURN_IF_ERROR(sql_.parts().state.context.Check());
    ASSIGN_OR_RETURN(const Rows created,
                     Run("INSERT INTO pg_large_objects.objects VALUES ($1, $2) ON CONFLICT DO NOTHING RETURNING oid",
                         {{oid::kOid, Datum::Int(object != 0 ? object : unused)}, {oid::kOid, Datum::Int(owner)}}));
    if (!created.empty()) return Oid(created[0][0].as_int());
  } while (object == 0);
  return Status(Code::kAlreadyExists, "23505",
                "duplicate key value violates unique constraint \"pg_largeobject_metadata_oid_index\"");
}

StatusOr<LargeObjectStore::Metadata> LargeObjectStore::Find(Oid object, RowLock lock) {
  ASSIGN_OR_RETURN(
      const Rows rows,
      Query(lock == RowLock::kNone ? "SELECT owner, acl FROM pg_large_objects.objects WHERE oid = $1"
                                   : "SELECT owner, acl FROM pg_large_objects.objects WHERE oid = $1 FOR UPDATE",
            object));
  if (rows.empty())
    return Status(Code::kNotFound, "42704", "large object " + std::to_string(object) + " does not exist");
  const bool has_owner = sql_.parts().roles.known()->Find(RoleId(rows[0][0].as_int())) != nullptr;
  Metadata out{has_owner ? RoleId(rows[0][0].as_int()) : kRoleOid, {}};
  if (rows[0][1].is_null() || !has_owner) out.acl = {{out.owner, out.owner, privilege::kSelect | privilege::kUpdate}};
  else std::ranges::transform(Array::Unpack(rows[0][1]).elements, std::back_inserter(out.acl), &AclItem::Unpack);
  return out;
}

Status LargeObjectStore::SetMetadata(Oid object, const Metadata& metadata) {
  std::vector<Datum> items;
  for (const AclItem& item : metadata.acl) items.push_back(item.Pack());
  return Query(
             "UPDATE pg_large_objects.objects SET owner = $2, "
             "acl = CASE WHEN acl IS NOT NULL OR $3::text <> acldefault('L', $2)::text THEN $3 END WHERE oid = $1",
             object, {{oid::kOid, Datum::Int(metadata.owner)}, ArrayParameter(oid::kAclitem, std::move(items))})
      .status();
}

Status LargeObjectStore::Remove(Oid object) {
  RETURN_IF_ERROR(Query("DELETE FROM pg_large_objects.objects WHERE oid = $1", object).status());
  return Query("DELETE FROM pg_large_objects.pg_largeobject WHERE loid = $1", object).status();
}

StatusOr<int64_t> LargeObjectStore::Size(Oid object) {
  ASSIGN_OR_RETURN(const Rows last,
                   Query("SELECT pageno, length(data) FROM pg_large_objects.pg_largeobject WHERE loid = $1 "
                         "ORDER BY pageno DESC LIMIT 1",
                         object));
  return last.empty() ? 0 : last[0][0].as_int() * kPageBytes + last[0][1].as_int();
}

// The page after the extent tells whether the object ends within it. One statement sees one version of the object.
StatusOr<LargeObjectStore::Rows> LargeObjectStore::ReadPages(Oid object, Extent extent) {
  return Query(
      "SELECT pageno, data FROM pg_large_objects.pg_largeobject WHERE loid = $1 AND pageno >= $2 "
      "ORDER BY pageno LIMIT $3",
      object, {PageParameter(extent.offset), PageParameter(extent.length + 3 * kPageBytes)});
}

StatusOr<std::string> LargeObjectStore::Read(Oid object, Extent extent) {
  const auto bytes_max =
      int64_t(std::min<uint64_t>(sql_.parts().state.frames.statement_bytes_max() / 4, INT32_MAX / 4));
  ASSIGN_OR_RETURN(const Rows pages, ReadPages(object, {extent.offset, std::min(extent.length, bytes_max)}));
  const auto start_of = [&](const std::vector<Datum>& page) { return page[0].as_int() * kPageBytes - extent.offset; };
  const int64_t length =
      pages.empty()
          ? 0
          : std::clamp<int64_t>(start_of(pages.back()) + std::ssize(pages.back()[1].as_bytes()), 0, extent.length);
  if (length > bytes_max)
    return Status(Code::kResourceExhausted, "54000", "large object read request is too large")
        .WithHint("Read the object in parts.");
  std::string out(length, '\0');
  for (const std::vector<Datum>& page : pages) {
    const int64_t start = start_of(page);
    const int64_t from = std::max<int64_t>(start, 0);
    const int64_t to = std::min(start + std::ssize(page[1].as_bytes()), length);
    if (from < to) page[1].as_bytes().copy(out.data() + from, to - from, from - start);
  }
  return out;
}

Status LargeObjectStore::WritePages(Oid object, const std::map<int64_t, std::string>& pages) {
  std::vector<Datum> numbers;
  std::vector<Datum> contents;
  for (const auto& [number, bytes] : pages) {
    numbers.push_back(Datum::Int(number));
    contents.push_back(Datum::Borrowed(bytes));
  }
  return Query(
             "INSERT INTO pg_large_objects.pg_largeobject SELECT $1, * FROM unnest($2, $3) "
             "ON CONFLICT (loid, pageno) DO UPDATE SET data = excluded.data",
             object, {ArrayParameter(oid::kInt4, std::move(numbers)), ArrayParameter(oid::kBytea, std::move(contents))})
      .status();
}

StatusOr<std::string> LargeObjectStore::ReadPage(Oid object, int64_t offset) {
  ASSIGN_OR_RETURN(const Rows rows,
                   Query("SELECT data FROM pg_large_objects.pg_largeobject WHERE loid = $1 AND pageno = $2", object,
                         {PageParameter(offset)}));
  return std::string(rows.empty() ? "" : rows[0][0].as_bytes());
}

Status LargeObjectStore::Write(Oid object, int64_t offset, std::string_view bytes) {
  constexpr size_t kPagesPerStatement = 512;
  RETURN_IF_ERROR(CheckMayStoreMore(sql_.parts().state, sql_.parts().roles.acting()));
  if (offset + std::ssize(bytes) > kBytesMax)
    return {Code::kInvalidArgument, "22023",
            "invalid large object write request size: " + std::to_string(bytes.size())};
  for (std::map<int64_t, std::string> pages; !bytes.empty();) {
    const auto start = size_t(offset % kPageBytes);
    const std::string_view part = bytes.substr(0, kPageBytes - start);
    std::string& page = pages[offset / kPageBytes];
    if (part.size() < kPageBytes) {
      ASSIGN_OR_RETURN(page, ReadPage(object, offset));
    }
    page.resize(std::max(page.size(), start));
    page.replace(start, part.size(), part);
    offset += std::ssize(part);
    bytes.remove_prefix(part.size());
    if (bytes.empty() || pages.size() == kPagesPerStatement)
      RETURN_IF_ERROR(WritePages(object, std::exchange(pages, {})));
  }
  return OkStatus();
}

Status LargeObjectStore::Truncate(Oid object, int64_t size) {
  if (size < 0 || size > kBytesMax)
    return {Code::kInvalidArgument, "22023", "invalid large object truncation target: " + std::to_string(size)};
  ASSIGN_OR_RETURN(std::string last, ReadPage(object, size));
  const bool shrinks = std::ssize(last) > size % kPageBytes;
  last.resize(size % kPageBytes);
  const bool* const outer = std::exchange(sql_.parts().state.is_removing, &shrinks);
  const Status written = WritePages(object, {{size / kPageBytes, last}});
  sql_.parts().state.is_removing = outer;
  RETURN_IF_ERROR(written);
  return Query("DELETE FROM pg_large_objects.pg_largeobject WHERE loid = $1 AND pageno > $2", object,
               {PageParameter(size)})
      .status();
}

}  // namespace orrery::sql
