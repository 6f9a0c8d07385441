// Converts the definitions that were stored before cluster version 13 to references by id (docs/design/definitions.md).
// A definition that no longer binds stays as it is. Holds no state between calls.
#pragma once

#include <cstdint>
#include <span>

#include "orrery/sql/binder/binder.h"

namespace orrery::sql {

// Nodes before cluster version 26 cannot read all converted casts.
enum class StoredCasts : uint8_t { kKeep, kConvert };

// The command that converts these relations and types, to be run in the transaction of `options.catalog`.
// `context` and `options` must outlive it.
StatusOr<DdlCommand> BindDefinitionUpgrade(const runtime::Context& context, const BinderOptions& options,
                                           std::span<const TablePtr> relations, std::span<const TypeDescriptor> types,
                                           StoredCasts casts);

}  // namespace orrery::sql
