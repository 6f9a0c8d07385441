// The judge of privileges, against what PostgreSQL 15 did with the same grants.
#include "orrery/sql/catalog/privilege_rules.h"

#include <gtest/gtest.h>

#include "orrery/sql/types/acl_item.h"

namespace orrery::sql {
namespace {

using privilege::kInsert, privilege::kSelect, privilege::kUsage, privilege::kTemporary, privilege::kConnect;

constexpr RoleId kOwner = 101, kReader = 102, kMember = 103, kDistant = 104, kStranger = 105, kChief = 106;

AccessPtr MakeAccess() {
  const auto role = [](RoleId id, std::string name, std::vector<Membership> member_of = {}) {
    return RoleDescriptor{.id = id, .name = std::move(name), .member_of = std::move(member_of)};
  };
  RoleDescriptor distant = role(kDistant, "distant", {{.role = kReader}});
  distant.no_inherit = true;
  RoleDescriptor chief = role(kChief, "chief");
  chief.superuser = true;
  return InitialAccess()->WithCluster({}, std::vector<RoleDescriptor>{role(kOwner, "owner"), role(kReader, "reader"),
                                                                      role(kMember, "member", {{.role = kReader}}),
                                                                      distant, role(kStranger, "strange-r"), chief});
}

TablePtr MakeOwned(std::optional<Grants> grants, std::optional<Grants> of_column = {}) {
  TableDescriptor d;
  d.id = DescriptorId(16384);
  d.schema = kPublicSchemaId;
  d.name = "t";
  d.owner = kOwner;
  d.grants = std::move(grants);
  d.columns = {{.id = 1, .name = "a", .type = oid::kInt4}, {.id = 2, .name = "b", .type = oid::kInt4}};
  d.columns[0].grants = std::move(of_column);
  d.primary_key = {{.column_id = 1}};
  return MakeTable(std::move(d), "public");
}

std::vector<std::string> Texts(const std::vector<Grant>& grants) {
  std::vector<std::string> out;
  for (const Grant& grant : grants) {
    const AclItem item{grant.grantee, grant.grantor, grant.privileges, grant.grantable};
    AppendAclItem(item.Pack(), {}, out.emplace_back());
  }
  return out;
}
std::string Item(RoleId grantee, std::string_view privileges, RoleId grantor) {
  return std::to_string(grantee) + "=" + std::string(privileges) + "/" + std::to_string(grantor);
}

TEST(PrivilegeRulesTest, DefaultsAreTheOwners) {
  const AccessPtr access = MakeAccess();
  const TablePtr table = MakeOwned({});
  EXPECT_EQ(TablePrivileges(*access, kOwner, *table).held, AllPrivileges(ObjectKind::kTable));
  EXPECT_EQ(TablePrivileges(*access, kChief, *table).grantable, AllPrivileges(ObjectKind::kTable));
  EXPECT_EQ(TablePrivileges(*access, kReader, *table).held, 0u);
  EXPECT_EQ(SchemaPrivileges(*access, kReader, kPublicSchemaId).held, kUsage);
  EXPECT_EQ(DatabasePrivileges(*access, kReader, kDatabaseId).held, kTemporary | kConnect);
}

TEST(PrivilegeRulesTest, GrantsReachThoseWhoInherit) {
  const AccessPtr access = MakeAccess();
  const TablePtr table = MakeOwned(Grants{{{kReader, kOwner, kSelect, 0}}});
  EXPECT_EQ(TablePrivileges(*access, kReader, *table).held, kSelect);
  EXPECT_EQ(TablePrivileges(*access, kMember, *table).held, kSelect);
  EXPECT_EQ(TablePrivileges(*access, kDistant, *table).held, 0u);
  EXPECT_EQ(TablePrivileges(*access, kOwner, *table).held, 0u) << "it has taken all from itself";
  EXPECT_EQ(TablePrivileges(*access, kOwner, *table).grantable, AllPrivileges(ObjectKind::kTable));
}

TEST(PrivilegeRulesTest, ColumnsMakeUpForTheTable) {
  const AccessPtr access = MakeAccess();
  const TablePtr table = MakeOwned({}, Grants{{{kReader, kOwner, kSelect, 0}}});
  const auto has = [&](std::vector<uint32_t> columns, bool any) {
    return HasRequired(*access, kReader, *table,
                       {.object = table->id(), .needed = kSelect, .columns = std::move(columns), .any_column = any});
  };
  EXPECT_TRUE(has({1}, false));
  EXPECT_FALSE(has({1, 2}, false));
  EXPECT_TRUE(has({}, true));
  EXPECT_FALSE(has({}, false));
}

TEST(PrivilegeRulesTest, RevokingAnOptionNeedsCascade) {
  std::vector<Grant> grants = GrantsInForce(ObjectKind::kTable, kOwner, std::nullopt);
  const auto change = [&](const GrantChange& c) { return ChangeGrants(grants, kOwner, c); };
  ASSERT_TRUE(change({.grantee = kReader, .grantor = kOwner, .privileges = kSelect, .option = true}).ok());
  ASSERT_TRUE(change({.grantee = kStranger, .grantor = kReader, .privileges = kSelect}).ok());
  const std::string of_owner = Item(kOwner, "arwdDxt", kOwner);
  EXPECT_EQ(Texts(grants), (std::vector{of_owner, Item(kReader, "r*", kOwner), Item(kStranger, "r", kReader)}));
  GrantChange revoke{.grantee = kReader, .grantor = kOwner, .privileges = kSelect, .revoke = true};
  const std::vector<Grant> before = grants;
  EXPECT_EQ(change(revoke).sqlstate(), "2BP01");
  grants = before;  // whoever gets an error throws the list away
  revoke.cascade = true;
  EXPECT_TRUE(change(revoke).ok());
  EXPECT_EQ(Texts(grants), std::vector{of_owner});
}

TEST(PrivilegeRulesTest, NobodyGrantsTheOptionBack) {
  std::vector<Grant> grants;
  ASSERT_TRUE(
      ChangeGrants(grants, kOwner, {.grantee = kReader, .grantor = kOwner, .privileges = kSelect, .option = true})
          .ok());
  ASSERT_TRUE(
      ChangeGrants(grants, kOwner, {.grantee = kStranger, .grantor = kReader, .privileges = kSelect, .option = true})
          .ok());
  EXPECT_EQ(
      ChangeGrants(grants, kOwner, {.grantee = kReader, .grantor = kStranger, .privileges = kSelect, .option = true})
          .sqlstate(),
      "0LP01");
}

TEST(PrivilegeRulesTest, WhoGrantsIsTheOwnerIfItMayBe) {
  const AccessPtr access = MakeAccess();
  const std::vector<Grant> grants{{kReader, kOwner, kSelect | kInsert, kSelect}};
  const auto best = [&](RoleId role) {
    const Grantor grantor =
        BestGrantor(*access, role, kOwner, grants, kSelect | kInsert, AllPrivileges(ObjectKind::kTable));
    return std::pair(grantor.role, grantor.grantable);
  };
  EXPECT_EQ(best(kChief).first, kOwner);
  EXPECT_EQ(best(kMember), std::pair(kReader, kSelect));
  EXPECT_EQ(best(kStranger), std::pair(kStranger, Privileges{0}));
}

TEST(PrivilegeRulesTest, OwnersAreNotUnderRowSecurityUnlessForced) {
  const AccessPtr access = MakeAccess();
  TableDescriptor table = MakeOwned({})->descriptor;
  EXPECT_FALSE(IsUnderRowSecurity(*access, kReader, table));
  table.row_security = true;
  EXPECT_TRUE(IsUnderRowSecurity(*access, kReader, table));
  EXPECT_FALSE(IsUnderRowSecurity(*access, kOwner, table));
  table.force_row_security = true;
  EXPECT_TRUE(IsUnderRowSecurity(*access, kOwner, table));
  EXPECT_FALSE(IsUnderRowSecurity(*access, kChief, table));
}

}  // namespace
}  // namespace orrery::sql
