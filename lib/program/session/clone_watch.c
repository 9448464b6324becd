/*
 * clone_watch.c - see clone_watch.h.
 */
#include "program/session/clone_watch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/memory.h"
#include "program/options/exit.h"
#include "program/options/options.h"
#include "io/keys/duplicate.h"

#define CHECK_EVERY 1000     /* msec, while the fault has a file */
#define UNRECORDED_FOR 60000 /* msec that a fault without a file lasts */
#define FAULT "duplicate identity"
#define GUIDE "see 'Resolve a duplicate identity' in mosaik-recovery(7)"

struct clone_watch {
	char *directory; /* NULL: none */
	struct id self;
	char id[ID_SHORT_SIZE];
	int registration; /* -1: none */
	msec check_at;
};

static const char *format(const struct address *address, char out[ADDRESS_TEXT_SIZE])
{
	if (address->port == 0)
		return "an unknown address";
	address_format(address, out);
	return out;
}

static const char *format_own(struct runtime *runtime, char out[ADDRESS_TEXT_SIZE])
{
	const struct dial own = runtime_token(runtime);

	return format(own.count > 0 ? &own.address[0] : &(struct address){.port = 0}, out);
}

static const char *path_of(const struct clone_watch *watch, enum duplicate_side side, char out[PATH_MAX])
{
	return duplicate_path(watch->directory, &watch->self, side, out) ? out : watch->directory;
}

/* Prints the error of a node whose refusal is recorded. */
static void report_refused(const struct clone_watch *watch, const char *text)
{
	char path[PATH_MAX];

	report("duplicate-identity", NULL,
		"%s; to make this copy a new node, move '%s' away; to keep it instead, "
		"remove the other copy and delete '%s'; " GUIDE,
		text, watch->directory, path_of(watch, DUPLICATE_REFUSED, path));
}

static void register_once(struct clone_watch *watch)
{
	if (watch->directory && watch->registration < 0)
		watch->registration = duplicate_register(watch->directory, &watch->self);
}

struct clone_watch *clone_watch_open(const char *directory, const struct id *self)
{
	struct clone_watch *watch = memory_new(sizeof *watch);
	char theirs[ADDRESS_TEXT_SIZE], text[ENTRY_NAME_MAX];
	struct address other;

	*watch = (struct clone_watch){.directory = directory ? memory_copy_text(directory) : NULL,
		.self = *self,
		.registration = -1};
	id_format_short(self, watch->id);
	if (directory && duplicate_read(directory, self, DUPLICATE_REFUSED, &other)) {
		snprintf(text, sizeof text, "identity %s was in use by an older process at %s, so this copy stays refused",
			watch->id, format(&other, theirs));
		report_refused(watch, text);
		clone_watch_close(watch);
		exit(EXIT_REFUSED);
	}
	register_once(watch);
	watch->check_at = directory ? 0 : MSEC_NEVER;
	return watch;
}

void clone_watch_close(struct clone_watch *watch)
{
	if (watch->registration >= 0)
		close(watch->registration);
	memory_free(watch->directory);
	memory_free(watch);
}

/* Returns whether the file was written. */
static bool record(struct clone_watch *watch, enum duplicate_side side, const struct address *other)
{
	char path[PATH_MAX];

	register_once(watch);
	if (!watch->directory || duplicate_is_shared(watch->registration, &watch->self))
		return false;
	int error = duplicate_write(watch->directory, &watch->self, side, other);
	if (error != 0)
		warn("cannot write '%s': %s; a restart will forget the duplicate identity", path_of(watch, side, path),
			strerror(error));
	return error == 0;
}

static void set_fault(const struct clone_watch *watch, struct runtime *runtime, const struct address *other, bool is_recorded)
{
	char theirs[ADDRESS_TEXT_SIZE], ours[ADDRESS_TEXT_SIZE], remedy[128] = "give each process its own key";
	char text[2 * ENTRY_NAME_MAX];

	if (is_recorded)
		snprintf(remedy, sizeof remedy, "start the copy without its data, or remove it and delete duplicate-%s here",
			watch->id);
	snprintf(text, sizeof text, FAULT ": a copy at %s used the key of this node at %s; %s", format(other, theirs),
		format_own(runtime, ours), remedy);
	node_set_fault(runtime_node(runtime), FAULT, (struct node_fault){FAULT_DUPLICATE, .text = text});
}

void clone_watch_on_duplicate(struct clone_watch *watch, struct runtime *runtime, const struct node_fact *fact)
{
	char theirs[ADDRESS_TEXT_SIZE], ours[ADDRESS_TEXT_SIZE], text[ENTRY_NAME_MAX], path[PATH_MAX];
	bool is_recorded = record(watch, fact->is_newer ? DUPLICATE_REFUSED : DUPLICATE_STAYED, &fact->address);

	if (fact->is_newer) {
		snprintf(text, sizeof text, "identity %s is in use by an older process at %s; this node is at %s", watch->id,
			format(&fact->address, theirs), format_own(runtime, ours));
		if (is_recorded)
			report_refused(watch, text);
		else
			report("duplicate-identity", NULL, "%s", text);
		return;
	}
	warn("identity %s is in use twice: a newer process at %s was refused; this node is at %s", watch->id,
		format(&fact->address, theirs), format_own(runtime, ours));
	if (is_recorded)
		warn("this is a fault until '%s' is deleted; " GUIDE, path_of(watch, DUPLICATE_STAYED, path));
	set_fault(watch, runtime, &fact->address, is_recorded);
	watch->check_at = runtime_now(runtime) + (is_recorded ? CHECK_EVERY : UNRECORDED_FOR);
}

/* A node with another key that has since started at the address of the copy means that the copy has become a new node. */
static bool is_replaced(const struct clone_watch *watch, struct runtime *runtime, const struct address *other)
{
	char path[PATH_MAX];
	struct stat file;

	if (stat(path_of(watch, DUPLICATE_STAYED, path), &file) != 0)
		return false;
	CATALOG_EACH (known, node_catalog(runtime_node(runtime))) {
		const struct card *card = &known->entry->card;

		if (id_equal(&card->peer, &watch->self) || card->version.start / 1000 < (uint64_t)file.st_mtime)
			continue;
		for (size_t i = 0; i < card->address_count; i++)
			if (address_equal(&card->address[i], other))
				return true;
	}
	return false;
}

void clone_watch_turn(struct clone_watch *watch, struct runtime *runtime, msec now)
{
	__attribute__((uninitialized)) char path[PATH_MAX];
	struct address other;

	if (now < watch->check_at)
		return;
	register_once(watch); /* the program may have created the directory since clone_watch_open */
	bool has_fault = watch->directory && duplicate_read(watch->directory, &watch->self, DUPLICATE_STAYED, &other);
	if (has_fault && is_replaced(watch, runtime, &other))
		has_fault = unlink(path_of(watch, DUPLICATE_STAYED, path)) != 0;
	if (has_fault)
		set_fault(watch, runtime, &other, true);
	else
		node_set_trouble(runtime_node(runtime), FAULT, NULL);
	watch->check_at = has_fault ? now + CHECK_EVERY : MSEC_NEVER;
}

msec clone_watch_deadline(const struct clone_watch *watch)
{
	return watch->check_at;
}
