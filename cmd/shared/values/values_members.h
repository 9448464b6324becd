/*
 * values_members.h - distinguishes a line of `dump` from a JSON object that is itself a value.
 *
 * For a store whose entries have one part, `dump` prints {"value":21} and `ls` prints the value alone, which may be
 * {"sensor":"t1","value":21}. Reading the second as an entry would drop a member.
 */
#ifndef CMD_VALUES_MEMBERS_H
#define CMD_VALUES_MEMBERS_H

#include "stores/collections/collection.h"

enum values_members {
	VALUES_MEMBERS_EXACT,            /* only the part, and possibly this index or "mosaik"; or not a JSON object */
	VALUES_MEMBERS_KNOWN,            /* also members that `dump`, `tail` or `watch` print for some store */
	VALUES_MEMBERS_FOREIGN           /* also members that none of them prints */
};

/* Classifies the members of an object that is read as `part` of the entry with this index. */
enum values_members values_members_of(struct bytes json, enum part part, uint64_t index);

#endif
