/*
 * handler_watch.c - streams the changes of a store, each with a cursor.
 *
 *      VERSION --> HISTORY --+-- a valid cursor, or no `initial` --> FOLLOWING --> PAUSED
 *         ^                  +-- CONTENT ---------------------------^    | reset     | the caller has read everything
 *         +--------------------------------------------------------------+-----------+
 *
 * STARTING precedes FOLLOWING, and holds the first `ready` back until a member has accepted the watch.
 * A watch whose caller lags closes its link, and later resumes at its own cursor. An unread link would use up the flow control
 * window of a connection that other requests share.
 */
#include "program/verbs/change_text.h"
#include "program/formats/json_put.h"
#include "program/api/api_operands.h"
#include "cmd/mosaik-gateway/handlers.h"
#include "stores/collections/map_wire.h"

#define READY_INTERVAL 10000 /* msec */

struct watch_task {
	enum { WATCH_VERSION, WATCH_HISTORY, WATCH_CONTENT, WATCH_STARTING, WATCH_FOLLOWING, WATCH_PAUSED } phase;
	enum { CURSOR_NONE, CURSOR_SET, CURSOR_LOST } cursor_state;
	struct api_handle cursor;
	struct buffer filter; /* a key or a prefix, in stored form */
	struct id digest; /* of the options that select changes, on which the count in a cursor depends */
	uint64_t version; /* of the store, at the last query for it */
	struct collection_pages pages;
	size_t followed_on; /* STARTING: the connection on which the follow preceded the open query; 0: none */
	msec ready_at;
	msec heard_at; /* the last event or new link */
	enum { PROBE_VERSION, PROBE_FLUSH } probe; /* the next query of an idle watch */
};

/* ---- lines ---- */

static bool shows_revisions(const struct task *task)
{
	return task->request.member[API_REVISIONS].name;
}

static bool is_wanted(const struct task *task, const struct change *change)
{
	const struct watch_task *watch = task->state;
	struct bytes key = change->key;

	if (!task->request.member[API_KEY].name && key.size > watch->filter.size)
		key.size = watch->filter.size;
	return !change->has_key || bytes_equal(key, buffer_bytes(&watch->filter));
}

/* change: NULL for a reset. */
static void put_change(struct task *task, enum verb_form form, uint64_t version, const struct change *change)
{
	change_text_put(task_shape(task), &(struct change_form){.form = form, .shows_revision = shows_revisions(task)},
		&(struct change_told){.version = version, .change = change}, &task->output);
}

/* Completes the open object in the output. */
static void send_with_cursor(struct task *task)
{
	struct watch_task *watch = task->state;

	api_handle_put(&task->request, &watch->cursor, &task->output);
	json_put_close(&task->output, "}\n");
	task_stream(task);
	watch->ready_at = task_now(task) + READY_INTERVAL;
	watch->probe = PROBE_VERSION;
}

static void send_ready(struct task *task)
{
	json_put_open(&task->output, NULL, '{');
	json_put_text(&task->output, "op", "ready");
	send_with_cursor(task);
}

static void on_entry(void *self, uint64_t index, const struct bytes part[PARTS])
{
	struct task *task = self;
	uint8_t stored[TYPE_NUMBER_SIZE];
	struct change change = change_of_entry(task->request.kind, index, part, stored);

	change.revision = ((const struct watch_task *)task->state)->pages.revision;
	if (is_wanted(task, &change))
		put_change(task, VERB_JSON, task->position, &change);
}

/* ---- the starting point ---- */

static bool read_filter(struct task *task, struct watch_task *watch)
{
	const struct api_value *member = task->request.member;

	buffer_clear(&watch->filter);
	if (member[API_KEY].name &&
		!api_operands_part(&member[API_KEY], task_shape(task), PART_KEY, &watch->filter, &task->error))
		return false;
	if (member[API_PREFIX].name && !api_value_text(&member[API_PREFIX], TYPE_BYTES, &watch->filter, &task->error))
		return false;
	char problem[VALUES_PROBLEM_SIZE];

	if (member[API_PREFIX].name && !verb_check_prefix(task_shape(task), buffer_bytes(&watch->filter), problem))
		return api_fail(&task->error, 400, "operand", "%s", problem);
	if (watch->filter.size > COLLECTION_ENTRY_MAX)
		return api_fail(&task->error, 400, "too-large", "the key or prefix exceeds the limit of %u bytes",
			COLLECTION_ENTRY_MAX);
	watch->digest = handle_text_digest(member[API_KEY].name, buffer_bytes(&watch->filter), member[API_OUTCOMES].name);
	if (!member[API_CURSOR].name || watch->cursor_state != CURSOR_NONE)
		return true;
	watch->cursor = task->handle;
	watch->cursor_state = CURSOR_SET;
	return bytes_equal(watch->cursor.bytes, bytes_of(watch->digest.byte, HANDLE_DIGEST_SIZE)) ||
		api_fail(&task->error, 400, "operand", "the cursor is from a watch with another 'key', 'prefix' or 'outcomes'");
}

static void start(struct task *task)
{
	struct watch_task *watch = task->state;

	watch->phase = WATCH_VERSION;
	if (!read_filter(task, watch))
		task_finish(task);
}

static void follow(struct task *task, struct watch_task *watch)
{
	struct group_client *client = &task->user.channel->client;

	watch->phase = watch->cursor_state == CURSOR_SET && http_has_begun(task->exchange) ? WATCH_FOLLOWING : WATCH_STARTING;
	watch->cursor_state = CURSOR_SET;
	group_client_follow(client, task->request.member[API_OUTCOMES].name ? FOLLOW_ALL_CHANGES : FOLLOW_CHANGES,
		watch->cursor.number, buffer_bytes(&watch->filter));
	group_client_resume_follow(client, &watch->cursor.id, watch->cursor.count);
	channel_touch(task->user.channel);
}

static void on_accepted(struct task *task, struct watch_task *watch)
{
	watch->phase = WATCH_FOLLOWING;
	send_ready(task);
}

/* A member only reports a refusal, so the answer to a later request shows that it has accepted the follow. */
static void await_acceptance(struct task *task, struct watch_task *watch)
{
	const struct group_client *client = &task->user.channel->client;

	watch->followed_on = client->follow.state == FOLLOW_ACTIVE ? client->connections : 0;
	task_query(task, SNAPSHOT_NONE);
}

static void on_history(struct task *task, struct watch_task *watch, const struct id *history)
{
	const struct api_handle *cursor = &watch->cursor;

	if (watch->cursor_state == CURSOR_SET && id_equal(history, &cursor->id) && cursor->number > 0 &&
		cursor->number - (cursor->count == 0) <= watch->version) {
		follow(task, watch);
		return;
	}
	if (watch->cursor_state != CURSOR_NONE) {
		watch->cursor_state = CURSOR_LOST;
		put_change(task, VERB_JSON, watch->version, NULL);
	}
	watch->cursor = (struct api_handle){*history, watch->version + 1, 0, bytes_of(watch->digest.byte, HANDLE_DIGEST_SIZE),
		0};
	pages_fini(&watch->pages);
	watch->pages = (struct collection_pages){.shape = task_shape(task),
		.prefix = buffer_bytes(&watch->filter),
		.with_revisions = shows_revisions(task),
		.entry = on_entry,
		.self = task};
	if (task->request.member[API_INITIAL].name)
		watch->phase = WATCH_CONTENT;
	else
		follow(task, watch);
}

static void on_page(struct task *task, struct watch_task *watch, const struct client_fact *answer)
{
	if (pages_answer(&watch->pages, answer->position, answer->bytes) != OK) {
		task_fail(task, ERROR_MALFORMED);
	} else if (watch->pages.first != watch->pages.last) {
		watch->cursor_state = CURSOR_LOST; /* the snapshot was lost in a failover */
		watch->phase = WATCH_VERSION;
		buffer_clear(&task->output);
	} else {
		watch->cursor.number = watch->pages.first + 1;
		task_stream(task);
	}
}

/*
 * An idle watch makes two linearizable reads before `ready`, so it fails without a quorum. A member whose link is
 * quiet sends all changes up to the version of the first before it answers the second. The cursor then skips those of other
 * keys, which would soon leave the retention.
 */
static void on_probe(struct task *task, struct watch_task *watch, uint64_t version)
{
	struct group_follow *follow = &task->user.channel->client.follow;

	if (task_now(task) < watch->ready_at)
		return;
	if (watch->probe == PROBE_VERSION) {
		watch->version = follow->state == FOLLOW_ACTIVE ? version : 0;
		watch->probe = PROBE_FLUSH;
		return;
	}
	if (watch->heard_at + READY_INTERVAL / 2 <= watch->ready_at && watch->version >= watch->cursor.number) {
		watch->cursor.number = watch->version + 1;
		watch->cursor.count = 0;
		resume_init(&follow->resume, watch->cursor.number);
	}
	send_ready(task);
}

static void on_answer(struct task *task, const struct client_fact *answer)
{
	struct watch_task *watch = task->state;
	struct client_status status;

	if (watch->phase == WATCH_VERSION) {
		watch->version = answer->position;
		watch->phase = WATCH_HISTORY;
	} else if (watch->phase == WATCH_CONTENT) {
		on_page(task, watch, answer);
	} else if (watch->phase == WATCH_STARTING) {
		if (watch->followed_on == task->user.channel->client.connections)
			on_accepted(task, watch);
	} else if (watch->phase == WATCH_FOLLOWING) {
		on_probe(task, watch, answer->position);
	} else if (client_status_decode(answer->bytes, &status) == OK) {
		on_history(task, watch, &status.status.lineage);
		client_status_fini(&status);
	} else {
		task_fail(task, ERROR_MALFORMED);
	}
}

/* ---- changes ---- */

static void pause_watch(struct task *task, struct watch_task *watch)
{
	watch->phase = WATCH_PAUSED;
	channel_leave(&task->user);
	task_wake_at(task, 0);
}

/* ends: see client_fact. */
static void on_change(struct task *task, struct watch_task *watch, const struct change *change, unsigned ends)
{
	const struct resume *resume = &task->user.channel->client.follow.resume;

	watch->cursor.number = resume->at;
	watch->cursor.count = resume->delivered;
	if (!is_wanted(task, change))
		return;
	put_change(task, VERB_JSON_OPEN, resume->at, change);
	if (ends & (task->request.member[API_KEY].name ? ENDS_KEY : ENDS_PREFIX))
		json_put_raw(&task->output, "last", bytes_of_text("true"));
	send_with_cursor(task);
}

static void on_fact(struct task *task, const struct client_fact *fact)
{
	struct watch_task *watch = task->state;
	struct change change;

	if (fact->kind == CLIENT_EVENT || fact->kind == CLIENT_UP)
		watch->heard_at = task_now(task);
	if (watch->phase == WATCH_STARTING && fact->kind == CLIENT_EVENT)
		on_accepted(task, watch);
	if ((watch->phase != WATCH_STARTING && watch->phase != WATCH_FOLLOWING) ||
		(fact->kind != CLIENT_EVENT && fact->kind != CLIENT_RESULT))
		return;
	if (fact->kind == CLIENT_RESULT) {
		task_fail(task, fact->reason != OK ? fact->reason : ERROR_MALFORMED); /* a watch never ends in success */
	} else if (fact->event == EVENT_RESET) {
		watch->cursor_state = CURSOR_LOST;
		pause_watch(task, watch);
	} else if (!http_has_room(task->exchange)) {
		pause_watch(task, watch);
	} else if (change_decode(fact->bytes, &change) == OK && change_text_is_sound(task_shape(task), &change)) {
		on_change(task, watch, &change, fact->ends);
	} else {
		task_fail(task, ERROR_MALFORMED);
	}
}

static void step(struct task *task)
{
	struct watch_task *watch = task->state;

	if (task_is_unwanted(task)) {
		task_finish(task);
		return;
	}
	if (!http_has_room(task->exchange))
		return;
	if (http_has_begun(task->exchange))
		task_extend(task);
	if (watch->phase == WATCH_CONTENT && !pages_ask(&watch->pages, &task->command))
		follow(task, watch);
	switch (watch->phase) {
	case WATCH_VERSION:
		if (shows_revisions(task))
			map_get_revision(&task->command, bytes_of(NULL, 0)); /* the first use enables them */
		task_query(task, SNAPSHOT_NONE);
		break;
	case WATCH_HISTORY:
		task_call(task, (struct client_request){.kind = REQUEST_STATUS, .is_idempotent = true});
		break;
	case WATCH_CONTENT:
		task_query(task, watch->pages.asked ? SNAPSHOT_CONTINUE : SNAPSHOT_BEGIN);
		break;
	case WATCH_STARTING:
		await_acceptance(task, watch);
		break;
	case WATCH_FOLLOWING:
		if (task_now(task) >= watch->ready_at)
			task_query(task, SNAPSHOT_NONE);
		else
			task_wake_at(task, watch->ready_at);
		break;
	case WATCH_PAUSED:
		task_reconnect(task);
		break;
	}
}

static void fini(struct task *task)
{
	struct watch_task *watch = task->state;

	buffer_fini(&watch->filter);
	pages_fini(&watch->pages);
}

const struct task_handler handler_watch = {.size = sizeof(struct watch_task),
	.start = start,
	.step = step,
	.on_answer = on_answer,
	.on_fact = on_fact,
	.fini = fini};
