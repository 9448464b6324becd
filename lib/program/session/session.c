/*
 * session.c - see session.h.
 */
#include "program/session/session.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "core/base/memory.h"
#include "client/survey/diagnosis.h"
#include "io/os/child.h"
#include "io/os/disk_wait.h"
#include "program/session/awaited.h"
#include "program/session/clone_watch.h"
#include "program/options/discover.h"
#include "program/options/key_file.h"
#include "program/options/host_service.h"
#include "program/options/notice.h"
#include "program/options/state_directory.h"
#include "program/session/farewell.h"
#include "program/session/refusal.h"
#include "program/session/sd_notify.h"
#include "program/session/transfer.h"
#include "node/node_refusal.h"
#include "io/runtime/bearer.h"
#include "io/keys/key.h"
#include "mesh/tickets/jwt.h"

#define LEAVE_WITHIN_MAX 8000   /* msec */

static const char *const bind_hints[] = {"the port is in use: choose another with -b HOST:PORT, or any free port with -b HOST:0", NULL};

static void load_identity(struct session *session, const char *path)
{
	if (path)
		key_file_load(path, &session->identity);
	else
		key_random(&session->identity);
}

/* Only the peer that a ticket names can present it, and without -i we are a new peer each time. */
static void warn_of_others_tickets(const struct bearer *bearer, const struct common *common, const struct id *self)
{
	for (size_t i = 0; i < common->tickets.count; i++)
		if (!jwt_names(bearer_ticket(bearer, i), self))
			warn("the ticket in '%s' is for another peer id%s", common->tickets.text[i],
				common->identity_path ? "" : "; without -i, this node has a new id on each run");
}

static struct bearer *read_tickets(const struct common *common)
{
	struct bearer *bearer = NULL;
	const char *path;
	enum error error;

	if (common->tickets.count + common->raw_tickets.count == 0)
		return NULL;
	error = bearer_open(common->tickets.text, common->tickets.count, &bearer, &path);
	for (size_t i = 0; error == OK && i < common->raw_tickets.count; i++) {
		path = common->raw_tickets.text[i];
		error = bearer_add_raw(bearer, path);
		if (error == ERROR_BAD_TEXT)
			fail(EXIT_CONFIG, "ticket", NULL, "ticket file '%s' is empty", path);
	}
	if (error == ERROR_FULL)
		usage_error("--ticket: a node can present at most %d tickets; '%s' is one too many", CARD_TICKETS_MAX, path);
	if (error == ERROR_SYSTEM)
		fail(EXIT_CONFIG, "ticket", NULL, "ticket file '%s': %s", path, strerror(errno));
	if (error == ERROR_FRAME_TOO_LARGE)
		fail(EXIT_CONFIG, "ticket", NULL, "'%s' is too large: a ticket has at most %u bytes", path, ENTRY_TICKET_MAX);
	if (error != OK)
		fail(EXIT_CONFIG, "ticket", NULL, "'%s' does not contain a ticket (JWT); for another format, use --raw-ticket", path);
	return bearer;
}

struct bearer *session_check_tickets(const struct common *common)
{
	struct bearer *bearer = read_tickets(common);
	struct keypair identity;

	for (size_t i = 0; i < common->tickets.count; i++)
		if (jwt_claimed_at(bearer_ticket(bearer, i), (msec)time(NULL) * 1000) == JWT_EXPIRED)
			warn("the ticket in '%s' has expired", common->tickets.text[i]);
	if (bearer && common->identity_path) {
		key_file_load(common->identity_path, &identity);
		warn_of_others_tickets(bearer, common, &identity.public_key);
		memory_wipe(&identity, sizeof identity);
	}
	return bearer;
}

static struct bearer *open_bearer(const struct session *session)
{
	struct bearer *bearer = read_tickets(session->common);

	warn_of_others_tickets(bearer, session->common, &session->identity.public_key);
	return bearer;
}

/* ---- turns: the session's, then the program's ---- */

static bool is_on_this_host_only(const struct session *session)
{
	struct dial own = runtime_token(session->runtime);

	for (size_t i = 0; i < own.count; i++)
		if (!address_is_loopback(&own.address[i]))
			return false;
	return true;
}

static bool is_alone(const struct session *session)
{
	struct node *node = runtime_node(session->runtime);

	return node_catalog(node)->live <= 1 && node_neighbours(node) == 0;   /* the one that is listed is us */
}

/* A node that dials only itself sees no failure, so nothing else would report it. */
static void warn_of_own_name(const struct session *session)
{
	const struct texts *peers = &session->common->peers;
	const struct dial ours = runtime_token(session->runtime);

	if (session->leaving || !is_alone(session) || ours.count == 0)
		return;
	for (size_t i = 0; i < peers->count; i++) {
		const struct dial peer = runtime_named_peer(session->runtime, i);

		if (!diagnosis_is_shared_name(peers->text[i]) || peer.count == 0 ||
			peer.address[0].port != ours.address[0].port || !diagnosis_is_this_host(&ours, &peer))
			return;
	}
	warn("found no node of network '%s': '%s' resolves only to this node; add the other hosts to its DNS records, "
		"and check /etc/hosts; retrying", session->common->network_text, peers->text[0]);
}

/* On a slow path, a lost final acknowledgement would make the producer report a loss. A signal or a failure does not wait. */
static msec leave_within(const struct session *session)
{
	if (session->was_signalled || session->status != EXIT_YES)
		return LEAVE_WITHIN;
	return msec_max(LEAVE_WITHIN, msec_min(runtime_flush_time(session->runtime), LEAVE_WITHIN_MAX));
}

static void linger(struct session *session, msec now, bool takes_facts)
{
	session->is_lingering = session->linger.turn(session->linger.self, now, takes_facts);
	if (!session->is_lingering)
		runtime_leave(session->runtime, leave_within(session));
}

static void turn(void *self, msec now)
{
	struct session *session = self;

	if (session->is_lingering) {
		linger(session, now, true);
		return;
	}
	if (now >= session->names_due) {
		session->names_due = MSEC_NEVER;
		warn_of_own_name(session);
	}
	if (now >= session->judge_at) {
		session->judge_at = MSEC_NEVER;
		if (!is_on_this_host_only(session))
			warn("the secret of network '%s' can be guessed, which lets an attacker join; create one with 'mosaik-key network FILE' "
				"and use --network-file", session->common->network_text);
	}
	if (session->common->transfer)
		transfer_turn(session->common->transfer, now, session->runtime);
	clone_watch_turn(session->clone_watch, session->runtime, now);
	session->program->turn(session->player, now);
}

static msec deadline(void *self)
{
	struct session *session = self;
	msec due = msec_min(msec_min(session->judge_at, session->names_due), awaited_deadline(runtime_now(session->runtime)));

	if (session->is_lingering)
		return session->linger.deadline(session->linger.self);
	due = msec_min(due, clone_watch_deadline(session->clone_watch));
	if (session->common->transfer)
		due = msec_min(due, transfer_deadline(session->common->transfer));
	return session->program->deadline ? msec_min(due, session->program->deadline(session->player)) : due;
}

static void on_signal(void *self, int number)
{
	struct session *session = self;

	/* SIGPIPE is no request to stop: the reader of a byte stream may exit before the end marker. */
	session->was_signalled |= number != SIGUSR1 && number != SIGPIPE;
	if (session->program->signal)
		session->program->signal(session->player, number);
}

void session_check_host_name(const char *name)
{
	if (strlen(name) > ENTRY_HOST_MAX)
		usage_error("--name: '%s' has more than %u bytes", name, ENTRY_HOST_MAX);
	if (*name != '\0' && !card_is_name(bytes_of_text(name)))
		usage_error("--name: the host name must be UTF-8 without control characters");
}

const char *session_host_name(const struct common *common, char out[ENTRY_HOST_MAX + 1])
{
	const char *name = common->host_name;

	if (name)
		session_check_host_name(name);
	if (name || common->hides_host)
		return name && *name != '\0' ? name : NULL;
	out[ENTRY_HOST_MAX] = '\0';
	return gethostname(out, ENTRY_HOST_MAX) == 0 ? out : NULL;
}

static const struct program around = {turn, deadline, on_signal};

static void add_host_peers(struct session *session, struct runtime_options *wanted)
{
	const struct common *common = session->common;
	const struct texts contacts = options_contacts(common);
	bool is_served = !common->no_local && host_service_token(&common->network, session->service);

	if (wanted->guest) {
		wanted->service = is_served ? session->service : NULL;
		wanted->contact = contacts.text;
		wanted->contact_count = contacts.count;
	} else if (common->peers.count == 0) {
		wanted->peer = session->default_peers = memory_new((contacts.count + 1) * sizeof *contacts.text);
		if (is_served)
			session->default_peers[wanted->peer_count++] = session->service;
		for (size_t i = 0; i < contacts.count; i++)
			session->default_peers[wanted->peer_count++] = contacts.text[i];
	}
}

static void open_runtime(struct session *session, const struct session_options *options)
{
	const struct common *common = options->common;
	char host[ENTRY_HOST_MAX + 1];
	struct runtime_options wanted = {.network = common->network, .identity = &session->identity,
		.bind = common->bind_text ? common->bind_text : options->bind, .peer = common->peers.text,
		.peer_count = common->peers.count, .tag = common->tags.text, .tag_count = common->tags.count, .bearer = open_bearer(session),
		.advertise = options->advertise, .guest = options->guest, .local = !common->no_local, .leads = options->leads,
		.has_store = options->has_store, .shares = options->shares, .brief = options->brief, .lan = common->ways & DISCOVER_MDNS,
		.dht_routers = common->ways & DISCOVER_DHT ? discover_routers() : NULL, .no_names = common->no_names,
		.timeout = common->has_timeout ? common->timeout : 0, .traits = options->data ? SKILL_DURABLE : 0,
		.host = options->guest ? NULL : session_host_name(common, host),
		.record_max = options->record_max, .relay_rate = options->relay_rate, .purge_after = options->purge_after, .stays_on_hangup = options->stays_on_hangup, .log_level = options_log_level(common),
		.access = common->ignores_host_file ? common->access : session->host.access, .policies = session->host.policies, .notice = notice,
		.program_name = program_invocation_short_name, .warn = warn, .program = &around, .self = session};
	const char *what = "";
	enum error error;

	if (common->transfer)
		transfer_configure(common->transfer, &wanted);
	else
		add_host_peers(session, &wanted);
	error = runtime_open(&wanted, &session->runtime, &what);
	if (error == OK)
		return;
	if (error == ERROR_SYSTEM)
		fail(EXIT_SYSTEM, "bind", errno == EADDRINUSE ? bind_hints : NULL, "cannot open a UDP socket on %s: %s", what, strerror(errno));
	if (error == ERROR_BAD_TEXT)
		usage_error("'%s' is not an address (HOST:PORT, or PEERID@HOST:PORT for a peer)", what);
	fail(EXIT_SYSTEM, error_name(error), NULL, "cannot start: this node %s", error_text(error));
}

/* Returns the directory of the data that belongs to the node key, or NULL. A guest is not listed, so it has no duplicates. */
static const char *data_of(const struct session_options *options, char path[STATE_PATH_SIZE])
{
	if (options->guest)
		return NULL;
	if (options->data || !options->is_daemon)
		return options->data;
	return state_path(&options->common->network, NULL, path) ? path : NULL;
}

void session_open(struct session *session, const struct session_options *options)
{
	const struct common *common = options->common;
	char path[STATE_PATH_SIZE];
	const char *data = data_of(options, path);

	memset(session, 0, sizeof *session);
	session->data = data ? memory_copy_text(data) : NULL;
	session->common = common;
	session->is_daemon = options->is_daemon;
	session->has_store = options->has_store;
	session->closing = options->closing;
	session->self = options->self;
	session->program = options->program;
	session->player = options->self;
	session->judge_at = MSEC_NEVER;
	session->names_due = MSEC_NEVER;
	if (!options->guest)
		child_limit_descriptors(common->ready_fd == UINT64_MAX ? -1 : (int)common->ready_fd);
	if (options->identity)
		session->identity = *options->identity;
	else
		load_identity(session, common->identity_path);
	disk_wait_begin(data, warn);
	session->clone_watch = clone_watch_open(data, &session->identity.public_key);
	disk_wait_end();
	if (!common->ignores_host_file)
		host_access_open(common, options->data, &session->host);
	open_runtime(session, options);
	session->started_at = runtime_now(session->runtime);
	if (common->transfer)
		transfer_start(common, session->runtime);
	if (common->secret_strength != SECRET_RANDOM && !options->guest)
		session->judge_at = session->started_at + (common->ways & DISCOVER_MDNS ? 0 : LONG_RUNNING);   /* the LAN can test guesses at once */
	if (common->peers.count > 0 && !options->guest)
		session->names_due = session->started_at + AWAITED_FOR;
	session->deadline = MSEC_NEVER;
	if (common->timeout != MSEC_NEVER && common->timeout > 0)
		session->deadline = session->started_at + common->timeout;
	session->stats_due = MSEC_NEVER;
	if (common->stats != MSEC_NEVER)
		session->stats_due = session->started_at + common->stats;
}

int session_run(struct session *session)
{
	runtime_run(session->runtime);
	runtime_prepare_to_block(session->runtime);
	if (session->closing)
		session->closing(session->self);
	disk_wait_begin(session->data, warn);
	farewell_write(session);
	runtime_close(session->runtime);
	clone_watch_close(session->clone_watch);
	disk_wait_end();
	memory_free(session->data);
	host_access_close(&session->host);
	memory_wipe(&session->identity, sizeof session->identity);
	memory_free(session->told);
	memory_free(session->default_peers);
	if (session->died_of != 0)
		runtime_die_of(session->died_of);
	return session->status;
}

void session_ready(struct session *session)
{
	sd_notify_send("READY=1");
	if (session->common->ready_fd == UINT64_MAX)
		return;
	if (write((int)session->common->ready_fd, "\n", 1) != 1)
		warn("cannot write to descriptor %llu of --ready-fd: %s", (unsigned long long)session->common->ready_fd, strerror(errno));
	else if (session->common->ready_fd > STDERR_FILENO)
		close((int)session->common->ready_fd);
}

static const struct access *access_of(const struct session *session)
{
	return node_access(runtime_node(session->runtime));
}

/* A node that has been in the network outlasts its refused peers. An unsigned close code does not stop a certified replica. */
static bool is_kept_out(const struct session *session)
{
	struct node_refusal refusal = node_refusal(runtime_node(session->runtime));

	if (refusal.reason == OK || session->is_daemon)
		return false;
	if (!refusal.was_admitted || access_is_revoked(access_of(session)))
		return true;
	return error_refuses_us(refusal.reason) && !(session->has_store && access_of(session));
}

bool session_report_refusal(struct session *session)
{
	if (!session->is_refused && is_kept_out(session)) {
		refusal_report(session->common, access_of(session), node_refusal(runtime_node(session->runtime)).reason);
		session->is_refused = true;
	}
	return session->is_refused;
}

/*
 * A node that only refuses others keeps waiting, because an acceptable peer may still find it. Once a node has had a peer,
 * only the signed policy ends it.
 */
bool session_is_refused(struct session *session)
{
	struct node_refusal refusal = node_refusal(runtime_node(session->runtime));
	bool is_final = (error_refuses_us(refusal.reason) && !refusal.was_admitted) || access_is_revoked(access_of(session));

	return refusal.is_confirmed && is_final && session_report_refusal(session);
}

static bool hear_refusal(struct session *session, enum error reason)
{
	if (session_is_refused(session))
		return true;
	if (reason != session->warned_refusal)
		refusal_warn(session->common, access_of(session), reason);
	session->warned_refusal = reason;
	return false;
}

/* Whether a refusal may be the true cause of this status. A replica's timeout may mean that a write has an unknown outcome. */
static bool may_hide_refusal(const struct session *session, int status)
{
	struct node_refusal refusal = node_refusal(runtime_node(session->runtime));

	if (session->was_signalled)
		return false;
	if (status == EXIT_YES)
		return !refusal.was_admitted && error_refuses_us(refusal.reason);
	return status == EXIT_NO || status == EXIT_UNAVAILABLE || status == EXIT_TEMPORARY || status == EXIT_IO ||
		(status == EXIT_DEADLINE && !session->has_store);
}

void session_leave(struct session *session, int status)
{
	if (session->leaving)
		return;
	if (may_hide_refusal(session, status) && session_report_refusal(session))
		status = EXIT_REFUSED;
	session->leaving = true;
	session->status = status;
	if (status == 128 + SIGPIPE)
		session->died_of = SIGPIPE;
	session->is_lingering = session->linger.turn && status != EXIT_REFUSED;
	if (session->is_lingering)
		linger(session, runtime_now(session->runtime), false);
	else
		runtime_leave(session->runtime, leave_within(session));
}

void session_leave_signal(struct session *session, int signal_number)
{
	if (!session->leaving)
		session->died_of = signal_number;
	session_leave(session, 128 + signal_number);
}

static const char *trouble_words(enum error reason)
{
	if (reason == ERROR_DIFFERENT_NETWORK)
		return "is in another network (-n)";
	if (reason == ERROR_WRONG_PEER)
		return "does not have the peer id given in -p: it is another node, or has a new key";
	return reason == ERROR_REFUSED ? "does not answer: no process listens on that port" :
		"does not answer: start mosaik-bootstrap there, or allow UDP in its firewall and forward the port at its NAT "
		"('mosaik-catalog doctor' tests the path)";
}

/* Returns NULL if the addresses show no cause. */
static const char *trouble_cause(const struct session *session, const struct node_fact *fact)
{
	const struct dial ours = runtime_token(session->runtime), peer = {.count = 1, .address = {fact->address}};
	enum diagnosis diagnosis = diagnosis_of_named(&ours, &peer, false);

	/* The remote node's loopback address is also dialled here, so a closed port says nothing about that node. */
	if (fact->address.detour != 0 && (fact->reason == ERROR_REFUSED || fact->reason == ERROR_NO_ANSWER))
		return "no packet has come back through the exec: command";
	if (diagnosis == DIAGNOSIS_SILENT || fact->address.detour != 0 ||
		(fact->reason != ERROR_NO_ANSWER && fact->reason != ERROR_UNREACHABLE && fact->reason != ERROR_IDLE))
		return NULL;
	return diagnosis_text(diagnosis);
}

/* The address is tried for ever, and nothing else would say why nothing happens. */
static void tell_trouble(struct session *session, const struct node_fact *fact)
{
	char address[ADDRESS_TEXT_SIZE];
	const char *cause;

	if (refusal_is(fact->reason))
		return;   /* NODE_REFUSED follows */
	session->release_differs = session->release_differs || error_is_of_release(fact->reason);
	/* Others may be found in a moment, on this host or through another -p. */
	if (runtime_now(session->runtime) - session->started_at < ALONE_FOR || !is_alone(session))
		return;
	for (size_t i = 0; i < session->told_count; i++)
		if (address_equal(&session->told[i], &fact->address))
			return;
	session->told = memory_grow(session->told, &session->told_capacity, session->told_count + 1, sizeof *session->told);
	session->told[session->told_count++] = fact->address;
	if (error_is_of_release(fact->reason))
		return;   /* the user was told when the node was met */
	address_format(&fact->address, address);
	cause = trouble_cause(session, fact);
	warn("found no node of network '%s': the peer at %s %s%s; retrying", session->common->network_text, address,
		cause ? "does not answer: " : "", cause ? cause : trouble_words(fact->reason));
}

bool session_hear(struct session *session, const struct node_fact *fact)
{
	if (session->common->transfer && !session->leaving)
		transfer_on_fact(session->common, session->runtime, fact);
	else if (fact->kind == NODE_BOOTSTRAP_FAILED && !session->leaving)
		tell_trouble(session, fact);
	if (fact->kind == NODE_REFUSED && !session->leaving)
		return hear_refusal(session, fact->reason);
	if (fact->kind != NODE_DUPLICATE || session->leaving)
		return false;
	clone_watch_on_duplicate(session->clone_watch, session->runtime, fact);
	if (!fact->is_newer)
		return false;
	node_give_way(runtime_node(session->runtime));
	return true;
}

const char *session_host_of(const struct session *session, const struct id *peer)
{
	const struct catalog_peer *known = catalog_find(node_catalog(runtime_node(session->runtime)), peer);

	return known ? known->entry->card.host : NULL;
}

int session_found_nobody(const struct session *session)
{
	return session->release_differs && is_alone(session) ? EXIT_PROTOCOL : EXIT_UNAVAILABLE;
}

bool session_is_late(const struct session *session, msec now)
{
	return now >= session->deadline;
}

bool session_stats_due(struct session *session, msec now)
{
	if (now < session->stats_due)
		return false;
	session->stats_due = now + session->common->stats;
	return true;
}

bool session_stats_last(const struct session *session)
{
	return session->common->stats != MSEC_NEVER && !session->leaving;
}

msec session_deadline(const struct session *session)
{
	return msec_min(session->deadline, session->stats_due);
}
