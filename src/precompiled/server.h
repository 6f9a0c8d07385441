// sql.h, JSON and the interface of a node, for the layers above SQL.
#pragma once

#include <nlohmann/json.hpp>

#include "orrery/server/node.h"
#include "precompiled/sql.h"
