// Pointers to statements whose contents few files need. The definitions are in parsed_roles.h, parsed_grants.h, and so
// on.
#pragma once

#include <memory>

namespace orrery::sql {

struct RoleStatement;
struct GrantStatement;
struct NameStatement;  // databases, schemas, comments
struct ViewStatement;
struct TypeStatement;
struct SessionStatement;  // locks on tables, notifications, extensions
struct MergeStatement;
struct StatisticsStatement;
using StatisticsStatementPtr = std::shared_ptr<const StatisticsStatement>;
struct ReplicationStatement;
using ReplicationStatementPtr = std::shared_ptr<const ReplicationStatement>;
struct RoutineStatement;
using RoleStatementPtr = std::shared_ptr<const RoleStatement>;
using GrantStatementPtr = std::shared_ptr<const GrantStatement>;
using NameStatementPtr = std::shared_ptr<const NameStatement>;
using ViewStatementPtr = std::shared_ptr<const ViewStatement>;
using TypeStatementPtr = std::shared_ptr<const TypeStatement>;
using SessionStatementPtr = std::shared_ptr<const SessionStatement>;
using MergeStatementPtr = std::shared_ptr<const MergeStatement>;
using RoutineStatementPtr = std::shared_ptr<const RoutineStatement>;

}  // namespace orrery::sql
