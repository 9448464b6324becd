/*
 * lock_service.c - see lock_service.h.
 */
#include "cmd/member/lock_service.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/memory.h"
#include "cmd/member/lock_directory.h"
#include "cmd/member/lock_notes.h"
#include "cmd/member/participant_data.h"
#include "os/copy_stamp.h"
#include "os/directory_move.h"
#include "locks/lock_server.h"
#include "groups/group_role.h"
#include "os/host.h"

#define WRITE_AGAIN 1000   /* msec after the record could not be written */
#define CHECK_EVERY 1000   /* minimum msec between two checks that the directory exists */
#define REOPEN_MIN 1000    /* msec: first delay of the exponential backoff after a storage failure */
#define REOPEN_MAX 30000   /* msec */

struct keeper {
	struct session *session;
	struct participant participant;   /* its session is NULL while it is closed */
	struct lock_server server;
	uint8_t expect;
	msec reopen_at;              /* after a storage failure; MSEC_NEVER: there was none, or the store is being read */
	msec reopen_delay;
	msec check_at;
	char *data;                  /* directory; NULL: none */
	int folder;                  /* holds the lock on `data`; -1: none */
	msec write_at;               /* 0: the last write of the record succeeded */
	uint64_t revision;           /* of the catalog, when it was last searched for a server that names us */
	struct id *published;        /* for each peer of -p, the key published in our notes */
	msec warn_at;                /* when to report that the group has no leader; 0: it has one; MSEC_NEVER: reported */
	bool is_stopping;
};

static struct node *node_of(const struct keeper *keeper)
{
	return runtime_node(keeper->session->runtime);
}

/* The node has left all groups and freed ours. */
static bool has_departed(const struct keeper *keeper)
{
	const struct session *session = keeper->session;

	return session->leaving && !session->is_lingering;
}

/* ---- the record ---- */

static void read_record(struct keeper *keeper)
{
	struct lock_record record = {0};
	int error = keeper->data ? lock_directory_read(keeper->data, &record) : ENOENT;

	if (error != 0 && error != ENOENT)
		warn("cannot read '%s/" LOCK_DIRECTORY_RECORD "': %s; it is rebuilt from the log", keeper->data,
			error == EBADMSG ? "the file is damaged" : strerror(error));
	lock_server_init(&keeper->server, &record);
}

static void store_record(struct keeper *keeper, msec now)
{
	struct lock_server *server = &keeper->server;
	int error;

	if (!server->is_changed || now < keeper->write_at)
		return;
	lock_notes_publish_role(node_of(keeper), now, lock_server_is_permanent(server), &server->record.lineage);
	error = keeper->data ? lock_directory_write(keeper->data, &server->record) : 0;
	if (error != 0 && keeper->write_at == 0)
		warn("cannot write '%s/" LOCK_DIRECTORY_RECORD "': %s; retrying", keeper->data, strerror(error));
	server->is_changed = error != 0;
	keeper->write_at = error != 0 ? now + WRITE_AGAIN : 0;
}

static void pause_if_copy(struct keeper *keeper)
{
	struct lock_legacy *owed = &keeper->server.record.owed;

	if (!keeper->data || !copy_stamp_is_copy(keeper->data))
		return;
	lock_legacy_add(owed, bytes_of(NULL, 0), LOCK_GRACE_DEFAULT);
	warn("'%s' is a copy and may lack the latest holders: no lock is granted for about %d s", keeper->data,
		(int)(lock_clock_pause(owed->grace) / 1000));
}

/* A copy keeps its old stamp until the owed pause is stored in the record. */
static void renew_stamp(const struct keeper *keeper)
{
	int error = keeper->data && !keeper->server.is_changed ? copy_stamp_write(keeper->data) : 0;

	if (error != 0)
		warn("cannot write to '%s': %s", keeper->data, strerror(error));
}

/* ---- peers ---- */

static void publish_peers(struct keeper *keeper, msec now)
{
	const struct session *session = keeper->session;

	for (size_t i = 0; i < session->common->peers.count; i++) {
		struct id key = runtime_named_peer(session->runtime, i).peer;

		if (id_is_zero(&key) || id_equal(&key, &keeper->published[i]) || id_equal(&key, &session->identity.public_key))
			continue;
		keeper->published[i] = key;
		lock_notes_publish_peer(node_of(keeper), now, &key);
	}
}

static void look_for_naming(struct keeper *keeper)
{
	const struct catalog *catalog = node_catalog(node_of(keeper));
	const struct catalog_peer *peer;
	size_t at = 0;

	if (keeper->server.record.is_named || keeper->revision == catalog->revision)
		return;
	keeper->revision = catalog->revision;
	while ((peer = catalog_next(catalog, &at)) != NULL)
		if (id_set_has(&peer->entry->card.groups, &keeper->participant.id) &&
			lock_notes_names(&peer->entry->card, &catalog->self))
			lock_server_named(&keeper->server);
}

/* ---- quorum loss ---- */

static bool has_other_history(const struct keeper *keeper)
{
	const struct catalog *catalog = node_catalog(node_of(keeper));
	const struct catalog_peer *peer;
	size_t at = 0;

	while ((peer = catalog_next(catalog, &at)) != NULL)
		if (lock_notes_is_elsewhere(&peer->entry->card, &keeper->server.record.lineage))
			return true;
	return false;
}

/* A history without a quorum can neither replace its voters nor merge, so an operator may have to act. */
static void watch_quorum(struct keeper *keeper, msec now)
{
	struct group_role role = group_role(keeper->participant.group);

	if (role.is_online || !role.has_entries || keeper->is_stopping)
		keeper->warn_at = 0;
	else if (keeper->warn_at == 0)
		keeper->warn_at = now + LOCK_EXPIRY;
	if (keeper->warn_at == 0 || now < keeper->warn_at)
		return;
	keeper->warn_at = MSEC_NEVER;
	if (keeper->data && has_other_history(keeper))
		warn("this lock server has no quorum, and another has a different history; if that history grants locks, "
		     "stop this server, remove '%s' and start it again",
			keeper->data);
	else
		warn("the lock group has no quorum, so this server grants no lock; if most voters or their disks are lost "
		     "for good, see 'recover --locks' in mosaik-group(1)");
}

/* ---- the directory ---- */

/* Returns false if the directory stays at `from`. An empty directory in its place would have lost the server's vote. */
static bool move_directory(const char *from, const char *to)
{
	int source, target, error;

	if (access(from, F_OK) != 0)
		return true;
	source = state_folder_take(from);
	target = source >= 0 ? state_folder_take(to) : -1;   /* creates the parents */
	error = target >= 0 ? directory_move(from, to) : errno;
	/* An older version has run since the move, and has recreated `from`. */
	if ((error == ENOTEMPTY || error == EEXIST) && directory_written_at(from) > directory_written_at(to)) {
		warn("lock state is in both '%s' and '%s': the second is newer and replaces the first", to, from);
		directory_remove(to);
		error = directory_move(from, to);
	}
	if (source >= 0)
		close(source);
	if (target >= 0)
		close(target);
	if (error == ENOTEMPTY || error == EEXIST)
		warn("lock state is in both '%s' and '%s': the first is used, and the second can be removed", to, from);
	else if (error != 0 && error != EWOULDBLOCK)
		warn("cannot move the lock state from '%s' to '%s': %s; it stays in place", from, to, strerror(error));
	/* EWOULDBLOCK: both paths name one directory, or another process has our key. */
	return error == 0 || error == ENOTEMPTY || error == EEXIST;
}

/* Returns the path of our directory. NULL: it cannot be created, or another process with our key has locked it. */
static char *take_directory(struct keeper *keeper, const struct keeper_options *options, const struct id *self)
{
	char path[STATE_PATH_SIZE], earlier[STATE_PATH_SIZE];
	const char *chosen = path;

	if (!lock_directory_path(options->above, self, path)) {
		errno = ENAMETOOLONG;
	} else {
		if (options->earlier && lock_directory_path(options->earlier, self, earlier) && !move_directory(earlier, path))
			chosen = earlier;
		keeper->folder = state_folder_take(chosen);
	}
	if (keeper->folder >= 0)
		return memory_copy_text(chosen);
	if (errno != EWOULDBLOCK)
		warn("cannot store locks in '%s': %s; this server loses its lock state when it restarts", options->above,
			strerror(errno));
	return NULL;
}

/* ---- stopping with the session ---- */

static void warn_if_voter(const struct keeper *keeper)
{
	if (keeper->participant.group && group_role(keeper->participant.group).is_voter)
		warn("this lock server could not leave the lock group and remains a voter; locks may need it to start again");
}

static bool linger(void *self, msec now, bool takes_facts)
{
	struct keeper *keeper = self;
	struct node_fact fact;

	while (takes_facts && node_next_fact(node_of(keeper), &fact)) {
		if (keeper_hear(keeper, now, &fact))
			continue;
		blob_drop(fact.group_fact.bytes);
		persist_free(fact.persist);
	}
	keeper_turn(keeper, now);
	return !keeper_stop(keeper, now);
}

static msec linger_deadline(void *self)
{
	return keeper_deadline(self);
}

/* ---- the group ---- */

static struct state make_state(void *self)
{
	(void)self;
	return lock_state_new();
}

static void reopen_later(struct keeper *keeper)
{
	keeper->reopen_delay = msec_min(msec_max(2 * keeper->reopen_delay, REOPEN_MIN), REOPEN_MAX);
	keeper->reopen_at = runtime_now(keeper->session->runtime) + keeper->reopen_delay;
}

/* The error was already reported. The rest of the node keeps running. */
static void over(void *self, int status)
{
	if (status == EXIT_IO)
		reopen_later(self);
}

static void attach(struct keeper *keeper)
{
	msec now = runtime_now(keeper->session->runtime);

	pause_if_copy(keeper);
	lock_server_attach(&keeper->server, now, keeper->participant.group);
	keeper->server.is_changed = true;
	keeper->write_at = 0;
	store_record(keeper, now);
	renew_stamp(keeper);
}

static void reopened(void *self, int status)
{
	struct keeper *keeper = self;

	if (status != EXIT_YES) {
		reopen_later(keeper);
		return;
	}
	attach(keeper);
	warn("the lock server runs again in '%s'", keeper->data);
}

static const struct participant_options member = {.kind = KEEPER_KIND,
	.name = KEEPER_NAME,
	.listed = KEEPER_KIND " " KEEPER_NAME,
	.state = make_state,
	.over = over,
	.opened = reopened,
	.lan = true,
	.tell_changes = true,
	.keeps_no_locks = true,
	.is_common = true,
	.quiet = true};

static struct participant_options options_of(struct keeper *keeper)
{
	struct participant_options options = member;

	options.self = keeper;
	options.data = keeper->data;
	options.expect = keeper->expect;
	lock_server_prepare(&keeper->server, &options.preference, &options.join_only);
	return options;
}

static void close_participant(struct keeper *keeper)
{
	if (keeper->participant.session)
		participant_close(&keeper->participant);
	keeper->participant = (struct participant){.session = NULL};
}

/* The directory may have been removed. The record is still in memory, so a new history starts with a pause. */
static void reopen(struct keeper *keeper)
{
	struct participant_options options = options_of(keeper);

	keeper->reopen_at = MSEC_NEVER;
	close_participant(keeper);
	if (keeper->is_stopping || keeper->session->leaving)
		return;
	if (keeper->folder >= 0) {
		close(keeper->folder);
		keeper->folder = state_folder_take(keeper->data);
	}
	if (participant_try(&keeper->participant, keeper->session, &options) != EXIT_YES)
		reopen_later(keeper);
}

/* The store detects its removal only at the next write. An idle group could lose most of its voters before that. */
static void check_directory(struct keeper *keeper, msec now)
{
	struct stat status;

	if (now < keeper->check_at || keeper->folder < 0 || keeper->reopen_at != MSEC_NEVER)
		return;
	keeper->check_at = now + CHECK_EVERY;
	if (fstat(keeper->folder, &status) != 0 || status.st_nlink > 0)
		return;
	warn("'%s' was removed: the lock server starts again with an empty log", keeper->data);
	keeper->reopen_at = now + REOPEN_MIN;   /* its parents may still be being removed */
}

bool keeper_has_port(const struct common *common)
{
	struct address bind;

	return common->bind_text && host_parse_bind(common->bind_text, &bind) == OK && bind.port != 0;
}

struct id keeper_group(const struct common *common)
{
	return participant_group(common, &member);
}

struct keeper *keeper_open(struct session *session, const struct session_options *how, const struct keeper_options *options)
{
	struct keeper *keeper = memory_new(sizeof *keeper);
	struct participant_options wanted;

	keeper->session = session;
	keeper->expect = options->expect;
	keeper->reopen_at = MSEC_NEVER;
	keeper->folder = -1;
	if (options->above)
		keeper->data = take_directory(keeper, options, &session->identity.public_key);
	else if (options->data)
		keeper->data = memory_copy_text(options->data);
	read_record(keeper);
	wanted = options_of(keeper);
	participant_open(&keeper->participant, session, how, &wanted);
	keeper->published = memory_new((session->common->peers.count + 1) * sizeof *keeper->published);
	keeper->server.record.peer = session->identity.public_key;
	attach(keeper);
	runtime_serve_locks(session->runtime);
	if (!options->owner_stops)
		session->linger = (struct session_linger){linger, linger_deadline, keeper};
	return keeper;
}

bool keeper_hear(struct keeper *keeper, msec now, const struct node_fact *fact)
{
	struct group_fact news;

	if (!keeper || !keeper->participant.session || has_departed(keeper))
		return false;
	if (fact->kind == NODE_GROUP && fact->group_fact.kind == GROUP_LEFT && id_equal(&fact->group, &keeper->participant.id))
		warn_if_voter(keeper);
	if (!participant_fact(&keeper->participant, now, fact, &news))
		return false;
	(void)lock_server_hear(&keeper->server, now, &news);
	blob_drop(news.bytes);
	return true;
}

void keeper_turn(struct keeper *keeper, msec now)
{
	if (!keeper)
		return;
	if (has_departed(keeper))
		keeper->participant.group = NULL;
	if (now >= keeper->reopen_at)
		reopen(keeper);
	if (!keeper->participant.group)
		return;
	check_directory(keeper, now);
	publish_peers(keeper, now);
	look_for_naming(keeper);
	(void)lock_server_turn(&keeper->server, now, keeper->participant.group);
	store_record(keeper, now);
	watch_quorum(keeper, now);
	participant_turn(&keeper->participant, now);
}

msec keeper_deadline(const struct keeper *keeper)
{
	msec at;

	if (!keeper || has_departed(keeper))
		return MSEC_NEVER;
	if (!keeper->participant.group)
		return keeper->reopen_at;
	at = msec_min(keeper->reopen_at, lock_server_deadline(&keeper->server, keeper->participant.group));
	if (keeper->warn_at != 0)
		at = msec_min(at, keeper->warn_at);
	return keeper->server.is_changed ? msec_min(at, keeper->write_at) : at;
}

bool keeper_stop(struct keeper *keeper, msec now)
{
	if (!keeper || !keeper->participant.group || has_departed(keeper))
		return true;
	if (!keeper->is_stopping) {
		keeper->is_stopping = true;
		keeper->participant.is_leaving = lock_server_stop(&keeper->server, now, keeper->participant.group);
		keeper_turn(keeper, now);
		runtime_again(keeper->session->runtime);
	}
	if (!keeper->server.is_leaving)
		return true;
	if (now < keeper->server.leave_by)
		return false;
	keeper->server.leave_by = MSEC_NEVER;
	keeper->server.is_leaving = false;
	warn_if_voter(keeper);
	return true;
}

void keeper_close(struct keeper *keeper)
{
	if (!keeper)
		return;
	keeper->participant.group = NULL; /* as in lock_service_turn */
	close_participant(keeper);
	lock_server_fini(&keeper->server);
	if (keeper->folder >= 0)
		close(keeper->folder);
	memory_free(keeper->published);
	memory_free(keeper->data);
	memory_free(keeper);
}
