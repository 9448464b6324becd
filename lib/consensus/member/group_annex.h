/*
 * group_annex.h - data that a group's commands produce, but that the owner stores outside the state and its snapshots.
 *
 * The annex is a sequence that only grows. A snapshot replaces the commands that would produce it again, so the group stores
 * or installs one only when the annex is synced up to the snapshot's end. The owners copy missing data between themselves.
 */
#ifndef GROUPS_GROUP_ANNEX_H
#define GROUPS_GROUP_ANNEX_H

#include "consensus/member/group.h"

/* These run inside the group's functions, and may only inspect the group. The bytes are borrowed. */
struct annex_ops {
	void (*on_commit)(void *self, struct bytes command, struct bytes result); /* committed commands, but see on_end */
	/* The present state is to be stored or installed as a snapshot. Returns the end of the annex that belongs to it. */
	uint64_t (*on_snapshot)(void *self);
	void (*on_reset)(void *self); /* the member has a new incarnation and an empty log */
	enum error (*on_message)(void *self, msec now, const struct id *peer, struct bytes message);
	bool (*answers)(struct bytes query); /* the query becomes a GROUP_QUESTION */
	/* Asks the other members to read and repair their whole annex. It is repeated with the same token, which is not 0. */
	void (*verify)(void *self, uint64_t token);
	bool (*is_verified)(const void *self, const struct id *peer); /* for the last token */
	/*
	 * The member is about to erase its log. on_commit follows for the rest of it, committed or not. The annex must store
	 * all that it has received, delete nothing, and then report is_archivable.
	 */
	void (*on_end)(void *self);
	/*
	 * Whether the status includes a cut of the annex that a crash could still undo. The group holds its writes back
	 * meanwhile, because they may depend on the cut. The owner must take the group's effects when that ends.
	 */
	bool (*is_cutting)(const void *self);
};

struct annex_status {
	uint64_t synced;
	uint64_t unsynced_size; /* bytes that wait in memory for the disk; entries wait for them if memory is short */
	bool refuses_entries; /* from a leader, and as a leader */
	bool refuses_forwarded; /* as a leader, it appends only its own proposals */
	bool holds_proposals; /* its own wait; briefly, because they have no deadline meanwhile */
	bool is_restored; /* see struct profile */
	bool is_archivable; /* since on_end, everything was synced and read back */
	enum member_condition condition;
};

/* Call it before the group's first turn. ops and self are borrowed for as long as the group takes input. */
void group_annex_attach(struct group *group, const struct annex_ops *ops, void *self);
bool group_annex_exists(const struct group *group);
void group_annex_set_status(struct group *group, msec now, const struct annex_status *status);
/* Only members of our history receive the message. It may be lost. */
void group_annex_send(struct group *group, const struct id *peer, enum raft_lane lane, struct bytes message);
/* The same for a short message that is sent regularly, changes little, and supersedes the earlier ones. */
void group_annex_send_status(struct group *group, const struct id *peer, struct bytes message);

struct annex_view {
	struct member self;
	const struct configuration *voters; /* the latest; borrowed until the next input */
	struct id leader;
	uint64_t lead_term; /* we lead in this term, and have applied all entries of earlier ones; otherwise 0 */
	uint64_t state_term; /* of the last entry in the state, or in the snapshot that is being fetched */
	bool is_restoring; /* the state is incomplete, or is that of a fetched snapshot that is not installed yet */
	bool needs_snapshot;
	/* Our log may contradict that of the other members, so no data or deletion may pass between the annexes now. */
	bool is_unverified;
	uint64_t compare_term; /* the annex must be compared with that of this term's leader; otherwise 0 */
};

struct annex_view group_annex_view(const struct group *group);
/* Iterates over the connected members of our history. *cursor starts at 0. */
bool group_annex_next_peer(const struct group *group, size_t *cursor, struct member *out);
uint64_t group_annex_peer_capabilities(const struct group *group, const struct id *peer); /* wire/skill.h; 0: unknown */
void group_annex_transfer(struct group *group, msec now, const struct id *to); /* hands leadership to this voter */
/*
 * A member that needs a snapshot cannot compare its log with the leader's. It accepts one only after the owner has compared
 * the annexes, because a snapshot does not replace the annex. If they differ, the member forks (group_fork.c).
 */
void group_annex_compared(struct group *group, msec now, bool agrees);

#endif
