/*
 * recover.c - see recover.h.
 *
 * A store's directory has its id, owner and label, so no key or option of the store is needed. The stores of one host can have
 * different voters, and recovering one that still has a leader would split it. The network is therefore asked first.
 */
#include "cmd/mosaik-node/recover.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/memory.h"
#include "program/client/view.h"
#include "program/stdio/listing.h"
#include "program/host/daemon_directory.h"
#include "program/host/data_key.h"
#include "program/host/drain_marker.h"
#include "program/locks/lock_recover.h"
#include "program/locks/lock_service.h"
#include "program/host/participant_data.h"
#include "cmd/mosaik-node/label_state.h"
#include "program/options/host_config.h"
#include "program/options/key_file.h"
#include "program/options/printed.h"
#include "program/host/recover_records.h"
#include "stores/collections/lease.h"
#include "consensus/lineage/lineage_id.h"
#include "io/os/directory.h"
#include "disk/raftlog/store_recover.h"
#include "disk/raftlog/store_survey.h"
#include "mesh/discovery/group_name.h"

#define NETWORK_WAIT 3000 /* msec */
#define STILL_RUNS \
	"still runs on other hosts, whose history conflicts with a recovered one; " \
	"stop them and move their copies away before you start this host"

enum { KIND, NAME, STATE, VERSION, TERM, INDEX, VOTERS, STORE };

static const struct column columns[] = {
	{"kind", COLUMN_TEXT},
	{"name", COLUMN_NAME},
	{"state", COLUMN_TEXT},
	{"version", COLUMN_NUMBER},
	{"term", COLUMN_NUMBER},
	{"index", COLUMN_NUMBER},
	{"voters", COLUMN_NUMBER},
	{"store", COLUMN_DETAIL_TEXT},
	{.name = NULL},
};

struct surviving_store {
	struct id group;
	struct store_label label;
	enum store_recovered outcome; /* STORE_RECOVER_ABSENT: it has a leader, and was not read */
	struct store_recovery_result result;
	int error; /* errno of STORE_RECOVER_TROUBLE */
};

struct host_recovery {
	const struct node_settings *settings;
	char home[STATE_PATH_SIZE], stores[PATH_MAX];
	struct id peer; /* of the daemon's key file; zero: there is none */
	int key_lock; /* -1: none */
	struct id_table led; /* struct id *: for each group that has a leader, that leader's history */
	struct id_table running; /* the groups of which a replica with a history answers */
	struct surviving_store *store;
	size_t count, capacity;
	int status; /* of the last failure */
};

/* ---- the directory ---- */

static _Noreturn void fail_storage(const char *path, int error)
{
	fail(error == ENOENT ? EXIT_CONFIG : EXIT_IO, error == ENOENT ? "no-data" : "storage", NULL, "cannot use '%s': %s%s",
		path, strerror(error),
		error == EACCES           ? "; run the command as the daemon's user or as root"
			: error == ENOENT ? "; name the data directory with --data"
					  : "");
}

static _Noreturn void fail_in_use(const struct host_recovery *run)
{
	fail(EXIT_CONFIG, "in-use", NULL, "a daemon or replica is running in '%s'; stop it first. Nothing was changed",
		run->home);
}

/* A daemon without --data has its stores in a subdirectory. --data may name either of the two. */
static void find_directories(struct host_recovery *run)
{
	char path[PATH_MAX];

	daemon_directory_find(&run->settings->common, run->settings->data, run->home);
	if (!realpath(run->home, path))
		fail_storage(run->home, errno);
	char *last = strrchr(path, '/');
	if (strcmp(last, "/stores") == 0 && !lock_recover_finds_server(path)) {
		*last = '\0';
		if (lock_recover_finds_server(path))
			memcpy(run->home, path, strlen(path) + 1);
	}
	if (directory_join(run->home, "stores", run->stores) != 0 || access(run->stores, F_OK) != 0)
		memcpy(run->stores, run->home, strlen(run->home) + 1);
	int directory = open(run->home, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (directory < 0)
		fail_storage(run->home, errno);
	if (drain_marker_daemons(directory) > 0)
		fail_in_use(run);
	close(directory);
}

/* The daemon could not read files that root has created. The lock on its key keeps it from starting meanwhile. */
static void take_directory(struct host_recovery *run)
{
	char key[PATH_MAX];
	struct keypair pair;
	struct stat about;
	bool has_key = directory_join(run->home, DATA_KEY_DAEMON, key) == 0 && stat(key, &about) == 0;

	if (!has_key && stat(run->home, &about) != 0)
		fail_storage(run->home, errno);
	if (geteuid() == 0 && about.st_uid != 0 &&
		(setgroups(0, NULL) != 0 || setgid(about.st_gid) != 0 || setuid(about.st_uid) != 0))
		fail(EXIT_IO, "storage", NULL, "cannot become user %u, who owns '%s': %s; run the command as that user",
			about.st_uid, run->home, strerror(errno));
	if (!has_key)
		return;
	if (!key_file_keep(key, &pair, &run->key_lock)) {
		if (errno == EWOULDBLOCK)
			fail_in_use(run);
		fail_storage(key, errno);
	}
	run->peer = pair.public_key;
	memory_wipe(&pair, sizeof pair);
}

static void add_store(void *self, const struct id *group, const struct store_label *label)
{
	struct host_recovery *run = self;

	run->store = memory_grow(run->store, &run->capacity, run->count + 1, sizeof *run->store);
	run->store[run->count++] = (struct surviving_store){.group = *group, .label = *label, .outcome = STORE_RECOVER_ABSENT};
}

static int compare_stores(const void *a, const void *b)
{
	const struct surviving_store *left = a, *right = b;
	int order = strcmp(left->label.value[STORE_LABEL_KIND], right->label.value[STORE_LABEL_KIND]);

	if (order == 0)
		order = strcmp(left->label.value[STORE_LABEL_NAME], right->label.value[STORE_LABEL_NAME]);
	return order != 0 ? order : id_compare(&left->group, &right->group);
}

static void list_stores(struct host_recovery *run)
{
	int error = store_survey_list(run->stores, add_store, run);

	if (error != 0)
		fail_storage(run->stores, error);
	if (run->count > 0)
		qsort(run->store, run->count, sizeof *run->store, compare_stores);
	else if (!lock_recover_finds_server(run->home))
		fail(EXIT_CONFIG, "no-data", NULL, "'%s' has no store and no lock state; name the data directory with --data",
			run->home);
}

/* ---- the network ---- */

static void find_leaders(struct host_recovery *run)
{
	struct catalog_client client = {.common = run->settings->common, .is_silent = true};
	struct report_group group;
	struct stat key;

	if (client.common.host_config && client.common.peers.count == 0 && client.common.host_config->skipped[0])
		fail(EXIT_CONFIG, "config", NULL,
			"cannot ask the peers of '%s'%s which stores have a quorum. Nothing was changed",
			client.common.host_config->path, client.common.host_config->skipped);
	/* Root can read the daemon's key only after take_directory. */
	if (client.common.identity_path && stat(client.common.identity_path, &key) == 0 && key.st_uid != geteuid())
		client.common.identity_path = NULL;
	catalog_client_open(&client);
	if (catalog_client_fetch_until(&client, catalog_client_now(&client) + NETWORK_WAIT)) {
		catalog_client_merge_all(&client);
		struct network_view view = view_open(&client, REPORT_OF_GROUPS);
		view_ask_stores(&view);
		for (size_t i = 0; i < view.overview.stores.count; i++) {
			if (!overview_freshest(view.overview.stores.slot[i].value, &group))
				continue;
			if (!id_is_zero(&group.status.lineage))
				id_table_put(&run->running, &group.id, run);
			if (!id_is_zero(&group.status.leader) && group.status.voters_up > group.status.voters / 2)
				id_table_put(&run->led, &group.id, memory_copy(&group.status.lineage, sizeof(struct id)));
		}
		view_close(&view);
	} else if (!client.is_refused) {
		warn("no other node answered; if this host is only cut off, a recovery causes a split brain");
	}
	if (catalog_client_close(&client, EXIT_YES) == EXIT_REFUSED)
		fail(EXIT_REFUSED, "survivors", NULL,
			"nodes are running, but cannot be asked which stores have a quorum; "
			"set MOSAIK_HOST_FILE, or stop those nodes. Nothing was changed");
}

/* ---- the stores ---- */

static void recover_store(const struct host_recovery *run, struct surviving_store *store, bool is_trial)
{
	struct store_recovery recovery = {.directory = run->stores,
		.group = store->group,
		.peer = run->peer,
		.seed = participant_random(),
		.state = label_state_new(&store->label),
		.is_trial = is_trial};
	struct store_summary summary;

	if (store_survey_summary(run->stores, &store->group, &summary) && !id_is_zero(&summary.peer))
		recovery.peer = summary.peer;
	store->outcome = store_recover(&recovery, &store->result);
	store->error = errno;
	if (is_trial && store->outcome == STORE_RECOVERED)
		recover_records_check(store->label.value[STORE_LABEL_NAME], &recovery, &store->result);
	if (recovery.state.ops)
		recovery.state.ops->free(recovery.state.self);
}

/* The leader of another history does not help this copy. */
static bool has_quorum(const struct host_recovery *run, const struct id *group)
{
	const struct id *led = id_table_get(&run->led, group);
	struct store_summary summary;

	return led &&
		(!store_survey_summary(run->stores, group, &summary) || id_is_zero(&summary.lineage) ||
			lineage_id_is_related(&summary.lineage, led));
}

static void recover_stores(struct host_recovery *run)
{
	bool has_leases = false;

	for (size_t i = 0; i < run->count; i++) {
		struct surviving_store *store = &run->store[i];
		const char *kind = store->label.value[STORE_LABEL_KIND];

		if (!has_quorum(run, &store->group))
			recover_store(run, store, true);
		if (store->result.trouble == STORE_IN_USE)
			fail_in_use(run);
		has_leases |= store->outcome == STORE_RECOVERED && (*kind == '\0' || strcmp(kind, "pqueue") == 0);
	}
	if (!run->settings->from_survivors)
		return;
	if (has_leases)
		warn("waiting %.1f s until the workers of the lost replicas have stopped their jobs", LEASE_DURATION / 1000.0);
	while (has_leases && poll(NULL, 0, LEASE_DURATION) < 0 && errno == EINTR)
		continue;
	for (size_t i = 0; i < run->count; i++)
		if (run->store[i].outcome == STORE_RECOVERED)
			recover_store(run, &run->store[i], false);
}

/* ---- the result ---- */

static void report_problems(struct host_recovery *run, const struct surviving_store *store)
{
	const char *kind = store->label.value[STORE_LABEL_KIND], *name = store->label.value[STORE_LABEL_NAME];
	char id[ID_TEXT_SIZE], path[PATH_MAX + ID_TEXT_SIZE];

	id_format(&store->group, id);
	snprintf(path, sizeof path, "%s/%s", run->stores, id);
	const struct participant_options about = {.kind = *kind ? kind : "store", .name = *name ? name : id, .data = path};
	if (store->outcome == STORE_RECOVERED && id_table_get(&run->running, &store->group))
		warn("%s " STILL_RUNS, GROUP_LABEL(about.kind, about.name));
	if (store->result.quarantined[0])
		warn("%s: using the quarantined store '%s'", GROUP_LABEL(about.kind, about.name), store->result.quarantined);
	if (store->result.is_wal_lost)
		warn("%s: the write-ahead log is missing or damaged; prefer an intact survivor",
			GROUP_LABEL(about.kind, about.name));
	if (store->outcome == STORE_RECOVERED && store->result.found.next_offset != STATE_FIGURE_NONE)
		warn("stream '%s': a recovery starts a new run at offset %llu", about.name,
			(unsigned long long)store->result.found.next_offset);
	if (store->outcome == STORE_RECOVER_TROUBLE) {
		errno = store->error;
		run->status = participant_tell_trouble(&about, store->result.trouble);
	} else if (store->outcome != STORE_RECOVERED && store->outcome != STORE_RECOVER_ABSENT) {
		bool is_damaged = store->outcome == STORE_RECOVER_DAMAGED;

		report(is_damaged ? "damaged" : "empty", NULL,
			"%s %s here; recover it on another survivor, or restore a backup", GROUP_LABEL(about.kind, about.name),
			is_damaged ? "is damaged" : "has no current history");
		run->status = EXIT_DATA;
	}
}

static void put_row(const struct host_recovery *run, struct listing *listing, const struct surviving_store *store)
{
	const char *done = run->settings->from_survivors ? "recovered" : "recoverable";
	const char *left = store->outcome == STORE_RECOVER_ABSENT ? "has-quorum" : "failed";
	const struct recovered *found = &store->result.found;

	listing_text(listing, KIND, bytes_of_text(store->label.value[STORE_LABEL_KIND]));
	listing_name(listing, NAME, &store->group, bytes_of_text(store->label.value[STORE_LABEL_NAME]));
	listing_name(listing, STORE, &store->group, bytes_of_text(store->label.value[STORE_LABEL_NAME]));
	listing_text(listing, STATE, bytes_of_text(store->outcome == STORE_RECOVERED ? done : left));
	if (found->index > 0) {
		listing_number(listing, VERSION, found->position);
		listing_number(listing, TERM, found->term);
		listing_number(listing, INDEX, found->index);
		listing_number(listing, VOTERS, found->voters);
	}
	listing_end_row(listing);
}

static void print_stores(struct host_recovery *run)
{
	struct listing *listing = listing_open(&run->settings->common, columns);
	size_t rows;

	for (size_t i = 0; i < run->count; i++) {
		report_problems(run, &run->store[i]);
		put_row(run, listing, &run->store[i]);
	}
	if (listing_finish(listing, &rows) != OK)
		run->status = printed_not(errno);
	listing_free(listing);
}

/* This comes last, because a failure ends the process. */
static void recover_locks(const struct host_recovery *run)
{
	const struct node_settings *settings = run->settings;
	const struct id group = lock_service_group(&settings->common);

	if (!lock_recover_finds_server(run->home))
		return;
	if (id_table_get(&run->running, &group) && !id_table_get(&run->led, &group))
		warn("the lock group " STILL_RUNS);
	if (id_table_get(&run->led, &group))
		warn("the lock group has a quorum, and is left unchanged");
	else
		(void)lock_recover(&(struct lock_recover_options){.common = &settings->common,
			.data = run->home,
			.from_survivors = settings->from_survivors});
}

int recover_run(const struct node_settings *settings)
{
	struct host_recovery run = {.settings = settings, .key_lock = -1};

	options_require_network(&settings->common);
	listing_check(&settings->common, columns);
	find_directories(&run);
	list_stores(&run);
	find_leaders(&run);
	take_directory(&run);
	recover_stores(&run);
	print_stores(&run);
	recover_locks(&run);
	if (!settings->from_survivors)
		report("survivors", NULL,
			"nothing was changed. If most voters are lost for good, add --from-survivors on one survivor: "
			"the one with the highest term, and then index. Writes after its versions are lost");
	if (run.key_lock >= 0)
		close(run.key_lock);
	id_table_free_all(&run.led);
	id_table_fini(&run.running);
	memory_free(run.store);
	return settings->from_survivors ? run.status : EXIT_USAGE;
}
