/*
 * watch.c - reports peers that come, change and go, as it happens.
 *
 *     question --> answer --> differences --> one line each, or CMD --> 250 ms --> question
 *
 * No question is asked while differences wait to be reported. So at most one comparison is kept, however slow the
 * reader or CMD is. A peer that came and went between two questions is not seen. If the questions were far apart and
 * something changed, an event `lag` says so.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/base/check.h"
#include "program/client/catalog_client.h"
#include "cmd/mosaik-catalog/changes.h"
#include "cmd/mosaik-catalog/print.h"
#include "cmd/mosaik-catalog/subcommands.h"
#include "program/lease/hook.h"
#include "program/options/printed.h"
#include "io/os/stdio.h"

#define INTERVAL 250       /* msec between questions */
#define LAG 1000           /* msec between answers above which more may have happened than their difference shows */
#define SILENCE 3000       /* msec without an answer after which everybody counts as gone */

enum { EVENT_KIND, EVENT_ID, EVENT_CARD, EVENT_HOST = EVENT_CARD + 4 };

static const struct column columns[] = {
	{"event", COLUMN_TEXT}, {"id", COLUMN_ID}, {"addr", COLUMN_TEXT}, {"tags", COLUMN_NAMES},
	{"streams", COLUMN_NAMES}, {"groups", COLUMN_NAMES}, {"host", COLUMN_EXTRA_TEXT}, {.name = NULL}
};

/* In the order of the columns. MOSAIK_TAGS is not used: programs that CMD starts would announce another peer's tags. */
static const char *const variables[] = {"MOSAIK_EVENT", "MOSAIK_PEER", "MOSAIK_ADDR", "MOSAIK_PEER_TAGS",
	"MOSAIK_PEER_STREAMS", "MOSAIK_PEER_GROUPS", "MOSAIK_PEER_HOST", NULL};

struct watch {
	struct catalog_client guest;
	const struct catalog_settings *settings;
	struct hook *hook;         /* NULL: events are printed */
	struct output *output;     /* NULL: they go to the hook */
	uint64_t told;             /* events */
	struct changes changes;
	msec answered_at;
	bool is_lagging;           /* an event `lag` is due */
	msec silent_since;         /* MSEC_NEVER: the last question was answered */
	bool was_alone;            /* nobody was there at first, and the user was told */
};

static const char *kind_name(enum catalog_event_kind kind)
{
	switch (kind) {
	case PEER_DISCOVERED:
		return "peer-join";
	case PEER_UPDATED:
		return "peer-update";
	case PEER_DEPARTED:
		break;
	}
	return "peer-leave";
}

/* Returns the line of an event; one without an entry is a lag. Release it with free(). */
static char *render(const struct peer_change *change, enum listing_form form, const char *wanted)
{
	char *line = NULL;
	size_t size = 0, rows;
	FILE *file = open_memstream(&line, &size);

	ASSERT(file != NULL);
	struct listing *listing = listing_new(file, form, columns, wanted);

	listing_text(listing, EVENT_KIND, bytes_of_text(change->entry ? kind_name(change->kind) : "lag"));
	if (change->entry) {
		listing_id(listing, EVENT_ID, &change->entry->card.peer);
		print_card(listing, EVENT_CARD, &change->entry->card);
		if (change->entry->card.host)
			listing_text(listing, EVENT_HOST, bytes_of_text(change->entry->card.host));
	}
	listing_end_row(listing);
	(void)!listing_finish(listing, &rows);   /* cannot fail: writes to memory */
	listing_free(listing);
	fclose(file);
	return line;
}

static void set_variables(const struct peer_change *change)
{
	char *line = render(change, LISTING_TSV, "event,id,addr,tags,streams,groups,host"), *rest = line;

	line[strcspn(line, "\n")] = '\0';
	for (const char *const *name = variables; *name; name++)
		setenv(*name, strsep(&rest, "\t"), 1);
	free(line);
}

static void tell(struct watch *watch, const struct peer_change *change)
{
	const struct common *common = &watch->settings->common;
	char *line = render(change, common->json ? LISTING_JSON : LISTING_TSV, common->columns);

	watch->told++;
	if (watch->hook) {
		set_variables(change);
		hook_add(watch->hook, catalog_client_now(&watch->guest), bytes_of_text(line));
	} else {
		output_put(watch->output, bytes_of_text(line));
	}
	free(line);
}

/* ---- what is told ---- */

static bool all_told(const struct watch *watch)
{
	return watch->settings->count > 0 && watch->told >= watch->settings->count;
}

static bool has_room(const struct watch *watch)
{
	return !all_told(watch) && (watch->hook ? hook_has_room(watch->hook) : output_pending(watch->output) == 0);
}

static bool is_done(const struct watch *watch)
{
	return all_told(watch) && (watch->hook ? hook_is_idle(watch->hook) : output_pending(watch->output) == 0);
}

/* Returns the exit status. A reader that takes nothing now is no reason to stop: the loop goes on when it does. */
static int print(struct watch *watch)
{
	int status = printed_output(watch->output);

	if (status == 128 + SIGPIPE)
		catalog_client_cancel(&watch->guest, status);
	return status;
}

static bool next_event(struct watch *watch, struct peer_change *change)
{
	if (!watch->is_lagging)
		return changes_next(&watch->changes, change);
	watch->is_lagging = false;
	*change = (struct peer_change){.entry = NULL};
	return true;
}

/* Tells what can be told now. Returns false when it is over, with the exit status. */
static bool report_events(struct watch *watch, int *status)
{
	struct catalog_client *guest = &watch->guest;
	struct peer_change change;

	for (;;) {
		*status = EXIT_YES;
		if (watch->hook && !hook_turn(watch->hook, catalog_client_now(guest), status))
			return false;
		if (watch->output)
			*status = print(watch);
		if (*status != EXIT_YES || is_done(watch))
			return false;
		if (!has_room(watch) || !next_event(watch, &change))
			break;
		tell(watch, &change);
		entry_drop(change.entry);
	}
	if (has_room(watch) && guest->fetch.state == CATALOG_FETCH_IDLE && guest->fetch.ask_at == MSEC_NEVER)
		catalog_client_fetch_at(guest, catalog_client_now(guest) + INTERVAL);
	return true;
}

/* ---- what happens ---- */

static void answered(struct watch *watch)
{
	struct catalog_client *guest = &watch->guest;
	msec now = catalog_client_now(guest);
	struct peer_change change;

	watch->silent_since = MSEC_NEVER;
	changes_compare(&watch->changes, catalog_client_catalog(guest), watch->settings);
	watch->is_lagging = guest->fetch.answers > 1 && now - watch->answered_at > LAG && changes_waiting(&watch->changes);
	watch->answered_at = now;
	if (guest->fetch.answers > 1)
		return;
	/* Peers that are there at the start are no news, unless nobody was there at first. */
	while (!watch->settings->initial && !watch->was_alone && changes_next(&watch->changes, &change))
		entry_drop(change.entry);
	session_ready(&guest->session);
}

/* When the last member of a network leaves, nobody is left to say so. */
static void not_answered(struct watch *watch)
{
	msec now = catalog_client_now(&watch->guest);

	if (watch->guest.fetch.answers == 0) {
		if (!watch->was_alone)
			catalog_client_warn(&watch->guest);
		watch->was_alone = true;
	} else if (watch->silent_since == MSEC_NEVER) {
		watch->silent_since = now;
	} else if (now - watch->silent_since >= SILENCE) {
		changes_all_gone(&watch->changes);
	}
}

/* Returns the exit status. */
static int watch_on(struct watch *watch)
{
	struct catalog_client *guest = &watch->guest;
	struct node_fact fact;
	enum catalog_client_event news;
	int status;

	do {
		while ((news = catalog_client_next(guest, &fact)) != CATALOG_CLIENT_NONE) {
			if (news == CATALOG_CLIENT_FETCHED)
				answered(watch);
			else if (news == CATALOG_CLIENT_FAILED)
				not_answered(watch);
		}
		if (!report_events(watch, &status))
			return status;
	} while (catalog_client_wait(guest, true, watch->hook ? hook_due(watch->hook) : MSEC_NEVER));
	return guest->over;
}

static void on_output(void *self)
{
	(void)self; /* the turn that follows does the work */
}

static void open_output(struct watch *watch)
{
	struct runtime *runtime = watch->guest.session.runtime;

	watch->output = output_open(runtime_loop(runtime), STDOUT_FILENO, on_output, watch);
	runtime_mind_reader(runtime);
}

static struct hook *open_hook(const struct watch *watch, char *const *argv)
{
	const struct catalog_settings *settings = watch->settings;

	return hook_new(&(struct hook_options){.runtime = watch->guest.session.runtime,
		.argv = argv,
		.variables = variables,
		.retries = settings->retries,
		.settle = settings->settle});
}

int watch_run(const struct catalog_settings *settings, int count, char **operand)
{
	char **argv = options_command_words(&settings->common, count, operand, 1);
	struct watch watch = {.settings = settings, .silent_since = MSEC_NEVER,
		.guest = {.common = settings->common, .retries = true, .traffic = TRAFFIC_REPEATED, .is_silent = true}};
	int status;

	hook_check(settings->settle);
	listing_check(&settings->common, columns);
	catalog_client_open(&watch.guest);
	if (argv)
		watch.hook = open_hook(&watch, argv);
	else
		open_output(&watch);
	status = watch_on(&watch);
	if (argv)
		hook_stop(watch.hook, status > 128 ? status - 128 : SIGTERM);
	hook_free(watch.hook);
	output_close(watch.output);
	status = catalog_client_close(&watch.guest, status);
	changes_fini(&watch.changes);
	return status;
}
