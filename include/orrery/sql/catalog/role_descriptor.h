// The stored definition of a role. Plain data.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "orrery/base/ids.h"
#include "orrery/sql/catalog/privileges.h"

namespace orrery::sql {

// One grant of a role. Since PostgreSQL 16, a member can have one from each grantor.
struct Membership {
  enum class Inherit : uint8_t { kAsMember = 0, kYes = 1, kNo = 2 };  // kAsMember: by the member's INHERIT attribute
  RoleId role = 0;                                                    // that one is a member of
  RoleId grantor = 0;
  bool admin = false;  // WITH ADMIN OPTION
  // From cluster version 26 on.
  Inherit inherit = Inherit::kAsMember;
  bool no_set = false;  // WITH SET FALSE
  friend bool operator==(const Membership&, const Membership&) = default;
  template <class V>
  void Visit(V& v) {
    v(1, role);
    v(2, grantor);
    v(3, admin);
    v(4, inherit);
    v(5, no_set);
  }
};

// ALTER ROLE … IN DATABASE … SET.
struct DatabaseSettings {
  DescriptorId database;
  std::vector<std::string> settings;
  template <class V>
  void Visit(V& v) {
    v(1, database);
    v(2, settings);
  }
};

// The defaults are those of CREATE ROLE.
struct RoleDescriptor {
  RoleId id = 0;
  std::string name;
  bool superuser = false;
  bool no_inherit = false;
  bool create_role = false;
  bool create_database = false;
  bool login = false;
  bool replication = false;
  bool bypass_row_security = false;
  std::optional<uint32_t> sessions_max;  // CONNECTION LIMIT; absent: −1, none
  std::string password;                  // a verifier, never the password: "SCRAM-SHA-256$…"; empty: none
  std::optional<int64_t> valid_until;    // of the password: timestamptz's microseconds; infinity: absent
  bool valid_for_ever = false;           // VALID UNTIL 'infinity': only shown
  std::vector<Membership> member_of;     // by role
  std::vector<std::string> settings;     // ALTER ROLE … SET: "name=value"
  std::string comment;
  std::vector<std::string> database_settings;    // the same IN DATABASE postgres: these win
  std::vector<DatabaseSettings> other_settings;  // and in other databases
  bool InheritsBy(const Membership& own) const {
    return own.inherit == Membership::Inherit::kAsMember ? !no_inherit : own.inherit == Membership::Inherit::kYes;
  }
  template <class V>
  void Visit(V& v) {
    v(1, id);
    v(2, name);
    v(3, superuser);
    v(4, no_inherit);
    v(5, create_role);
    v(6, create_database);
    v(7, login);
    v(8, replication);
    v(9, bypass_row_security);
    v(10, sessions_max);
    v(11, password);
    v(12, valid_until);
    v(13, valid_for_ever);
    v(14, member_of);
    v(15, settings);
    v(16, comment);
    v(17, database_settings);
    v(18, other_settings);
  }
};

}  // namespace orrery::sql
