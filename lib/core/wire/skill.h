/*
 * skill.h - capabilities: the optional protocol features that a node advertises in its card (discovery/card.h).
 *
 * A peer is never sent a message that it does not support. A group accepts a command only if all its members support it,
 * because a replica that ignored it would diverge. A version that adds messages or commands must therefore add a capability.
 */
#ifndef WIRE_SKILL_H
#define WIRE_SKILL_H

enum skill {
	SKILL_RESUMING = 1 << 0,          /* protocol/streams.h: the messages from ATTACH on */
	SKILL_SHARING = 1 << 1,           /* the messages from JOIN on */
	SKILL_KEEPING = 1 << 2,           /* SINCE and STATUS */
	SKILL_ACCOUNTING = 1 << 3,        /* the messages from INTRO on */
	SKILL_PEEKING = 1 << 4,           /* PEEK */
	SKILL_ROLL_CALL = 1 << 5,         /* OTHERS */
	SKILL_DAMAGE_COUNT = 1 << 6,      /* the count in END may include damaged records */
	SKILL_CERTIFIED_NAMES = 1 << 7,   /* wire/stamp.h and locks/lock_list.h: names from host certificates */
	SKILL_REPORTING = 1 << 8,         /* node/report.h: the whole protocol */
	SKILL_TRANSACTIONS = 1 << 9,      /* collections/map_wire.h: map_transaction */
	SKILL_HOLDING = 1 << 10,          /* collections/lease.h */
	SKILL_RELAYING = 1 << 11,         /* quic/relay.h: the node relays packets for other nodes */
	SKILL_ONE_CONNECTION = 1 << 12,   /* links/links.h: one connection carries all protocols */
	SKILL_HISTORIES = 1 << 13,        /* member/lineage.h: conflicts between histories, and their resolution */
	SKILL_JOBS = 1 << 14, /* collections: commands that keep lifetimes, share leases and change running jobs */
	SKILL_LOCK_SERVERS = 1 << 15, /* locks/lock_state.h: lock servers that leave, and histories that pause */
	SKILL_RESTORE = 1 << 16, /* collections: commands that restore a backup, delay a job and load a job's state */
	SKILL_SNAPSHOT_READS = 1 << 17, /* service/client.h: queries that read a snapshot; collections/export.h */
	SKILL_LOCK_LIST = 1 << 18, /* locks/lock_list.h: the query that lists the held locks */
	SKILL_HEALTH = 1 << 19, /* member/group_health.c: the HEALTH message and request */
	SKILL_TICKETS = 1 << 20, /* service/client.h: the TICKETS message */
	SKILL_CALM = 1 << 21, /* discovery/announce_wire.h: the messages REFRESH and RELAX */
	SKILL_CHAINS = 1 << 22, /* service/client.h: chained commands */
	SKILL_SESSIONS = 1 << 23, /* service/client.h: sessions that clients own */
	SKILL_JOB_STAMPS = 1 << 24, /* collections/pqueue_stamp.h, pqueue_intake.h, and the failures of lease.h */
	SKILL_GATE = 1 << 25, /* member/group_gate.h, and all log commands that are newer than 0.4 */
	SKILL_POSTS = 1 << 26, /* node/report.h: the messages POST and DISMISS */
	SKILL_ORDER = 1 << 27, /* protocol/streams.h: the messages MODE, RENEW and LEASE */
	SKILL_REPLICATED = 1 << 28, /* protocol/leader.h: replicated streams */
	SKILL_ABOUT = 1 << 29, /* protocol/streams.h: the messages DESCRIBE and ABOUT, and ORIGIN_LAST */
};

/* The capabilities that are newer than 0.4. A log command that needs one waits for the gate. */
#define SKILLS_GATED (~((SKILL_GATE - 1ULL) | SKILL_REPLICATED))
/* Not a capability: the node is a voter of a group whose gate is closed. */
#define SKILL_GATE_CLOSED (1ULL << 62)
/* Not a capability: the node has a data directory. */
#define SKILL_DURABLE (1ULL << 61)

/* Capabilities for groups that every version with host certificates has. Never add to this list. */
#define SKILLS_OF_CERTIFIED \
	(SKILL_TRANSACTIONS | SKILL_HOLDING | SKILL_HISTORIES | SKILL_JOBS | SKILL_LOCK_SERVERS | SKILL_RESTORE | \
		SKILL_SNAPSHOT_READS | SKILL_LOCK_LIST | SKILL_HEALTH)

#endif
