// The catalog's part of the statements about publications and subscriptions.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "orrery/sql/catalog/publications.h"
#include "sql/catalog/ddl/ddl_context.h"

namespace orrery::sql {

Status RunReplicationCommand(const DdlContext& ddl, const ReplicationStatement& statement);

// Apply CREATE, or an ALTER that only this kind of object has. The caller has checked the owner.
Status DefineObject(const DdlContext& ddl, const ReplicationStatement& statement, PublicationDescriptor& publication);
Status DefineObject(const DdlContext& ddl, const ReplicationStatement& statement, SubscriptionDescriptor& subscription);

// The names of the publications that have the table itself as a member.
StatusOr<std::vector<std::string>> PublicationsOf(const DdlContext& ddl, DescriptorId table);

// 42501 unless the current role is a superuser.
Status CheckSuperuserTo(const DdlContext& ddl, std::string_view action);

}  // namespace orrery::sql
