/*
 * collection_events.c - see collection_events.h.
 */
#include "cmd/mosaik-collections/collection_events.h"

#include <string.h>
#include <unistd.h>

#include "core/base/list.h"
#include "core/base/memory.h"
#include "program/options/exit.h"
#include "program/options/printed.h"
#include "io/os/stdio.h"

#define PRINT_AHEAD (256u * 1024)    /* bytes of text that may wait for stdout */

struct event {
	struct list place;
	uint64_t version;
	bool is_last;
	char *cursor;                /* NULL: none */
	size_t size;                 /* of the change; 0: a reset */
	uint8_t change[];
};

struct collection_events {
	struct collection_events_options options;
	struct list queue;
	size_t bytes;
	uint64_t told;
	struct output *output;       /* NULL: events go to a CMD */
	struct hook *hook;           /* runs the CMD; NULL: stdout */
	struct buffer text;
};

/* What change_text_environment sets. */
static const char *const variables[] = {"MOSAIK_VERSION", "MOSAIK_OP", "MOSAIK_KEY", "MOSAIK_KEY_B64", "MOSAIK_PRIORITY",
	"MOSAIK_PRIORITY_B64", "MOSAIK_CURSOR", NULL};

struct collection_events *events_new(const struct collection_events_options *options)
{
	struct collection_events *events = memory_new(sizeof *events);

	*events = (struct collection_events){.options = *options};
	list_init(&events->queue);
	if (options->command) {
		events->hook = hook_new(&(struct hook_options){.runtime = options->runtime, .argv = options->command,
			.variables = variables, .retries = options->retries, .settle = options->settle});
	} else {
		events->output = output_open(runtime_loop(options->runtime), STDOUT_FILENO, printed_wake, NULL);
		runtime_mind_reader(options->runtime);
	}
	return events;
}

static void drop_first(struct collection_events *events)
{
	struct event *event = LIST_OF(events->queue.next, struct event, place);

	list_remove(&event->place);
	events->bytes -= event->size + sizeof *event;
	memory_free(event->cursor);
	memory_free(event);
}

void events_free(struct collection_events *events)
{
	if (!events)
		return;
	hook_free(events->hook);
	while (!list_is_empty(&events->queue))
		drop_first(events);
	output_close(events->output);
	buffer_fini(&events->text);
	memory_free(events);
}

enum error events_add(struct collection_events *events, uint64_t version, struct bytes change, bool is_last, const char *cursor)
{
	struct change decoded;
	struct event *event;

	if (change.size > 0 && (change_decode(change, &decoded) != OK || !change_text_is_sound(&events->options.shape, &decoded)))
		return ERROR_MALFORMED;
	event = memory_new(sizeof *event + change.size);
	*event = (struct event){.version = version, .is_last = is_last, .cursor = cursor ? memory_copy_text(cursor) : NULL};
	event->size = change.size;
	if (change.size > 0)
		memcpy(event->change, change.data, change.size);
	events->bytes += event->size + sizeof *event;
	list_append(&events->queue, &event->place);
	return OK;
}

size_t events_bytes(const struct collection_events *events)
{
	return events->bytes;
}

static bool all_told(const struct collection_events *events)
{
	return events->options.most > 0 && events->told == events->options.most;
}

/* Reads the first event of the queue, which stays there. */
static struct change_told first_of(const struct collection_events *events, struct change *change)
{
	const struct event *event = LIST_OF(events->queue.next, struct event, place);
	struct change_told told = {.version = event->version, .is_last = event->is_last, .cursor = event->cursor};

	if (event->size > 0 && change_decode(bytes_of(event->change, event->size), change) == OK)
		told.change = change;
	return told;
}

/* ---- stdout ---- */

static bool flush(struct collection_events *events, int *status)
{
	*status = printed_output(events->output);
	return *status == EXIT_YES && (!all_told(events) || output_pending(events->output) > 0);
}

static bool print(struct collection_events *events, int *status)
{
	struct change change;

	do {
		while (!list_is_empty(&events->queue) && !all_told(events) && output_pending(events->output) < PRINT_AHEAD) {
			struct change_told told = first_of(events, &change);

			buffer_clear(&events->text);
			change_text_put(&events->options.shape, &events->options.form, &told, &events->text);
			output_put(events->output, buffer_bytes(&events->text));
			drop_first(events);
			events->told++;
		}
		if (!flush(events, status))
			return false;
	} while (!list_is_empty(&events->queue) && output_pending(events->output) == 0);
	return true;
}

/* ---- CMD ---- */

/*
 * Returns what CMD reads: the value as it is, or, with -j, -0 or for a burst, what would be printed. Sets its environment, too.
 */
static struct bytes input_of(struct collection_events *events, const struct change_told *told)
{
	const struct collection_events_options *options = &events->options;

	buffer_clear(&events->text);
	change_text_environment(&options->shape, told, &events->text);
	if (options->form.form != VERB_TEXT || options->settle > 0) {
		buffer_clear(&events->text);
		change_text_put(&options->shape, &options->form, told, &events->text);
	}
	return buffer_bytes(&events->text);
}

static bool run(struct collection_events *events, int *status)
{
	struct hook *hook = events->hook;
	struct change change;

	while (hook_turn(hook, runtime_now(events->options.runtime), status)) {
		struct change_told told;

		if (list_is_empty(&events->queue) || all_told(events) || !hook_has_room(hook)) {
			*status = EXIT_YES;
			return !all_told(events) || !hook_is_idle(hook);
		}
		told = first_of(events, &change);
		hook_add(hook, runtime_now(events->options.runtime), input_of(events, &told));
		drop_first(events);
		events->told++;
	}
	return false;
}

bool events_tell(struct collection_events *events, int *status)
{
	return events->hook ? run(events, status) : print(events, status);
}

msec events_due(const struct collection_events *events)
{
	return events->hook ? hook_due(events->hook) : MSEC_NEVER;
}
