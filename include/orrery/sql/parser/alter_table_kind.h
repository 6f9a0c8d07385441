// The subcommands of ALTER TABLE.
#pragma once

#include <cstdint>

namespace orrery::sql {

enum class AlterTableKind : uint8_t {
  kAddColumn,
  kDropColumn,
  kAddConstraint,
  kDropConstraint,
  kSetDefault,
  kDropDefault,
  kSetNotNull,
  kDropNotNull,
  kSetOptions,
  kResetOptions,
  kOwner,
  kAlterType,
  kValidateConstraint,
  kSetExpression,
  kDropExpression,
  kAlterConstraint,
  kAddIdentity,
  kSetIdentity,
  kDropIdentity,
  kRowSecurity,
  kSetStatistics,
  kSetStorage,
  kSetCompression,
  kSetColumnOptions,
  kResetColumnOptions,
  kClusterOn,
  kReplicaIdentity,
  kAttach,
  kDetach,
  kDetachConcurrently,
  kInherit,
  kDisinherit,
  kSetLogged,
  kSetUnlogged,
  kOfType,
  kNotOfType,
};

}  // namespace orrery::sql
