// Access is the catalog apart from the descriptors of relations. It pairs the cluster's catalog (roles,
// databases, authentication rules) with that of one database (schemas, types, routines), or with the union of all of
// them. Each change publishes a new one. Immutable apart from the cache's mark, and thread-safe.
//
// Invariant: role 10, `postgres`, exists and is a superuser.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "orrery/base/hash.h"
#include "orrery/sql/catalog/extension_descriptor.h"
#include "orrery/sql/catalog/privileges.h"
#include "orrery/sql/catalog/replication_descriptors.h"
#include "orrery/sql/catalog/role_descriptor.h"
#include "orrery/sql/catalog/type_descriptor.h"
#include "orrery/sql/types/dialect.h"

namespace orrery::sql {

// Those of the role in that database.
const std::vector<std::string>& SettingsIn(const RoleDescriptor& role, DescriptorId database);

// ALTER DEFAULT PRIVILEGES: of objects that `role` makes from now on.
struct DefaultGrants {
  enum class Kind : uint8_t { kTables = 0, kSequences = 1, kFunctions = 2, kTypes = 3, kSchemas = 4 };
  RoleId role = 0;
  // Without IN SCHEMA, the database's id. Zero in a rule of an earlier release, which applies to every database.
  DescriptorId schema;
  Kind kind = Kind::kTables;
  Grants grants;

  bool CoversDatabase(DescriptorId database) const { return !schema || schema == database; }
  template <class V>
  void Visit(V& v) {
    v(1, role);
    v(2, schema);
    v(3, kind);
    v(4, grants);
  }
};
// GRANT and REVOKE on what is there by itself. Types that users make have theirs in TypeDescriptor.
struct BuiltInGrants {
  enum class Kind : uint8_t { kFunction = 0, kType = 1, kLanguage = 2, kCatalog = 3 };
  DescriptorId database;
  Kind kind = Kind::kFunction;
  uint32_t oid = 0;
  std::optional<Grants> grants;  // never absent
  std::string name;              // as messages have it: "lower(text)"
  template <class V>
  void Visit(V& v) {
    v(1, database);
    v(2, kind);
    v(3, oid);
    v(4, grants);
    v(5, name);
  }
};
struct SchemaDescriptor {
  DescriptorId schema;
  RoleId owner = 0;  // 0: PostgreSQL's
  std::optional<Grants> grants;
  std::string name;         // empty: of the schemas that are there by themselves (schemas.h)
  DescriptorId database;    // zero: `postgres`
  bool is_dropped = false;  // of `public`, which is there by itself
  template <class V>
  void Visit(V& v) {
    v(1, schema);
    v(2, owner);
    v(3, grants);
    v(4, name);
    v(5, database);
    v(6, is_dropped);
  }
};
struct DatabaseDescriptor {
  DescriptorId id;
  std::string name;
  RoleId owner = 0;  // 0: the first role
  std::optional<Grants> grants;
  std::vector<std::string> settings;     // ALTER DATABASE … SET: "name=value"
  std::optional<uint32_t> sessions_max;  // CONNECTION LIMIT
  bool is_template = false;
  bool refuses_connections = false;  // ALLOW_CONNECTIONS false
  std::string locale;                // as it was given: "en_US.UTF-8"; empty: C.UTF-8
  std::string icu_locale;            // LOCALE_PROVIDER icu; empty: libc's
  std::string builtin_locale;        // LOCALE_PROVIDER builtin; from cluster version 26 on
  Dialect dialect = Dialect::k15;    // derived from `settings`; not stored
  template <class V>
  void Visit(V& v) {
    v(1, id);
    v(2, name);
    v(3, owner);
    v(4, grants);
    v(5, settings);
    v(6, sessions_max);
    v(7, is_template);
    v(8, refuses_connections);
    v(9, locale);
    v(10, icu_locale);
    v(11, builtin_locale);
  }
};

// CREATE COLLATION.
struct CollationDescriptor {
  DescriptorId id;
  DescriptorId schema;
  std::string name;
  RoleId owner = 0;
  std::string locale;             // ICU's; empty: the collation is C
  std::string version;            // of ICU's rules, when it was made
  bool nondeterministic = false;  // from cluster version 19 on
  std::string builtin_locale;     // PROVIDER = builtin; from cluster version 26 on
  template <class V>
  void Visit(V& v) {
    v(1, id);
    v(2, schema);
    v(3, name);
    v(4, owner);
    v(5, locale);
    v(6, version);
    v(7, nondeterministic);
    v(8, builtin_locale);
  }
};

class RoutineSet;  // routines.h

// What all databases share, apart from the roles.
struct ClusterDescriptor {
  uint64_t version = 0;              // +1 with every change of this or of a role
  std::string authentication_rules;  // lines as pg_hba.conf has them; empty: the built-in ones
  std::optional<Grants> database;
  std::vector<std::string> settings;           // ALTER ROLE ALL SET: those of a role win
  std::vector<std::string> database_settings;  // ALTER DATABASE … SET: these win over `settings`
  // The initial databases are listed only if they have changed. Privileges and settings of `postgres` are above.
  std::vector<DatabaseDescriptor> databases;
  // Each database has records of its own. Until then, this record also holds one AccessDescriptor for all of them.
  bool is_divided = false;
  std::vector<DescriptorId> sharing;  // databases that an older release has restored with the types of another
  bool is_standby = false;            // sessions cannot write
  template <class V>
  void Visit(V& v) {
    v(1, version);
    v(2, authentication_rules);
    v(3, database);
    v(6, settings);
    v(7, database_settings);
    v(8, databases);
    v(14, is_divided);
    v(15, sharing);
    v(17, is_standby);
  }
};

// The objects of a database, apart from relations and types.
struct AccessDescriptor {
  uint64_t version = 0;  // rises with every change of this or of a type
  std::vector<SchemaDescriptor> schemas;
  std::vector<DefaultGrants> defaults;
  std::vector<ExtensionDescriptor> extensions;
  std::vector<CollationDescriptor> collations;
  std::vector<BuiltInGrants> built_ins;             // by database, kind and number
  std::vector<PublicationDescriptor> publications;  // these two only from cluster version 19 on
  std::vector<SubscriptionDescriptor> subscriptions;
  // For each of the last versions, the type or routine that it has written or deleted, or else the database.
  std::vector<DescriptorId> recent;
  // Stored as separate records. Null: there are none.
  std::shared_ptr<const RoutineSet> routines;
  template <class V>
  void Visit(V& v) {
    v(1, version);
    v(4, schemas);
    v(5, defaults);
    v(9, extensions);
    v(10, collations);
    v(11, built_ins);
    v(12, publications);
    v(13, subscriptions);
    v(16, recent);
  }
};

struct ClusterCatalog {
  ClusterDescriptor descriptor;
  std::vector<RoleDescriptor> roles;
  std::vector<DatabaseDescriptor> databases;
  absl::flat_hash_map<std::string, size_t, StringHash, StringEq> roles_by_name;
};
using ClusterCatalogPtr = std::shared_ptr<const ClusterCatalog>;
// Adds the first role, PostgreSQL's predefined ones and the initial databases where they are missing.
ClusterCatalogPtr MakeClusterCatalog(ClusterDescriptor descriptor, std::vector<RoleDescriptor> roles);

inline constexpr DescriptorId kAllDatabases{0};

struct DatabaseCatalog {
  DescriptorId database;  // or kAllDatabases
  AccessDescriptor descriptor;
  std::vector<TypeDescriptor> types;
  std::vector<SchemaDescriptor> schemas;
  absl::flat_hash_map<std::pair<uint64_t, std::string>, size_t> schemas_by_name;  // by database, zero for the system's
  absl::flat_hash_map<uint64_t, uint64_t> schema_hashes;                          // likewise
};
using DatabaseCatalogPtr = std::shared_ptr<const DatabaseCatalog>;
DatabaseCatalogPtr MakeDatabaseCatalog(DescriptorId database, AccessDescriptor descriptor = {},
                                       std::vector<TypeDescriptor> types = {});

class Access;
using AccessPtr = std::shared_ptr<const Access>;

class Access {
 public:
  Access(ClusterCatalogPtr cluster, DatabaseCatalogPtr objects)
      : cluster_(std::move(cluster)), objects_(std::move(objects)) {}
  AccessPtr WithCluster(ClusterDescriptor cluster, std::vector<RoleDescriptor> roles) const;
  AccessPtr WithObjects(AccessDescriptor descriptor, std::vector<TypeDescriptor> types) const;

  const ClusterCatalogPtr& cluster_catalog() const { return cluster_; }
  const DatabaseCatalogPtr& database_catalog() const { return objects_; }
  const ClusterDescriptor& cluster() const { return cluster_->descriptor; }
  const AccessDescriptor& descriptor() const { return objects_->descriptor; }
  // Changes with either catalog. It has no order.
  uint64_t version() const { return (cluster().version << 32) + descriptor().version; }
  std::atomic<bool>& cache_mark() const { return cache_mark_; }  // set while the node knows of no later version

  const std::vector<RoleDescriptor>& roles() const { return cluster_->roles; }  // by id
  const std::vector<TypeDescriptor>& types() const { return objects_->types; }  // by id
  const TypeDescriptor* FindType(DescriptorId id) const;                        // null if there is none
  const TypeDescriptor* FindType(DescriptorId schema, std::string_view name) const;
  // Databases, `postgres` and the templates among them, by id. Null if there is none.
  const std::vector<DatabaseDescriptor>& databases() const { return cluster_->databases; }
  const DatabaseDescriptor* FindDatabase(DescriptorId id) const;
  const DatabaseDescriptor* FindDatabase(std::string_view name) const;
  // Schemas, those that are there by themselves too, by id. The system's have no database: they are in each.
  const std::vector<SchemaDescriptor>& schemas() const { return objects_->schemas; }
  const SchemaDescriptor* FindSchema(DescriptorId id) const;
  const SchemaDescriptor* FindSchema(DescriptorId database, std::string_view name) const;
  // Of the names and ids of the database's schemas: while it is the same, a name means the same schema.
  uint64_t HashOfSchemas(DescriptorId database) const;
  // What strings of the database are sorted by unless somebody says otherwise (types/collation.h); 0: their bytes.
  uint32_t CollationOf(DescriptorId database) const;
  Dialect DialectOf(DescriptorId database) const;
  // Null if there is none.
  const RoleDescriptor* Find(RoleId id) const;
  const RoleDescriptor* Find(std::string_view name) const;
  // The role's name; of none that exists PostgreSQL's "unknown (OID=16385)".
  std::string NameOf(RoleId id) const;
  bool IsSuperuser(RoleId id) const;
  // Whether `member` may SET ROLE to `role`: itself, a superuser, or a member along grants with the SET option.
  bool IsMember(RoleId member, RoleId role) const;
  // Whether it is a member along any grants. A superuser is not one automatically.
  bool IsMemberByGrant(RoleId member, RoleId role) const;
  // Whether `member` has the privileges of `role` without SET ROLE: along grants that inherit.
  bool Inherits(RoleId member, RoleId role) const;
  // Whether it may make others members of `role`.
  bool IsAdmin(RoleId member, RoleId role) const;
  // The grantor as PostgreSQL 17 requires it: the first role, unless the recorded one holds the ADMIN option.
  RoleId GrantorOf(const Membership& membership) const;
  // The role and all whose privileges it has, by id.
  std::vector<RoleId> InheritedBy(RoleId member) const;

 private:
  enum class Along : uint8_t { kAll, kInheriting, kSettable };
  std::vector<RoleId> Reachable(RoleId from, Along along) const;

  ClusterCatalogPtr cluster_;
  DatabaseCatalogPtr objects_;
  mutable std::atomic<bool> cache_mark_{false};
};

// Of a cluster where nobody has changed anything: there is the first role.
AccessPtr InitialAccess();

}  // namespace orrery::sql
