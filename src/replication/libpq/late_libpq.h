// What we use of libpq, which is loaded with the first connection.
#pragma once

#include <libpq-fe.h>

#include <memory>

#include "orrery/base/late_function.h"

namespace orrery {

template <typename Pointer>
struct PqFunction : LateFunction<Pointer> {
  explicit constexpr PqFunction(const char* name) : LateFunction<Pointer>("libpq.so.5", name) {}
};

// NOLINTBEGIN(readability-identifier-naming): the library's names
inline const PqFunction<decltype(&::PQclear)> PQclear{"PQclear"};
inline const PqFunction<decltype(&::PQcmdTuples)> PQcmdTuples{"PQcmdTuples"};
inline const PqFunction<decltype(&::PQconnectPoll)> PQconnectPoll{"PQconnectPoll"};
inline const PqFunction<decltype(&::PQconnectStartParams)> PQconnectStartParams{"PQconnectStartParams"};
inline const PqFunction<decltype(&::PQconnectdb)> PQconnectdb{"PQconnectdb"};
inline const PqFunction<decltype(&::PQconsumeInput)> PQconsumeInput{"PQconsumeInput"};
inline const PqFunction<decltype(&::PQerrorMessage)> PQerrorMessage{"PQerrorMessage"};
inline const PqFunction<decltype(&::PQexec)> PQexec{"PQexec"};
inline const PqFunction<decltype(&::PQexecParams)> PQexecParams{"PQexecParams"};
inline const PqFunction<decltype(&::PQfinish)> PQfinish{"PQfinish"};
inline const PqFunction<decltype(&::PQfname)> PQfname{"PQfname"};
inline const PqFunction<decltype(&::PQgetResult)> PQgetResult{"PQgetResult"};
inline const PqFunction<decltype(&::PQgetisnull)> PQgetisnull{"PQgetisnull"};
inline const PqFunction<decltype(&::PQgetvalue)> PQgetvalue{"PQgetvalue"};
inline const PqFunction<decltype(&::PQisBusy)> PQisBusy{"PQisBusy"};
inline const PqFunction<decltype(&::PQnfields)> PQnfields{"PQnfields"};
inline const PqFunction<decltype(&::PQntuples)> PQntuples{"PQntuples"};
inline const PqFunction<decltype(&::PQputCopyData)> PQputCopyData{"PQputCopyData"};
inline const PqFunction<decltype(&::PQputCopyEnd)> PQputCopyEnd{"PQputCopyEnd"};
inline const PqFunction<decltype(&::PQresultErrorField)> PQresultErrorField{"PQresultErrorField"};
inline const PqFunction<decltype(&::PQresultStatus)> PQresultStatus{"PQresultStatus"};
inline const PqFunction<decltype(&::PQsendPrepare)> PQsendPrepare{"PQsendPrepare"};
inline const PqFunction<decltype(&::PQsendQuery)> PQsendQuery{"PQsendQuery"};
inline const PqFunction<decltype(&::PQsendQueryPrepared)> PQsendQueryPrepared{"PQsendQueryPrepared"};
inline const PqFunction<decltype(&::PQsetNoticeProcessor)> PQsetNoticeProcessor{"PQsetNoticeProcessor"};
inline const PqFunction<decltype(&::PQconnectdbParams)> PQconnectdbParams{"PQconnectdbParams"};
inline const PqFunction<decltype(&::PQconninfoFree)> PQconninfoFree{"PQconninfoFree"};
inline const PqFunction<decltype(&::PQconninfoParse)> PQconninfoParse{"PQconninfoParse"};
inline const PqFunction<decltype(&::PQflush)> PQflush{"PQflush"};
inline const PqFunction<decltype(&::PQfreemem)> PQfreemem{"PQfreemem"};
inline const PqFunction<decltype(&::PQgetCopyData)> PQgetCopyData{"PQgetCopyData"};
inline const PqFunction<decltype(&::PQserverVersion)> PQserverVersion{"PQserverVersion"};
inline const PqFunction<decltype(&::PQsetnonblocking)> PQsetnonblocking{"PQsetnonblocking"};
inline const PqFunction<decltype(&::PQsocket)> PQsocket{"PQsocket"};
inline const PqFunction<decltype(&::PQstatus)> PQstatus{"PQstatus"};
inline const PqFunction<decltype(&::PQtransactionStatus)> PQtransactionStatus{"PQtransactionStatus"};
// NOLINTEND(readability-identifier-naming)

struct PqCloser {
  void operator()(PGconn* connection) const { PQfinish(connection); }
  void operator()(PGresult* result) const { PQclear(result); }
};
using PqConnection = std::unique_ptr<PGconn, PqCloser>;
using PqResult = std::unique_ptr<PGresult, PqCloser>;

}  // namespace orrery
