/*
 * invite.c - prints an invitation, and gives a certificate and the network secret to the one host that uses it.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "mesh/access/invitation.h"
#include "cmd/mosaik-access/ca_directory.h"
#include "cmd/mosaik-access/ca_log.h"
#include "cmd/mosaik-access/subcommands.h"
#include "program/options/exit.h"
#include "program/options/host_config.h"
#include "program/options/host_service.h"
#include "program/options/notice.h"
#include "program/options/secret_output.h"
#include "io/keys/key.h"
#include "io/locate/resolve.h"
#include "io/os/host.h"
#include "io/runtime/bare_links.h"

#define VALID_FOR ((msec)3600 * 1000)
#define ADDRESSES_MAX 4
#define FLUSH_TIMEOUT 1000   /* msec */

struct invite {
	const struct common *common;
	const char *ca_path;
	struct ca_request request, users;
	struct bare_links *links;
	struct inviter inviter;
	struct invitation_message grant;
	char local_peer[INVITATION_ADDRESSES_SIZE];
	struct buffer certificate, users_certificate, policy;
	uint32_t serial, users_serial;
	struct access_policy first_policy; /* the CA's, when the invitation was made */
};

/* Lists a few addresses. Loopback is of use only if there is no other. */
static void format_addresses(const struct dial *dial, char out[INVITATION_ADDRESSES_SIZE])
{
	bool is_loopback = true;
	size_t used = 0, count = 0;

	for (size_t i = 0; i < dial->count; i++)
		is_loopback &= address_is_loopback(&dial->address[i]) || address_is_through(&dial->address[i]);
	out[0] = '\0';
	for (size_t i = 0; i < dial->count && count < ADDRESSES_MAX; i++) {
		char text[ADDRESS_TEXT_SIZE];

		if (address_is_loopback(&dial->address[i]) != is_loopback || address_is_through(&dial->address[i]))
			continue;
		address_format(&dial->address[i], text);
		used += (size_t)snprintf(out + used, INVITATION_ADDRESSES_SIZE - used, "%s%s", count++ > 0 ? "," : "", text);
	}
}

static void add_configured_peers(struct invitation_message *grant, const struct texts *contacts)
{
	for (size_t i = 0; i < contacts->count && grant->peer_count < INVITATION_PEERS_MAX; i++) {
		struct bytes peer = bytes_of_text(contacts->text[i]);
		struct address address;

		if (invitation_accepts_peer(peer) &&
			(address_parse(contacts->text[i], &address) != OK || !address_is_loopback(&address)))
			grant->peer[grant->peer_count++] = peer;
	}
}

/* The new host gets our own -p peers, or else those of this host's service, or else the daemon of this host. */
static void choose_peers(struct invite *invite)
{
	const struct common *common = invite->common;
	struct invitation_message *grant = &invite->grant;
	char token[LOCAL_TOKEN_SIZE];
	struct dial local;

	for (size_t i = 0; i < common->peers.count && grant->peer_count < INVITATION_PEERS_MAX - 1; i++) {
		struct bytes peer = bytes_of_text(common->peers.text[i]);

		if (invitation_accepts_peer(peer) && resolve_accepts(common->peers.text[i]))
			grant->peer[grant->peer_count++] = peer;
		else
			warn("the peer '%s' is not passed on, because it is not HOST:PORT", common->peers.text[i]);
	}
	if (grant->peer_count == 0 && common->host_config)
		add_configured_peers(grant, &common->host_config->contacts);
	if (grant->peer_count > 0)
		return;
	if (!common->no_local &&
		((host_service_token(&common->network, token) && local_parse_token(token, &local) == OK) ||
			local_leader(&common->network, LOCAL_FIRST, &local)))
		format_addresses(&local, invite->local_peer);
	if (invite->local_peer[0] != '\0')
		grant->peer[grant->peer_count++] = bytes_of_text(invite->local_peer);
	else
		warn("no peer is passed on, so the new host will need -p or --discover; name one here with -p");
}

static void listen_for_guest(struct invite *invite, const struct keypair *identity, struct invitation *invitation)
{
	const char *bind_text = invite->common->bind_text ? invite->common->bind_text : "*:0";
	struct address bind;
	struct dial own = {0};

	if (host_parse_bind(bind_text, &bind) != OK)
		usage_error("-b '%s' is not an address (HOST:PORT)", bind_text);
	key_entropy(invitation->secret.byte, ID_SIZE);
	invitation->inviter = identity->public_key;
	if (bare_links_open(&invitation->secret, identity, &bind, &invite->links) != OK)
		fail(EXIT_SYSTEM, "bind", NULL, "cannot open a UDP socket on %s: %s; choose another port with -b", bind_text,
			strerror(errno));
	bind = bare_links_address(invite->links);
	host_list(&bind, &own);
	format_addresses(&own, invitation->addresses);
}

/* Closes stdout afterwards, so that a pipe's reader does not wait for our exit. */
static int print_invitation(const struct invitation *invitation)
{
	struct buffer text = {0};

	invitation_format(invitation, &text);
	int status = secret_output_print(buffer_bytes(&text), SECRET_AMONG_TEXT);
	buffer_fini_secret(&text);
	int null = open("/dev/null", O_WRONLY | O_CLOEXEC);
	if (null >= 0) {
		(void)dup2(null, STDOUT_FILENO);
		close(null);
	}
	return status;
}

static void issue(struct invite *invite, const struct bare_event *event, const struct id *users_key)
{
	char key[ID_TEXT_SIZE], from[ADDRESS_TEXT_SIZE];
	struct ca_directory ca;

	invite->request.key = event->peer;
	ca_directory_open(&ca, invite->ca_path, invite->common);
	if (ca_records_revoked_since(&ca.records, invite->request.name, &invite->first_policy, &ca.policy)) {
		ca_directory_close(&ca);
		bare_links_close(invite->links, FLUSH_TIMEOUT);
		fail(EXIT_REFUSED, "invitation", NULL,
			"a certificate of '%s' was revoked while this invitation waited, so none was issued; "
			"invite the host again if it should have access",
			invite->request.name);
	}
	invite->serial = ca_directory_issue(&ca, &invite->request, &invite->certificate);
	invite->users.key = *users_key;
	if (invite->inviter.has_users)
		invite->users_serial = ca_directory_issue(&ca, &invite->users, &invite->users_certificate);
	buffer_append(&invite->policy, buffer_bytes(&ca.encoded_policy));
	ca_directory_close(&ca);
	invite->grant.certificate = buffer_bytes(&invite->certificate);
	invite->grant.users_certificate = buffer_bytes(&invite->users_certificate);
	invite->grant.policy = buffer_bytes(&invite->policy);
	id_format(&event->peer, key);
	address_format(&event->from, from);
	notice("issued serial %" PRIu32 " to '%s' at %s, for the key %s", invite->serial, invite->request.name, from, key);
	if (invite->inviter.has_users)
		notice("issued serial %" PRIu32 " to its users", invite->users_serial);
}

static void refuse(struct invite *invite, const struct bare_event *event, enum invitation_refusal refusal)
{
	char from[ADDRESS_TEXT_SIZE];

	address_format(&event->from, from);
	warn("refused the host at %s: %s", from,
		refusal == INVITATION_USED ? "another host has used this invitation"
					   : "its network file is for another network");
	bare_links_send(invite->links, event->link,
		invitation_encode(&(struct invitation_message){.kind = INVITATION_REFUSAL, .refusal = refusal}));
	bare_links_end(invite->links, event->link, OK);
}

/* Returns true when the guest has stored its files. */
static bool answer(struct invite *invite, const struct bare_event *event)
{
	struct invitation_message message;
	enum inviter_step step = INVITER_DISCONNECT;

	if (invitation_decode(blob_bytes(event->message), &message) == OK)
		step = inviter_receive(&invite->inviter, &event->peer, &message);
	if (step == INVITER_ISSUE)
		issue(invite, event, &message.users_key);
	if (step == INVITER_ISSUE || step == INVITER_REPEAT)
		bare_links_send(invite->links, event->link, invitation_encode(&invite->grant));
	else if (step == INVITER_REFUSE_USED || step == INVITER_REFUSE_NETWORK)
		refuse(invite, event, step == INVITER_REFUSE_USED ? INVITATION_USED : INVITATION_OTHER_NETWORK);
	else
		bare_links_end(invite->links, event->link, step == INVITER_FINISH ? OK : ERROR_MALFORMED);
	return step == INVITER_FINISH;
}

static int wait_for_guest(struct invite *invite)
{
	msec deadline = msec_after(bare_links_now(invite->links),
		invite->common->has_timeout ? invite->common->timeout : VALID_FOR);
	struct bare_event event;

	while ((event = bare_links_wait(invite->links, deadline)).kind != BARE_TIMEOUT) {
		bool has_joined = event.kind == BARE_MESSAGE && answer(invite, &event);

		blob_drop(event.message);
		if (has_joined) {
			notice("'%s' has joined", invite->request.name);
			return EXIT_YES;
		}
	}
	if (invite->certificate.size == 0)
		report("invitation", NULL, "the invitation has expired unused; no certificate was issued");
	else
		report("invitation", NULL,
			"'%s' did not confirm its certificate; if its join failed, revoke it with --serial %" PRIu32,
			invite->request.name, invite->serial);
	if (invite->users_serial != 0)
		report("invitation", NULL, "the certificate of its users has serial %" PRIu32, invite->users_serial);
	return EXIT_DEADLINE;
}

int invite_run(const struct access_settings *settings, char **operand)
{
	struct invite invite = {.common = &settings->common,
		.ca_path = operand[0],
		.request = {.name = operand[1], .permissions = &settings->permissions},
		.users = {.name = operand[1], .permissions = &settings->users},
		.inviter.has_users = settings->users.count > 0,
		.grant = {.kind = INVITATION_GRANT, .network = settings->common.network}};
	struct invitation invitation = {.has_users = invite.inviter.has_users};
	struct keypair identity;
	struct ca_directory ca;

	options_require_network(&settings->common);
	ca_request_check(&invite.request, "--allow");
	if (invitation.has_users)
		ca_request_check(&invite.users, "--users");
	if (settings->advertise &&
		(strlen(settings->advertise) >= INVITATION_ADDRESSES_SIZE || strchr(settings->advertise, '@') ||
			!invitation_accepts_peer(bytes_of_text(settings->advertise)) || !resolve_accepts(settings->advertise)))
		usage_error("--advertise '%s' is not an address (HOST:PORT)", settings->advertise);
	ca_directory_open(&ca, invite.ca_path, invite.common);
	(void)ca_directory_next_serial(&ca);
	invite.inviter.network = ca.policy.network;
	invite.first_policy = ca.policy;
	ca_directory_close(&ca);
	choose_peers(&invite);
	key_random(&identity);
	listen_for_guest(&invite, &identity, &invitation);
	if (settings->advertise)
		(void)snprintf(invitation.addresses, sizeof invitation.addresses, "%s", settings->advertise);
	ca_log(invite.ca_path,
		&(struct ca_event){.action = "invite",
			.name = operand[1],
			.permissions = &settings->permissions,
			.users = &settings->users});
	notice_enable();
	int status = print_invitation(&invitation);
	if (status == EXIT_YES) {
		notice("waiting at %s; on '%s', run 'mosaik access join %s' and paste the invitation", invitation.addresses,
			invite.request.name, invitation.has_users ? "--service" : "FILE");
		status = wait_for_guest(&invite);
	}
	bare_links_close(invite.links, FLUSH_TIMEOUT);
	buffer_fini(&invite.certificate);
	buffer_fini(&invite.users_certificate);
	buffer_fini(&invite.policy);
	return status;
}
