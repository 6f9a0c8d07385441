// The commands on streams, by the file that has them. Each takes its request and writes one reply.
#pragma once

#include "cache/commands.h"

namespace orrery::cache {

// stream_commands.cc
Status XAdd(Call& call);
Status XTrim(Call& call);
Status XDel(Call& call);
Status XLen(Call& call);
Status XRange(Call& call);  // and XREVRANGE
Status XSetId(Call& call);
Status XInfoStream(Call& call);

// stream_reads.cc
Status XRead(Call& call);  // and XREADGROUP

// group_commands.cc
Status XGroupCreate(Call& call);
Status XGroupSetId(Call& call);
Status XGroupDestroy(Call& call);
Status XGroupCreateConsumer(Call& call);
Status XGroupDelConsumer(Call& call);
Status XInfoGroups(Call& call);
Status XInfoConsumers(Call& call);

// pending_commands.cc
Status XAck(Call& call);
Status XPending(Call& call);
Status XClaim(Call& call);
Status XAutoClaim(Call& call);

}  // namespace orrery::cache
