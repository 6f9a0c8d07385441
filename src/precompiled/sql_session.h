// sql_exec.h and the state of a session.
#pragma once

#include "orrery/sql/catalog/ddl/routine_commands.h"
#include "orrery/sql/parser/parsed_routines.h"
#include "precompiled/sql_exec.h"
#include "sql/session/session_state.h"
#include "sql/session/transaction/current_transaction.h"
