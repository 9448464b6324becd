/*
 * key_watch.c - see key_watch.h.
 */
#include "cmd/mosaik-bootstrap/key_watch.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "core/base/memory.h"
#include "program/options/key_file.h"
#include "io/keys/key.h"

#define CHECK_EVERY 1000 /* msec */

static bool is_missing(const char *path)
{
	return access(path, F_OK) != 0 && (errno == ENOENT || errno == ENOTDIR);
}

static bool rewrite(struct key_watch *watch)
{
	int lock;

	if (key_save(watch->path, &watch->session->identity) != OK) {
		if (!watch->has_fault)
			warn("cannot write '%s': %s", watch->path, strerror(errno));
		return false;
	}
	warn("the key file '%s' was removed, and has been written again", watch->path);
	lock = key_file_lock(watch->path);
	if (lock >= 0) {
		close(*watch->lock);
		*watch->lock = lock;
	}
	return true;
}

/* Returns NULL if the next start will find our key. */
static const char *find_fault(struct key_watch *watch)
{
	struct keypair pair;
	enum error error;
	bool is_ours;

	if (is_missing(watch->path))
		return watch->lock && rewrite(watch) ? NULL : "the node key file is missing: do not restart this node";
	error = key_load(watch->path, &pair);
	is_ours = error == OK && id_equal(&pair.public_key, &watch->session->identity.public_key);
	memory_wipe(&pair, sizeof pair);
	if (is_ours || (error == ERROR_SYSTEM && errno != EACCES && errno != EIO))
		return NULL; /* a lack of descriptors or memory is no fault of the file */
	if (error == ERROR_NOT_ALLOWED || error == ERROR_SYSTEM)
		return "the node key file is unreadable, or has a wrong owner or mode";
	return watch->lock ? "the node key file was changed: delete it, and this node writes it again"
			   : "the node key file was changed: do not restart this node";
}

void key_watch_check(struct key_watch *watch)
{
	const char *fault;

	if (!watch->path)
		return;
	fault = find_fault(watch);
	if (fault && !watch->has_fault)
		warn("'%s': %s", watch->path, fault);
	if (fault || watch->has_fault)
		node_set_trouble(runtime_node(watch->session->runtime), "node key", fault);
	watch->has_fault = fault != NULL;
}

void key_watch_turn(struct key_watch *watch, msec now)
{
	bool was_missing = watch->was_missing;

	if (now < key_watch_deadline(watch))
		return;
	watch->check_at = now + CHECK_EVERY;
	watch->was_missing = is_missing(watch->path);
	/* The file's directory may still be being removed. */
	if (was_missing || !watch->was_missing)
		key_watch_check(watch);
}

msec key_watch_deadline(const struct key_watch *watch)
{
	return watch->path ? watch->check_at : MSEC_NEVER;
}
