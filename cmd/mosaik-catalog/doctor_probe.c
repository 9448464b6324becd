/*
 * doctor_probe.c - asks one member, and says what a missing answer means.
 */
#include "core/base/memory.h"
#include "client/survey/diagnosis.h"
#include "cmd/mosaik-catalog/doctor.h"
#include "io/locate/tunnel.h"

#define PATIENCE 3000   /* msec for one member; a handshake takes three round trips */

/* Notes what this member says about everybody. Returns how many peers it knows. */
static size_t hear(struct doctor *doctor, const struct catalog_client *guest)
{
	msec now = catalog_client_now(guest), wall = runtime_wall(guest->session.runtime);
	const struct catalog_peer *peer;
	size_t at = 0, peers = 0;

	for (; (peer = catalog_next(catalog_client_catalog(guest), &at)) != NULL; peers++) {
		const struct card *card = &peer->entry->card;

		doctor->claim = memory_grow(doctor->claim, &doctor->claim_capacity, doctor->claim_count + 1, sizeof *doctor->claim);
		/* An entry that was signed `age` ago by our clock carries the time that the peer's clock showed then. */
		doctor->claim[doctor->claim_count++] = (struct doctor_claim){.peer = card->peer, .start = card->version.start,
			.skew = (msec)card->version.update - (wall - (now - peer->heard_at))};
	}
	return peers;
}

static bool is_silence(enum error failure)
{
	return failure == ERROR_REFUSED || failure == ERROR_NO_ANSWER || failure == ERROR_IDLE;
}

void doctor_report_failure(struct doctor *doctor, const char *token, enum error failure)
{
	const char *cause;

	if (doctor_report_refusal(doctor, token, failure))
		return;
	if (doctor->reads_notes && is_silence(failure)) {
		doctor_say(doctor, DOCTOR_WARN, "dht", "%s is announced in the DHT but does not answer: it stopped uncleanly in the last two hours, or UDP is blocked", token);
		return;
	}
	if (tunnel_is_command(token) && (is_silence(failure) || failure == ERROR_UNREACHABLE)) {
		doctor_say(doctor, DOCTOR_FAIL, "reach", "%s: no node answers through this command; check that it starts "
			"mosaik-bootstrap --network-file FILE --stdio without a prompt", token);
		return;
	}
	if ((is_silence(failure) || failure == ERROR_UNREACHABLE) && doctor_report_unresolved(doctor, token))
		return;
	switch ((int)failure) {
	case ERROR_DIFFERENT_NETWORK:
		doctor_say(doctor, DOCTOR_FAIL, "network", "%s does not belong to network '%s': check -n", token,
			doctor->common.network_text);
		break;
	case ERROR_WRONG_PEER:
		doctor_say(doctor, DOCTOR_FAIL, "peer-key", "%s: the node at this address has another key; a new node took the address, or the id is mistyped", token);
		break;
	case ERROR_REFUSED:
		doctor_say(doctor, DOCTOR_FAIL, "reach", "%s: no process listens on that UDP port, or a firewall rejects the packets", token);
		break;
	case ERROR_NO_ANSWER:
	case ERROR_IDLE:
		cause = doctor_explain_named(doctor, token, true);
		doctor_say(doctor, DOCTOR_FAIL, "udp", "%s: no response; %s. " DOCTOR_SSH_HINT,
			token, cause ? cause : "UDP is blocked, the host is down, or its NAT does not forward the port: "
			"open the port, or run mosaik-bootstrap as a relay on a host that all nodes can reach");
		break;
	case ERROR_UNREACHABLE:
		cause = doctor_explain_named(doctor, token, false);
		doctor_say(doctor, DOCTOR_FAIL, "reach", "%s: there is no route to that address, or a firewall rejects the packets; %s",
			token, cause ? cause : "check whether the host is down, and open the UDP port");
		break;
	default:
		doctor_say(doctor, DOCTOR_FAIL, "reach", "%s: the node %s", token, error_text(failure));
	}
}

enum error doctor_query(struct doctor *doctor, char *token)
{
	struct catalog_client guest = {.common = doctor->common};
	char text[ID_SHORT_SIZE];
	struct dial listed = {.count = 0};
	bool is_relay = false, has_answered;
	size_t peers = 0;
	int status;

	catalog_client_pin(&guest, &token);
	guest.common.has_wait = false;
	if (!guest.common.has_timeout || guest.common.timeout > PATIENCE)
		guest.common.timeout = PATIENCE;
	catalog_client_open(&guest);
	has_answered = catalog_client_fetch(&guest);
	if (has_answered) {
		const struct catalog_peer *member = catalog_find(catalog_client_catalog(&guest), &guest.fetch.member);

		peers = hear(doctor, &guest);
		if (member) {
			listed = diagnosis_addresses(&member->entry->card);
			is_relay = (member->entry->card.skills & SKILL_RELAYING) != 0;
		}
		id_format_short(&guest.fetch.member, text);
		doctor_say(doctor, DOCTOR_OK, "member", "%s answers and knows %zu peers", text, peers);
		doctor_check_alone(doctor, &guest, token);
	}
	status = catalog_client_close(&guest, EXIT_YES);
	if (!has_answered)
		return status == EXIT_DEADLINE || guest.fetch.failure == OK ? ERROR_NO_ANSWER : guest.fetch.failure;
	if (doctor->answers++ == 0 || peers > doctor->source_peers) {
		memory_free(doctor->source);
		doctor->source = memory_copy_text(token);
		doctor->source_peers = peers;
	}
	if (tunnel_is_command(token))
		doctor->tunnel = token;
	else
		doctor_check_named(doctor, token, &listed, is_relay);
	return OK;
}

void doctor_probe(struct doctor *doctor, char *token)
{
	enum error failure = doctor_query(doctor, token);

	if (failure != OK)
		doctor_report_failure(doctor, token, failure);
}
