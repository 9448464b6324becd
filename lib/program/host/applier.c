/*
 * applier.c - see applier.h.
 */
#include "program/host/applier.h"

#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>

#include "core/base/memory.h"
#include "core/base/queue.h"
#include "program/stdio/command.h"
#include "program/host/coprocess.h"
#include "consensus/member/group_memory.h"
#include "consensus/member/group_shrink.h"
#include "core/base/minmax.h"
#include "node/node_memory.h"
#include "consensus/state/log_state.h"
#include "consensus/state/reply_cache.h"
#include "consensus/state/reply_timer.h"

#define PENDING_MAX (1024 * 1024)      /* bytes waiting for stdout or CMD above which it gets no more */
#define SNAPSHOT_SIZE (16u << 20)      /* bytes of commands that call for a snapshot, however few the commands are */
#define SNAPSHOT_RETRY 10000           /* msec after a snapshot that did not fit, if no command follows */
#define REPLIES_KEPT (256u << 10)      /* bytes of cached replies while the pool of buffers is full */

/* A reply that CMD still has to give. */
struct expected {
	uint64_t position;
	uint64_t ticket;
	msec since;
};

/* A query from a client. */
struct question {
	uint64_t ticket;
	msec deadline;      /* after it, the group has already reported a timeout */
	struct blob *bytes; /* NULL: it was sent to CMD */
};

struct questions {
	struct question *one;
	size_t count, capacity;
	size_t waiting; /* for CMD to get the commands before them */
};

struct applier {
	struct applier_options options;
	struct coprocess *machine; /* NULL: CMD is not running */
	struct queue expected;     /* struct expected, in the order of the log */
	struct reply_timer timer;
	struct reply_cache replies;
	struct questions questions;
	bool awaits_snapshot;      /* a snapshot was requested, and CMD has not answered */
	bool no_snapshots;         /* CMD refused a snapshot */
	uint64_t skipped;          /* position of the last snapshot that did not fit, */
	msec skipped_at;           /* and when it came */
	struct log_base restored;  /* the base that CMD is reading; position 0: none */
	uint32_t next_part;        /* of that base */
	struct memory_claim claim;
	bool behind;               /* the state has commands, or a base, that were not passed on yet */
	uint64_t applied;          /* position of the newest command that was passed on */
	bool told_broken;
	int start_status;          /* of a restart for another history, until applier_turn has reported it */
};

static struct runtime *runtime_of(const struct applier *applier)
{
	return applier->options.participant->session->runtime;
}

/* ---- what was applied ---- */

static void answer(struct applier *applier, uint64_t ticket, enum error outcome, struct bytes text)
{
	if (applier->options.participant->group)
		group_answer(applier->options.participant->group, runtime_now(runtime_of(applier)), ticket, outcome, text);
}

/* The command of a GROUP_REPEATED may be older than others in the queue. */
static void expect(struct applier *applier, msec now, const struct group_fact *fact)
{
	struct expected *slot = queue_put(&applier->expected, sizeof *slot);
	const struct expected *first = queue_first(&applier->expected, sizeof *slot);

	ASSERT(slot != NULL && first != NULL);
	for (; slot != first && slot[-1].position > fact->position; slot--)
		slot[0] = slot[-1];
	*slot = (struct expected){fact->position, fact->ticket, now};
}

static struct expected *first_expected(const struct applier *applier)
{
	return queue_first(&applier->expected, sizeof(struct expected));
}

static void expire_replies(struct applier *applier, msec now)
{
	struct expected one;

	while (applier_deadline(applier) <= now && queue_take(&applier->expected, &one, sizeof one)) {
		reply_timer_on_timeout(&applier->timer, one.position);
		answer(applier, one.ticket, OK, (struct bytes){0});
	}
}

static void answer_question(struct applier *applier, const struct coprocess_reply *reply)
{
	struct questions *questions = &applier->questions;

	for (size_t i = 0; i < questions->count; i++) {
		if (questions->one[i].ticket != reply->id || questions->one[i].bytes)
			continue;
		questions->one[i] = questions->one[--questions->count];
		answer(applier, reply->id, reply->ok ? OK : ERROR_BAD_TEXT, reply->text);
		return;
	}
}

/* The leader may have changed since CMD was asked. */
static void take_snapshot(struct applier *applier, msec now, const struct coprocess_reply *reply)
{
	applier->awaits_snapshot = false;
	applier->no_snapshots = !reply->ok;
	if (!reply->snapshot) {
		applier->skipped = reply->id;
		applier->skipped_at = now;
	} else if (applier->options.participant->group) {
		/* If this fails, the next leader asks its own CMD. */
		(void)group_fold_parts(applier->options.participant->group, now, reply->id, reply->snapshot);
	} else {
		log_parts_free(reply->snapshot);
	}
}

static void replied(struct applier *applier, msec now, const struct coprocess_reply *reply)
{
	struct expected *next, one;

	if (reply->to == REPLY_QUERY) {
		answer_question(applier, reply);
		return;
	}
	if (reply->to == REPLY_SNAPSHOT) {
		take_snapshot(applier, now, reply);
		return;
	}
	if (reply->id <= applier->applied)
		reply_cache_put(&applier->replies, reply->id, reply->ok ? OK : ERROR_BAD_TEXT, reply->text);
	while ((next = first_expected(applier)) != NULL && next->position < reply->id) {
		queue_take(&applier->expected, &one, sizeof one);
		reply_timer_on_skip(&applier->timer);
		answer(applier, one.ticket, OK, (struct bytes){0});
	}
	reply_timer_on_reply(&applier->timer, now, reply->id, next && next->position == reply->id ? next->since : now);
	while ((next = first_expected(applier)) != NULL && next->position == reply->id) {
		queue_take(&applier->expected, &one, sizeof one);
		answer(applier, one.ticket, reply->ok ? OK : ERROR_BAD_TEXT, reply->text);
	}
}

/* Returns whether enough commands have come since the last snapshot, and whether they are at least as large as it is. */
static bool snapshot_is_due(const struct applier *applier, const struct group *group)
{
	const struct state *state = group_state(group);
	size_t size = log_state_size(state);
	bool many = applier->options.snapshot_every > 0 && log_state_count(state) >= applier->options.snapshot_every;

	if (applier->options.snapshot_every > 0 && size > group_memory_room(group))
		return true;   /* a full log would accept no further command */
	return applier->options.snapshot_every > 0 && (many || size >= SNAPSHOT_SIZE) &&
		size >= log_base_size(log_state_base(state));
}

static void ask_for_snapshot(struct applier *applier, msec now)
{
	const struct group *group = applier->options.participant->group;
	struct group_status status;

	if (!group || applier->behind || applier->awaits_snapshot || applier->no_snapshots || group_is_folding(group))
		return;
	if (applier->skipped > 0 &&
		now < applier->skipped_at + (applier->applied > applier->skipped ? SHRINK_EVERY : SNAPSHOT_RETRY))
		return;
	if (!snapshot_is_due(applier, group))
		return;
	group_status(group, &status);
	if (status.role != RAFT_IS_LEADER || applier->applied <= log_state_base(group_state(group))->position)
		return;
	coprocess_snapshot(applier->machine, applier->applied);
	applier->awaits_snapshot = true;
}

static void put(struct applier *applier, uint64_t position, uint64_t term, struct bytes data)
{
	if (position <= applier->applied)
		return;
	applier->applied = position;
	if (applier->machine) {
		coprocess_apply(applier->machine, position, term, data);
	} else if (applier->options.print) {
		applier->options.print(applier->options.self, position, term, data);
	}
}

static bool is_backed_up(const struct applier *applier)
{
	if (!applier->options.argv)
		return applier->options.pending(applier->options.self) > PENDING_MAX;
	return !applier->machine || coprocess_pending(applier->machine) > PENDING_MAX;
}

static void on_applied(struct applier *applier, msec now, const struct group_fact *fact)
{
	applier->behind = applier->behind || is_backed_up(applier);
	if (!applier->behind)
		put(applier, fact->position, fact->term, blob_bytes(fact->bytes));
	if (fact->ticket == 0)
		return;
	if (applier->machine)
		expect(applier, now, fact);
	else   /* a CMD that is not running might have refused the command */
		answer(applier, fact->ticket, applier->options.argv ? ERROR_INDETERMINATE : OK, (struct bytes){0});
}

/* CMD does not see the commands in a base that it is about to get. */
static void on_repeated(struct applier *applier, msec now, const struct group_fact *fact)
{
	const struct group *group = applier->options.participant->group;
	uint64_t base = group ? log_state_base(group_state(group))->position : 0;
	struct bytes text = {0};

	if (!applier->machine || (fact->position > applier->applied && fact->position <= base)) {
		answer(applier, fact->ticket, applier->options.argv ? ERROR_INDETERMINATE : OK, text);
	} else if (fact->position > applier->replies.newest) {
		expect(applier, now, fact);
	} else {
		enum error outcome = reply_cache_get(&applier->replies, fact->position, &text);

		answer(applier, fact->ticket, outcome, text);
	}
}

/* Passes on the base: what the first commands amounted to, instead of the commands. */
static void put_base(struct applier *applier, const struct log_base *base)
{
	if (!applier->machine) {
		warn("commands %" PRIu64 " to %" PRIu64 " are no longer available: %s", applier->applied + 1, base->position,
			log_base_size(base) > 0 ? "the members replaced them with a snapshot of CMD"
						: "the members retain only later commands");
	} else {
		coprocess_restore(applier->machine, log_base_size(base));
		log_base_copy(base, &applier->restored);
		applier->next_part = 0;
	}
	applier->applied = base->position;
	reply_cache_reset(&applier->replies, base->position);
}

static void put_part(struct applier *applier)
{
	coprocess_restore_part(applier->machine, log_base_part(&applier->restored, applier->next_part++).bytes);
	log_base_forget(&applier->restored, applier->next_part);
	if (applier->next_part == applier->restored.count)
		log_base_fini(&applier->restored);
}

/* Passes on the next commands from the state, as many as fit into one answer. */
static void put_kept(struct applier *applier, const struct state *state)
{
	struct buffer query = {0}, records = {0};
	struct log_record record;
	struct bytes rest;

	log_state_query(applier->applied + 1, UINT64_MAX, &query);
	if (state->ops->query(state->self, buffer_bytes(&query), &records) != OK)
		records.size = 0;
	rest = buffer_bytes(&records);
	while (log_record_next(&rest, &record))
		put(applier, record.position, record.term, record.command);
	buffer_fini(&query);
	buffer_fini(&records);
}

/*
 * Delivers the commands that were skipped because a snapshot replaced them or the reader was too slow. The state holds a
 * base, which replaces the oldest commands, and every later command. It may include commands whose facts are still queued.
 */
static void catch_up(struct applier *applier)
{
	while (applier->behind && applier->options.participant->group && !is_backed_up(applier)) {
		const struct state *state = group_state(applier->options.participant->group);

		if (applier->restored.position > 0)
			put_part(applier);
		else if (applier->applied < log_state_base(state)->position)
			put_base(applier, log_state_base(state));
		else if (applier->applied < log_state_last(state))
			put_kept(applier, state);
		else
			applier->behind = false;
	}
}

/* CMD is gone, so replies that it still owed cannot come. */
static void drop_expectations(struct applier *applier)
{
	struct questions *questions = &applier->questions;
	struct expected one;

	while (queue_take(&applier->expected, &one, sizeof one))
		answer(applier, one.ticket, ERROR_INDETERMINATE, (struct bytes){0});
	for (; questions->count > 0; questions->count--) {
		answer(applier, questions->one[questions->count - 1].ticket, ERROR_BUSY, (struct bytes){0});
		blob_drop(questions->one[questions->count - 1].bytes);
	}
	questions->waiting = 0;
	log_base_fini(&applier->restored);
	applier->awaits_snapshot = applier->no_snapshots = false;
	applier->timer = (struct reply_timer){.pattern = REPLIES_ALWAYS};
}

static void set_id(const char *variable, const struct id *id)
{
	char text[ID_TEXT_SIZE];

	id_format(id, text);
	setenv(variable, text, 1);
}

void applier_set_environment(const struct participant *participant)
{
	setenv("MOSAIK_GROUP", participant->options.name, 1);
	set_id("MOSAIK_GROUP_ID", &participant->id);
	set_id("MOSAIK_NETWORK_PUBLIC_ID", &node_catalog(runtime_node(participant->session->runtime))->network);
}

int applier_start(struct applier *applier)
{
	ASSERT(applier->options.argv && !applier->machine);
	applier->applied = 0;
	applier->behind = true;
	applier->told_broken = false;
	reply_cache_reset(&applier->replies, 0);
	applier_set_environment(applier->options.participant);
	if (coprocess_start(runtime_loop(runtime_of(applier)), applier->options.argv, &applier->machine) != OK)
		return command_failed(applier->options.argv[0]);
	runtime_again(runtime_of(applier));
	return EXIT_YES;
}

/* Discards the state that CMD built from a replaced or diverged history: restarts CMD and replays the log from its start. */
static void begin_anew(struct applier *applier)
{
	if (applier->machine)
		drop_expectations(applier);
	if (applier->machine && applier->applied > 0) {
		coprocess_free(applier->machine);
		applier->machine = NULL;
		applier->start_status = applier_start(applier);
	}
	applier->applied = 0;
}

/* A CMD may skip questions that it does not understand, or may hang, so questions end with their deadline. */
static void forget_late(struct questions *questions, msec now)
{
	size_t kept = 0;

	for (size_t i = 0; i < questions->count; i++) {
		struct question *one = &questions->one[i];

		if (one->deadline > now) {
			questions->one[kept++] = *one;
			continue;
		}
		questions->waiting -= one->bytes != NULL;
		blob_drop(one->bytes);
	}
	questions->count = kept;
}

/* Passes on the questions that waited, once CMD has got the commands before them. */
static void ask_waiting(struct applier *applier, msec now)
{
	struct questions *questions = &applier->questions;

	if (questions->waiting > 0)
		forget_late(questions, now);
	for (size_t i = 0; i < questions->count && questions->waiting > 0 && !applier->behind && !is_backed_up(applier); i++) {
		struct question *one = &questions->one[i];

		if (!one->bytes)
			continue;
		if (applier->machine)
			coprocess_query(applier->machine, one->ticket, blob_bytes(one->bytes));
		blob_drop(one->bytes);
		one->bytes = NULL;
		questions->waiting--;
	}
}

static void on_question(struct applier *applier, msec now, const struct group_fact *fact)
{
	struct questions *questions = &applier->questions;
	bool waits = applier->behind || is_backed_up(applier);

	if (!applier->machine) {
		answer(applier, fact->ticket, applier->options.argv ? ERROR_BUSY : ERROR_STREAM_NOT_FOUND, (struct bytes){0});
		return;
	}
	if (questions->count == questions->capacity)
		forget_late(questions, now);
	questions->one = memory_grow(questions->one, &questions->capacity, questions->count + 1, sizeof *questions->one);
	questions->one[questions->count++] = (struct question){fact->ticket, fact->deadline,
		waits ? blob_keep(fact->bytes) : NULL};
	questions->waiting += waits;
	if (!waits)
		coprocess_query(applier->machine, fact->ticket, blob_bytes(fact->bytes));
}

void applier_on_fact(struct applier *applier, msec now, const struct group_fact *fact)
{
	switch ((int)fact->kind) {
	case GROUP_APPLIED:
		on_applied(applier, now, fact);
		break;
	case GROUP_REPEATED:
		on_repeated(applier, now, fact);
		break;
	case GROUP_RESTORED:
		applier->behind = true;
		break;
	case GROUP_QUESTION:
		on_question(applier, now, fact);
		break;
	case GROUP_DISSOLVED:
		begin_anew(applier);
		break;
	case GROUP_DIVERGED:   /* the state that CMD built cannot be trusted */
		if (applier->machine)
			begin_anew(applier);
		break;
	default:
		break;
	}
}

struct applier *applier_new(const struct applier_options *options)
{
	struct applier *applier = memory_new(sizeof *applier);

	*applier = (struct applier){.options = *options, .behind = true};   /* the disk may have commands */
	return applier;
}

void applier_free(struct applier *applier)
{
	if (!applier)
		return;
	coprocess_free(applier->machine);
	log_base_fini(&applier->restored);
	memory_claim_fini(&applier->claim);
	queue_fini(&applier->expected);
	reply_cache_reset(&applier->replies, 0);
	forget_late(&applier->questions, MSEC_NEVER);
	memory_free(applier->questions.one);
	memory_free(applier);
}

/* ---- memory ---- */

static struct memory_account *account_of(const struct applier *applier)
{
	return node_memory_account(runtime_node(runtime_of(applier)));
}

static uint64_t kept_room(const struct applier *applier)
{
	const struct session *session = applier->options.participant->session;

	return node_memory_kept_room(runtime_node(session->runtime),
		session->memory.limit > 0 ? session->memory.limit : UINT64_MAX, 0);
}

static void limit_snapshot(struct applier *applier)
{
	const struct group *group = applier->options.participant->group;
	uint64_t held = memory_account_part(account_of(applier), MEMORY_PAYLOADS) +
		memory_account_part(account_of(applier), MEMORY_VIEWS);

	if (group)
		coprocess_limit_snapshot(applier->machine, group_shrink_snapshot_max(group),
			u64_max(u64_less(kept_room(applier), held), LOG_PART_MAX));
}

static void review_memory(struct applier *applier)
{
	struct group *group = applier->options.participant->group;
	const struct log_base *restored = &applier->restored;

	if (!group || !applier->options.argv)
		return;
	bool is_replaced = restored->position != log_state_base(group_state(group))->position;

	if (memory_account_room(account_of(applier)) == 0)
		reply_cache_shrink(&applier->replies, REPLIES_KEPT);
	if (!applier->claim.queue)
		memory_claim_init(&applier->claim, account_of(applier), CLAIM_VIEWS, &applier->options.participant->id);
	memory_claim_set(&applier->claim,
		(applier->machine ? coprocess_memory(applier->machine) : 0) + reply_cache_overhead(&applier->replies) +
			applier->expected.capacity * sizeof(struct expected) +
			applier->questions.capacity * sizeof(struct question) +
			(is_replaced ? u64_less(restored->size, (uint64_t)applier->next_part * LOG_PART_MAX) : 0));
	group_shrink_allow(group,
		applier->machine && applier->options.snapshot_every > 0 && !applier->no_snapshots &&
			!applier->awaits_snapshot && kept_room(applier) > 0);
}

/* ---- turns ---- */

static void talk(struct applier *applier, msec now)
{
	struct coprocess_reply reply;

	limit_snapshot(applier);
	while (coprocess_next(applier->machine, &reply))
		replied(applier, now, &reply);
	if (coprocess_goes_on(applier->machine))
		runtime_again(runtime_of(applier));
	expire_replies(applier, now);
	ask_for_snapshot(applier, now);
	if (coprocess_is_broken(applier->machine) && !applier->told_broken) {
		warn("'%s' printed a line of more than 4 MiB, or a snapshot of more than %zu bytes: stopping it",
			applier->options.argv[0], LOG_BASE_MAX);
		applier->told_broken = true;
		coprocess_signal(applier->machine, SIGTERM);
	}
}

bool applier_turn(struct applier *applier, msec now, int *status)
{
	catch_up(applier);
	ask_waiting(applier, now);
	if (!applier->machine) {
		review_memory(applier);
		*status = applier->start_status;
		applier->start_status = EXIT_YES;
		return *status != EXIT_YES;
	}
	talk(applier, now);
	review_memory(applier);
	if (!coprocess_has_ended(applier->machine, status))
		return false;
	drop_expectations(applier);
	coprocess_free(applier->machine);
	applier->machine = NULL;
	return true;
}

bool applier_can_continue(const struct applier *applier)
{
	return applier->behind && applier->options.participant->group && !is_backed_up(applier);
}

msec applier_deadline(const struct applier *applier)
{
	const struct expected *next = first_expected(applier);

	return next ? reply_timer_deadline(&applier->timer, next->since) : MSEC_NEVER;
}
