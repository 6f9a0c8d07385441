// The stored definition of an extension in a database (docs/formats/catalog.md). Plain data.
#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <vector>

#include "orrery/base/ids.h"
#include "orrery/sql/catalog/privileges.h"

namespace orrery::sql {

struct ExtensionMember {
  enum class Kind : uint8_t { kRelation = 0, kRoutine = 1, kType = 2, kSchema = 3, kCollation = 4, kExtension = 5 };
  Kind kind = Kind::kRelation;  // kExtension: not a member, but an extension that this one requires
  DescriptorId id;
  friend auto operator<=>(const ExtensionMember&, const ExtensionMember&) = default;
  template <class V>
  void Visit(V& v) {
    v(1, kind);
    v(2, id);
  }
};

// A table or sequence of an extension whose contents pg_dump includes.
struct ExtensionConfiguration {
  DescriptorId relation;
  std::string condition;  // "WHERE …", or empty
  template <class V>
  void Visit(V& v) {
    v(1, relation);
    v(2, condition);
  }
};

// An extension is either built into the server (types/extensions.h), or consists of the ordinary objects that its
// script has created (extension_files.h).
struct ExtensionDescriptor {
  uint32_t id = 0;  // pg_extension.oid
  std::string name;
  std::string version;
  DescriptorId schema;
  DescriptorId database;
  RoleId owner = 0;
  // From cluster version 26 on, for an extension that has a script.
  bool has_script = false;
  bool is_relocatable = false;
  std::string comment = {};
  std::vector<ExtensionMember> members = {};
  std::vector<ExtensionConfiguration> configuration = {};
  std::vector<uint32_t> immutable_functions = {};  // declared by ALTER FUNCTION, from cluster version 26 on
  template <class V>
  void Visit(V& v) {
    v(1, id);
    v(2, name);
    v(3, version);
    v(4, schema);
    v(5, database);
    v(6, owner);
    v(7, has_script);
    v(8, is_relocatable);
    v(9, comment);
    v(10, members);
    v(11, configuration);
    v(20, immutable_functions);
  }
};

}  // namespace orrery::sql
