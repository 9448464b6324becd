/*
 * handler_lock.c - `acquire`, `renew` and `release`. Each runs one part of the life of a locks/lock_client.h.
 *
 * LOCK_RENEW can take a free lock back, which would revive a lease that has ended. So a lease is first checked with a query.
 * A dead waiter blocks its lock for a whole lease. So waiting requests take turns, and only one is in the servers' queue.
 */
#include "program/formats/json_put.h"
#include "program/locks/lock_identity.h"
#include "cmd/mosaik-gateway/handlers.h"
#include "cmd/mosaik-gateway/lock_peers.h"
#include "io/local/local_lock.h"
#include "stores/locks/lock_client.h"
#include "stores/locks/lock_list.h"
#include "io/os/host.h"

struct lock_task {
	enum { PLACE_LOCAL_QUEUE, PLACE_SERVER_QUEUE, PLACE_NO_QUEUE } place;
	struct lock_client client; /* unused in the local queue */
	struct id id, owner;
	struct lock_command proposal; /* the last one */
	uint64_t ticket; /* of the request in flight */
	enum client_request_kind sent; /* its kind */
	/* Why the lock is not granted, according to the last server. */
	enum { OBSTACLE_UNKNOWN, OBSTACLE_NO_QUORUM, OBSTACLE_CLOSED, OBSTACLE_HELD } obstacle;
	char missing[LOCK_QUORUM_MISSING_SIZE];
};

static bool acquires(const struct task *task)
{
	return task->request.action == API_DO_ACQUIRE;
}

/* ---- requests ---- */

static void follow_grants(struct task *task, const struct lock_task *lock)
{
	if (task->request.member[API_WAIT].number > 0)
		group_client_follow(&task->user.channel->client, FOLLOW_CHANGES, 0, bytes_of(lock->owner.byte, ID_SIZE));
}

/* Sends task.command. The lock client has its own retries, so it uses no calls. Returns the ticket, or 0. */
static uint64_t send_command(struct task *task, enum client_request_kind kind)
{
	uint64_t ticket = group_client_send(&task->user.channel->client, task_now(task),
		&(struct client_request){.kind = kind, .level = QUERY_STRONG, .bytes = buffer_bytes(&task->command)});

	buffer_clear(&task->command);
	return ticket;
}

static void send_request(struct task *task, struct lock_task *lock, enum client_request_kind kind)
{
	if (kind == REQUEST_PROPOSE && lock->proposal.verb == LOCK_RENEW) {
		lock_list_encode_label(&lock->id, &lock->owner, task->request.name, &task->command);
		(void)send_command(task, kind);
	}
	if (kind == REQUEST_PROPOSE)
		lock_command_encode(&lock->proposal, &task->command);
	else if (kind == REQUEST_QUERY)
		lock_query_encode(lock->proposal.name, &lock->owner, &task->command);
	lock->sent = kind;
	lock->ticket = send_command(task, kind);
	if (lock->ticket == 0)
		lock_client_send_failed(&lock->client);
	else if (kind == REQUEST_PROPOSE && !acquires(task))
		task->effect = API_MAYBE_APPLIED;
}

static void run_actions(struct task *task, struct lock_task *lock)
{
	struct group_client *group = &task->user.channel->client;
	enum lock_client_action action;
	msec now = task_now(task);

	while ((action = lock_client_next(&lock->client, now, &lock->proposal)) != LOCK_CLIENT_WAIT) {
		if (action == LOCK_CLIENT_GET_STATUS) {
			send_request(task, lock, REQUEST_STATUS);
		} else if (action == LOCK_CLIENT_PROPOSE) {
			send_request(task, lock, acquires(task) ? REQUEST_PROPOSE : REQUEST_QUERY);
		} else if (action == LOCK_CLIENT_FAIL_OVER) {
			lock->obstacle = OBSTACLE_NO_QUORUM;
			lock_client_failed_over(&lock->client, now, group_client_move(group, now));
		} else {
			group_client_unfollow(group, now);
			follow_grants(task, lock);
		}
	}
	channel_touch(task->user.channel);
}

/* ---- responses ---- */

static void grant(struct task *task, const struct lock_task *lock)
{
	const struct lock_client *client = &lock->client;

	json_put_open(&task->output, NULL, '{');
	task_put_lease(task,
		&(struct api_handle){lock->owner, client->token, 0, bytes_of(client->history.byte, ID_SIZE),
			task->handle.length},
		client->lease_until);
	json_put_close(&task->output, "}\n");
	task_finish(task);
}

static void explain(struct task *task, const struct lock_task *lock)
{
	if (task->effect == API_MAYBE_APPLIED)
		task_explain(task, ERROR_INDETERMINATE);
	else if (lock->obstacle == OBSTACLE_HELD)
		api_fail(&task->error, 409, "held",
			"another client holds the lock, or the command of its last holder may still run");
	else if (lock->obstacle == OBSTACLE_CLOSED)
		api_fail(&task->error, 503, "busy",
			"the lock servers grant no lock yet, because earlier holders may still run");
	else if (lock->missing[0] != '\0')
		api_fail(&task->error, 503, "no-majority", "most known lock servers must be in the lock group, which lacks %s",
			lock->missing);
	else if (lock->obstacle == OBSTACLE_NO_QUORUM)
		api_fail(&task->error, 503, "no-majority",
			"the lock group has no quorum, or has not started; see mosaik status");
	else
		task_explain(task, ERROR_CANCELLED);
}

/* Responds with task.error. Only `acquire` has something to undo. */
static void give_up(struct task *task, struct lock_task *lock)
{
	task_respond(task);
	lock_client_end(&lock->client, task_now(task), !acquires(task));
}

static void on_lease_ended(struct task *task)
{
	/* Otherwise an earlier try of this release has probably ended it. */
	if (task->request.action != API_DO_RELEASE || task->effect != API_MAYBE_APPLIED)
		api_fail(&task->error, 410, "lost", "the lease has ended: it expired, or the lock was released");
	task->effect = API_NOT_APPLIED;
	task_finish(task);
}

static void on_closed_gate(struct task *task, struct lock_task *lock)
{
	task_explain(task, ERROR_OLDER_MEMBER);
	give_up(task, lock);
}

/* ---- replies ---- */

static void on_status(struct task *task, struct lock_task *lock, const struct client_fact *fact)
{
	struct client_status status;
	bool is_trusted = false;

	if (fact->reason == OK && client_status_decode(fact->bytes, &status) == OK) {
		bool has_lease = lock_client_on_history(&lock->client, &status.status.lineage);

		is_trusted = lock_trust_accepts(lock_peers_judge(task->runner->lock_peers, &status, has_lease, lock->missing));
		client_status_fini(&status);
	}
	lock_client_on_status(&lock->client, is_trusted);
}

static bool is_holder(const struct lock_task *lock, const struct lock_standing *standing)
{
	return standing->held && id_equal(&standing->holder, &lock->owner);
}

static void on_standing(struct task *task, struct lock_task *lock, const struct lock_standing *standing)
{
	enum lock_client_event event = lock_client_on_reply(&lock->client, task_now(task), standing);

	if (!standing->is_open)
		lock->obstacle = OBSTACLE_CLOSED;
	else
		lock->obstacle = is_holder(lock, standing) && standing->wait == 0 ? OBSTACLE_UNKNOWN : OBSTACLE_HELD;
	if (event == LOCK_CLIENT_RENEWED) {
		grant(task, lock);
	} else if (event == LOCK_CLIENT_LOST) {
		on_lease_ended(task);
	} else if (event == LOCK_CLIENT_TOO_EARLY) {
		explain(task, lock);
		give_up(task, lock);
	} else if (event == LOCK_CLIENT_REFUSED && (!standing->held || lock->place == PLACE_SERVER_QUEUE)) {
		api_fail(&task->error, 503, "busy", "the limit of %d %s is reached", LOCK_QUEUE_MAX,
			standing->held ? "waiters" : "locks");
		task_finish(task);
	} else if (task->request.action == API_DO_RELEASE) {
		task_finish(task);
	}
}

static void on_result(struct task *task, struct lock_task *lock, const struct client_fact *fact)
{
	struct lock_standing standing;

	if (lock->sent == REQUEST_STATUS)
		on_status(task, lock, fact);
	else if (fact->reason == ERROR_OLDER_MEMBER)
		on_closed_gate(task, lock);
	else if (fact->reason != OK || lock_standing_decode(fact->bytes, &standing) != OK)
		(void)lock_client_on_reply(&lock->client, task_now(task), NULL);
	else if (lock->sent == REQUEST_PROPOSE)
		on_standing(task, lock, &standing);
	else if (is_holder(lock, &standing) && standing.token == task->handle.number)
		send_request(task, lock, REQUEST_PROPOSE);
	else
		on_lease_ended(task);
}

static void on_fact(struct task *task, const struct client_fact *fact)
{
	struct lock_task *lock = task->state;

	if (fact->kind == CLIENT_UP)
		lock_client_connected(&lock->client);
	else if (fact->kind == CLIENT_EVENT)
		lock_client_woken(&lock->client);
	else if (fact->kind == CLIENT_RESULT && lock->client.in_flight && fact->ticket == lock->ticket)
		on_result(task, lock, fact);
	task_wake_at(task, 0);
}

/* ---- steps ---- */

/* The host's counter keeps tokens increasing if the lock servers lose their state while the clock is set back. */
static uint64_t next_token(const struct task *task, uint64_t least)
{
	const struct common *common = &task->runner->channels.catalog->common;
	uint64_t token;

	return local_next_counter(&common->network, least, &token) == OK ? token : least;
}

static void start_client(struct task *task, struct lock_task *lock, bool queues)
{
	lock->place = queues ? PLACE_SERVER_QUEUE : PLACE_NO_QUEUE;
	lock_client_init(&lock->client, task_now(task),
		&(struct lock_client_options){.name = bytes_of(lock->id.byte, ID_SIZE),
			.owner = lock->owner,
			.token = acquires(task) ? next_token(task, (uint64_t)host_wall()) : task->handle.number,
			.lease = task->handle.length,
			.is_try = !queues});
}

/* A request whose time ends before its turn tries the lock once, which also finds the reason for a refusal. */
static bool leave_local_queue(struct task *task, struct lock_task *lock)
{
	bool has_turn = task_take_turn(task, bytes_of(NULL, 0));

	if (task_is_unwanted(task)) {
		task_finish(task);
		return false;
	}
	if (!has_turn && task_now(task) < task_waits_until(task)) {
		task_wake_at(task, task_waits_until(task));
		return false;
	}
	if (!has_turn)
		task_pass_turn(task);
	task_extend(task);
	start_client(task, lock, has_turn);
	return true;
}

static struct id new_owner(const struct task *task)
{
	struct common common = task->runner->channels.catalog->common;
	char holder[ENTRY_HOST_MAX + 1];

	common.host_name = task_holder(task, holder);
	return lock_identity_new_owner(&common);
}

static void start(struct task *task)
{
	const struct common *common = &task->runner->channels.catalog->common;
	struct lock_task *lock = task->state;
	char group[API_NAME_MAX + 1], *name = memcpy(group, task->request.name, sizeof group);
	struct id history;

	(void)strsep(&name, "/");
	lock->id = lock_identity_of_lock(common, group, name ? name : "", NULL);
	lock->owner = acquires(task) ? new_owner(task) : task->handle.id;
	if (!api_request_waits(&task->request))
		start_client(task, lock, false);
	follow_grants(task, lock);
	if (acquires(task))
		return;
	memcpy(history.byte, task->handle.bytes.data, ID_SIZE);
	lock_client_resume(&lock->client, task_now(task), &history);
	if (task->request.action == API_DO_RELEASE)
		lock_client_end(&lock->client, task_now(task), false);
}

/* A short `wait` limits the time in the queue, but leaves a free lock the whole timeout. */
static msec gives_up_at(const struct task *task, const struct lock_task *lock)
{
	msec until = task_waits_until(task);

	if (!task->exchange)
		return MSEC_NEVER;
	if (lock->obstacle == OBSTACLE_HELD && (!lock->client.is_ours || until > task->received_at))
		return until;
	return msec_max(until, task->deadline);
}

static void step(struct task *task)
{
	struct lock_task *lock = task->state;
	msec now = task_now(task);

	if (task->user.channel->failure.status != 0 || (lock->place == PLACE_LOCAL_QUEUE && !leave_local_queue(task, lock)))
		return;
	if (task->exchange && acquires(task) && task_is_unwanted(task)) {
		give_up(task, lock);
	} else if (lock_client_lease(&lock->client, now) > 0) {
		(void)next_token(task, lock->client.token);
		grant(task, lock);
		return;
	} else if (lock->client.phase != LOCK_PHASE_OVER && now >= gives_up_at(task, lock)) {
		explain(task, lock);
		give_up(task, lock);
	}
	run_actions(task, lock);
	if (lock->client.phase == LOCK_PHASE_OVER) {
		explain(task, lock);
		task_finish(task);
	} else {
		task_wake_at(task, msec_min(lock_client_deadline(&lock->client, now), gives_up_at(task, lock)));
	}
}

const struct task_handler handler_lock = {.size = sizeof(struct lock_task), .start = start, .step = step, .on_fact = on_fact};
