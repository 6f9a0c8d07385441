// What tests/sql/cases cannot ask of PostgreSQL: where this server differs on purpose.
#include "sql/catalog/ddl/role_changes.h"

#include <gtest/gtest.h>

#include "orrery/base/wire.h"
#include "orrery/sql/catalog/descriptor.h"

namespace orrery::sql {
namespace {

class RoleChangesTest : public testing::Test {
 protected:
  Status Create(const std::string& name, RoleOptions options) {
    const CreateRole command{.name = name, .options = std::move(options)};
    RETURN_IF_ERROR(changes_.CheckCreate(command));
    return changes_.Create(command, next_id_++, [] { return std::string("0123456789abcdef"); });
  }
  const RoleDescriptor& Role(const std::string& name) const { return *changes_.access()->Find(name); }

  DdlResult result_;
  RoleChanges changes_{InitialAccess(), {.current = kRoleOid, .session = kRoleOid}, result_};
  RoleId next_id_ = RoleId(kFirstUserDescriptorId);
};

TEST_F(RoleChangesTest, APasswordIsKeptAsAVerifier) {
  ASSERT_TRUE(Create("ann", {.password = "secret"}).ok());
  EXPECT_TRUE(Role("ann").password.starts_with("SCRAM-SHA-256$4096:")) << Role("ann").password;
  const std::string verifier = Role("ann").password;
  ASSERT_TRUE(Create("bob", {.password = verifier}).ok());
  EXPECT_EQ(Role("bob").password, verifier);
}

TEST_F(RoleChangesTest, AnMd5HashIsRefusedAndSomethingLikeItIsAPassword) {
  const Status refused = Create("ann", {.password = "md50123456789abcdef0123456789abcdef"});
  EXPECT_EQ(refused.sqlstate(), "0A000");
  EXPECT_EQ(refused.message(), "MD5 passwords are not supported");
  ASSERT_TRUE(Create("bob", {.password = "md50123456789abcdef0123456789abcdeF"}).ok());
  EXPECT_TRUE(Role("bob").password.starts_with("SCRAM-SHA-256$"));
}

// Or nobody could give anybody anything.
TEST_F(RoleChangesTest, TheFirstRoleStaysASuperuser) {
  const AlterRole command{.role = {.name = "postgres"}, .options = {.superuser = false}};
  EXPECT_EQ(changes_.Alter(command, nullptr).sqlstate(), "0A000");
  EXPECT_TRUE(Role("postgres").superuser);
}

// A session outlives its role.
TEST_F(RoleChangesTest, ADroppedRoleIsNobodysMember) {
  ASSERT_TRUE(Create("staff", {}).ok());
  RoleChanges changes(changes_.access(), {.current = kRoleOid, .session = 99999}, result_);
  const Status refused =
      changes.Grant({.roles = {"staff"}, .members = {{.kind = ParsedRoleName::Kind::kSessionUser, .name = ""}}});
  EXPECT_EQ(refused.sqlstate(), "42704");
}

TEST_F(RoleChangesTest, WhatIsStoredComesBack) {
  ASSERT_TRUE(Create("ann", {.inherit = false,
                             .login = true,
                             .sessions_max = 0,
                             .valid_until = "x",
                             .valid_until_us = -5,
                             .member_of = {{.name = "pg_monitor"}}})
                  .ok());
  RoleDescriptor decoded;
  ASSERT_TRUE(wire::Decode(wire::Encode(Role("ann")), decoded).ok());
  EXPECT_EQ(wire::Encode(decoded), wire::Encode(Role("ann")));
  EXPECT_EQ(decoded.sessions_max, 0U);  // none may come, which is not the same as no limit
  EXPECT_EQ(decoded.valid_until, -5);
  EXPECT_EQ(decoded.member_of.size(), 1U);
}

}  // namespace
}  // namespace orrery::sql
