/*
 * lock_service.c - see lock_service.h.
 */
#include "program/locks/lock_service.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "mesh/access/access.h"
#include "core/base/backoff.h"
#include "core/base/memory.h"
#include "program/locks/lock_bootstrap.h"
#include "program/locks/lock_directory.h"
#include "program/locks/lock_notes.h"
#include "program/locks/lock_service_own.h"
#include "program/host/participant_data.h"
#include "disk/raftlog/store.h"
#include "io/os/disk_wait.h"
#include "program/options/notice.h"
#include "io/os/copy_stamp.h"
#include "io/os/directory_move.h"
#include "stores/locks/lock_server.h"
#include "program/options/host_config.h"
#include "consensus/member/group_role.h"
#include "io/os/host.h"

#define WRITE_RETRY 1000   /* msec after the record could not be written */
#define CHECK_EVERY 1000   /* minimum msec between two checks that the directory exists */

/* After a storage failure. */
static const struct backoff reopen_backoff = {.min = 1000, .max = 30000, .growth_percent = 100};

struct lock_service {
	struct session *session;
	struct participant participant;   /* its session is NULL while it is closed */
	struct lock_server server;
	struct lock_bootstrap bootstrap;
	uint8_t expect;
	bool may_bootstrap;
	msec reopen_at; /* after a storage failure; MSEC_NEVER: there was none, or the store is being read */
	msec reopen_delay;
	msec check_at;
	char *data; /* directory; NULL: none */
	int directory_fd; /* holds the lock on `data`; -1: none */
	bool locks_directory; /* the store may be open only while directory_fd holds that lock */
	struct timespec marked_at; /* see lock_directory_mark; zero: the mark has not been written for this group */
	msec write_at; /* 0: the last write of the record succeeded */
	uint64_t revision; /* of the catalog, when it was last searched for a server that names us */
	struct id *published; /* for each peer of -p, the key published in our notes */
	msec warn_at; /* when to report that the group has no leader; 0: it has one; MSEC_NEVER: reported */
	bool is_paused; /* as published in our notes, as is the next */
	enum lock_grace grace;
	bool is_stopping;
	bool is_drained; /* it has left the group, or is leaving */
};

static struct node *node_of(const struct lock_service *lock_service)
{
	return runtime_node(lock_service->session->runtime);
}

/* The node has left all groups and freed ours. */
static bool has_departed(const struct lock_service *lock_service)
{
	const struct session *session = lock_service->session;

	return session->leaving && !session->is_lingering;
}

/* ---- the record ---- */

static void read_record(struct lock_service *lock_service)
{
	struct lock_record record = {0};
	int error = lock_service->data ? lock_directory_read(lock_service->data, &record) : ENOENT;

	if (error != 0 && error != ENOENT)
		warn("cannot read '%s/" LOCK_DIRECTORY_RECORD "': %s; it is rebuilt from the log", lock_service->data,
			error == EBADMSG ? "the file is damaged" : strerror(error));
	lock_server_init(&lock_service->server, &record);
}

/* Without the mark, a rollback would go undetected, so the server stores no vote and no entry. */
static int write_files(struct lock_service *lock_service)
{
	int error = lock_service->marked_at.tv_sec == 0 ? lock_directory_mark(lock_service->data, &lock_service->marked_at) : 0;

	store_refuse_writes(lock_service->participant.store, error);
	return error != 0 ? error : lock_directory_write(lock_service->data, &lock_service->server.record);
}

static void store_record(struct lock_service *lock_service, msec now)
{
	struct lock_server *server = &lock_service->server;
	int error;

	if (!server->is_changed || now < lock_service->write_at)
		return;
	lock_notes_publish_role(node_of(lock_service), now, lock_server_is_permanent(server), &server->record.lineage);
	disk_wait_begin(lock_service->data, warn);
	error = lock_service->data ? write_files(lock_service) : 0;
	disk_wait_end();
	if (error != 0 && lock_service->write_at == 0)
		warn("cannot write '%s/%s': %s; retrying", lock_service->data,
			lock_service->marked_at.tv_sec == 0 ? LOCK_DIRECTORY_MARK : LOCK_DIRECTORY_RECORD, strerror(error));
	server->is_changed = error != 0;
	lock_service->write_at = error != 0 ? now + WRITE_RETRY : 0;
}

static void pause_if_copy(struct lock_service *lock_service)
{
	struct lock_carryover *owed = &lock_service->server.record.owed;

	if (!lock_service->data || !copy_stamp_is_copy(lock_service->data))
		return;
	lock_carryover_add(owed, bytes_of(NULL, 0), LOCK_GRACE_DEFAULT);
	warn("'%s' is a copy and may lack the latest holders: no lock is granted for about %d s", lock_service->data,
		(int)(lock_clock_pause(owed->grace) / 1000));
}

static void publish_pause(struct lock_service *lock_service, msec now)
{
	bool is_paused = lock_state_pause(group_state(lock_service->participant.group)).number != 0;

	if (is_paused != lock_service->is_paused)
		lock_notes_publish_pause(node_of(lock_service), now, is_paused);
	lock_service->is_paused = is_paused;
}

static void publish_grace(struct lock_service *lock_service, msec now)
{
	const struct group *group = lock_service->participant.group;
	enum lock_grace grace = group_leads(group) ? lock_state_grace(group_state(group)) : LOCK_GRACE_NONE;

	if (grace != lock_service->grace)
		lock_notes_publish_grace(node_of(lock_service), now, grace);
	lock_service->grace = grace;
}

/* A copy keeps its old stamp until the owed pause is stored in the record. */
static void renew_stamp(const struct lock_service *lock_service)
{
	disk_wait_begin(lock_service->data, warn);
	int error = lock_service->data && !lock_service->server.is_changed ? copy_stamp_write(lock_service->data) : 0;

	disk_wait_end();
	if (error != 0)
		warn("cannot write to '%s': %s", lock_service->data, strerror(error));
}

/* ---- peers ---- */

static void publish_peers(struct lock_service *lock_service, msec now)
{
	const struct session *session = lock_service->session;

	for (size_t i = 0; i < session->common->peers.count; i++) {
		const struct dial named = runtime_named_peer(session->runtime, i);

		if (id_is_zero(&named.peer) || id_equal(&named.peer, &lock_service->published[i]) ||
			id_equal(&named.peer, &session->identity.public_key))
			continue;
		lock_service->published[i] = named.peer;
		lock_notes_publish_peer(node_of(lock_service), now, &named);
	}
}

static void check_if_named(struct lock_service *lock_service)
{
	const struct catalog *catalog = node_catalog(node_of(lock_service));

	if (lock_service->server.record.is_named || lock_service->revision == catalog->revision)
		return;
	lock_service->revision = catalog->revision;
	if (lock_notes_is_named(catalog))
		lock_server_named(&lock_service->server);
}

/* ---- quorum loss ---- */

/* A history without a quorum can neither replace its voters nor merge, so an operator may have to act. */
static void watch_quorum(struct lock_service *lock_service, msec now)
{
	struct group_role role = group_role(lock_service->participant.group);

	if (role.is_online || !role.has_entries || lock_service->is_stopping || lock_service->server.is_suspended)
		lock_service->warn_at = 0;
	else if (lock_service->warn_at == 0)
		lock_service->warn_at = now + LOCK_EXPIRY;
	if (lock_service->warn_at == 0 || now < lock_service->warn_at)
		return;
	lock_service->warn_at = MSEC_NEVER;
	if (lock_service->data &&
		lock_notes_has_other_history(node_catalog(node_of(lock_service)), &lock_service->server.record.lineage))
		warn("this lock server has no quorum, and another has a different history; if that history grants locks, "
		     "stop this server, remove '%s' and start it again",
			lock_service->data);
	else
		warn("the lock group has no quorum, so this server grants no lock; 'mosaik status' shows why; "
		     "if most voters or their disks are lost for good, see 'recover --locks' in mosaik-group(1)");
}

/* ---- the directory ---- */

/* Returns false if the directory stays at `from`. An empty directory in its place would have lost the server's vote. */
static bool move_directory(const char *from, const char *to)
{
	int source, target, error;

	if (access(from, F_OK) != 0)
		return true;
	source = state_directory_lock(from);
	target = source >= 0 ? state_directory_lock(to) : -1; /* creates the parents */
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
static char *take_directory(struct lock_service *lock_service, const struct lock_service_options *options,
	const struct id *self)
{
	char path[STATE_PATH_SIZE], earlier[STATE_PATH_SIZE];
	const char *chosen = path;

	if (!lock_directory_path(options->above, self, path)) {
		errno = ENAMETOOLONG;
	} else {
		if (options->earlier && lock_directory_path(options->earlier, self, earlier) && !move_directory(earlier, path))
			chosen = earlier;
		lock_service->directory_fd = state_directory_lock(chosen);
	}
	if (lock_service->directory_fd >= 0)
		return memory_copy_text(chosen);
	if (errno != EWOULDBLOCK)
		warn("cannot store locks in '%s': %s; this server loses its lock state when it restarts", options->above,
			strerror(errno));
	return NULL;
}

/* ---- stopping with the session ---- */

static void warn_if_voter(const struct lock_service *lock_service)
{
	if (lock_service->participant.group && group_role(lock_service->participant.group).is_voter)
		warn("this lock server could not leave the lock group and remains a voter; locks may need it to start again");
}

static bool linger(void *self, msec now, bool takes_facts)
{
	struct lock_service *lock_service = self;
	struct node_fact fact;

	while (takes_facts && node_next_fact(node_of(lock_service), &fact)) {
		if (lock_service_on_fact(lock_service, now, &fact))
			continue;
		blob_drop(fact.group_fact.bytes);
		persist_free(fact.persist);
	}
	lock_service_turn(lock_service, now);
	return !lock_service_stop(lock_service, now);
}

static msec linger_deadline(void *self)
{
	return lock_service_deadline(self);
}

/* ---- the group ---- */

struct state lock_service_state(void *self)
{
	(void)self;
	return lock_state_new();
}

static void reopen_later(struct lock_service *lock_service)
{
	lock_service->reopen_delay = backoff_next(&reopen_backoff, lock_service->reopen_delay);
	lock_service->reopen_at = runtime_now(lock_service->session->runtime) + lock_service->reopen_delay;
}

/* The error was already reported. The rest of the node keeps running. */
static void over(void *self, int status)
{
	struct lock_service *lock_service = self;

	lock_service->server.is_sure &= status == EXIT_YES;
	if (status == EXIT_IO && !lock_service->is_drained)
		reopen_later(self);
}

static void attach(struct lock_service *lock_service)
{
	msec now = runtime_now(lock_service->session->runtime);

	pause_if_copy(lock_service);
	lock_service->bootstrap.options.has_other_secret = lock_service->bootstrap.options.requires_expect &&
		lock_service->participant.other_secret.path;
	if (lock_service->bootstrap.session)
		lock_bootstrap_attach(&lock_service->bootstrap, now, lock_service->participant.group);
	lock_service->server.is_sure = !lock_service->data || !lock_directory_is_marked(lock_service->data);
	lock_service->marked_at = (struct timespec){0};
	lock_server_attach(&lock_service->server, now, lock_service->participant.group);
	lock_service->server.is_changed = true;
	lock_service->write_at = lock_service->warn_at = 0;
	store_record(lock_service, now);
	renew_stamp(lock_service);
}

static void on_reopened(void *self, int status)
{
	struct lock_service *lock_service = self;

	if (status != EXIT_YES) {
		reopen_later(lock_service);
		return;
	}
	attach(lock_service);
	if (lock_service->data) /* only a daemon prints notices, and for it this is also the end of a drain */
		(lock_service->session->is_daemon ? notice : warn)("the lock server runs again in '%s'", lock_service->data);
}

static const struct participant_options member = {.kind = LOCK_GROUP_KIND,
	.name = LOCK_GROUP_NAME,
	.listed = LOCK_GROUP_KIND " " LOCK_GROUP_NAME,
	.state = lock_service_state,
	.over = over,
	.opened = on_reopened,
	.timing = STORE_TIMING_LAN,
	.tell_changes = true,
	.is_lock_group = true};

/* On a configured host, a command that bootstraps while the daemons are out of reach would grant their locks again. */
static bool may_bootstrap(const struct lock_service *lock_service, const struct session_options *how)
{
	const struct common *common = how ? how->common : lock_service->session->common;

	if ((!how && lock_service->session->is_daemon) || (common->peers.count > 0 && lock_service->expect > 1))
		return true;
	return host_config_membership(&common->network) == HOST_OUTSIDE;
}

static struct participant_options options_of(struct lock_service *lock_service)
{
	struct participant_options options = member;

	options.self = lock_service;
	options.data = lock_service->data;
	options.expect = lock_service->expect;
	options.on_other_secret = lock_service->bootstrap.options.requires_expect ? OTHER_SECRET_REFUSES : OTHER_SECRET_WARNS;
	lock_server_prepare(&lock_service->server, &options.preference, &options.join_only);
	options.join_only |= !lock_service->may_bootstrap;
	return options;
}

static void close_participant(struct lock_service *lock_service)
{
	if (lock_service->participant.session)
		participant_close(&lock_service->participant);
	lock_service->participant = (struct participant){.session = NULL};
}

/* Creates the directory if necessary, and locks it again. Returns false after a warning. */
static bool relock_directory(struct lock_service *lock_service)
{
	if (!lock_service->locks_directory)
		return true;
	if (lock_service->directory_fd >= 0)
		close(lock_service->directory_fd);
	lock_service->directory_fd = state_directory_lock(lock_service->data);
	if (lock_service->directory_fd < 0)
		warn("cannot store locks in '%s': %s; retrying", lock_service->data, strerror(errno));
	return lock_service->directory_fd >= 0;
}

/* The directory may have been removed. The record is still in memory, so a new history starts with a pause. */
static void reopen(struct lock_service *lock_service)
{
	struct participant_options options = options_of(lock_service);

	lock_service->reopen_at = MSEC_NEVER;
	close_participant(lock_service);
	if (lock_service->is_stopping || lock_service->session->leaving)
		return;
	if (!relock_directory(lock_service) ||
		participant_try(&lock_service->participant, lock_service->session, &options, NULL) != EXIT_YES)
		reopen_later(lock_service);
}

/* The store detects its removal only at the next write. An idle group could lose most of its voters before that. */
static void check_directory(struct lock_service *lock_service, msec now)
{
	struct stat status;

	if (now < lock_service->check_at || lock_service->directory_fd < 0 || lock_service->reopen_at != MSEC_NEVER)
		return;
	lock_service->check_at = now + CHECK_EVERY;
	if (fstat(lock_service->directory_fd, &status) != 0 || status.st_nlink > 0)
		return;
	warn("'%s' was removed: the lock server starts again with an empty log", lock_service->data);
	lock_service->reopen_at = now + reopen_backoff.min; /* its parents may still be being removed */
}

bool lock_service_has_port(const struct common *common)
{
	struct address bind;

	return common->bind_text && host_parse_bind(common->bind_text, &bind) == OK && bind.port != 0;
}

bool lock_service_is_allowed(const struct session *session)
{
	const struct access *access = node_access(runtime_node(session->runtime));

	return !access_is_revoked(access) && host_may(access_self(access), ACCESS_SERVE, &LOCK_TARGET);
}

struct id lock_service_group(const struct common *common)
{
	return participant_group(common, &member);
}

struct lock_service *lock_service_open(struct session *session, const struct session_options *how,
	const struct lock_service_options *options)
{
	struct lock_service *lock_service = memory_new(sizeof *lock_service);
	struct participant_options wanted;

	lock_service->session = session;
	lock_service->expect = options->expect;
	lock_service->may_bootstrap = may_bootstrap(lock_service, how);
	lock_service->bootstrap = (struct lock_bootstrap){.server = &lock_service->server,
		.options = {.replicas = options->replicas, .requires_expect = options->requires_expect},
		.check_at = MSEC_NEVER};
	if (lock_service->may_bootstrap && !how) /* with `lock --expect`, the user has stated how many servers suffice */
		lock_service->bootstrap.session = session;
	lock_service->reopen_at = MSEC_NEVER;
	lock_service->directory_fd = -1;
	if (options->above)
		lock_service->data = take_directory(lock_service, options, &session->identity.public_key);
	else if (options->data)
		lock_service->data = memory_copy_text(options->data);
	lock_service->locks_directory = lock_service->directory_fd >= 0;
	read_record(lock_service);
	wanted = options_of(lock_service);
	lock_service->is_drained = options->drain == DRAIN_COMPLETE;
	if (!lock_service->is_drained)
		participant_open(&lock_service->participant, session, how, &wanted);
	lock_service->published = memory_new((session->common->peers.count + 1) * sizeof *lock_service->published);
	lock_service->server.record.peer = session->identity.public_key;
	if (!lock_service->is_drained)
		attach(lock_service);
	runtime_serve_locks(session->runtime);
	if (!options->owner_stops)
		session->linger = (struct session_linger){linger, linger_deadline, lock_service};
	return lock_service;
}

struct lock_service *lock_service_open_beside(const struct participant *first)
{
	const struct participant_options *options = &first->options;

	if (!options->data || options->join_only || options->preference != PREFER_NORMAL ||
		!lock_service_has_port(first->session->common) || !lock_service_is_allowed(first->session))
		return NULL;
	return lock_service_open(first->session, NULL,
		&(struct lock_service_options){.above = options->data,
			.expect = options->expect / 2 + 1,
			.replicas = options->expect});
}

struct group *lock_service_member(const struct lock_service *lock_service)
{
	return lock_service ? lock_service->participant.group : NULL;
}

void lock_service_set_permanent(struct lock_service *lock_service)
{
	if (!lock_service)
		return;
	lock_server_named(&lock_service->server);
	lock_service->bootstrap.has_advised = lock_service->bootstrap.options.requires_expect; /* it cannot bootstrap again */
}

void lock_service_skip_waits(struct lock_service *lock_service, msec now)
{
	if (lock_service_member(lock_service) && group_role_skip_settling(lock_service->participant.group, now))
		lock_service->server.opens_at_once = !group_role(lock_service->participant.group).has_entries;
}

void lock_service_set_replicas(struct lock_service *lock_service, uint8_t replicas)
{
	if (lock_service)
		lock_service->bootstrap.options.replicas = replicas;
}

bool lock_service_on_fact(struct lock_service *lock_service, msec now, const struct node_fact *fact)
{
	struct group_fact group_fact;

	if (!lock_service || !lock_service->participant.session || has_departed(lock_service))
		return false;
	if (fact->kind == NODE_GROUP && fact->group_fact.kind == GROUP_LEFT &&
		id_equal(&fact->group, &lock_service->participant.id))
		warn_if_voter(lock_service);
	if (!participant_fact(&lock_service->participant, now, fact, &group_fact))
		return false;
	(void)lock_server_on_fact(&lock_service->server, now, &group_fact);
	blob_drop(group_fact.bytes);
	return true;
}

void lock_service_turn(struct lock_service *lock_service, msec now)
{
	if (!lock_service)
		return;
	if (has_departed(lock_service))
		lock_service->participant.group = NULL;
	if (now >= lock_service->reopen_at)
		reopen(lock_service);
	if (!lock_service->participant.group)
		return;
	check_directory(lock_service, now);
	publish_peers(lock_service, now);
	check_if_named(lock_service);
	lock_bootstrap_turn(&lock_service->bootstrap, now, lock_service->participant.group);
	(void)lock_server_turn(&lock_service->server, now, lock_service->participant.group);
	store_record(lock_service, now);
	publish_pause(lock_service, now);
	publish_grace(lock_service, now);
	watch_quorum(lock_service, now);
	participant_turn(&lock_service->participant, now);
}

msec lock_service_deadline(const struct lock_service *lock_service)
{
	msec at;

	if (!lock_service || has_departed(lock_service))
		return MSEC_NEVER;
	if (!lock_service->participant.group)
		return lock_service->reopen_at;
	at = msec_min(lock_service->reopen_at, lock_server_deadline(&lock_service->server, lock_service->participant.group));
	at = msec_min(at, lock_service->bootstrap.check_at);
	if (lock_service->warn_at != 0)
		at = msec_min(at, lock_service->warn_at);
	return lock_service->server.is_changed ? msec_min(at, lock_service->write_at) : at;
}

static enum drain_state drain_state_of(const struct lock_service *lock_service, msec now, bool is_forced)
{
	return group_drain_state(lock_service->participant.group, now, &(struct drain_terms){.is_forced = is_forced});
}

void lock_service_drain(struct lock_service *lock_service, msec now, enum drain_mode mode)
{
	enum drain_state state;

	if (!lock_service || has_departed(lock_service) || lock_service->is_stopping)
		return;
	lock_service->server.is_draining = false;
	if (lock_service->is_drained && !lock_service->participant.group)
		close_participant(lock_service); /* which writes to the store: see drain_marker_is_outdated */
	if (mode == DRAIN_OFF && lock_service->is_drained && !lock_service->participant.group) {
		lock_service->is_drained = false;
		lock_service->reopen_at = now;
	}
	if (mode == DRAIN_OFF || !lock_service->participant.group)
		return;
	state = drain_state_of(lock_service, now, mode == DRAIN_FORCED);
	lock_service->server.is_draining = group_drain_preference(state, PREFER_NORMAL) == PREFER_OBSERVER;
	if (state == DRAIN_DONE) {
		lock_service->is_drained = true;
		participant_leave(&lock_service->participant, now, EXIT_YES);
	}
}

void lock_service_survey(const struct lock_service *lock_service, msec now, struct drain_survey *survey)
{
	if (lock_service && lock_service->participant.group) {
		group_drain_probe(lock_service->participant.group, now, survey->began_at);
		drain_survey_add(survey, NULL, NULL, drain_state_of(lock_service, now, survey->is_forced));
	} else if (lock_service && !lock_service->is_drained) {
		drain_survey_add_closed(survey, NULL, NULL);
	} else if (lock_service && lock_service->participant.session) {
		drain_survey_add(survey, NULL, NULL, DRAIN_DONE);
	}
}

bool lock_service_is_replaying(const struct lock_service *lock_service)
{
	return lock_service && lock_service->participant.group && !has_departed(lock_service) &&
		group_role_awaits_replay(lock_service->participant.group);
}

const char *lock_service_obstacle(const struct lock_service *lock_service)
{
	struct group_status status;

	if (!lock_service || lock_service->is_drained || has_departed(lock_service))
		return NULL;
	if (!lock_service->participant.group)
		return "the lock server has not opened its data";
	if (lock_service->bootstrap.founding.verdict != FOUNDING_CLEAR)
		return lock_service->bootstrap.obstacle;
	group_status(lock_service->participant.group, &status);
	if (condition_is_disk_fault(status.health.own))
		return "the lock server cannot write to its disk";
	if (status.health.level == HEALTH_DOWN)
		return "the lock group has no quorum";
	if (lock_service_is_replaying(lock_service))
		return "the lock server is replaying its log";
	if (status.health.own == CONDITION_LAGGING)
		return "the lock server is behind its leader";
	if (lock_service->is_paused)
		return "the lock group is paused until earlier leases have ended";
	return group_refuses_clients(lock_service->participant.group) ? "the lock server cannot reach its leader" : NULL;
}

enum readiness lock_service_readiness(const struct lock_service *lock_service)
{
	if (!lock_service || lock_service->is_drained || has_departed(lock_service))
		return READINESS_READY;
	const struct group *group = lock_service->participant.group;
	enum readiness readiness = group ? group_role_readiness(group) : READINESS_ALONE;
	const struct id none = {{0}};

	if (readiness == READINESS_BEHIND)
		return READINESS_READY; /* lock_service_obstacle reports it, like a disk fault */
	if (readiness != READINESS_ALONE)
		return readiness;
	if (group && !group_role(group).has_entries && lock_notes_has_other_history(node_catalog(node_of(lock_service)), &none))
		return READINESS_JOINING;
	/* At first, the catalog may not list the other servers. */
	const struct session *session = lock_service->session;
	bool expects_others = session->common->peers.count > 0 || session->common->ways != 0;

	if (expects_others && runtime_now(session->runtime) - session->started_at < HEALTH_PATIENCE)
		return READINESS_JOINING;
	return READINESS_READY;
}

bool lock_service_stop(struct lock_service *lock_service, msec now)
{
	if (!lock_service || !lock_service->participant.group || has_departed(lock_service))
		return true;
	if (!lock_service->is_stopping) {
		lock_service->is_stopping = true;
		lock_service->participant.is_leaving = lock_server_stop(&lock_service->server, now,
			lock_service->participant.group);
		lock_service_turn(lock_service, now);
		runtime_again(lock_service->session->runtime);
	}
	if (!lock_service->server.is_leaving)
		return true;
	if (now < lock_service->server.leave_by)
		return false;
	lock_service->server.leave_by = MSEC_NEVER;
	lock_service->server.is_leaving = false;
	warn_if_voter(lock_service);
	return true;
}

void lock_service_close(struct lock_service *lock_service)
{
	if (!lock_service)
		return;
	lock_service->participant.group = NULL; /* as in lock_service_turn */
	close_participant(lock_service);
	disk_wait_begin(lock_service->data, warn);
	if (lock_service->data && lock_service->server.is_sure)
		lock_directory_unmark(lock_service->data, &lock_service->marked_at);
	disk_wait_end();
	lock_server_fini(&lock_service->server);
	if (lock_service->directory_fd >= 0)
		close(lock_service->directory_fd);
	memory_free(lock_service->published);
	memory_free(lock_service->data);
	memory_free(lock_service);
}
