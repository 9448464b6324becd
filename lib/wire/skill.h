/*
 * skill.h - what a node understands beyond what every release does that we talk to. Its card says it (discovery/card.h).
 *
 * A peer is sent no message that it does not understand, and a group is given no command that one of its members does not
 * know: replicas that ignore it would differ from the others. So a release that adds messages or commands adds a skill.
 */
#ifndef WIRE_SKILL_H
#define WIRE_SKILL_H

enum skill {
	SKILL_RESUMING = 1 << 0,       /* streams/streams.h: the messages from ATTACH on */
	SKILL_SHARING = 1 << 1,        /* and from JOIN on */
	SKILL_KEEPING = 1 << 2,        /* and SINCE, STATUS */
	SKILL_ACCOUNTING = 1 << 3,     /* and the messages from INTRO on */
	SKILL_REPORTING = 1 << 8,      /* node/report.h: the whole protocol */
	SKILL_TRANSACTIONS = 1 << 9,   /* collections/map_wire.h: map_transaction */
	SKILL_HOLDING = 1 << 10,       /* collections/lease.h */
	SKILL_RELAYING = 1 << 11,      /* quic/relay.h: it carries packets for others */
	SKILL_ONE_CONNECTION = 1 << 12, /* links/links.h: any connection to it will do for any protocol */
	SKILL_HISTORIES = 1 << 13,     /* groups/lineage.h: conflicts between histories, and their resolution */
	SKILL_JOBS = 1 << 14,          /* collections: the commands that keep lifetimes, share holds and change running jobs */
	SKILL_LOCK_SERVERS = 1 << 15   /* locks/lock_state.h: lock servers that leave, and histories that pause */
};

#endif
