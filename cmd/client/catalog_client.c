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
#define OTHERS 3        /* peers of the last answer that are asked at the same time */
#define TRIED_SIZE 256  /* for addresses of -p in a hint */

msec guest_now(const struct guest *guest)
{
	return runtime_now(guest->runtime);
}

void guest_end(struct guest *guest, int status)
{
	if (guest->over == 0)
		guest->over = status;
}

/* ---- questions ---- */

static msec wait_until(const struct guest *guest)
{
	msec wait = guest->common.has_wait ? guest->common.wait : 0;

	if (guest->patient || wait == MSEC_NEVER)
		return MSEC_NEVER;
	return msec_max(guest->session.started_at + wait, guest->patient_until);
}

void guest_warn(const struct guest *guest)
{
	warn("no node of network '%s' answers yet: %s%s", guest->common.network_text,
		error_is_of_release(guest->failure) ? "the contacted node " : "", error_text(guest->failure));
}

/* A user who waits for others may wait for ever, and nothing else would say why. */
static void tell_silence(struct guest *guest, msec now)
{
	bool has_peers = guest->common.peers.count > 0;

	if (guest->is_told || guest->is_silent || guest->answers > 0 ||
		now - guest->session.started_at < (has_peers ? ALONE_FOR : AWAITED_FOR))
		return;
	guest->is_told = true;
	if (has_peers)
		guest_warn(guest);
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
static msec next_question(const struct guest *guest, msec now)
{
	msec pause = (now - guest->silent_since) / ASK_AGAIN_PART;
	msec at = now + (pause < ASK_AGAIN_MAX ? pause : ASK_AGAIN_MAX);

	at = msec_min(at, wait_until(guest));
	return at > now + ASK_AGAIN_MIN ? at : now + ASK_AGAIN_MIN;
}

/* The question is asked again as long as -w allows; otherwise the user is told the reason at the end. */
static void not_answered(struct guest *guest, msec now, enum error reason)
{
	guest->under_way = false;
	guest->failure = reason;
	guest->ask_at = next_question(guest, now);
	if (now >= wait_until(guest))
		guest_end(guest, status_of(reason));
	else
		tell_silence(guest, now);
}

static size_t ask_others(struct guest *guest, msec now)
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

static bool ask_only(struct guest *guest)
{
	if (id_is_zero(&guest->only))
		return false;
	runtime_ask_peer(guest->runtime, &guest->only);
	return true;
}

/* Returns false if there is nobody to ask. */
static bool put_question(struct guest *guest, msec now)
{
	guest->is_compared = guest->stays && node_ask_again(guest->node, now);
	guest->under_way = guest->is_compared || ask_only(guest);
	if (guest->under_way)
		return true;
	guest->under_way = runtime_ask(guest->runtime) > 0;
	if (guest->answers > 0 && ask_others(guest, now) > 0)
		guest->under_way = true;
	guest->nobody = !guest->under_way;
	return guest->under_way;
}

/* ---- news ---- */

enum guest_news guest_next(struct guest *guest, struct node_fact *fact)
{
	msec now = runtime_now(guest->runtime);

	while (guest->over == 0 && (guest->has_fact || node_next_fact(guest->node, &guest->fact))) {
		guest->has_fact = false;
		*fact = guest->fact;
		if (fact->kind == NODE_LIST_FAILED && runtime_ask_others(guest->runtime) > 0)
			continue;
		if (fact->kind == NODE_LIST_FAILED) {
			not_answered(guest, now, fact->reason);
			return GUEST_FAILED;
		}
		if (fact->kind != NODE_LISTED)
			return GUEST_FACT;
		/*
		 * The answer over a new link only added to what an earlier link told. The first comparison removes what is no
		 * longer true.
		 */
		if (guest->stays && !guest->is_compared && node_ask_again(guest->node, now)) {
			guest->is_compared = true;
			continue;
		}
		guest->under_way = false;
		guest->ask_at = MSEC_NEVER;
		guest->silent_since = now;
		guest->answers++;
		guest->member = fact->peer;
		return GUEST_LISTED;
	}
	if (guest->over != 0)
		return GUEST_NOTHING;
	if (guest->under_way ? runtime_is_asking_in_vain(guest->runtime) : now >= guest->ask_at && !put_question(guest, now)) {
		guest->nobody = guest->nobody || runtime_found_nobody(guest->runtime);
		not_answered(guest, now, ERROR_UNREACHABLE);
		return GUEST_FAILED;
	}
	return GUEST_NOTHING;
}

bool guest_sleep(struct guest *guest, bool takes, msec until)
{
	struct session *session = &guest->session;

	if (session_stats_due(session, runtime_now(guest->runtime)))
		session_stats(session);
	guest->takes = takes;
	guest->due = msec_min(until, session_deadline(session));
	if (!guest->under_way)
		guest->due = msec_min(guest->due, guest->ask_at);
	if (guest->over == 0)
		runtime_wait(session->runtime);
	if (session_is_late(session, runtime_now(guest->runtime)))
		guest_end(guest, EXIT_DEADLINE);
	return guest->over == 0;
}

bool guest_ask(struct guest *guest)
{
	struct node_fact fact;
	enum guest_news news;

	if (!guest->under_way && guest->ask_at == MSEC_NEVER)
		guest->ask_at = runtime_now(guest->runtime);
	do {
		while ((news = guest_next(guest, &fact)) != GUEST_NOTHING)
			if (news == GUEST_LISTED)
				return true;
			else if (news == GUEST_FACT)
				blob_drop(fact.report.message);      /* late */
	} while (guest_sleep(guest, true, MSEC_NEVER));
	return false;
}

void guest_ask_at(struct guest *guest, msec at)
{
	guest->ask_at = at;
}

const struct catalog *guest_catalog(const struct guest *guest)
{
	return node_catalog(guest->node);
}

/* ---- what the loop calls ---- */

/* Facts are taken by whoever sleeps. Here it only matters that there is one, so that the loop returns. */
static void turn(void *self, msec now)
{
	struct guest *guest = self;

	(void)now;
	guest->has_fact = guest->has_fact || node_next_fact(guest->node, &guest->fact);
	if (guest->has_fact && guest->takes)
		runtime_again(guest->runtime);
}

static msec deadline(void *self)
{
	const struct guest *guest = self;

	return guest->due;
}

static void on_signal(void *self, int number)
{
	struct guest *guest = self;

	if (number == SIGUSR1)
		session_stats(&guest->session);
	else if (guest->signalled)
		*guest->signalled = number;
	else
		guest_end(guest, 128 + number);
}

/* ---- opening and closing ---- */

void guest_open(struct guest *guest)
{
	static const struct program program = {turn, deadline, on_signal};

	guest->due = MSEC_NEVER;
	session_open(&guest->session,
		&(struct session_options){.common = &guest->common,
			.program = &program,
			.self = guest,
			.guest = true,
			.shares = !guest->is_bulky,
			.brief = !guest->is_bulky && !guest->stays});
	guest->runtime = guest->session.runtime;
	guest->node = runtime_node(guest->runtime);
	guest->silent_since = guest->session.started_at;
	if (guest->stays)
		node_stay(guest->node);
}

int guest_close(struct guest *guest, int status)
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

void guest_only(struct guest *guest, char **token)
{
	guest->common.peers = (struct texts){token, 1};
	guest->common.no_local = true;
}

void guest_turn_to(struct guest *guest, const struct id *peer)
{
	guest->only = *peer;
	guest->stays = true;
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
_Noreturn void guest_fail(const struct guest *guest, int status)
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
			guest->names_tried ? "; " : "", guest->names_tried ? named : "");
	if (guest->nobody)
		fail(status, "no-peer", hints, "no node of network '%s' was found", common->network_text);
	if (status == EXIT_PROTOCOL)
		fail(status, error_name(guest->failure), NULL, "the contacted node %s", error_text(guest->failure));
	if (status == EXIT_REFUSED)
		fail(status, error_name(guest->failure), NULL,
			"the contacted node %s: it is not in network '%s', or its peer id differs from the one in -p",
			error_text(guest->failure), common->network_text);
	fail(status, "no-answer", hints, "no node of network '%s' answered: %s%s%s", common->network_text,
		error_text(guest->failure), guest->names_tried ? "; " : "", guest->names_tried ? named : "");
}

int guest_close_or_fail(struct guest *guest, int status)
{
	status = guest_close(guest, status);
	if (guest->answers == 0 &&
		(status == EXIT_UNAVAILABLE || status == EXIT_REFUSED || status == EXIT_PROTOCOL || status == EXIT_DEADLINE))
		guest_fail(guest, status);
	return status;
}
