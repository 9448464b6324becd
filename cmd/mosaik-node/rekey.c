/*
 * rekey.c - see rekey.h.
 *
 * All refusals come before the first change.
 */
#include "cmd/mosaik-node/rekey.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "program/stdio/listing.h"
#include "program/host/data_key.h"
#include "program/host/drain_marker.h"
#include "program/locks/lock_directory.h"
#include "program/locks/lock_service.h"
#include "program/host/participant_data.h"
#include "cmd/mosaik-node/label_state.h"
#include "program/options/host_config.h"
#include "program/options/key_file.h"
#include "program/options/network_file.h"
#include "program/options/printed.h"
#include "mesh/discovery/group_name.h"
#include "node/known_stores.h"
#include "io/os/directory.h"
#include "io/os/file.h"
#include "disk/rekey/rekey.h"
#include "disk/raftlog/store_rekey.h"

#define UNCHANGED ". Nothing was changed"

enum { KIND, NAME, STATE, STORE };

static const struct column columns[] = {
	{"kind", COLUMN_TEXT},
	{"name", COLUMN_NAME},
	{"state", COLUMN_TEXT},
	{"store", COLUMN_DETAIL_TEXT},
	{.name = NULL},
};

struct host_rekey {
	const struct node_settings *settings;
	struct rekey found;    /* in `root` */
	struct rekey replaced; /* in `target` */
	char root[PATH_MAX];
	char state[PATH_MAX];  /* the parent of `root` if that is the directory of a daemon without --data; or empty */
	char target[PATH_MAX]; /* the new name of such a directory; empty: `root` keeps its name */
	int key_lock[2];       /* of the daemon's key in `root` and `target`; -1: none */
	int status;
};

static struct id group_of(const struct id *network, const struct store_label *label)
{
	const struct common common = {.network = *network};
	struct id id = {{0}};

	if (label->value[STORE_LABEL_KIND][0] == '\0')
		return lock_service_group(&common);
	struct state state = label_state_new(label);
	struct group_terms terms = participant_terms(&common,
		&(struct participant_options){.kind = label->value[STORE_LABEL_KIND],
			.name = label->value[STORE_LABEL_NAME],
			.generation = store_label_generation(label),
			.timing = label->value[STORE_LABEL_LAN][0] ? STORE_TIMING_LAN : STORE_TIMING_DEFAULT});

	if (!state.ops)
		return id;
	if (!label->value[STORE_LABEL_RULES][0] || id_from_hex(label->value[STORE_LABEL_RULES], &terms.rules) == OK)
		id = group_id_of(&terms, &state);
	state.ops->free(state.self);
	return id;
}

/* ---- the directory ---- */

static bool join_state(const struct host_rekey *run, const struct id *network, char out[PATH_MAX])
{
	const struct id id = state_directory_id(network);
	char name[ID_TEXT_SIZE];

	id_format(&id, name);
	return directory_join(run->state, name, out) == 0;
}

/* If `path` is the state directory of either network, selects that of the old one, unless it has been renamed. */
static bool select_state(struct host_rekey *run, const char *path)
{
	char old[PATH_MAX], new[PATH_MAX], *slash;

	snprintf(run->state, sizeof run->state, "%s", path);
	slash = strrchr(run->state, '/');
	if (slash)
		*slash = '\0';
	if (slash && join_state(run, &run->found.from, old) && join_state(run, &run->found.to, new) &&
		(strcmp(path, old) == 0 || strcmp(path, new) == 0)) {
		bool has_old = access(old, F_OK) == 0 || errno != ENOENT;

		snprintf(run->root, sizeof run->root, "%s", has_old ? old : new);
		snprintf(run->target, sizeof run->target, "%s", has_old ? new : "");
		if (has_old || access(new, F_OK) == 0)
			return true;
	}
	run->state[0] = run->target[0] = '\0';
	return false;
}

static void find_directory(struct host_rekey *run)
{
	const struct common *common = &run->settings->common;
	const struct host_config *config = common->no_local ? NULL : common->host_config;
	const char *data = run->settings->data ? run->settings->data : config ? config->data : NULL;
	char path[STATE_PATH_SIZE];

	if (data) {
		if (!realpath(data, path))
			snprintf(path, sizeof path, "%s", data);
		if (!select_state(run, path))
			snprintf(run->root, sizeof run->root, "%s", data);
		return;
	}
	state_directory_of_service(&run->found.from, path);
	if (config && select_state(run, path))
		return;
	if ((!state_directory_find(&run->found.from, path) || !select_state(run, path)) &&
		(!state_directory_find(&run->found.to, path) || !select_state(run, path)))
		fail(EXIT_CONFIG, "no-data", NULL,
			"this user has no daemon directory for the old secret; check that secret, or give --data DIR");
}

/* Returns the descriptor of the lock on the daemon's key, which keeps the daemon from starting; or -1. */
static int open_directory(struct rekey *rekey, const char *path)
{
	int directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC), error = directory < 0 ? errno : rekey_scan(rekey, path);
	char key[PATH_MAX];

	if (error != 0)
		fail(error == ENOENT ? EXIT_CONFIG : EXIT_IO, error == ENOENT ? "no-data" : "storage", NULL,
			"cannot read '%s': %s%s", path, strerror(error),
			error == EACCES ? "; run the command as the owner of the data, or as root" : "");
	int lock = directory_join(path, DATA_KEY_DAEMON, key) == 0 ? key_file_lock(key) : -1;
	bool is_in_use = (lock < 0 && errno == EWOULDBLOCK) || drain_marker_daemons(directory) > 0;

	close(directory);
	for (size_t i = 0; i < rekey->count && !is_in_use; i++)
		is_in_use = rekey->item[i].state != REKEY_FOREIGN && rekey_is_in_use(&rekey->item[i]);
	if (is_in_use)
		fail(EXIT_CONFIG, "in-use", NULL, "a daemon, replica or producer is running in '%s'; stop it first" UNCHANGED,
			path);
	if (rekey->unfinished[0])
		fail(EXIT_CONFIG, "other-network", NULL,
			"'%s' marks an unfinished rekey with other secrets, or in the other direction. Repeat that command "
			"until it succeeds, and then run this one" UNCHANGED,
			rekey->unfinished);
	return lock;
}

/* ---- refusals ---- */

/* Returns whether an item that the move sets aside has writes, and then names it. */
static bool report_if_written(const struct host_rekey *run, const struct rekey_item *item)
{
	char path[STORE_PATH_MAX], old[STORE_PATH_MAX] = "";
	struct state state = label_state_new(&item->label);
	bool has_writes = rekey_has_writes(item, state);

	if (state.ops)
		state.ops->free(state.self);
	if (!has_writes)
		return false;
	rekey_path(item, &item->id, path);
	for (const struct rekey_item *other = run->found.item; other < run->found.item + run->found.count; other++)
		if (id_equal(&other->to, &item->id) && id_equal(&other->id, &other->from))
			rekey_path(other, &other->id, old);
	const char *kind = item->kind == REKEY_SPOOL ? "spool" : item->label.value[STORE_LABEL_KIND];
	const char *name = item->kind == REKEY_SPOOL ? strrchr(path, '/') + 1 : item->label.value[STORE_LABEL_NAME];

	if (run->settings->force)
		warn("%s has writes under the new secret, which --force sets aside", GROUP_LABEL(kind, name));
	else
		report("other-network", NULL, "%s has writes under the new secret, in '%s'; %s%s%s", GROUP_LABEL(kind, name),
			path, old[0] ? "its old directory is '" : "it has no old directory", old, old[0] ? "'" : "");
	return true;
}

static bool is_in_the_way(const struct rekey *rekey, const struct rekey_item *item)
{
	for (size_t i = 0; item->state == REKEY_CURRENT && i < rekey->count; i++) {
		const struct rekey_item *other = &rekey->item[i];

		if (other->state == REKEY_DUE && id_equal(&other->to, &item->id) &&
			strcmp(other->directory, item->directory) == 0)
			return true;
	}
	return false;
}

static void refuse_if_written(const struct host_rekey *run)
{
	bool has_writes = false;

	for (size_t i = 0; i < run->found.count; i++)
		if (is_in_the_way(&run->found, &run->found.item[i]))
			has_writes |= report_if_written(run, &run->found.item[i]);
	for (size_t i = 0; i < run->replaced.count; i++)
		has_writes |= report_if_written(run, &run->replaced.item[i]);
	if (has_writes && !run->settings->force)
		fail(EXIT_CONFIG, "other-network", NULL,
			"the move would hide those writes. Save them, and set them aside with --force. If this host has "
			"rejoined the others, it then starts from its old copy, so all other voters must be up" UNCHANGED);
}

/* Without this, a mistyped old secret would look like a completed move once the daemon has created empty stores. */
static void refuse_if_left_behind(const struct host_rekey *run, const struct rekey_item *item)
{
	const struct store_options options = {.directory = item->directory, .group = item->id, .label = item->label};
	char path[STORE_PATH_MAX];

	rekey_path(item, &item->id, path);
	if (item->state == REKEY_FOREIGN ||
		(run->state[0] && item->kind == REKEY_STORE && store_rekey_find_other(&options, STORE_REKEY_STATE, path)))
		fail(EXIT_CONFIG, "other-network", NULL,
			"nothing in '%s' has the old secret, but '%s' has a third one; check the old secret" UNCHANGED,
			run->root, path);
}

static void check_items(const struct host_rekey *run)
{
	const struct rekey *found = &run->found;
	bool has_work = run->target[0] != '\0';
	char path[STORE_PATH_MAX];

	if (found->count == 0)
		fail(EXIT_CONFIG, "no-data", NULL,
			"'%s' has no store, spool or lock state; name the data directory with --data", run->root);
	for (size_t i = 0; i < found->count; i++) {
		const struct rekey_item *item = &found->item[i];

		rekey_path(item, &item->id, path);
		if (item->state == REKEY_UNLABELLED)
			fail(EXIT_CONFIG, "other-network", NULL,
				"'%s' has no label, so its new id is unknown; check the old secret and start its program once "
				"with it, or move that directory away" UNCHANGED,
				path);
		has_work |= item->state == REKEY_DUE;
	}
	refuse_if_written(run);
	for (size_t i = 0; !has_work && i < found->count; i++)
		refuse_if_left_behind(run, &found->item[i]);
	if (!has_work)
		warn("nothing in '%s' has the old secret; if this is the first run, check that the two secrets are not swapped",
			run->root);
}

/* ---- known-stores ---- */

/* A listed name omits --lan, the key and the ticket rules. The id is kept if neither a local store nor a guess explains it. */
static struct id new_id_of(const struct rekey *rekey, const struct id *id, const char *listed)
{
	const struct group_name name = group_name_read(listed);
	size_t types = strcspn(name.types, " ");
	struct store_label label = {0};

	for (size_t i = 0; i < rekey->count; i++)
		if (id_equal(&rekey->item[i].from, id))
			return rekey->item[i].to;
	store_label_set(&label, STORE_LABEL_KIND, name.kind);
	store_label_set(&label, STORE_LABEL_NAME, name.name);
	store_label_set(&label, STORE_LABEL_TYPES, bytes_of(name.types, types));
	store_label_set(&label, STORE_LABEL_CAPACITY, bytes_of_text(name.types[types] ? name.types + types + 1 : ""));
	for (int lan = 0; lan < 2; lan++) {
		store_label_set(&label, STORE_LABEL_LAN, bytes_of_text(lan ? "yes" : ""));
		struct id guess = group_of(&rekey->from, &label);

		if (id_equal(&guess, id))
			return group_of(&rekey->to, &label);
	}
	return *id;
}

static bool read_known_stores(const struct host_rekey *run, const char *name, char path[PATH_MAX], struct known_stores *out)
{
	struct buffer content = {0};
	bool is_read = directory_join(run->root, name, path) == 0 &&
		file_read_path(path, KNOWN_STORES_SIZE_MAX, &content) == 0 &&
		known_stores_decode(buffer_bytes(&content), &run->found.from, out) == OK;

	buffer_fini(&content);
	return is_read;
}

static int move_known_stores(const struct host_rekey *run)
{
	struct known_stores old = {0}, new = {0};
	struct buffer content = {0};
	char path[PATH_MAX];
	int error = 0;

	if (read_known_stores(run, "known-stores.2", path, &old) || read_known_stores(run, "known-stores", path, &old)) {
		for (size_t i = 0; i < old.stores.count; i++) {
			struct seen_store *store = old.stores.slot[i].value;
			struct id id = new_id_of(&run->found, &old.stores.slot[i].key, store->listed);

			if (!id_table_get(&new.stores, &id))
				id_table_put(&new.stores, &id, store);
		}
		known_stores_encode(&new, &run->found.to, 1, &content);
		error = rekey_act_as_owner(path);
		if (error == 0)
			error = file_replace(run->root,
				&(struct file_replacement){.name = "known-stores",
					.temporary = "known-stores.rekey",
					.mode = 0600,
					.is_synced = true,
					.content = buffer_bytes(&content)});
	}
	id_table_fini(&new.stores);
	known_stores_fini(&old);
	buffer_fini(&content);
	return error != 0 ? error : rekey_act_as_owner(NULL);
}

/* ---- the move ---- */

/* The id of a lock depends on the secret too, so a lease of the old network would not keep out a holder of the new one. */
static int owe_pause(const struct rekey_item *item)
{
	struct lock_record record = {0};

	if (lock_directory_read(item->directory, &record) != 0)
		return 0;
	lock_carryover_add(&record.owed, bytes_of(NULL, 0), LOCK_GRACE_DEFAULT);
	int error = rekey_act_as_owner(item->directory);

	if (error == 0)
		error = lock_directory_write(item->directory, &record);
	lock_record_fini(&record);
	return error != 0 ? error : rekey_act_as_owner(NULL);
}

static bool report_result(struct host_rekey *run, const char *path, int error, const struct rekey_result *result)
{
	if (result && result->replaced[0])
		warn("the directory that the new secret had created is now '%s'", result->replaced);
	if (error == 0 && result && result->damaged[0])
		warn("'%s' is damaged, and is quarantined in '%s'", path, result->damaged);
	if (error == 0)
		return true;
	report(error == EBUSY              ? "in-use"
			: error == ENOTSUP ? "newer"
					   : "storage",
		NULL,
		"cannot move '%s': %s. Nothing is lost; correct that, and repeat the command before you start any program",
		path, error == ENOTSUP ? "a newer version of mosaik wrote it" : strerror(error));
	run->status = error == EBUSY || error == ENOTSUP ? EXIT_CONFIG : EXIT_IO;
	return false;
}

/* Returns the word for the column `state`. */
static const char *move_item(struct host_rekey *run, const struct rekey_item *item)
{
	struct rekey_result result = {0};
	char path[STORE_PATH_MAX];

	rekey_path(item, &item->id, path);
	if (item->state == REKEY_FOREIGN) {
		warn("'%s' belongs to a third secret, and is left unchanged", path);
		return "other-secret";
	}
	if (item->state == REKEY_CURRENT)
		return "current";
	int error = item->kind == REKEY_LOCKS ? owe_pause(item) : 0;

	if (error == 0)
		error = rekey_move(item, &result);
	return report_result(run, path, error, &result) ? "moved" : "failed";
}

static void move_items(struct host_rekey *run)
{
	struct listing *listing = listing_open(&run->settings->common, columns);
	size_t rows;

	for (size_t i = 0; i < run->found.count; i++) {
		const struct rekey_item *item = &run->found.item[i];
		const char *kind = item->kind == REKEY_SPOOL ? "spool" : item->label.value[STORE_LABEL_KIND];
		const char *name = item->label.value[STORE_LABEL_NAME];

		if (is_in_the_way(&run->found, item))
			continue;
		listing_text(listing, KIND, bytes_of_text(item->kind == REKEY_LOCKS ? "locks" : kind));
		listing_name(listing, NAME, item->kind == REKEY_SPOOL ? &item->stream : &item->to,
			bytes_of_text(item->kind == REKEY_LOCKS ? "all" : name));
		listing_name(listing, STORE, item->kind == REKEY_SPOOL ? &item->stream : &item->to,
			bytes_of_text(item->kind == REKEY_LOCKS ? "all" : name));
		listing_text(listing, STATE, bytes_of_text(move_item(run, item)));
		listing_end_row(listing);
	}
	(void)report_result(run, "known-stores", move_known_stores(run), NULL);
	if (run->target[0] && run->status == EXIT_YES) {
		const struct id from = state_directory_id(&run->found.from), to = state_directory_id(&run->found.to);
		struct rekey_result result;

		(void)report_result(run, run->root, rekey_move_state(run->state, &from, &to, &result), &result);
	}
	if (run->status == EXIT_YES)
		(void)report_result(run, run->root, rekey_end(&run->found, run->target[0] ? run->target : run->root), NULL);
	if (listing_finish(listing, &rows) != OK)
		run->status = printed_not(errno);
	listing_free(listing);
}

static int compare_items(const void *a, const void *b)
{
	const struct rekey_item *left = a, *right = b;
	int order = (int)left->kind - (int)right->kind;

	if (order == 0)
		order = memcmp(&left->label, &right->label, sizeof left->label);
	return order != 0 ? order : id_compare(&left->stream, &right->stream);
}

int rekey_run(const struct node_settings *settings)
{
	const char *old_file = settings->operand;
	enum secret_strength strength;

	options_require_network(&settings->common);
	listing_check(&settings->common, columns);
	const struct rekey networks = {.from = network_file_read(old_file, &strength),
		.to = settings->common.network,
		.group_of = group_of};
	struct host_rekey run = {.settings = settings, .found = networks, .replaced = networks, .key_lock = {-1, -1}};

	if (id_equal(&networks.from, &networks.to))
		fail(EXIT_CONFIG, "other-network", NULL,
			"'%s' has the current secret; stop the service and install the new secret first" UNCHANGED, old_file);
	find_directory(&run);
	run.key_lock[0] = open_directory(&run.found, run.root);
	if (run.target[0] && access(run.target, F_OK) == 0)
		run.key_lock[1] = open_directory(&run.replaced, run.target);
	check_items(&run);
	qsort(run.found.item, run.found.count, sizeof *run.found.item, compare_items);
	if (report_result(&run, run.root, rekey_begin(&run.found, run.root), NULL))
		move_items(&run);
	for (size_t i = 0; i < 2; i++)
		if (run.key_lock[i] >= 0)
			close(run.key_lock[i]);
	rekey_fini(&run.found);
	rekey_fini(&run.replaced);
	return run.status;
}
