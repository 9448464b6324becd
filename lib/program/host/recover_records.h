/* recover_records.h - warns if the survivor of a replicated stream lacks records that its Raft log cannot rebuild. */
#ifndef CMD_REPLICATED_RECOVER_RECORDS_H
#define CMD_REPLICATED_RECOVER_RECORDS_H

#include "disk/raftlog/store_recover.h"

/* Call it after a successful store_recover. It reads the whole journal, and does nothing for other kinds of groups. */
void recover_records_check(const char *name, const struct store_recovery *recovery, const struct store_recovery_result *result);

#endif
