/*
 * pool_log.h - the log of a placed store owns its settings and voters. Its record has only a copy, for the planner.
 *
 * The store's leader commits the settings that only the record has. From then on it copies
 * the log's settings into the record, with its history and its applied index. Within a history the higher index wins, so a
 * deposed leader cannot put older values back. A copy from another history is replaced only while there is no conflict. So is a
 * higher index that a leader has outlasted: it was not deposed, so that index is from a fork that was discarded.
 *
 * A recovered history replaces the copy of its ancestor even during a conflict, and names itself as the heir.
 */
#ifndef POOL_POOL_LOG_H
#define POOL_POOL_LOG_H

#include "stores/pool/pool_step.h"

/* Returns the record's settings that the log lacks. stored: the record in the leader's own placement. */
struct store_settings pool_log_missing(const struct pool_log *log, const struct pool_record *record,
	const struct pool_record *stored);
/* Whether this replica leads without a conflict, although the record has a higher index of its history. */
bool pool_log_is_behind_record(const struct step_input *input);
/* For the leader: returns ACTION_ADD_SETTINGS, ACTION_KEEP, or ACTION_WRITE with a new copy in *record. */
enum pool_action pool_log_step(const struct step_input *input, struct pool_record *record);
/*
 * Returns how many other replicas must have the data before this one may go. The record can raise that number, but after the
 * upgrade it cannot lower it.
 */
uint8_t pool_log_replicas(const struct step_input *input);

#endif
