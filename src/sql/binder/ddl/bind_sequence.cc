// CREATE, ALTER and DROP SEQUENCE; serial and identity columns.
#include <algorithm>

#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/types/text_io.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/ddl/sequence_binder.h"

namespace orrery::sql {

namespace {

std::vector<TableName> SequenceNames(const std::vector<ParsedTableName>& names) {
  std::vector<TableName> out;
  for (const ParsedTableName& name : names) out.push_back({name.schema, name.name});
  return out;
}

struct Serial {
  std::string_view name;
  Oid type;
};
constexpr Serial kSerials[] = {{"serial", oid::kInt4},  {"serial4", oid::kInt4},     {"bigserial", oid::kInt8},
                               {"serial8", oid::kInt8}, {"smallserial", oid::kInt2}, {"serial2", oid::kInt2}};

}  // namespace

StatusOr<SequenceOwner> SequenceBinder::OwnerOf(const ParsedSequenceOption& option) const {
  SequenceOwner owner;
  const std::vector<std::string>& names = option.names;
  if (names.size() == 1) {
    if (names[0] == "none") return owner;
    return context_.Error("42601", "invalid OWNED BY option")
        .WithHint("Specify OWNED BY table.column or OWNED BY NONE.");
  }
  owner.column = names.back();
  owner.table = TableName{names.size() > 2 ? names[names.size() - 3] : "", names[names.size() - 2]};
  return owner;
}

Status SequenceBinder::Option(const ParsedSequenceOption& option, SequenceOptions& out) const {
  const auto number = [&]() -> StatusOr<int64_t> {
    auto value = ParseText({oid::kInt8}, option.value, context_.options().format);
    if (!value.ok()) return value.status();
    return value->as_int();
  };
  const auto limit = [&](std::optional<SequenceOptions::Limit>& target) -> Status {
    target.emplace();
    if (!option.has_value) return OkStatus();
    ASSIGN_OR_RETURN(target->value, number());
    return OkStatus();
  };
  const auto plain = [&](std::optional<int64_t>& target) -> Status {
    ASSIGN_OR_RETURN(target, number());
    return OkStatus();
  };
  if (option.name == "as") {
    const TypeInfo* const type = FindTypeByName(option.value);
    if (type == nullptr)
      return context_.Error("42704", "type \"" + option.value + "\" does not exist", option.type_position);
    out.type = type->oid;
    return OkStatus();
  }
  if (option.name == "increment") return plain(out.increment);
  if (option.name == "start") return plain(out.start);
  if (option.name == "cache") return plain(out.cache);
  if (option.name == "maxvalue") return limit(out.max);
  if (option.name == "minvalue") return limit(out.min);
  if (option.name == "restart") return limit(out.restart);
  if (option.name == "cycle") {
    out.cycle = option.value == "true";
    return OkStatus();
  }
  if (option.name == "owned_by") {
    ASSIGN_OR_RETURN(out.owner, OwnerOf(option));
    return OkStatus();
  }
  return context_.Error("42601", "sequence option \"" + option.name + "\" not supported here", option.position);
}

StatusOr<SequenceOptions> SequenceBinder::OptionsOf(const std::vector<ParsedSequenceOption>& options) const {
  SequenceOptions out;
  for (auto option = options.begin(); option != options.end(); ++option) {
    const bool again =
        std::any_of(options.begin(), option, [&](const auto& earlier) { return earlier.name == option->name; });
    if (again) return context_.Error("42601", "conflicting or redundant options", option->position);
    RETURN_IF_ERROR(Option(*option, out));
  }
  return out;
}

StatusOr<BoundNode> SequenceBinder::Create(const ParsedCreateSequence& create) const {
  CreateSequenceCommand command{{create.sequence.schema, create.sequence.name}, create.if_not_exists, {}};
  StatusOr<SequenceOptions> options = OptionsOf(create.options);
  if (!options.ok() && !create.if_not_exists) return options.status();
  if (options.ok()) {
    command.options = std::move(*options);
  } else {
    ASSIGN_OR_RETURN(const bool is_taken, catalog_.IsTaken(create.sequence));
    if (!is_taken) return options.status();
  }
  return BoundNode(BoundDdl{std::move(command), {}});
}

StatusOr<BoundNode> SequenceBinder::Alter(const ParsedAlterSequence& alter) const {
  AlterSequenceCommand command{{alter.sequence.schema, alter.sequence.name}, alter.if_exists, {}, alter.new_name};
  if (alter.gives || alter.unlogged) {
    AlterTableCommand given{.table = command.sequence, .if_exists = alter.if_exists};
    if (alter.gives) given.actions.push_back(SetOwnerCommand{alter.owner});
    if (alter.unlogged) given.actions.push_back(SetOptionsCommand{.unlogged = alter.unlogged});
    return BoundNode(BoundDdl{std::move(given), {}});
  }
  // Without a sequence of that name, the catalog's error comes before any about the options.
  ASSIGN_OR_RETURN(const TableUse use, context_.options().catalog.FindTable(
                                           context_.runtime_context(), alter.sequence.schema, alter.sequence.name));
  if (use.table && use.table->is_sequence()) {
    ASSIGN_OR_RETURN(command.options, OptionsOf(alter.options));
  }
  return BoundNode(BoundDdl{std::move(command), {}});
}

// ALTER TABLE of a sequence: PostgreSQL names the action.
Status SequenceBinder::CheckAlteration(const ParsedAlterTable& alter, const Table& table) const {
  using Kind = ParsedAlterTable::Kind;
  const RelationKind kind = table.descriptor.kind;
  if (kind == RelationKind::kTable) return OkStatus();
  for (const ParsedAlterTable::Command& command : alter.commands) {
    if (kind == RelationKind::kMaterializedView && command.kind >= Kind::kSetStatistics && command.kind < Kind::kAttach)
      continue;
    if (table.is_view() && (command.kind == Kind::kSetDefault || command.kind == Kind::kDropDefault)) continue;
    if (table.is_sequence() && (command.kind == Kind::kSetLogged || command.kind == Kind::kSetUnlogged)) continue;
    std::string_view action;
    switch (command.kind) {
      case Kind::kAddColumn: action = "ADD COLUMN"; break;
      case Kind::kDropColumn: action = "DROP COLUMN"; break;
      case Kind::kAddConstraint: action = "ADD CONSTRAINT"; break;
      case Kind::kDropConstraint: action = "DROP CONSTRAINT"; break;
      case Kind::kSetDefault:
      case Kind::kDropDefault: action = "ALTER COLUMN ... SET DEFAULT"; break;
      case Kind::kSetNotNull: action = "ALTER COLUMN ... SET NOT NULL"; break;
      case Kind::kDropNotNull: action = "ALTER COLUMN ... DROP NOT NULL"; break;
      case Kind::kAlterType: action = "ALTER COLUMN ... SET DATA TYPE"; break;
      case Kind::kSetExpression: action = "ALTER COLUMN ... SET EXPRESSION"; break;
      case Kind::kDropExpression: action = "ALTER COLUMN ... DROP EXPRESSION"; break;
      case Kind::kAlterConstraint: action = "ALTER CONSTRAINT"; break;
      case Kind::kValidateConstraint: action = "VALIDATE CONSTRAINT"; break;
      case Kind::kSetOptions: action = "SET"; break;
      case Kind::kResetOptions: action = "RESET"; break;
      case Kind::kAddIdentity: action = "ALTER COLUMN ... ADD IDENTITY"; break;
      case Kind::kSetIdentity: action = "ALTER COLUMN ... SET"; break;
      case Kind::kDropIdentity: action = "ALTER COLUMN ... DROP IDENTITY"; break;
      case Kind::kRowSecurity: action = "ENABLE ROW SECURITY"; break;
      case Kind::kSetStatistics: action = "ALTER COLUMN ... SET STATISTICS"; break;
      case Kind::kSetStorage: action = "ALTER COLUMN ... SET STORAGE"; break;
      case Kind::kSetCompression: action = "ALTER COLUMN ... SET COMPRESSION"; break;
      case Kind::kSetColumnOptions: action = "ALTER COLUMN ... SET"; break;
      case Kind::kResetColumnOptions: action = "ALTER COLUMN ... RESET"; break;
      case Kind::kClusterOn: action = command.name.empty() ? "SET WITHOUT CLUSTER" : "CLUSTER ON"; break;
      case Kind::kReplicaIdentity: action = "REPLICA IDENTITY"; break;
      case Kind::kAttach: action = "ATTACH PARTITION"; break;
      case Kind::kDetach:
      case Kind::kDetachConcurrently: action = "DETACH PARTITION"; break;
      case Kind::kInherit: action = "INHERIT"; break;
      case Kind::kDisinherit: action = "NO INHERIT"; break;
      case Kind::kSetLogged: action = "SET LOGGED"; break;
      case Kind::kSetUnlogged: action = "SET UNLOGGED"; break;
      case Kind::kOfType: action = "OF"; break;
      case Kind::kNotOfType: action = "NOT OF"; break;
      case Kind::kOwner: continue;
    }
    return context_
        .Error("42809",
               "ALTER action " + std::string(action) + " cannot be performed on relation \"" + table.name() + "\"")
        .WithDetail("This operation is not supported for " + std::string(KindName(table)) + "s.");
  }
  return OkStatus();
}

BoundNode SequenceBinder::Drop(const ParsedDropSequence& drop) {
  return BoundDdl{DropSequencesCommand{SequenceNames(drop.sequences), drop.if_exists, drop.cascade}, {}};
}

std::optional<Type> SequenceBinder::SerialType(const ParsedTypeName& type) {
  if (type.names.size() != 1) return std::nullopt;
  for (const Serial& serial : kSerials)
    if (serial.name == type.names[0]) return Type{serial.type};
  return std::nullopt;
}

StatusOr<ColumnSequence> SequenceBinder::OfIdentity(const ParsedIdentity& identity) const {
  ColumnSequence out;
  std::vector<ParsedSequenceOption> options = identity.options;
  for (const ParsedSequenceOption& option : options)  // the column has said it
    if (option.name == "as") return context_.Error("42601", "conflicting or redundant options", option.position);
  std::erase_if(options, [&](const ParsedSequenceOption& option) {
    if (option.name != "sequence_name") return false;
    out.name = {option.names.size() > 1 ? option.names[option.names.size() - 2] : "", option.names.back()};
    return true;
  });
  ASSIGN_OR_RETURN(out.options, OptionsOf(options));
  return out;
}

namespace {
Generated WhenGenerated(bool always) { return always ? Generated::kIdentityAlways : Generated::kIdentityByDefault; }
}  // namespace

StatusOr<std::optional<ColumnSequence>> SequenceBinder::OfColumn(const ParsedColumnDefinition& parsed,
                                                                 std::string_view table,
                                                                 ColumnDescriptor& column) const {
  const std::string of = "for column \"" + parsed.name + "\" of table \"" + std::string(table) + "\"";
  const bool is_serial = SerialType(parsed.type).has_value();
  if (!is_serial && !parsed.identity) return std::optional<ColumnSequence>();
  if (is_serial && parsed.type.array_dimensions > 0)
    return context_.Error("0A000", "array of serial is not implemented", parsed.type.position);
  if (is_serial && parsed.default_value)
    return context_.Error("42601", "multiple default values specified " + of, parsed.default_value->position);
  if (parsed.null) return context_.Error("42601", "conflicting NULL/NOT NULL declarations " + of, parsed.position);
  if (parsed.identity && (parsed.default_value || is_serial))
    return context_.Error("42601", "both default and identity specified " + of, parsed.identity->position);
  if (parsed.identity && parsed.generated)
    return context_.Error("42601", "both identity and generation expression specified " + of,
                          parsed.identity->position);
  column.not_null = true;
  ColumnSequence out;
  if (parsed.identity) {
    ASSIGN_OR_RETURN(out, OfIdentity(*parsed.identity));
    column.generated = WhenGenerated(*parsed.identity->always);
  }
  if (!out.options.type) out.options.type = column.type;
  return std::optional(std::move(out));
}

StatusOr<IdentityCommand> SequenceBinder::ChangeIdentity(const ParsedAlterTable::Command& command, const Table& table,
                                                         const ColumnDescriptor& column) const {
  const std::string named = "column \"" + column.name + "\" of relation \"" + table.name() + "\" ";
  IdentityCommand out{.column = column.name, .if_exists = command.if_exists};
  if (command.kind == ParsedAlterTable::Kind::kDropIdentity) {
    out.kind = IdentityCommand::Kind::kDrop;
    if (column.is_identity() || command.if_exists) return out;
    return context_.Error("55000", named + "is not an identity column");
  }
  const ParsedIdentity& identity = *command.column.identity;
  if (identity.always) out.generated = WhenGenerated(*identity.always);
  ASSIGN_OR_RETURN(out.sequence, OfIdentity(identity));
  if (command.kind == ParsedAlterTable::Kind::kSetIdentity) {
    out.kind = IdentityCommand::Kind::kSet;
    if (column.is_identity()) return out;
    return context_.Error("55000", named + "is not an identity column");
  }
  out.kind = IdentityCommand::Kind::kAdd;
  if (!out.sequence.options.type) out.sequence.options.type = column.type;
  const Oid type = *out.sequence.options.type;
  if (type != oid::kInt2 && type != oid::kInt4 && type != oid::kInt8)
    return context_.Error("22023", "identity column type must be smallint, integer, or bigint");
  if (!column.not_null)
    return context_.Error("55000", named + "must be declared NOT NULL before identity can be added");
  if (column.is_identity()) return context_.Error("55000", named + "is already an identity column");
  if (column.default_sql) return context_.Error("55000", named + "already has a default value");
  return out;
}

Status SequenceBinder::CheckColumnChange(const ParsedAlterTable::Command& command, const Table& table,
                                         const ColumnDescriptor& column) const {
  using Kind = ParsedAlterTable::Kind;
  const bool of_default = command.kind == Kind::kSetDefault || command.kind == Kind::kDropDefault;
  if (!column.is_identity() || (!of_default && command.kind != Kind::kDropNotNull)) return OkStatus();
  const Status error = context_.Error(
      "42601", "column \"" + column.name + "\" of relation \"" + table.name() + "\" is an identity column");
  if (command.kind != Kind::kDropDefault) return error;
  return error.WithHint("Use ALTER TABLE ... ALTER COLUMN ... DROP IDENTITY instead.");
}

}  // namespace orrery::sql
