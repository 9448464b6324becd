/*
 * participant.c - see participant.h.
 */
#include "program/host/participant.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/base/memory.h"
#include "program/host/data_label.h"
#include "program/host/async_open.h"
#include "program/host/participant_data.h"
#include "program/host/participant_handover.h"
#include "program/host/participant_log.h"
#include "io/os/disk_wait.h"
#include "program/session/awaited.h"
#include "program/options/group_name.h"
#include "program/options/key_file.h"
#include "program/options/notice.h"
#include "program/session/refusal.h"
#include "program/session/session_stats.h"
#include "program/options/shared_key.h"
#include "consensus/member/group_gate.h"
#include "consensus/member/group_role.h"
#include "core/wire/level.h"
#include "stores/locks/lock_list.h"
#include "stores/locks/lock_state.h"
#include "mesh/discovery/pool_note.h"
#include "node/known_stores.h"
#include "node/own_replicas.h"
#include "io/os/async_job.h"
#include "io/runtime/runtime_loads.h"
#include "disk/raftlog/store_census.h"
#include "mesh/discovery/group_name.h"

static struct node *node_of(const struct participant *participant)
{
	return runtime_node(participant->session->runtime);
}

static struct access_target target_of(const struct participant_options *options)
{
	return (struct access_target){options->kind, options->name};
}

/* how: NULL if the session is open. */
static bool may_serve(const struct session *session, const struct session_options *how, const struct participant_options *options)
{
	struct access_target target = target_of(options);

	if (how)
		refusal_require(how->common, ACCESS_SERVE, &target);
	return how || refusal_check(node_access(runtime_node(session->runtime)), ACCESS_SERVE, &target);
}

static void on_stored(void *self, uint64_t token, enum error status)
{
	struct participant *participant = self;
	bool is_hosted = !participant->session->leaving;   /* a node that leaves the network frees its groups */

	if (!participant->group)
		return;
	if (status != OK) {
		int error = errno;

		participant_faults_set_io_error(participant, error);
		report("storage", NULL, "cannot write to '%s': %s", participant->options.data,
			error == ESTALE ? "its files were overwritten or replaced" : strerror(error));
		if (is_hosted)
			participant_faults_update_members(participant);
	} else if (is_hosted && group_role_needs_disk_state(participant->group)) {
		participant_faults_measure(participant);
	}
	node_group_persisted(node_of(participant), runtime_now(participant->session->runtime), &participant->id, token, status);
	runtime_again(participant->session->runtime);
}

static void end_now(int number)
{
	(void)number;
	_exit(EXIT_YES);   /* as when the loop hears of it */
}

/*
 * Reading much data takes a while, in which the loop hears of no signal. Nothing was promised to anybody yet, and a store bears
 * an end at any moment.
 */
static void run_interruptibly(struct async_open *opening)
{
	static const int number[] = {SIGINT, SIGTERM, SIGHUP};
	struct sigaction before[sizeof number / sizeof number[0]];

	for (size_t i = 0; i < sizeof number / sizeof number[0]; i++)
		if (sigaction(number[i], NULL, &before[i]) == 0 && before[i].sa_handler != SIG_IGN)
			signal(number[i], end_now);
	async_open_run(opening);
	for (size_t i = 0; i < sizeof number / sizeof number[0]; i++)
		sigaction(number[i], &before[i], NULL);
}

static void keep_identity(struct participant *participant, const struct common *common, struct keypair *out)
{
	struct id group = participant_group(common, &participant->options);

	if (!participant_has_data(&participant->options, &group))
		data_label_check(&participant->options, &group);   /* a refused store leaves no key behind */
	participant_keep_identity(&participant->options, &group, out, &participant->key_lock);
}

static void open_session(struct participant *participant, const struct session_options *how)
{
	struct session_options options = *how;
	struct keypair pair;
	bool keeps = participant->options.data && !how->common->identity_path;

	if (keeps) {
		disk_wait_begin(participant->options.data, warn);
		keep_identity(participant, how->common, &pair);
		disk_wait_end();
	}
	options.identity = keeps ? &pair : NULL;
	options.data = participant->options.data;
	options.has_store = true;   /* who asks for our group, and is told by us where it is, has no second handshake to make */
	session_open(participant->session, &options);
	if (keeps)
		memory_wipe(&pair, sizeof pair);
}

static void prepare(struct participant *participant, msec now, struct async_open *out)
{
	const struct participant_options *wanted = &participant->options;
	struct group_options options = {.state = wanted->state(wanted->self), .external = wanted->external,
		.preference = wanted->preference, .expect = wanted->expect, .join_only = wanted->join_only,
		.adoption = wanted->adoption, .own_settings = wanted->settings,
		.tell_applied = wanted->tell_applied, .tell_changes = wanted->tell_changes, .observers_read = wanted->observers_read,
		.always_merges = wanted->is_lock_group,
		.durable = wanted->data != NULL, .incarnation = participant_random(),
		.seed = participant_random()};

	options.terms = participant_terms(participant->session->common, wanted);
	options.arbiter = options.durable ? NULL : runtime_arbiter(participant->session->runtime);
	participant->id = group_id_of(&options.terms, &options.state);
	*out = (struct async_open){.options = node_group_options(node_of(participant), &options), .now = now, .annex = wanted->annex,
		.stored = {.directory = wanted->data, .group = participant->id, .peer = participant->session->identity.public_key,
			.done = on_stored, .self = participant}};
	/* A voter must open, so that its store can be shrunk. That does not need the copy of a reader. */
	if (!wanted->is_lock_group)
		load_guard_init(&out->load.guard,
			wanted->preference == PREFER_OBSERVER ? participant->session->common->memory_limit : 0);
	data_label_of(wanted, &out->stored.label);
	other_secret_prepare(participant, out);
}

static struct group_permit permit_of(const struct participant_options *options)
{
	struct group_permit permit = options->permit ? *options->permit : (struct group_permit){.note_sender = NULL};

	permit.target = target_of(options);
	if (options->is_lock_group) {
		permit.is_member_command = lock_command_is_of_server;
		permit.note_sender = lock_list_encode_note;
	}
	return permit;
}

/* Takes part with what was opened. Returns EXIT_YES, or another exit status, and the user was told why. */
static int take_part(struct participant *participant, msec now, struct async_open *opening)
{
	const struct participant_options *wanted = &participant->options;
	enum error error = opening->error;
	int status = async_open_report(opening, wanted);

	guarded_load_end(&opening->load);
	runtime_loads_review(participant->session->runtime);
	participant->memory.guard = opening->load.guard;
	if (opening->trouble == STORE_FAILED && opening->reason == ENOMEM)
		participant_memory_note_enomem(participant);
	if (opening->trouble == STORE_FAILED)
		participant_faults_set_io_error(participant, opening->reason);
	if (status != EXIT_YES)
		return status;
	participant->store = opening->store;
	if (participant->store)
		store_attach(participant->store, runtime_loop(participant->session->runtime));
	if (opening->load.stopped_at > 0)
		return participant_memory_refuse(participant, SHORTAGE_LOAD, opening->load.stopped_at);
	if (error == OK && wanted->annex && (status = wanted->attach(wanted->self, opening->group, opening->annex_files)) != EXIT_YES) {
		group_free(opening->group);
		return status;
	}
	if (error == OK)
		error = node_group_adopt(node_of(participant), now, &(struct node_group){.name = wanted->listed,
			.permit = permit_of(wanted),
			.checks_name = wanted->key_path != NULL, .policy = wanted->policy,
			.is_common = wanted->is_lock_group, .options = &opening->options, .has_machine = wanted->has_machine}, opening->group);
	if (error == OK) {
		participant->group = opening->group;
		group_role_start(participant->group, runtime_now(participant->session->runtime));
		if (wanted->reluctance > 0)
			group_role_set_reluctance(participant->group, wanted->reluctance);
		participant_memory_open(participant, now);
		participant->log = participant_log_new(participant);
		if (!opening->stored.is_clear)
			participant_faults_find_archives(participant, now);
		participant_quarantine_open(participant, now, &opening->found);
		other_secret_open(participant, now, opening);
		participant_veto_turn(participant, runtime_now(participant->session->runtime));
		participant_faults_clear_io_error(participant->session, participant->listed);
		return EXIT_YES;
	}
	report("storage", NULL, "the data in '%s' does not belong to this %s (%s)",
		wanted->data, wanted->kind, error_name(error));
	return EXIT_DATA;
}

static int join(struct participant *participant, msec now)
{
	struct async_open opening;

	prepare(participant, now, &opening);
	disk_wait_begin(participant->options.data, warn);
	run_interruptibly(&opening);
	disk_wait_end();
	return take_part(participant, now, &opening);
}

static void begin(struct participant *participant, struct session *session, const struct participant_options *options)
{
	*participant = (struct participant){.session = session, .options = *options, .key_lock = -1};
	notice_never_block();
	participant->listed = memory_copy_text(options->listed);
	participant->options.listed = participant->listed;
}

/* ---- in a thread ---- */

struct data_errand {
	struct participant *participant;
	struct async_open opening;
};

static void read_data(void *self)
{
	struct data_errand *errand = self;

	async_open_run(&errand->opening);
}

static void drop_data(void *self)
{
	struct data_errand *errand = self;

	async_open_drop(&errand->opening);
	memory_free(errand);
}

static void end_reading(void *self)
{
	struct data_errand *errand = self;
	struct participant *participant = errand->participant;
	struct participant_options options = participant->options;
	struct runtime *runtime = participant->session->runtime;
	int status;

	participant->errand = NULL;
	if (participant->session->leaving) {
		drop_data(errand);
		return;
	}
	status = take_part(participant, runtime_now(runtime), &errand->opening);
	memory_free(errand);
	if (status != EXIT_YES) {
		participant_close(participant);
		*participant = (struct participant){.session = NULL};
	}
	options.opened(options.self, status);
	runtime_again(runtime);
}

int participant_try(struct participant *participant, struct session *session, const struct participant_options *options,
	const struct store_census *census)
{
	static const struct async_job_ops ops = {read_data, end_reading, drop_data};
	int status = options->key_path ? key_file_try(options->key_path) : EXIT_YES;
	struct data_errand *errand;

	*participant = (struct participant){.session = NULL};
	if (status == EXIT_YES)
		status = may_serve(session, NULL, options) ? data_label_check_rules(options, session->common) : EXIT_REFUSED;
	if (status != EXIT_YES)
		return status;
	participant_memory_refresh(session, runtime_now(session->runtime));
	status = participant_memory_admit(&(struct participant){.session = session, .options = *options});
	if (status != EXIT_YES)
		return status;
	begin(participant, session, options);
	errand = memory_new(sizeof *errand);
	errand->participant = participant;
	prepare(participant, runtime_now(session->runtime), &errand->opening);
	errand->opening.stored.is_clear = store_census_is_clear(census, &participant->id, &errand->opening.stored.label);
	participant->errand = async_job_start(runtime_loop(session->runtime), &ops, errand);
	if (participant->errand)
		return EXIT_YES;
	status = participant_tell_trouble(options, STORE_FAILED);
	errand->opening.options.state.ops->free(errand->opening.options.state.self);
	memory_free(errand);
	participant_close(participant);
	*participant = (struct participant){.session = NULL};
	return status;
}

void participant_open(struct participant *participant, struct session *session, const struct session_options *how,
	const struct participant_options *options)
{
	const struct common *common = how ? how->common : session->common;
	int status = may_serve(session, how, options) ? data_label_check_rules(options, common) : EXIT_REFUSED;

	if (status != EXIT_YES)
		exit(status);
	begin(participant, session, options);
	if (how)
		open_session(participant, how);
	status = join(participant, runtime_now(session->runtime));
	if (status != EXIT_YES)
		exit(status);
	if (!options->over)
		data_label_warn_missing(options->data);
}

static void close_store(struct participant *participant)
{
	store_close_counted(participant->store, &participant->session->closing_stores);
	participant->store = NULL;
}

static void note_commit(struct participant *participant)
{
	struct chain chain;

	if (participant->store && participant->group && group_committed(participant->group, &chain))
		store_note_commit(participant->store, &chain);
}

static void quit(struct participant *participant, msec now)
{
	note_commit(participant);
	if (participant->group) {
		participant_faults_close(participant);
		participant_memory_close(participant);
		other_secret_close(participant);
		node_group_quit(node_of(participant), now, participant->group);
	}
	participant->group = NULL;
}

static void end(struct participant *participant, int status)
{
	if (participant->options.over)
		participant->options.over(participant->options.self, status);
	else
		session_leave(participant->session, status);
}

static void on_fact(struct participant *participant, msec now, const struct group_fact *fact)
{
	switch ((int)fact->kind) {
	case GROUP_ONLINE:
	case GROUP_OFFLINE:
		participant->is_online = fact->kind == GROUP_ONLINE;
		participant->online_changed_at = now;
		break;
	case GROUP_RESTORED:
		participant->snapshots++;
		participant->snapshot_version = fact->position;
		break;
	case GROUP_HALTED:
		if (fact->reason == ERROR_NO_CAPACITY && participant->group) {
			participant_halt(participant, participant_memory_halted(participant));
			break;
		}
		if (fact->reason == ERROR_STALE)
			report("conflict", NULL,
				"the leader of %s lacks writes of this member, which was fetching a snapshot; "
				"nothing was erased, and the member must start again to read its data",
				GROUP_LABEL(participant->options.kind, participant->options.name));
		participant_halt(participant, fact->reason == ERROR_STALE ? EXIT_TEMPORARY : EXIT_IO);
		break;
	case GROUP_LEFT:
		quit(participant, now);
		end(participant, participant->session->status);
		break;
	default:
		participant_faults_fact(participant, now, fact);
		break;
	}
}

static void on_other_name(struct participant *participant, msec now, enum error reason)
{
	const struct shared_key store = {.catalog = node_catalog(node_of(participant)), .group = &participant->id,
		.listed = participant->listed, .key_path = participant->options.key_path};

	if (reason == OK) {
		shared_key_warn(&store);
	} else if (participant->group) {
		int status = shared_key_refuse(&store);

		quit(participant, now);
		end(participant, status);
	}
}

static void persist(struct participant *participant, struct persist *request)
{
	const struct group *group = participant->group;

	if (!participant->store) {
		persist_free(request);
		return;
	}
	store_allow_small_wal(participant->store, group && group_gate_level(group) >= level_needed(SKILL_V0_9));
	store_put(participant->store, request);
}

bool participant_fact(struct participant *participant, msec now, const struct node_fact *fact, struct group_fact *out)
{
	*out = (struct group_fact){.kind = GROUP_ROOM};
	if (fact->kind == NODE_GROUP_NAME && id_equal(&fact->group, &participant->id)) {
		on_other_name(participant, now, fact->reason);
		return true;
	}
	if ((fact->kind != NODE_GROUP && fact->kind != NODE_GROUP_PERSIST) || !id_equal(&fact->group, &participant->id))
		return false;
	if (fact->kind == NODE_GROUP_PERSIST) {
		persist(participant, fact->persist);
		return true;
	}
	*out = fact->group_fact;
	participant_log_fact(participant->log, now, out);
	on_fact(participant, now, out);
	return true;
}

void participant_stats(struct participant *participant)
{
	struct stats stats = session_stats_begin(participant->session);
	struct group_status status = {.voters = 0};
	char hash[ID_TEXT_SIZE];

	if (participant->group)
		group_status(participant->group, &status);
	if (participant->options.over)   /* one of several stores */
		stats_word(&stats, "store", participant->options.name);
	stats_number(&stats, "online", status.online);
	stats_number(&stats, "term", status.term);
	stats_number(&stats, "committed", status.position);
	stats_number(&stats, "log_first", status.log_first);
	stats_number(&stats, "log_last", status.log_last);
	stats_number(&stats, "voters", status.voters);
	stats_number(&stats, "voters_up", status.voters_up);
	stats_number(&stats, "changing", status.joint);
	stats_number(&stats, "snapshots", participant->snapshots);
	stats_number(&stats, "snapshot_version", participant->snapshot_version);
	id_format(&status.state_hash, hash);
	stats_word(&stats, "state_hash", hash);
	if (stats.is_json) {
		stats_number(&stats, "up", status.voters_up);
		stats_number(&stats, "survives", status.health.survives);
	}
	session_stats_end(participant->session, &stats);
}

uint64_t participant_generation(const struct participant *participant)
{
	return participant->options.adoption != 0 ? participant->options.adoption : participant->options.generation;
}

void participant_adopt(struct participant *participant, msec now, uint64_t generation)
{
	participant->options.adoption = generation;
	if (!participant->group)
		return;
	group_role_set_adoption(participant->group, generation);
	known_publish_group(node_of(participant), now, &participant->id);
}

/* The pool reports two live generations itself. A destroyed one may stay listed for a moment. */
static bool is_earlier_generation(const struct participant *participant, const struct card *card, const struct id *other)
{
	uint64_t generation = known_origin_of(card, other).generation;

	return generation != 0 && generation != participant_generation(participant) &&
		(participant_generation(participant) != 0 || pool_note_is_destroyed(node_catalog(node_of(participant)), other));
}

/* A store that already has a history keeps running, so that its data can be moved. */
static bool refuse_placed_name(struct participant *participant, const struct card *card, const struct id *other)
{
	const struct participant_options *options = &participant->options;

	if (participant_generation(participant) != 0 || known_origin_of(card, other).generation == 0 || !participant->group ||
		group_role(participant->group).has_entries)
		return false;
	report("placed", NULL, "%s is placed by the pool, so it cannot be served; use another name, or destroy it first",
		GROUP_LABEL(options->kind, options->name));
	participant->told_others = participant->is_name_placed = true;
	participant_halt(participant, EXIT_CONFIG);
	return true;
}

/* An adopted store has kept its id, so a new serve line would join it. Only a reader may. */
static void notice_adoption(struct participant *participant, msec now, const struct card *card)
{
	uint64_t generation = participant_generation(participant) == 0 ? known_origin_of(card, &participant->id).generation : 0;

	if (generation != 0 && participant->options.preference == PREFER_OBSERVER)
		participant_adopt(participant, now, generation);
	else if (generation != 0)
		(void)refuse_placed_name(participant, card, &participant->id);
}

static void tell_other(struct participant *participant, const char *listed)
{
	const struct participant_options *options = &participant->options;

	participant->told_others = true;
	if (strcmp(listed, options->listed) == 0)
		warn("another %s '%s' exists with a different --key, --require-ticket, --lan or state machine; the two do not share data",
			options->kind, options->name);
	else
		warn("another %s '%s' exists with different types ('%s', not '%s'); the two do not share data",
			options->kind, options->name, listed, options->listed);
}

/*
 * A user who forgot -T, --key or --lan would wait for ever for the others of that name. This warns that they are
 * another group.
 */
static void look_for_others(struct participant *participant, msec now)
{
	const struct catalog *catalog = node_catalog(node_of(participant));
	const struct catalog_peer *peer;
	const char *types;
	size_t at = 0;

	if (participant->told_others || participant->seen == catalog->live)
		return;
	participant->seen = catalog->live;
	while (!participant->told_others && (peer = catalog_next(catalog, &at)) != NULL) {
		const struct card *card = &peer->entry->card;

		if (id_set_has(&card->groups, &participant->id)) {
			notice_adoption(participant, now, card);
			continue;   /* a node serves only one store of a kind and name */
		}
		for (size_t i = 0; i < card->name_count && !participant->told_others; i++) {
			const struct card_name *listed = &card->name[i];

			if (group_name_matches(listed->text, participant->options.kind, participant->options.name, &types) &&
					!id_equal(&listed->id, &participant->id) && id_set_has(&card->groups, &listed->id) &&
					!is_earlier_generation(participant, card, &listed->id) &&
					!refuse_placed_name(participant, card, &listed->id))
				tell_other(participant, listed->text);
		}
	}
}

/* The pool closes its own replicas of a destroyed store. */
static bool end_destroyed_reader(struct participant *participant)
{
	const struct participant_options *options = &participant->options;

	if (participant_generation(participant) == 0 || options->preference != PREFER_OBSERVER || !participant->group ||
		!pool_note_is_destroyed(node_catalog(node_of(participant)), &participant->id))
		return false;
	report("destroyed", NULL, "%s was destroyed", GROUP_LABEL(options->kind, options->name));
	participant_halt(participant, EXIT_UNAVAILABLE);
	return true;
}

void participant_turn(struct participant *participant, msec now)
{
	if (!participant->options.over && session_stats_due(participant->session, now))
		participant_stats(participant);
	participant_faults_turn(participant, now);
	if (participant->group)
		participant_memory_turn(participant, now);
	participant_log_turn(participant->log, now);
	look_for_others(participant, now);
	if (participant->is_name_placed || end_destroyed_reader(participant))
		return;
	known_stores_observe(node_known_stores(node_of(participant)), now, node_catalog(node_of(participant)));
	if (participant->group && participant->is_leaving && participant->options.on_stop == STOP_KEEPS_VOTE &&
		participant_handover_turn(participant, now)) {
		quit(participant, now);
		end(participant, participant->session->status);
	}
	other_secret_turn(participant, now);
	if (participant->group) {
		participant_quarantine_turn(participant, now);
		participant_veto_turn(participant, now);
	}
	if (participant->group && participant->online_changed_at == 0)
		participant->online_changed_at = now;
	if (participant->group && !participant->is_online && !participant->is_leaving &&
		!participant_faults_lacks_ticket(participant) && participant->quarantine.phase != QUARANTINE_WAITING &&
		participant->veto.wait != VETO_WAITS_FOR_PEER)
		awaited_turn(participant->session, now, &(struct awaited){AWAITED_MEMBER, participant->options.kind, participant->options.name,
			&participant->id, participant->options.expect, .since = participant->online_changed_at,
			.has_formed = group_role(participant->group).has_entries});
	if (participant->group)
		node_group_turn(node_of(participant), now, &participant->id);
	note_commit(participant);
}

msec participant_deadline(const struct participant *participant)
{
	if (!participant->group)
		return MSEC_NEVER;
	return msec_min(msec_min(participant_quarantine_deadline(participant), other_secret_deadline(participant)),
		msec_min(participant_handover_deadline(participant), participant_veto_deadline(participant)));
}

void participant_leave(struct participant *participant, msec now, int status)
{
	if (participant->is_leaving)
		return;
	participant->is_leaving = true;
	participant->session->status = status;
	if (participant->group && participant->options.on_stop == STOP_KEEPS_VOTE) {
		runtime_again(participant->session->runtime);   /* a turn may free the group, which the caller may be using */
	} else if (participant->group) {
		group_leave(participant->group, now);
		participant_turn(participant, now);
	} else {
		end(participant, status);
	}
}

void participant_halt(struct participant *participant, int status)
{
	own_replicas_end(node_of(participant), &participant->id, REPLICA_HAS_FAILED);
	quit(participant, runtime_now(participant->session->runtime));
	end(participant, status);
	runtime_again(participant->session->runtime);
}

void participant_close(struct participant *participant)
{
	async_job_abandon(participant->errand);
	archive_file_abandon(participant->history.job);   /* quit does not, if the node has already freed the group */
	quit(participant, runtime_now(participant->session->runtime));
	if (participant->options.detach)
		participant->options.detach(participant->options.self);
	close_store(participant);
	if (participant->key_lock >= 0)
		close(participant->key_lock);
	participant_log_free(participant->log);
	memory_free(participant->listed);
	memory_free(participant->other_secret.path);
}
