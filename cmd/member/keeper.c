/*
 * keeper.c - see keeper.h.
 */
#include "cmd/member/keeper.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/memory.h"
#include "cmd/member/lock_directory.h"
#include "cmd/member/lock_notes.h"
#include "cmd/member/participant_data.h"
#include "cmd/shared/directory_move.h"
#include "collections/lock_server.h"
#include "groups/group_role.h"
#include "runtime/host.h"

#define WRITE_AGAIN 1000   /* msec after the record could not be written */

struct keeper {
	struct participant participant;
	struct lock_server server;
	char *data;                  /* NULL: none */
	int folder;                  /* descriptor that locks it; -1: none */
	msec write_at;               /* 0: the last write of the record succeeded */
	uint64_t revision;           /* of the catalog, when it was last searched for a server that names us */
	struct id *published;        /* for each peer of -p, the key in our notes */
	bool is_stopping;
};

static struct node *node_of(const struct keeper *keeper)
{
	return runtime_node(keeper->participant.session->runtime);
}

/* The node has quit all groups, and freed ours. */
static bool has_departed(const struct keeper *keeper)
{
	const struct session *session = keeper->participant.session;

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
	keeper->server.is_changed = true;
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

/* ---- peers ---- */

static void publish_peers(struct keeper *keeper, msec now)
{
	const struct session *session = keeper->participant.session;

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

/* Returns the path of our directory. NULL: it cannot be made, or another process with our key has it. */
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
		warn("cannot keep locks on disk, in '%s': %s; a restart forgets who holds them", options->above,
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

static void over(void *self, int status)
{
	(void)self;
	(void)status;   /* the user was told why; whatever else the node does goes on */
}

static const struct participant_options member = {.kind = KEEPER_KIND,
	.name = KEEPER_NAME,
	.listed = KEEPER_KIND " " KEEPER_NAME,
	.state = make_state,
	.over = over,
	.lan = true,
	.tell_changes = true,
	.keeps_no_locks = true,
	.is_common = true,
	.quiet = true};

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
	struct participant_options wanted = member;
	msec now;

	keeper->folder = -1;
	if (options->above)
		keeper->data = take_directory(keeper, options, &session->identity.public_key);
	else if (options->data)
		keeper->data = memory_copy_text(options->data);
	read_record(keeper);
	wanted.data = keeper->data;
	wanted.expect = options->expect;
	lock_server_prepare(&keeper->server, &wanted.preference, &wanted.join_only);
	participant_open(&keeper->participant, session, how, &wanted);
	now = runtime_now(session->runtime);
	keeper->published = memory_new((session->common->peers.count + 1) * sizeof *keeper->published);
	keeper->server.record.peer = session->identity.public_key;
	lock_server_attach(&keeper->server, now, keeper->participant.group);
	store_record(keeper, now);
	runtime_serve_locks(session->runtime);
	if (!options->owner_stops)
		session->linger = (struct session_linger){linger, linger_deadline, keeper};
	return keeper;
}

bool keeper_hear(struct keeper *keeper, msec now, const struct node_fact *fact)
{
	struct group_fact news;

	if (!keeper || has_departed(keeper))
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
	if (keeper->participant.group) {
		publish_peers(keeper, now);
		look_for_naming(keeper);
		(void)lock_server_turn(&keeper->server, now, keeper->participant.group);
		store_record(keeper, now);
	}
	participant_turn(&keeper->participant, now);
}

msec keeper_deadline(const struct keeper *keeper)
{
	msec at;

	if (!keeper || !keeper->participant.group || has_departed(keeper))
		return MSEC_NEVER;
	at = lock_server_deadline(&keeper->server, keeper->participant.group);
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
		runtime_again(keeper->participant.session->runtime);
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
	keeper->participant.group = NULL; /* as in keeper_turn */
	participant_close(&keeper->participant);
	lock_server_fini(&keeper->server);
	if (keeper->folder >= 0)
		close(keeper->folder);
	memory_free(keeper->published);
	memory_free(keeper->data);
	memory_free(keeper);
}
