// What a role may learn of a table's changes through CLIENT TRACKING: no more than its SELECT would show. Pure.
#pragma once

#include <cstdint>

#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/descriptor.h"

namespace orrery::cache {

enum class Hears : uint8_t { kNothing, kThatSomeChanged, kNames };

// `access` covers all databases.
Hears WhatHears(const sql::Access& access, sql::RoleId role, const sql::Table& table);

}  // namespace orrery::cache
