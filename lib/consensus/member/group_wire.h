/*
 * group_wire.h - messages between the group layers of two members. raft's messages have kinds below 64.
 *
 *     [kind, fields ...]     the fields of each kind in the order of struct group_message
 */
#ifndef GROUPS_GROUP_WIRE_H
#define GROUPS_GROUP_WIRE_H

#include "consensus/raft/persist.h"

enum group_message_kind {
	MESSAGE_PROPOSE = 64,        /* lineage, kind, number: commands, bytes: payload */
	MESSAGE_REFUSED,             /* lineage: a PROPOSE for it was not taken in */
	MESSAGE_SNAPSHOT_ASK,        /* lineage, index: what the sender has */
	MESSAGE_OFFER,               /* lineage, meta, bytes: hashes */
	MESSAGE_CHUNK_ASK,           /* lineage, index, number, root */
	MESSAGE_CHUNK,               /* lineage, index, number, bytes */
	MESSAGE_CHUNK_GONE,          /* lineage, index, number */
	MESSAGE_REPORT,              /* lineage, kind: of hash, index, root: the hash */
	MESSAGE_BIRTH,               /* lineage, bytes: proposal. See genesis.h for this and the next six */
	MESSAGE_BIRTH_READY,         /* lineage */
	MESSAGE_BIRTH_REFUSED,       /* lineage */
	MESSAGE_BIRTH_SEALED,        /* lineage */
	MESSAGE_BIRTH_ABANDONED,     /* lineage */
	MESSAGE_BIRTH_ASK,           /* lineage */
	MESSAGE_BIRTH_UNSEALED,      /* lineage */
	MESSAGE_STATEMENT,           /* lineage, index: its position, number: 1 if a member passed it on to its leader */
	MESSAGE_DISSOLVED,           /* lineage, index: position, root: of the lineage that it gave way to */
	/* number: as for STATEMENT. */
	MESSAGE_PROFILE,             /* lineage, number, bytes: see profile.h */
	MESSAGE_DISCARD,             /* lineage, number: an operator orders that it be discarded */
	/* See group_health.c. number: the sender's term if it leads, otherwise 0. */
	MESSAGE_HEALTH,              /* lineage, kind: the sender's condition, number, bytes: verdicts */
	MESSAGE_ANNEX,               /* lineage, bytes. Only in a group with an annex (group_annex.h) */
	MESSAGE_CLOCK,               /* lineage, index: upper bound, number: wall time; 0: unknown */
	/* See group_audit.h. number: the term. */
	MESSAGE_AUDIT,               /* lineage, kind: 1 if the sender is sure, number */
	MESSAGE_CLEARED,             /* lineage, index: the leader's last, number */
	MESSAGE_MEMORY,              /* lineage, kind: pending, index: ceiling, number: budget, size: log_max */
	MESSAGE_OWNER,               /* lineage: the id of the group, bytes. See group_role.h */
	MESSAGE_MEMORY_AND_DISK,     /* as MEMORY, and disk: the ceiling that its disk sets */
	MESSAGE_END
};

struct group_message {
	enum group_message_kind kind;
	struct id lineage;
	uint64_t what;                   /* the "kind" in the fields above */
	uint64_t index;
	uint64_t number;
	struct id root;
	struct snapshot_meta meta;
	struct bytes bytes;              /* borrowed */
	uint64_t size;
	uint64_t disk;
};

struct blob *group_wire_encode(const struct group_message *message);
MUST_CHECK enum error group_wire_decode(struct bytes encoded, struct group_message *out);
/* Whether the message is one of the group layer. */
bool group_wire_is_ours(struct bytes encoded);

#endif
