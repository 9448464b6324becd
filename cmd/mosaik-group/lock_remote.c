/*
 * lock_remote.c - see lock_remote.h.
 *
 * locks/lock_client.h decides which request to send next, and when CMD may run.
 */
#include "cmd/mosaik-group/lock_remote.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "program/locks/lock_identity.h"
#include "program/locks/lock_bootstrap.h"
#include "program/locks/lock_notes.h"
#include "program/locks/lock_service.h"
#include "program/locks/lock_server_list.h"
#include "program/locks/lock_quorum.h"
#include "program/options/notice.h"
#include "core/wire/advice.h"
#include "stores/locks/lock_client.h"
#include "stores/locks/lock_list.h"
#include "io/os/host.h"

#define INTRODUCE_AGAIN 30000    /* msec */
#define ROUND_MAX 15000          /* msec; the remote restarts its round when a dial fails, so the round may never end */
#define WARN_AFTER 2000          /* msec before the reason for waiting is printed */
#define REASON_SIZE (LOCK_QUORUM_MISSING_SIZE + 256)

/* The search for a server. It begins at a failure, and ends when a command is answered. */
enum search_phase {
	SEARCH_IDLE,
	SEARCH_ACTIVE,
	SEARCH_NO_GROUP,   /* only servers that wait for other nodes have answered: see lock_bootstrap.h */
	SEARCH_NO_QUORUM   /* in this search, a member had no leader or did not answer a command */
};

struct remote_lock {
	struct lock_request *lock;
	struct lock_client lock_client;
	struct remote *remote;
	struct lock_quorum *quorum;
	int died_of;                 /* a signal that arrived before CMD started; 0: none */
	int status;

	uint64_t request_id;   /* of the last request */
	bool is_untrusted;     /* the last server replied, but failed the quorum check or had no leader */
	char missing[LOCK_QUORUM_MISSING_SIZE]; /* the named servers that are not in its group; "": it only lacks a leader */
	char bad_disk[ENTRY_HOST_MAX + 1];   /* in this search, the host of a voter that cannot write; "": none */
	enum search_phase search;
	msec searching_since;
	msec introduce_at; /* servers that fail the check may not have discovered each other */
	bool is_labelled; /* the label was sent since the last check */
	bool warned_new; /* about a lock group that was created without --expect */
	bool warned_quorum; /* about the missing quorum */
	bool warned_retired; /* about renewing without a majority of the named servers */
	bool warned_queue; /* about clients ahead in the queue */
	bool warned_wait; /* about an earlier holder's command that may still run */
};

static msec now_of(const struct remote_lock *run)
{
	return remote_now(run->remote);
}

static bool is_waiting(const struct remote_lock *run)
{
	return run->lock_client.phase == LOCK_PHASE_WAITING;
}

static bool is_running(const struct remote_lock *run)
{
	return run->lock->command.phase == LEASE_SUPERVISOR_RUNNING;
}

static void advance_search(struct remote_lock *run, enum search_phase phase)
{
	if (run->search == SEARCH_IDLE)
		run->searching_since = now_of(run);
	if (phase > run->search)
		run->search = phase;
}

/* Releases the lock, or leaves the queue. */
static void end(struct remote_lock *run, int status)
{
	run->status = status;
	lock_client_end(&run->lock_client, guardian_clock(), false);
}

/* ---- requests ---- */

static void send_request(struct remote_lock *run, const struct client_request *request)
{
	run->request_id = remote_send(run->remote, request);
	if (run->request_id == 0)
		lock_client_send_failed(&run->lock_client);
}

static void send_proposal(struct remote_lock *run, const struct lock_command *proposal)
{
	struct buffer encoded = {0};

	lock_command_encode(proposal, &encoded);
	send_request(run, &(struct client_request){.kind = REQUEST_PROPOSE, .bytes = buffer_bytes(&encoded)});
	buffer_fini(&encoded);
}

/* Names the lock for `mosaik-group locks`. The result is ignored. The name of a lock with a key stays secret. */
static void send_label(struct remote_lock *run)
{
	const struct lock_request *lock = run->lock;
	char text[LOCK_NAME_MAX];
	struct buffer encoded = {0};

	if (run->is_labelled || !is_running(run) || run->lock_client.check != LOCK_CHECK_PASSED || lock->settings->key_path)
		return;
	snprintf(text, sizeof text, "%s%s%s", lock->group, lock->name[0] ? "/" : "", lock->name);
	lock_list_encode_label(&lock->id, &run->lock_client.options.owner, text, &encoded);
	run->is_labelled = remote_send(run->remote,
				   &(struct client_request){.kind = REQUEST_PROPOSE, .bytes = buffer_bytes(&encoded)}) != 0;
	buffer_fini(&encoded);
}

static void follow(struct remote_lock *run)
{
	const struct id *owner = &run->lock_client.options.owner;

	remote_follow(run->remote, FOLLOW_CHANGES, 0, bytes_of(owner->byte, sizeof owner->byte));
}

#define RECOVER_TEXT "; if most voters are lost for good, see 'recover --locks' in mosaik-group(1)"

static bool are_remembered(const struct lock_request *lock)
{
	return lock->settings->common.peers.count == 0 && !lock->are_listed;
}

static const char *retirement_advice(const struct lock_request *lock)
{
	if (are_remembered(lock))
		return "; if servers were retired, name the current ones with -p, or use --forget-keepers on a daemon's host";
	return lock->are_listed ? "" : "; if servers were retired, update -p or MOSAIK_PEERS";
}

static void explain(const struct remote_lock *run, const char *otherwise, char out[REASON_SIZE])
{
	if (run->search == SEARCH_NO_GROUP)
		snprintf(out, REASON_SIZE, "the lock group has not started; 'mosaik status' shows what it waits for");
	else if (run->missing[0])
		snprintf(out, REASON_SIZE,
			"%smore than half of the named lock servers must be in the lock group, and %s %s not%s",
			run->search == SEARCH_NO_QUORUM ? "there is no quorum: " : "", run->missing,
			strstr(run->missing, ", ") ? "are" : "is", retirement_advice(run->lock));
	else
		snprintf(out, REASON_SIZE, "%s", otherwise);
}

static void report_no_quorum(struct remote_lock *run)
{
	const struct common *common = &run->lock->common;
	msec waited = now_of(run) - remote_started(run->remote);
	bool gives_up = run->lock->settings->try && !is_running(run) && waited >= (common->has_wait ? common->wait : 0);
	const char *advice = run->search == SEARCH_NO_QUORUM ? RECOVER_TEXT : "";
	char reason[REASON_SIZE], disks[ENTRY_HOST_MAX + 128];

	if (now_of(run) - run->searching_since < WARN_AFTER) /* an election is no outage, however long the client has run */
		return;
	if (lock_client_has_ample_lease(&run->lock_client, guardian_clock())) /* a rolling restart causes several elections */
		return;
	explain(run, "the lock group has no quorum", reason);
	if (run->bad_disk[0]) {
		snprintf(disks, sizeof disks,
			"; the disk of %s is full or has failed, and 'mosaik status' lists all such disks", run->bad_disk);
		advice = disks;
	}
	if (gives_up) {
		report("no-majority", NULL, "the lock cannot be granted: %s%s", reason, advice);
		run->status = EXIT_UNAVAILABLE;
		lock_client_end(&run->lock_client, guardian_clock(), true);
	} else if (!run->warned_quorum) {
		warn("%s: %s%s", is_running(run) ? "cannot renew the lease yet" : "waiting", reason, advice);
		run->warned_quorum = true;
	}
}

/* The server timed out or failed the quorum check. */
static void fail_over(struct remote_lock *run)
{
	advance_search(run, SEARCH_ACTIVE);
	if (run->lock_client.check == LOCK_CHECK_PASSED) {
		/* A standby can report a leader that has stepped down, so only an answered command proves a quorum. */
		advance_search(run, SEARCH_NO_QUORUM);
		run->missing[0] = '\0';
	}
	lock_client_failed_over(&run->lock_client, guardian_clock(), remote_move(run->remote));
	if (!(run->is_untrusted && run->lock_client.check == LOCK_CHECK_ALL_FAILED) &&
		now_of(run) - run->searching_since < ROUND_MAX)
		return;
	if (run->missing[0] && !is_running(run) && now_of(run) >= run->introduce_at) {
		lock_server_list_introduce(&run->lock->common, lock_time_left(run->lock), &run->lock->command.signal);
		run->introduce_at = now_of(run) + INTRODUCE_AGAIN;
	}
	if (run->lock_client.phase != LOCK_PHASE_RELEASING)   /* a failed release must not replace the command's status */
		report_no_quorum(run);
}

static void run_actions(struct remote_lock *run)
{
	struct lock_command proposal;
	enum lock_client_action action;

	if (is_running(run) && run->lock->command.cannot_end)
		lock_client_cannot_stop(&run->lock_client);
	while ((action = lock_client_next(&run->lock_client, guardian_clock(), &proposal)) != LOCK_CLIENT_WAIT) {
		if (action == LOCK_CLIENT_GET_STATUS) {
			bool wants_cause = run->search != SEARCH_IDLE && !is_running(run);

			send_request(run, &(struct client_request){.kind = wants_cause ? REQUEST_HEALTH : REQUEST_STATUS});
		} else if (action == LOCK_CLIENT_PROPOSE) {
			send_proposal(run, &proposal);
		} else if (action == LOCK_CLIENT_FAIL_OVER) {
			fail_over(run);
		} else {
			remote_unfollow(run->remote);
			follow(run);
		}
	}
}

/* ---- replies ---- */

/* Only for a status that has passed the quorum check. */
static void remember_servers(const struct remote_lock *run, const struct client_status *status)
{
	const struct lock_request *lock = run->lock;
	struct common servers = lock->common;

	if (is_running(run))
		return;   /* a write to a hung disk would stop the renewals */
	servers.peers = lock_quorum_counted(run->quorum);
	if (!are_remembered(lock) || !lock_quorum_has_retired(run->quorum, status) ||
		!lock_server_list_renew(&lock->common, status, remote_catalog(run->remote)))
		lock_server_list_remember(&servers, lock->are_listed ? status : NULL);
}

static void note_trusted(struct remote_lock *run, const struct client_status *status, enum lock_verdict verdict)
{
	run->is_labelled = false;
	if (verdict == LOCK_TRUSTED) {
		remember_servers(run, status);
		run->warned_new = run->warned_new || lock_bootstrap_warn_if_unrequested(&status->status.lineage);
		return;
	}
	if (!run->warned_retired)
		warn("the lock is still held, but a new one would not be granted: the lock group lacks %s%s", run->missing,
			retirement_advice(run->lock));
	run->warned_retired = true;
	run->missing[0] = '\0';
}

/* Records why the search continues, for the messages. */
static void note_quorum(struct remote_lock *run, const struct client_status *status)
{
	struct lock_evidence evidence = lock_quorum_evidence(status);
	bool is_unstarted = id_is_zero(&status->status.lineage) ||
		(status->member_count == 1 && lock_trust_is_from_observer(&evidence));

	for (size_t i = 0; i < status->member_count; i++) {
		const struct group_member *member = &status->member[i];

		if (member->voter && condition_is_disk_fault(member->condition))
			snprintf(run->bad_disk, sizeof run->bad_disk, "%s", member->host[0] ? member->host : "a voter");
	}
	if (!lock_trust_has_quorum(&evidence))
		advance_search(run, is_unstarted ? SEARCH_NO_GROUP : SEARCH_NO_QUORUM);
	else if (run->search == SEARCH_NO_GROUP)
		run->search = SEARCH_ACTIVE;
}

static void on_status(struct remote_lock *run, const struct client_fact *fact)
{
	struct client_status status;

	run->is_untrusted = fact->reason == OK && client_status_decode(fact->bytes, &status) == OK;
	if (!run->is_untrusted) {
		lock_client_on_status(&run->lock_client, false);
		return;
	}
	bool has_lease = lock_client_on_history(&run->lock_client, &status.status.lineage);
	enum lock_verdict verdict = lock_quorum_judge(run->quorum, &status, has_lease, run->missing);

	note_quorum(run, &status);
	run->is_untrusted = !lock_trust_accepts(verdict);
	if (!run->is_untrusted)
		note_trusted(run, &status, verdict);
	client_status_fini(&status);
	lock_client_on_status(&run->lock_client, !run->is_untrusted);
}

#define PAUSE_TEXT "the lock servers grant no lock for about %" PRIu64 " s, because holders of an earlier history may still run"
#define WAIT_TEXT "the command of the last holder may still run"

static const char *advise_declare_dead(const struct lock_request *lock, char out[ADVICE_SIZE])
{
	char name[ADVICE_SIZE];

	snprintf(name, sizeof name, "%s%s%s", lock->group, lock->name[0] ? "/" : "", lock->name);
	return advice_command(out, "mosaik-group declare-dead %s", name);
}

static void too_early(struct remote_lock *run, const struct lock_standing *standing)
{
	const struct lock_request *lock = run->lock;
	char limit[48] = "", advice[ADVICE_SIZE];

	if (standing->wait < LOCK_ENDLESS)
		snprintf(limit, sizeof limit, " for up to %" PRIu64 " s", standing->wait / 1000);
	if (standing->is_open || standing->wait >= LOCK_ENDLESS)
		report("busy", NULL, WAIT_TEXT "%s; if it has ended, run %s", limit, advise_declare_dead(lock, advice));
	else
		report("busy", NULL, PAUSE_TEXT, standing->wait / 1000);
	end(run, EXIT_TEMPORARY);
}

static void warn_wait(struct remote_lock *run, const struct lock_standing *standing)
{
	if (run->warned_wait || !is_waiting(run) || standing->wait <= LOCK_CLIENT_TRY_WAIT_MAX ||
		standing->wait >= LOCK_ENDLESS)
		return;
	run->warned_wait = !standing->is_open || run->lock_client.is_ours;
	if (!standing->is_open)
		warn("waiting: " PAUSE_TEXT, standing->wait / 1000);
	else if (run->lock_client.is_ours)
		warn("waiting: " WAIT_TEXT " for up to %" PRIu64 " s", standing->wait / 1000);
}

static void refused(struct remote_lock *run, const struct lock_standing *standing)
{
	const char *taken = run->lock->settings->try ? "another client holds the lock"
						     : "the maximum number of clients is already waiting for the lock";

	report("busy", NULL, "%s", standing->held ? taken : "the maximum number of locks is in use");
	run->status = EXIT_TEMPORARY;
}

static void on_reply(struct remote_lock *run, const struct client_fact *fact)
{
	const struct lock_request *lock = run->lock;
	const char *slash = lock->name[0] ? "/" : "";
	struct lock_standing standing = {.held = false};
	bool is_known = fact->reason == OK && lock_standing_decode(fact->bytes, &standing) == OK;

	if (is_known) {
		run->search = SEARCH_IDLE;
		run->bad_disk[0] = '\0';
	}
	switch (lock_client_on_reply(&run->lock_client, guardian_clock(), is_known ? &standing : NULL)) {
	case LOCK_CLIENT_NO_EVENT:
		warn_wait(run, &standing);
		break;
	case LOCK_CLIENT_TOO_EARLY:
		too_early(run, &standing);
		break;
	case LOCK_CLIENT_QUEUED:
		if (!run->warned_queue && lock->common.verbose > 0)
			warn("waiting for the lock: %" PRIu64 " ahead in the queue", standing.ahead);
		run->warned_queue = true;
		break;
	case LOCK_CLIENT_RENEWED:
		lease_supervisor_renew(&run->lock->command, run->lock_client.lease_until);
		break;
	case LOCK_CLIENT_LOST:
		report("lost", NULL, "the lock '%s%s%s' was lost: %s", lock->group, slash, lock->name,
			standing.held ? "the lock servers have granted it to another client"
				      : "the lock servers no longer have its lease");
		run->status = EXIT_LOST;
		lease_supervisor_stop(&run->lock->command);
		break;
	case LOCK_CLIENT_BLOCKED:
		warn("the command of the last holder may still run, and cannot be stopped from here; if it has "
		     "ended, run %s",
			advise_declare_dead(lock, (char[ADVICE_SIZE]){}));
		break;
	case LOCK_CLIENT_REFUSED:
		refused(run, &standing);
		break;
	}
}

static void on_fact(struct remote_lock *run, const struct client_fact *fact)
{
	bool is_status = run->lock_client.check != LOCK_CHECK_PASSED;

	if (fact->kind == CLIENT_UP) {
		lock_client_connected(&run->lock_client);
	} else if (fact->kind == CLIENT_EVENT) {
		lock_client_woken(&run->lock_client);
	} else if (fact->kind == CLIENT_RESULT && run->lock_client.in_flight && fact->ticket == run->request_id) {
		if (is_status)
			on_status(run, fact);
		else
			on_reply(run, fact);
	}
}

/* ---- the command ---- */

/* The host's counter may be on a full disk. That is harmless, because the lock servers also track the token. */
static uint64_t count_token(const struct lock_request *lock, uint64_t minimum)
{
	uint64_t token;

	return local_next_counter(&lock->common.network, minimum, &token) == OK ? token : minimum;
}

static void run_command(struct remote_lock *run)
{
	msec now = guardian_clock(), lease = lock_client_lease(&run->lock_client, now);

	if (lease == 0)
		return;
	(void)count_token(run->lock, run->lock_client.token);
	lock_start_command(run->lock, runtime_loop(remote_runtime(run->remote)), run->lock_client.token, now + lease);
	if (is_running(run))
		lock_client_started(&run->lock_client);
}

static void report_expired(const struct remote_lock *run)
{
	char reason[REASON_SIZE];

	explain(run,
		run->search == SEARCH_NO_QUORUM ? "the lock group had no quorum, or could not be reached"
						: "no lock server answered in time, or this process was suspended",
		reason);
	report("lost", NULL, "the lock was lost: '%s' was stopped, because the lease was not renewed for %d s: %s",
		run->lock->argv[0], LOCK_CLIENT_LEASE / 1000, reason);
}

static void on_command_end(struct remote_lock *run, const struct guardian_end *last)
{
	lease_supervisor_close(&run->lock->command);
	if (last->lease_was_over && run->status != EXIT_LOST)
		report_expired(run);
	run->status = last->lease_was_over || run->status == EXIT_LOST ? EXIT_LOST : last->status;
	lock_client_end(&run->lock_client, guardian_clock(), last->unknown);
}

/* ---- main loop ---- */

static msec next_deadline(const struct remote_lock *run)
{
	msec at = lock_client_deadline(&run->lock_client, guardian_clock());

	return lease_supervisor_loop_time(run->remote, is_waiting(run) ? msec_min(at, run->lock->deadline) : at);
}

static void step(struct remote_lock *run)
{
	struct lease_supervisor *supervisor = &run->lock->command;

	if (supervisor->signal != 0 && !is_running(run)) {
		run->died_of = supervisor->signal;
		end(run, 128 + supervisor->signal);
	} else if (is_waiting(run) && guardian_clock() >= run->lock->deadline) {
		report("deadline", NULL, "the lock was not acquired within the timeout");
		run->status = EXIT_DEADLINE;
		lock_client_time_out(&run->lock_client, guardian_clock());
	} else {
		run_command(run);
	}
	if (lease_supervisor_turn(supervisor))
		on_command_end(run, &supervisor->end);
	run_actions(run);
	send_label(run);
}

#define NO_SERVER_TEXT "no lock server can be reached: run mosaik-bootstrap on a fixed port"

static struct remote *find_server(const struct lock_request *lock, bool waits, struct client_request first)
{
	return remote_find(&(struct remote_wanted){.common = &lock->common,
		.kind = LOCK_GROUP_KIND,
		.name = LOCK_GROUP_NAME,
		.missing = lock->settings->common.peers.count > 0 ? NO_SERVER_TEXT
			"; if servers were retired, update -p or MOSAIK_PEERS"
								  : NO_SERVER_TEXT,
		.subjects = lock_notes_subjects,
		.named_by = lock->settings->common.peers.count == 0 ? lock->remembered : NULL,
		.waiting = waits ? WAITS_FOR_GROUP : WAITS_FOR_FAILOVER,
		.is_brief = true,
		.predict = remote_predict_fixed,
		.predict_self = &first});
}

static void open_client(struct remote_lock *run)
{
	lock_client_init(&run->lock_client, guardian_clock(),
		&(struct lock_client_options){.name = bytes_of(run->lock->id.byte, sizeof run->lock->id.byte),
			.owner = lock_identity_new_owner(&run->lock->common),
			.token = count_token(run->lock, (uint64_t)host_wall()),
			.grace = run->lock->settings->grace,
			.is_try = run->lock->settings->try});
	run->remote = find_server(run->lock, !run->lock->settings->try, (struct client_request){.kind = REQUEST_STATUS});
	remote_deadline(run->remote, MSEC_NEVER);
	remote_capture_signals(run->remote, &run->lock->command.signal);
	run->quorum = lock_quorum_open(remote_runtime(run->remote), remote_catalog(run->remote), &run->lock->common,
		run->lock->settings->common.peers.count > 0 ? LOCK_KEYS_PINNED : LOCK_KEYS_LEARNED);
	follow(run);
	run_actions(run); /* claims the prefetched status before any fact is read */
}

int lock_remote_run(struct lock_request *lock)
{
	struct remote_lock run = {.lock = lock};
	struct client_fact fact;

	notice_never_block();
	if (lock->deadline != MSEC_NEVER)
		lock->common.timeout = lock_time_left(lock);
	open_client(&run);
	do {
		while (remote_take(run.remote, &fact))
			on_fact(&run, &fact);
		step(&run);
	} while (run.lock_client.phase != LOCK_PHASE_OVER && remote_wait(run.remote, true, next_deadline(&run)));
	if (is_running(&run) && remote_is_denied(run.remote)) {
		report("lost", NULL, "the lock was lost: '%s' is stopped, because the servers refuse this host", lock->argv[0]);
		lease_supervisor_run(&lock->command, run.remote, NULL, NULL); /* stops the command, which must not outlive us */
		lease_supervisor_close(&lock->command);
	}
	lock_quorum_close(run.quorum);
	run.status = remote_free(run.remote, run.status);
	local_lock_release(&lock->here);
	if (run.died_of != 0)
		runtime_die_of(run.died_of);
	return run.status;
}

int lock_remote_declare_dead(const struct lock_request *lock)
{
	struct lock_command freeing = {.verb = LOCK_FREE, .name = bytes_of(lock->id.byte, sizeof lock->id.byte)};
	struct client_request read = {.kind = REQUEST_QUERY, .level = QUERY_STRONG};
	struct remote *remote;
	struct lock_standing standing = {.wait = 0};
	struct buffer query = {0}, proposal = {0};
	struct client_fact answer;
	enum error error;

	lock_query_encode(freeing.name, &freeing.owner, &query);
	lock_command_encode(&freeing, &proposal);
	read.bytes = buffer_bytes(&query);
	remote = find_server(lock, false, read);
	error = remote_ask(remote, &read, &answer);
	if (error == OK)
		error = lock_standing_decode(answer.bytes, &standing);
	if (error == OK && standing.wait > 0)
		error = remote_ask(remote, &(struct client_request){.kind = REQUEST_PROPOSE, .bytes = buffer_bytes(&proposal)},
			&answer);
	if (error == OK && !standing.is_open && standing.wait > 0)
		warn("the lock servers are paused, and declare-dead does not end the pause");
	buffer_fini(&query);
	buffer_fini(&proposal);
	return remote_free(remote, error != OK ? remote_outcome(remote, error) : standing.wait > 0 ? EXIT_YES : EXIT_NO);
}
