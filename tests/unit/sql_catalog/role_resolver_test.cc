#include "sql/catalog/access/role_resolver.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/access.h"
#include "orrery/sql/parser/parsed_roles.h"

namespace orrery::sql {
namespace {

constexpr RoleId kReaderRole = 20000;
constexpr RoleId kWriterRole = 20001;

Access ReaderAndWriter() {
  const AccessPtr initial = InitialAccess();
  std::vector<RoleDescriptor> roles = initial->roles();
  for (const auto& [id, name] : {std::pair(kReaderRole, "reader"), std::pair(kWriterRole, "writer")}) {
    RoleDescriptor& role = roles.emplace_back();
    role.id = id;
    role.name = name;
  }
  return Access(MakeClusterCatalog({}, std::move(roles)), initial->database_catalog());
}

TEST(RoleResolverTest, ResolvesNamesAndKeywords) {
  using Kind = ParsedRoleName::Kind;
  const Access access = ReaderAndWriter();
  const RoleResolver roles(access, kReaderRole);
  EXPECT_EQ(*roles.Find({Kind::kNamed, "writer"}), kWriterRole);
  EXPECT_EQ(*roles.Find({Kind::kCurrentUser, ""}), kReaderRole);
  EXPECT_EQ(*roles.Find({Kind::kPublic, ""}), kEverybody);
  EXPECT_EQ(roles.Find({Kind::kNamed, "missing"}).status().sqlstate(), "42704");
}

TEST(RoleResolverTest, RequiresMembership) {
  const Access access = ReaderAndWriter();
  const RoleResolver roles(access, kReaderRole);
  EXPECT_TRUE(roles.CheckMember(kReaderRole).ok());
  const Status denied = roles.CheckMember(kWriterRole);
  EXPECT_EQ(denied.sqlstate(), "42501");
  EXPECT_EQ(denied.message(), "must be member of role \"writer\"");
}

}  // namespace
}  // namespace orrery::sql
