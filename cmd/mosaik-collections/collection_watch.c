/*
 * collection_watch.c - prints the changes of a store as they are committed: each once and in order, even across a failover.
 *
 *     --from V                                                    -> follow from V; past the end, reset
 *     --from CURSOR                                               -> follow after it; in another history, reset
 *     default: an empty query, for the version       -> version V -> follow from V + 1
 *     --initial: the pages of one snapshot           -> version V -> follow from V + 1
 *     the snapshot is lost between two pages         -> reset, and read the content again
 *     no member has the next change any more         -> reset; with --initial, read the content again
 *
 * A watch of a single value needs no reset: the value is read again, and printed if it differs from the last one printed.
 * That cannot stand for the changes that --from requests, so such a watch fails if it cannot begin there.
 */
#include "core/base/check.h"
#include "cmd/mosaik-collections/collection_events.h"
#include "program/options/notice.h"
#include "program/verbs/collection_pages.h"
#include "program/verbs/handle_text.h"
#include "cmd/mosaik-collections/subcommands.h"
#include "program/values/values.h"
#include "stores/collections/map_wire.h"
#include "stores/collections/sequence.h"
#include "core/base/text.h"

#define TRIES_MAX 1000           /* attempts to read the content without a change between its pages */

struct watcher {
	const struct collection_invocation *invocation;
	struct remote *remote;
	struct collection_shape shape;
	enum follow_what follows;
	struct buffer filter;   /* in stored form; empty: everything */
	bool exact;             /* the filter is a whole key, not a prefix */
	struct collection_events *events;
	struct collection_pages pages;
	struct buffer entries;  /* a sequence of changes: the entries that were read, but not queued */
	enum { LISTING_NONE, LISTING_UNQUEUED, LISTING_QUEUED } listing; /* of the content; whether an entry was queued */
	int tries;              /* of this listing */
	bool is_single;         /* one key, or a cell or once */
	bool has_last;          /* `last` is what the reader last received */
	struct buffer last;     /* the change that set the single value; empty: no value */
	struct resume reached; /* after the last change that was received, wanted or not */
	struct id digest; /* see handle_text_digest */
	struct buffer cursor; /* the text of cursor_of */
};

static bool is_wanted(const struct watcher *watcher, struct bytes key)
{
	struct bytes filter = buffer_bytes(&watcher->filter);

	if (watcher->exact)
		return bytes_equal(key, filter);
	return key.size >= filter.size && bytes_equal(bytes_of(key.data, filter.size), filter);
}

static struct handle_scope scope_of(const struct collection_invocation *invocation)
{
	return (struct handle_scope){invocation->kind, invocation->store, .is_cursor = true};
}

/* Returns the cursor after what was received, borrowed until the next call, or NULL if the reader gets none. */
static const char *cursor_of(struct watcher *watcher)
{
	const struct collection_invocation *invocation = watcher->invocation;
	struct api_handle cursor = {*remote_follow_history(watcher->remote), watcher->reached.at, watcher->reached.delivered,
		.bytes = bytes_of(watcher->digest.byte, HANDLE_DIGEST_SIZE)};

	if (!invocation->command && !columns_has(&invocation->settings->columns, CHANGE_CURSOR))
		return NULL;
	buffer_clear(&watcher->cursor);
	handle_text_put(scope_of(invocation), &cursor, &watcher->cursor);
	buffer_append(&watcher->cursor, bytes_of("", 1));
	return (const char *)watcher->cursor.data;
}

/* ---- the starting point ---- */

static void on_entry(void *self, uint64_t index, const struct bytes part[PARTS])
{
	struct watcher *watcher = self;
	enum collection_kind kind = watcher->shape.kind;
	uint8_t stored[TYPE_NUMBER_SIZE];
	struct change change = change_of_entry(kind, index, part, stored);
	struct buffer encoded = {0};

	if (collection_has(kind, PART_KEY) && !is_wanted(watcher, part[PART_KEY]))
		return;
	change.revision = watcher->pages.revision;
	change_put(&encoded, &change);
	sequence_put(&watcher->entries, buffer_bytes(&encoded));
	buffer_fini(&encoded);
}

/* Returns the exit status. */
static int read_version(struct watcher *watcher, uint64_t *version)
{
	struct buffer query = {0};
	struct client_fact answer;
	enum error error;

	if (watcher->invocation->settings->revision.is_shown)
		map_get_revision(&query, bytes_of(NULL, 0)); /* which enables revisions */
	error = collection_fetch(watcher->remote, watcher->invocation->settings, &query, &answer);
	if (error != OK)
		return remote_outcome(watcher->remote, error);
	*version = answer.position;
	return EXIT_YES;
}

/* Returns the change to print for a single value: a put, a removal, or nothing. */
static struct bytes single_change(struct watcher *watcher, bool is_first, struct buffer *end)
{
	struct bytes entries = buffer_bytes(&watcher->entries), now = bytes_of(NULL, 0);
	bool was_there = watcher->last.size > 0 || (!watcher->has_last && !is_first), is_same;

	(void)sequence_next(&entries, &now);
	is_same = watcher->has_last && bytes_equal(now, buffer_bytes(&watcher->last));
	watcher->has_last = true;
	buffer_assign(&watcher->last, now);
	if (is_same || (is_first && !watcher->invocation->settings->initial))
		return bytes_of(NULL, 0);
	if (now.size > 0 || !was_there)
		return now;
	change_put(end,
		&(struct change){.op = CHANGE_REMOVE,
			.has_key = collection_has(watcher->shape.kind, PART_KEY),
			.key = buffer_bytes(&watcher->filter)});
	return buffer_bytes(end);
}

static void follow_after(struct watcher *watcher, uint64_t version)
{
	resume_init(&watcher->reached, version + 1);
	remote_follow(watcher->remote, watcher->follows, version + 1, buffer_bytes(&watcher->filter));
}

static void queue_reset(struct watcher *watcher, uint64_t version, const char *cursor)
{
	enum error error = events_add(watcher->events, version, bytes_of(NULL, 0), false, cursor);

	ASSERT(error == OK); /* a reset is always valid */
}

static void start_listing(struct watcher *watcher)
{
	pages_fini(&watcher->pages);
	watcher->pages = (struct collection_pages){.shape = &watcher->shape,
		.with_revisions = watcher->invocation->settings->revision.is_shown,
		.prefix = buffer_bytes(&watcher->filter),
		.entry = on_entry,
		.self = watcher};
	buffer_clear(&watcher->entries);
	watcher->listing = LISTING_UNQUEUED;
}

/* Returns the exit status. */
static int repeat_listing(struct watcher *watcher)
{
	if (++watcher->tries == TRIES_MAX) {
		report("busy", NULL, "%s '%s' changes faster than it can be read", collection_kind_name(watcher->shape.kind),
			watcher->invocation->store);
		return EXIT_TEMPORARY;
	}
	if (watcher->listing == LISTING_QUEUED)
		queue_reset(watcher, watcher->pages.last, NULL);
	start_listing(watcher);
	return EXIT_YES;
}

/* Queues all entries but one, which may be the last of the listing. Returns the exit status. */
static int queue_entries(struct watcher *watcher)
{
	struct bytes rest = buffer_bytes(&watcher->entries), change;
	size_t queued = 0;

	while (sequence_next(&rest, &change) && rest.size > 0) {
		if (events_add(watcher->events, watcher->pages.last, change, false, NULL) != OK)
			return remote_malformed();
		queued = watcher->entries.size - rest.size;
		watcher->listing = LISTING_QUEUED;
	}
	buffer_drop_front(&watcher->entries, queued);
	return EXIT_YES;
}

/* Queues the last entry, and follows later changes. Returns the exit status. */
static int end_listing(struct watcher *watcher, bool is_first)
{
	struct bytes entries = buffer_bytes(&watcher->entries), change = {0};
	struct buffer end = {0};
	enum error error = OK;

	watcher->listing = LISTING_NONE;
	follow_after(watcher, watcher->pages.last);
	if (watcher->is_single)
		change = single_change(watcher, is_first, &end);
	else
		(void)sequence_next(&entries, &change);
	if (change.size > 0)
		error = events_add(watcher->events, watcher->pages.last, change, true, cursor_of(watcher));
	buffer_fini(&end);
	buffer_fini(&watcher->entries);
	return error == OK ? EXIT_YES : remote_malformed();
}

static bool has_room(const struct watcher *watcher)
{
	return events_bytes(watcher->events) < EVENTS_BYTES_MAX;
}

/* Reads pages until the listing ends or the queue is full. A single value needs no room. Returns the exit status. */
static int continue_listing(struct watcher *watcher, bool is_first)
{
	int status = EXIT_YES;

	while (status == EXIT_YES && (watcher->is_single || has_room(watcher))) {
		status = collection_read_page(watcher->remote, watcher->invocation->settings, &watcher->pages);
		if (status == EXIT_YES)
			status = watcher->pages.first == watcher->pages.last ? queue_entries(watcher) : repeat_listing(watcher);
	}
	return status == EXIT_NO ? end_listing(watcher, is_first) : status;
}

/* Begins to list the content if it is wanted, or else to follow. is_first: not after a reset. Returns the exit status. */
static int begin(struct watcher *watcher, bool is_first)
{
	uint64_t version = 0;

	if (watcher->invocation->settings->initial || watcher->is_single) {
		watcher->tries = 0;
		start_listing(watcher);
		return continue_listing(watcher, is_first);
	}
	int status = read_version(watcher, &version);

	if (status == EXIT_YES)
		follow_after(watcher, version);
	return status;
}

/* from: a cursor, or only the number of a version. Returns the exit status. */
static int begin_at(struct watcher *watcher, const struct api_handle *from)
{
	bool is_cursor = from->bytes.size > 0;
	uint64_t version;

	if (is_cursor && !bytes_equal(from->bytes, bytes_of(watcher->digest.byte, HANDLE_DIGEST_SIZE))) {
		report("usage", NULL, "--from: the cursor is from a watch with another KEY, --prefix or --outcomes");
		return EXIT_USAGE;
	}
	int status = watcher->invocation->settings->revision.is_shown ? read_version(watcher, &version) : EXIT_YES;
	if (status != EXIT_YES)
		return status;
	resume_init(&watcher->reached, from->number);
	watcher->reached.delivered = from->count;
	remote_follow(watcher->remote, watcher->follows, watcher->reached.at, buffer_bytes(&watcher->filter));
	if (is_cursor)
		remote_resume_follow(watcher->remote, &from->id, from->count);
	remote_verify_follow(watcher->remote);
	return EXIT_YES;
}

/* ---- changes ---- */

/* Returns the exit status. */
static int on_change(struct watcher *watcher, const struct client_fact *fact)
{
	bool is_last = fact->ends & (watcher->exact ? ENDS_KEY : ENDS_PREFIX);
	struct change change;

	if (change_decode(fact->bytes, &change) != OK)
		return remote_malformed();
	(void)resume_accept(&watcher->reached, fact->position);
	if (change.has_key && !is_wanted(watcher, change.key) && watcher->shape.kind != COLLECTION_VEC)
		return EXIT_YES;
	if (!change_is_outcome(change.op)) {
		watcher->has_last = change.op == CHANGE_PUT || change.op == CHANGE_REMOVE || change.op == CHANGE_CLEAR;
		buffer_clear(&watcher->last);
	}
	if (!watcher->invocation->settings->revision.is_shown)
		change.revision = 0; /* as in on_entry */
	if (watcher->is_single && change.op == CHANGE_PUT)
		change_put(&watcher->last, &change);
	enum error error = events_add(watcher->events, fact->position, fact->bytes, is_last, cursor_of(watcher));
	return error == OK ? EXIT_YES : remote_malformed();
}

/* Returns the exit status. */
static int on_fact(struct watcher *watcher, const struct client_fact *fact)
{
	if (fact->kind == CLIENT_RESULT)
		return remote_outcome(watcher->remote, fact->reason);
	if (fact->kind != CLIENT_EVENT)
		return EXIT_YES;
	if (fact->event == EVENT_CHANGE)
		return on_change(watcher, fact);
	if (watcher->is_single && !watcher->invocation->settings->initial && remote_follow_is_unverified(watcher->remote)) {
		report("gap", (const char *const[]){"to start with the current value, use --initial in place of --from", NULL},
			"--from %s: %s '%s' has not reached this version, or no longer has the changes since then",
			watcher->invocation->settings->from, collection_kind_name(watcher->shape.kind),
			watcher->invocation->store);
		return EXIT_DATA;
	}
	if (!watcher->is_single) {
		resume_init(&watcher->reached, fact->position + 1);
		queue_reset(watcher, fact->position, watcher->invocation->settings->initial ? NULL : cursor_of(watcher));
		/* A new history has no revisions until `begin` requests them. */
		if (!watcher->invocation->settings->initial && !watcher->invocation->settings->revision.is_shown)
			return EXIT_YES;
	}
	remote_unfollow(watcher->remote);
	return begin(watcher, false);
}

/* Applies backpressure: while too much output is queued, nothing is read from the member. Returns the exit status. */
static int watch(struct watcher *watcher)
{
	struct client_fact fact;
	int status = EXIT_YES, exit_status;
	msec until;

	do {
		if (watcher->listing != LISTING_NONE)
			status = continue_listing(watcher, false);
		while (status == EXIT_YES && watcher->listing == LISTING_NONE && has_room(watcher) &&
			remote_take(watcher->remote, &fact))
			status = on_fact(watcher, &fact);
		if (status != EXIT_YES)
			return status;
		if (!events_tell(watcher->events, &exit_status))
			return exit_status;
		until = watcher->listing != LISTING_NONE && has_room(watcher) ? remote_now(watcher->remote)
									      : events_due(watcher->events);
	} while (remote_wait(watcher->remote, has_room(watcher), until));
	return remote_outcome(watcher->remote, ERROR_CANCELLED);
}

/* ---- the command line ---- */

/* Reads KEY or --prefix, in stored form. Returns the exit status. */
static int read_filter(struct watcher *watcher)
{
	const struct collection_invocation *invocation = watcher->invocation;
	const char *key = invocation->count > 0 ? invocation->operand[0] : NULL, *prefix = invocation->settings->prefix;
	enum type type = watcher->shape.type[PART_KEY];

	watcher->exact = key != NULL;
	if (prefix)
		buffer_append(&watcher->filter, bytes_of_text(prefix));
	if (key && values_parse_part(PART_KEY, type, bytes_of_text(key), &watcher->filter) != OK)
		return collection_refuse(key, type);
	watcher->digest = handle_text_digest(watcher->exact, buffer_bytes(&watcher->filter), invocation->settings->outcomes);
	return collection_check_prefix(invocation->settings, &watcher->shape);
}

/* The result borrows from *storage. */
static struct api_handle parse_from(const struct collection_invocation *invocation, struct buffer *storage)
{
	const char *text = invocation->settings->from;
	struct api_handle from = {.number = 0};

	if (!text)
		return from;
	if (text_number(bytes_of_text(text), UINT64_MAX, &from.number)) {
		if (invocation->settings->initial)
			usage_error("--initial and --from cannot be combined, unless --from has a cursor");
	} else if (!handle_text_read(scope_of(invocation), bytes_of_text(text), storage, &from)) {
		usage_error("--from '%s': the version must be a number, or a cursor of this store", text);
	}
	return from;
}

static void check(const struct collection_invocation *invocation)
{
	const struct collection_settings *settings = invocation->settings;
	bool has_keys = collection_has(invocation->kind, PART_KEY);

	if (invocation->count > (has_keys ? 1 : 0))
		usage_error("unexpected operand '%s'", invocation->operand[has_keys ? 1 : 0]);
	if (invocation->count > 0 && settings->prefix)
		usage_error("KEY and --prefix cannot be combined");
	hook_check(settings->settle);
	if (settings->prefix && !has_keys)
		usage_error("--prefix: a %s has no keys", collection_kind_name(invocation->kind));
}

int collection_watch_run(const struct collection_invocation *invocation)
{
	const struct collection_settings *settings = invocation->settings;
	struct watcher watcher = {.invocation = invocation,
		.follows = settings->outcomes ? FOLLOW_ALL_CHANGES : FOLLOW_CHANGES};
	struct buffer storage = {0};
	struct api_handle from = parse_from(invocation, &storage);
	int status;

	check(invocation);
	if (invocation->command) /* it can fill our stderr */
		notice_never_block();
	watcher.remote = collection_find(invocation,
		(struct remote_wanted){.waiting = WAITS_FOR_FAILOVER, .role = CLIENT_ROLE_WATCHER}, &watcher.shape);
	watcher.events = events_new(&(struct collection_events_options){.runtime = remote_runtime(watcher.remote),
		.shape = watcher.shape,
		.form = {collection_verb_options(settings).form, settings->columns, settings->revision.is_shown},
		.command = invocation->command,
		.retries = settings->retries,
		.settle = settings->settle,
		.most = settings->count});
	watcher.is_single = invocation->count > 0 || invocation->kind == COLLECTION_CELL || invocation->kind == COLLECTION_ONCE;
	remote_expect_follow(watcher.remote);
	status = read_filter(&watcher);
	if (status == EXIT_YES)
		status = settings->from ? begin_at(&watcher, &from) : begin(&watcher, true);
	if (status == EXIT_YES) {
		session_ready(remote_session(watcher.remote));
		status = watch(&watcher);
	}
	events_free(watcher.events);
	status = remote_free(watcher.remote, status);
	pages_fini(&watcher.pages);
	buffer_fini(&watcher.entries);
	buffer_fini(&watcher.filter);
	buffer_fini(&watcher.last);
	buffer_fini(&watcher.cursor);
	buffer_fini(&storage);
	return status;
}
