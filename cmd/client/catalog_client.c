/*
 * catalog_client.c - see catalog_client.h.
 *
 * The first question goes to the members that the rendezvous and -p name. Later questions go over the link that
 * answered. When that link is gone, they go to the first members again and to peers of the last answer, so that the
 * program can go on when the member that answered is gone.
 */
#include "cmd/client/catalog_client.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "cmd/session/awaited.h"
#include "cmd/session/session_stats.h"
#include "local/local.h"

#define ASK_AGAIN_MIN 100   /* msec between questions that failed */
#define ASK_AGAIN_MAX 2000
#define ASK_AGAIN_PART 8    /* of the time without an answer: whoever waited long waits a little longer */
#define OTHERS 3            /* peers of the last answer that are asked at the same time */
#define TRIED_SIZE 256      /* for addresses of -p in a hint */

msec catalog_client_now(const struct catalog_client *guest)
{
	return runtime_now(guest->runtime);
}

void catalog_client_cancel(struct catalog_client *guest, int status)
{
	if (guest->over == 0)
		guest->over = status;
}

/* ---- questions ---- */

static msec wait_until(const struct catalog_client *guest)
{
	msec wait = guest->common.has_wait ? guest->common.wait : 0;

	if (guest->retries || wait == MSEC_NEVER)
		return MSEC_NEVER;
	return msec_max(guest->session.started_at + wait, guest->retry_until);
}

void catalog_client_warn(const struct catalog_client *guest)
{
	warn("no node of network '%s' answers yet: %s%s", guest->common.network_text,
		error_is_of_release(guest->failure) ? "the contacted node " : "", error_text(guest->failure));
}

/* A user who waits for others may wait for ever, and nothing else would say why. */
static void tell_silence(struct catalog_client *guest, msec now)
{
	bool has_peers = guest->common.peers.count > 0;

	if (guest->has_warned || guest->is_silent || guest->answers > 0 ||
		now - guest->session.started_at < (has_peers ? ALONE_FOR : AWAITED_FOR))
		return;
	guest->has_warned = true;
	if (has_peers)
		catalog_client_warn(guest);
	else
		warn("still waiting: no node of network '%s' was found; use -p HOST:PORT for a node on another host",
			guest->common.network_text);
}

static int status_of(enum error reason)
{
	if (error_is_of_release(reason))
		return EXIT_PROTOCOL;
	return reason == ERROR_DIFFERENT_NETWORK || reason == ERROR_WRONG_PEER || reason == ERROR_NOT_ALLOWED
		? EXIT_REFUSED
		: EXIT_UNAVAILABLE;
}

/* The last question falls on the end of -w. */
static msec next_question(const struct catalog_client *guest, msec now)
{
	msec pause = (now - guest->silent_since) / ASK_AGAIN_PART;
	msec at = now + (pause < ASK_AGAIN_MAX ? pause : ASK_AGAIN_MAX);

	at = msec_min(at, wait_until(guest));
	return at > now + ASK_AGAIN_MIN ? at : now + ASK_AGAIN_MIN;
}

/* The question is asked again as long as -w allows; otherwise the user is told the reason at the end. */
static void not_answered(struct catalog_client *guest, msec now, enum error reason)
{
	guest->in_flight = false;
	guest->failure = reason;
	guest->ask_at = next_question(guest, now);
	if (now >= wait_until(guest))
		catalog_client_cancel(guest, status_of(reason));
	else
		tell_silence(guest, now);
}

static size_t ask_others(struct catalog_client *guest, msec now)
{
	struct node *node = guest->node;
	struct id other[OTHERS];
	size_t at = 0, count = 0;
	const struct catalog_peer *peer;

	while (count < OTHERS && (peer = catalog_next(node_catalog(node), &at)) != NULL)
		other[count++] = peer->entry->card.peer;
	for (size_t i = 0; i < count; i++)
		node_ask(node, now, &(struct dial){.peer = other[i]});
	return count;
}

static bool ask_only(struct catalog_client *guest)
{
	if (id_is_zero(&guest->pinned))
		return false;
	runtime_ask_peer(guest->runtime, &guest->pinned);
	return true;
}

/* Returns false if there is nobody to ask. */
static bool put_question(struct catalog_client *guest, msec now)
{
	guest->is_incremental = guest->is_persistent && node_ask_again(guest->node, now);
	guest->in_flight = guest->is_incremental || ask_only(guest);
	if (guest->in_flight)
		return true;
	guest->in_flight = runtime_ask(guest->runtime) > 0;
	if (guest->answers > 0 && ask_others(guest, now) > 0)
		guest->in_flight = true;
	guest->found_no_peer = !guest->in_flight;
	return guest->in_flight;
}

/* ---- news ---- */

enum catalog_client_event catalog_client_next(struct catalog_client *guest, struct node_fact *fact)
{
	msec now = runtime_now(guest->runtime);

	while (guest->over == 0 && (guest->has_fact || node_next_fact(guest->node, &guest->fact))) {
		guest->has_fact = false;
		*fact = guest->fact;
		if (fact->kind == NODE_LIST_FAILED && runtime_ask_others(guest->runtime) > 0)
			continue;
		if (fact->kind == NODE_LIST_FAILED) {
			not_answered(guest, now, fact->reason);
			return CATALOG_CLIENT_FAILED;
		}
		if (fact->kind != NODE_LISTED)
			return CATALOG_CLIENT_FACT;
		/*
		 * The answer over a new link only added to what an earlier link told. The first comparison removes what is no
		 * longer true.
		 */
		if (guest->is_persistent && !guest->is_incremental && node_ask_again(guest->node, now)) {
			guest->is_incremental = true;
			continue;
		}
		guest->in_flight = false;
		guest->ask_at = MSEC_NEVER;
		guest->silent_since = now;
		guest->answers++;
		guest->member = fact->peer;
		return CATALOG_CLIENT_FETCHED;
	}
	if (guest->over != 0)
		return CATALOG_CLIENT_NONE;
	if (guest->in_flight ? runtime_is_asking_in_vain(guest->runtime) : now >= guest->ask_at && !put_question(guest, now)) {
		guest->found_no_peer = guest->found_no_peer || runtime_found_nobody(guest->runtime);
		not_answered(guest, now, ERROR_UNREACHABLE);
		return CATALOG_CLIENT_FAILED;
	}
	return CATALOG_CLIENT_NONE;
}

bool catalog_client_wait(struct catalog_client *guest, bool wakes_on_fact, msec until)
{
	struct session *session = &guest->session;

	if (session_stats_due(session, runtime_now(guest->runtime)))
		session_stats(session);
	guest->wakes_on_fact = wakes_on_fact;
	guest->due = msec_min(until, session_deadline(session));
	if (!guest->in_flight)
		guest->due = msec_min(guest->due, guest->ask_at);
	if (guest->over == 0)
		runtime_wait(session->runtime);
	if (session_is_late(session, runtime_now(guest->runtime)))
		catalog_client_cancel(guest, EXIT_DEADLINE);
	return guest->over == 0;
}

bool catalog_client_fetch(struct catalog_client *guest)
{
	struct node_fact fact;
	enum catalog_client_event news;

	if (!guest->in_flight && guest->ask_at == MSEC_NEVER)
		guest->ask_at = runtime_now(guest->runtime);
	do {
		while ((news = catalog_client_next(guest, &fact)) != CATALOG_CLIENT_NONE)
			if (news == CATALOG_CLIENT_FETCHED)
				return true;
			else if (news == CATALOG_CLIENT_FACT)
				blob_drop(fact.report.message);      /* late */
	} while (catalog_client_wait(guest, true, MSEC_NEVER));
	return false;
}

void catalog_client_fetch_at(struct catalog_client *guest, msec at)
{
	guest->ask_at = at;
}

const struct catalog *catalog_client_catalog(const struct catalog_client *guest)
{
	return node_catalog(guest->node);
}

/* ---- what the loop calls ---- */

/* Facts are taken by whoever sleeps. Here it only matters that there is one, so that the loop returns. */
static void turn(void *self, msec now)
{
	struct catalog_client *guest = self;

	(void)now;
	guest->has_fact = guest->has_fact || node_next_fact(guest->node, &guest->fact);
	if (guest->has_fact && guest->wakes_on_fact)
		runtime_again(guest->runtime);
}

static msec deadline(void *self)
{
	const struct catalog_client *guest = self;

	return guest->due;
}

static void on_signal(void *self, int number)
{
	struct catalog_client *guest = self;

	if (number == SIGUSR1)
		session_stats(&guest->session);
	else if (guest->signalled)
		*guest->signalled = number;
	else
		catalog_client_cancel(guest, 128 + number);
}

/* ---- opening and closing ---- */

void catalog_client_open(struct catalog_client *guest)
{
	static const struct program program = {turn, deadline, on_signal};

	guest->due = MSEC_NEVER;
	session_open(&guest->session,
		&(struct session_options){.common = &guest->common,
			.program = &program,
			.self = guest,
			.guest = true,
			.shares = !guest->is_bulky,
			.brief = !guest->is_bulky && !guest->is_persistent});
	guest->runtime = guest->session.runtime;
	guest->node = runtime_node(guest->runtime);
	guest->silent_since = guest->session.started_at;
	if (guest->is_persistent)
		node_stay(guest->node);
}

int catalog_client_close(struct catalog_client *guest, int status)
{
	if (guest->over > 128)
		session_leave_signal(&guest->session, guest->over - 128);
	else
		session_leave(&guest->session, guest->over != 0 ? guest->over : status);
	if (guest->has_fact) {
		blob_drop(guest->fact.client_fact.message);
		blob_drop(guest->fact.report.message);
	}
	return session_run(&guest->session);
}

void catalog_client_pin(struct catalog_client *guest, char **token)
{
	guest->common.peers = (struct texts){token, 1};
	guest->common.no_local = true;
}

void catalog_client_switch_to(struct catalog_client *guest, const struct id *peer)
{
	guest->pinned = *peer;
	guest->is_persistent = true;
	node_stay(guest->node);
}

/* ---- nobody answered ---- */

/* The addresses of -p, without the ids before them, as many as fit in. */
static void write_tried(const struct texts *peers, char out[TRIED_SIZE])
{
	size_t size = (size_t)snprintf(out, TRIED_SIZE, "tried %s", peers->count == 0 ? "no peer (-p)" : "");

	for (size_t i = 0; i < peers->count; i++) {
		const char *at = strchr(peers->text[i], '@'), *address = at ? at + 1 : peers->text[i];

		if (size + strlen(address) + sizeof ", ..." > TRIED_SIZE) {
			snprintf(out + size, TRIED_SIZE - size, "...");
			return;
		}
		size += (size_t)snprintf(out + size, TRIED_SIZE - size, "%s%s", address, i + 1 < peers->count ? ", " : "");
	}
}

/* Says what is wrong, where the program looked, and what to type next. */
_Noreturn void catalog_client_fail(const struct catalog_client *guest, int status)
{
	const struct common *common = &guest->common;
	char where[LOCAL_PATH_SIZE], tried[TRIED_SIZE], looked[TRIED_SIZE + LOCAL_PATH_SIZE + 32];
	char named[TRIED_SIZE + LOCAL_PATH_SIZE + 32];
	const char *const hints[] = {looked,
		"start a node, or give its address with -p PEERID@HOST:PORT (mosaik-bootstrap prints it); "
		"on a LAN, use --discover mdns",
		"use -w 10s to wait for a node, or run 'mosaik-catalog doctor' to find the cause", NULL};

	local_path(&common->network, where);
	write_tried(&common->peers, tried);
	snprintf(named, sizeof named, "%s%s%s", tried, guest->named_by ? ", from " : "",
		guest->named_by ? guest->named_by : "");
	if (common->no_local)
		snprintf(looked, sizeof looked, "%s; --no-local is set", tried);
	else
		snprintf(looked, sizeof looked, "%s, and the local nodes in %s", tried, where);
	if (status == EXIT_DEADLINE)
		fail(status, "deadline", hints, "no answer from network '%s' within the timeout%s%s", common->network_text,
			guest->lists_peers ? "; " : "", guest->lists_peers ? named : "");
	if (guest->found_no_peer)
		fail(status, "no-peer", hints, "no node of network '%s' was found", common->network_text);
	if (status == EXIT_PROTOCOL)
		fail(status, error_name(guest->failure), NULL, "the contacted node %s", error_text(guest->failure));
	if (status == EXIT_REFUSED)
		fail(status, error_name(guest->failure), NULL,
			"the contacted node %s: it is not in network '%s', or its peer id differs from the one in -p",
			error_text(guest->failure), common->network_text);
	fail(status, "no-answer", hints, "no node of network '%s' answered: %s%s%s", common->network_text,
		error_text(guest->failure), guest->lists_peers ? "; " : "", guest->lists_peers ? named : "");
}

int catalog_client_close_or_fail(struct catalog_client *guest, int status)
{
	status = catalog_client_close(guest, status);
	if (guest->answers == 0 &&
		(status == EXIT_UNAVAILABLE || status == EXIT_REFUSED || status == EXIT_PROTOCOL || status == EXIT_DEADLINE))
		catalog_client_fail(guest, status);
	return status;
}
