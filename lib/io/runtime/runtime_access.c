/*
 * runtime_access.c - applies and stores new access policies, and logs admissions and refusals.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "io/links/links.h"
#include "io/links/unix_links.h"
#include "node/node_access.h"
#include "io/runtime/policy_store.h"
#include "io/runtime/runtime_internal.h"

#define REFUSAL_LOG_INTERVAL 10000 /* msec between lines about peers that refuse us */
#define REFUSAL_LASTS 30000         /* msec; longer than the pause between two dials of a peer of -p */
#define SIGHTINGS_INTERVAL 60000    /* msec */
#define TEXT_SIZE 256

struct access *runtime_access(struct runtime *runtime)
{
	return runtime->options.access;
}

void runtime_open_access(struct runtime *runtime)
{
	if (runtime->options.access && !runtime->options.guest)
		runtime->access.wait = (struct policy_wait){.until = runtime_now(runtime) + POLICY_WAIT_MAX,
			.named = runtime->options.peer_count,
			.own = access_self(runtime->options.access)};
}

void runtime_close_access(struct runtime *runtime)
{
	while (runtime->access.held.count > 0)
		runtime_drop_held(runtime, runtime->access.held.slot[0].key);
	number_table_fini(&runtime->access.held);
	policy_wait_fini(&runtime->access.wait);
	trail_fini(&runtime->access.trail);
}

/* ---- refusals ---- */

static void log_refusal(struct runtime *runtime, struct refusal_log *log, const char *text)
{
	msec now = runtime_now(runtime);

	if (now < log->next_at) {
		log->skipped++;
		return;
	}
	if (log->skipped > 0)
		runtime->options.notice("%s (and %" PRIu64 " more refusals since the last such line)", text, log->skipped);
	else
		runtime->options.notice("%s", text);
	*log = (struct refusal_log){.next_at = now + REFUSAL_LOG_INTERVAL};
}

static const struct host_certificate *certificate_of(const struct access_peer *proven)
{
	const struct host_certificate *certificate = proven->certificate;

	for (size_t i = ACCESS_CAS_MAX; !certificate && i-- > 0;)
		certificate = proven->presented[i];
	return certificate;
}

/* The second half of the address is the start of the relay's id. */
static void format_relay(const struct address *through, char out[ADDRESS_TEXT_SIZE])
{
	struct id relay = {{0}};
	char id[ID_SHORT_SIZE];

	memcpy(relay.byte, through->ip + sizeof through->ip / 2, sizeof through->ip / 2);
	id_format_short(&relay, id);
	snprintf(out, ADDRESS_TEXT_SIZE, "relay:%s", id);
}

static void log_check(struct runtime *runtime, const struct peer_check *check)
{
	const struct host_certificate *certificate = certificate_of(check->proven);
	enum trail_verdict verdict = trail_add(&runtime->access.trail, runtime_now(runtime), certificate, &check->from,
		check->outcome);
	char who[TEXT_SIZE / 2], address[ADDRESS_TEXT_SIZE] = "the Unix socket", peer[ID_SHORT_SIZE];

	if (verdict == TRAIL_SKIP)
		return;
	id_format_short(&check->peer, peer);
	if (address_is_through(&check->from))
		format_relay(&check->from, address);
	else if (check->from.port != 0 || check->from.detour != 0)
		address_format(&check->from, address);
	if (certificate && certificate->serial == HOST_SERIAL_CA)
		snprintf(who, sizeof who, "a command of the CA");
	else if (certificate)
		snprintf(who, sizeof who, "host '%s' (serial %" PRIu32 ")", certificate->name, certificate->serial);
	else
		snprintf(who, sizeof who, "%s %s", check->is_client ? "client" : "node", peer);
	log_event(&runtime->log, LOG_INFO, runtime_now(runtime), "access", "checked %s address=%s outcome=%s", who, address,
		error_name(check->outcome));
	if (!runtime->options.notice)
		return;
	if (check->outcome == OK)
		runtime->options.notice("admitted %s at %s", who, address);
	else
		runtime->options.notice("refused %s at %s: %s", who, address, error_name(check->outcome));
	if (verdict == TRAIL_LOG_LAST)
		runtime->options.notice("%d addresses were logged for %s; further ones are not logged today",
			TRAIL_ADDRESSES_MAX, certificate ? who : "peers without a certificate");
}

void runtime_on_peer_check(void *self, const struct peer_check *check)
{
	struct runtime *runtime = self;

	if (!check->is_client && !policy_wait_is_over(&runtime->access.wait, runtime_now(runtime)))
		node_update_policy_wait(runtime->node,
			&(struct policy_answer){check->peer, check->from, check->proven->certificate}, &runtime->access.wait);
	/* A forged certificate says nothing about who was seen. */
	if (check->outcome != ERROR_BAD_CERTIFICATE)
		node_saw_peer(runtime->node,
			&(struct sighting){.certificate = certificate_of(check->proven),
				.peer = check->peer,
				.address = check->from,
				.is_client = check->is_client,
				.at = runtime_now(runtime)});
	if (check->outcome == ERROR_STALE)
		return;
	if (check->outcome != OK)
		node_count_refusal(runtime->node, false);
	if (runtime->options.access && !runtime->options.guest &&
		!id_equal(&check->peer, &runtime->options.identity->public_key))
		log_check(runtime, check);
}

/* Otherwise a client that has been connected for more than a day would be missing from our reports. */
void runtime_renew_sightings(struct runtime *runtime, msec now)
{
	if (now < runtime->access.sightings_due)
		return;
	runtime->access.sightings_due = now + SIGHTINGS_INTERVAL;
	links_report_peers(runtime->links);
	unix_links_report_peers(runtime->unix_links);
}

void runtime_note_refusal(struct runtime *runtime, enum error reason)
{
	char text[TEXT_SIZE];

	if (reason != ERROR_NO_CERTIFICATE && reason != ERROR_REVOKED)
		return;
	node_count_refusal(runtime->node, true);
	runtime->access.refusal = reason;
	runtime->access.refused_at = runtime_now(runtime);
	snprintf(text, sizeof text, "refused by a peer: %s: the peer %s; retrying", error_name(reason), error_text(reason));
	if (runtime->options.notice)
		log_refusal(runtime, &runtime->access.refused_us, text);
}

/*
 * A close code is not signed, so with a host file it counts only while no peer admits us. Without one, our neighbours may be
 * other processes that are locked out as well.
 */
const char *runtime_refusal(struct runtime *runtime)
{
	const struct runtime_access *state = &runtime->access;
	const struct access *access = runtime->options.access;

	if (access_is_revoked(access))
		return "revoked: this host's certificate is revoked";
	if (state->refusal == OK || runtime_now(runtime) - state->refused_at > REFUSAL_LASTS)
		return NULL;
	if (node_neighbours(runtime->node) > 0 &&
		(access || node_bootstraps_reached(runtime->node) >= runtime->options.peer_count))
		return NULL;
	return state->refusal == ERROR_REVOKED
		? "revoked: peers say that this host's certificate is revoked"
		: "no-certificate: peers refuse this host, which needs a host file from their CA";
}

void runtime_report_refusal(struct runtime *runtime)
{
	node_set_trouble(runtime->node, "access refusal", runtime_refusal(runtime));
}

/* ---- policies ---- */

static void log_policies(struct runtime *runtime)
{
	const struct access *access = runtime->options.access;
	char ca[ID_SHORT_SIZE];

	for (size_t i = 0; i < access_ca_count(access); i++) {
		const struct access_policy *policy = access_current_policy(access, i);
		const struct host_certificate *own = access_own_certificate(access, i);

		id_format_short(&policy->ca, ca);
		if (policy->version != runtime->access.version[i] && runtime->options.notice)
			runtime->options.notice("%s policy %" PRIu64 " of CA %s: %s; this host is '%s' (serial %" PRIu32 ")%s",
				runtime->access.generation == 0 ? "using" : "adopted", policy->version, ca,
				policy->is_enforcing ? "enforcing" : "permissive", own->name, own->serial,
				access_policy_revokes(policy, own->serial) ? ", which is revoked" : "");
		runtime->access.version[i] = policy->version;
	}
}

/* The closes and the new policy are sent before we wait for the disk. */
static void apply_policies(struct runtime *runtime)
{
	log_policies(runtime);
	runtime->access.generation = access_generation(runtime->options.access);
	links_review_access(runtime->links);
	unix_links_review_access(runtime->unix_links);
	unix_links_flush(runtime->unix_links);
	links_flush(runtime->links);
}

static void store_policies(struct runtime *runtime, msec now)
{
	struct policy_store *store = runtime->options.policies;

	runtime->access.due = policy_store_write(store, now, runtime->options.access);
	for (size_t i = 0; i < access_ca_count(runtime->options.access); i++)
		node_set_stored_policy(runtime->node, i, policy_store_version(store, i));
	const char *fault = policy_store_fault(store);
	node_set_trouble(runtime->node, "access policy", fault);
	if (fault && !runtime->access.has_fault)
		log_event(&runtime->log, LOG_WARN, now, "access", "%s; the policy applies until this process exits", fault);
	if (!fault && runtime->access.has_fault && runtime->options.notice)
		runtime->options.notice("the access policy is stored again");
	runtime->access.has_fault = fault != NULL;
}

void runtime_follow_policies(struct runtime *runtime, msec now)
{
	struct access *access = runtime->options.access;

	if (!access)
		return;
	bool is_due = now >= runtime_policies_deadline(runtime);
	if (is_due)
		policy_store_reread(runtime->options.policies, access);
	bool has_changed = access_generation(access) != runtime->access.generation;
	if (has_changed)
		apply_policies(runtime);
	if (runtime->options.policies && (is_due || has_changed))
		store_policies(runtime, now);
}

msec runtime_policies_deadline(const struct runtime *runtime)
{
	return runtime->options.policies ? runtime->access.due : MSEC_NEVER;
}
