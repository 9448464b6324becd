/*
 * state.h - what a group can replicate: a deterministic machine that gets the same commands in the
 * same order on every member.
 *
 * Equal commands in equal order make equal content on every replica. Equal content makes equal items in equal order,
 * so that snapshots can be compared by hash. No command, whatever its bytes, may crash a replica or make it diverge. A
 * command that cannot be carried out is answered, and changes nothing.
 */
#ifndef GROUPS_STATE_H
#define GROUPS_STATE_H

#include "core/base/blob.h"
#include "core/base/error.h"
#include "core/base/id.h"
#include "core/base/time.h"

#define STATE_RESULT_MAX (64u << 10)    /* bytes; the state itself refuses a command whose result would be longer */
#define STATE_ITEM_MAX (16u << 20)      /* bytes, encoded */
/* A change whose first item is a number of at least this value is sent only to clients that request all changes. */
#define STATE_CHANGE_OPTIONAL 64
/* The only change of a command that replaces the whole content: a CBOR null. Clients get a reset in its place. */
#define STATE_CHANGE_RESET bytes_of("\xf6", 1)

/* The place of a command in the history. */
struct state_moment {
	uint64_t position;               /* 1 for the first command of the group: the version of what it changes */
	uint64_t term;
};

/* What the member that accepts a command knows at that time. */
struct state_proposer {
	msec wall;                       /* since 1970 */
	msec since_rival;                /* since another history of the group may have served clients; MSEC_NEVER: none has */
	msec now;
	uint64_t capabilities;           /* see group_capabilities */
	uint64_t pending;                /* bytes of the commands that it has accepted, and not yet applied */
};

struct state;
struct store_info;
struct store_settings;

/* What a member knows about its group. */
struct state_group {
	msec earliest_ahead, latest_ahead;   /* bounds on the wall time by a quorum's clocks, minus `now`; 0: unknown */
	uint64_t capabilities;               /* see group_capabilities */
	const struct store_settings *own_settings;   /* borrowed; they apply where the log has none; may be NULL */
};

/* What a state contains, for reports. A figure that does not apply to the state is STATE_FIGURE_NONE. */
#define STATE_FIGURE_NONE UINT64_MAX
struct state_figures {
	uint64_t entries;                /* as in struct store_info */
	uint64_t jobs_ready, jobs_running, jobs_failed;
	uint64_t locks_held;
	uint64_t next_offset;            /* of a stream */
	uint64_t jobs_lost;              /* evicted, and not dismissed */
	uint64_t jobs_age;               /* msec for which this replica has seen the oldest ready job wait */
	uint64_t jobs_retrying;          /* in their backoff after a failed attempt */
	uint64_t jobs_finished;          /* acknowledged or taken; it never falls within a history */
	bool is_on_hold;                 /* the queue is paused */
	uint64_t jobs_delayed;           /* they wait for a time; includes jobs_retrying */
	uint64_t schedules_failed;       /* repeating jobs whose last run has failed */
};

enum growth_method {
	GROWTH_GROSS, /* as if the command replaced nothing; needs no lookup */
	GROWTH_NET
};

struct state_ops {
	/* Kind and parameters ("map str u64"): part of the group's identity, so that unlike states never meet. */
	void (*signature)(const void *self, struct buffer *out);

	/* The marker of the command's feature level (wire/level.h), or 0. It never changes, because snapshots record it. May be NULL. */
	uint64_t (*needs)(const void *self, struct bytes command);

	/*
	 * Runs only at the member that accepts a command. Appends the command to propose in its place, or nothing. An error is
	 * sent to the client, which may try again later. May be NULL.
	 */
	enum error (*prepare)(const void *self, const struct state_proposer *proposer, struct bytes command, struct buffer *out);
	/* Removes a fencing token from a result; 0: it has none. The client receives it instead of the position. May be NULL. */
	uint64_t (*take_token)(struct bytes *result);
	/*
	 * Whether a client's command acquires a lease. A member withdraws such a command when its client disconnects, because the
	 * lease would have no holder. The state must then ignore a command of zeros. May be NULL.
	 */
	bool (*acquires_lease)(struct bytes command);

	/*
	 * Carries out one command. Appends its result to *result, and to *changes one CBOR item for each change (NULL:
	 * nobody watches). An empty result is an answer too.
	 */
	void (*apply)(void *self, const struct state_moment *moment, struct bytes command, struct buffer *result,
		struct buffer *changes);

	/*
	 * Commands that nobody asked for, because time has passed: the leader calls `due` at `due_at`, and again until it returns
	 * false; it appends one command a call. What it remembers for that is not part of the content. `idle`: we lead no more, and it
	 * forgets; also after a pause of ours. All three or none.
	 */
	bool (*due)(void *self, msec now, struct buffer *command);
	msec (*due_at)(const void *self);          /* MSEC_NEVER: not before the next command */
	void (*idle)(void *self);

	/* Passes the member's time before commands and queries. Only answers to queries may depend on it. May be NULL. */
	void (*set_time)(void *self, msec now);
	/* Called before `prepare` and `due`, and every few seconds. `apply` must not depend on it. May be NULL. */
	void (*set_group)(void *self, const struct state_group *group);

	/*
	 * Only a store has settings; the replica keeps them (logged_settings.h). `configure` takes those that an edit names, as
	 * deterministically as `apply`. It returns false, and changes nothing, if it rejects one. `clear` undoes it.
	 * `describe` sets, in O(1), the figures and the settings that the state holds, and gives the unnamed ones their defaults.
	 * Both or neither.
	 */
	bool (*configure)(void *self, const struct store_settings *edit);
	void (*describe)(const void *self, struct store_info *info);

	/* Takes a part of what the commands came to outside: see log_base.h. NULL: nothing of this state is outside. */
	void (*fold)(void *self, struct bytes part);

	/* Appends the form of a change for a FOLLOW that is not detailed, or nothing if that is the same. May be NULL. */
	void (*older_change)(struct bytes change, struct buffer *out);

	/* Appends an idempotent command that must be applied before the query is answered, or nothing. May be NULL. */
	void (*prerequisite)(const void *self, struct bytes query, struct buffer *command);
	/* Answers a query. ERROR_MALFORMED: it is not a query of this state. */
	enum error (*query)(const void *self, struct bytes query, struct buffer *answer);

	/*
	 * Answers a query from the snapshot *view, into an empty buffer. If *view is NULL, first takes a snapshot of `state`, which
	 * is otherwise unused. If no further page follows, releases it and sets *view to NULL; else `read_end` does. Both or neither.
	 */
	enum error (*read)(const struct state *state, void **view, struct bytes query, struct buffer *answer);
	void (*read_end)(void *view);
	/* Shortens the pages of later queries and snapshots to about this many bytes, but at least one entry. May be NULL. */
	void (*limit_pages)(void *self, size_t size);

	/* The content at this moment, unaffected by later commands; O(1) or nearly. Released by `thaw`, even after `free`. */
	void *(*freeze)(const void *self);
	/*
	 * Appends items of a frozen content to *out in canonical order, each encoded as a CBOR byte string, until at
	 * least `enough` bytes were appended. Begins at `*cursor` (0 at first), and moves it. false: no items were left.
	 */
	bool (*items)(void *frozen, uint64_t *cursor, size_t enough, struct buffer *out);
	/* The items before `cursor` will not be requested again, so their memory may be released. May be NULL. */
	void (*forget)(void *frozen, uint64_t cursor);
	void (*thaw)(void *frozen);
	/* Does a short step of freeing unused memory, without changing the content. true: more steps follow. May be NULL. */
	bool (*defragment)(void *self);
	void (*repack)(void *self);      /* the heap has many gaps, so `defragment` is to move all entries once. May be NULL */

	/*
	 * `clear` empties the state. Then `restore` gets every item in canonical order. ERROR_MALFORMED:
	 * not an item of this state.
	 */
	void (*clear)(void *self);
	enum error (*restore)(void *self, struct bytes item);

	/* Hash of the content, kept up to date with every command: equal content, equal hash. */
	struct id (*hash)(const void *self);

	/* How many items the content has; O(1). NULL: nobody knows. */
	uint64_t (*count)(const void *self);
	/*
	 * For admission (member/group_memory.h): estimates the bytes of memory that the content takes, in O(1), and those that an
	 * unchecked command would add. A command with a growth of 0 is never refused. Both or neither.
	 */
	uint64_t (*size)(const void *self);
	uint64_t (*growth)(const void *self, struct bytes command, enum growth_method method);
	/* Bytes that it holds beside `size`, quickly estimated, such as deleted entries. They count against no budget. May be NULL. */
	uint64_t (*overhead)(const void *self);
	/* Sets the figures that apply to this state, and leaves the others. NULL: none apply. */
	void (*figures)(const void *self, struct state_figures *out);

	void (*free)(void *self);        /* NULL is fine */
};

/* A state and its operations. Whoever is handed one by value takes `self`. */
struct state {
	const struct state_ops *ops;
	void *self;
};

/* The sum of `size` and `overhead`. */
static inline uint64_t state_memory(const struct state *state)
{
	const struct state_ops *ops = state->ops;

	return (ops->size ? ops->size(state->self) : 0) + (ops->overhead ? ops->overhead(state->self) : 0);
}

#endif
