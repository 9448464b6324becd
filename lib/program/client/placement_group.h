/* placement_group.h - the group id of a placed store, for programs that do not link the code of a replica. */
#ifndef CMD_PLACEMENT_GROUP_H
#define CMD_PLACEMENT_GROUP_H

#include "program/options/options.h"
#include "stores/pool/pool_record.h"

struct id placement_group(const struct pool_record *record, const struct common *common);

#endif
