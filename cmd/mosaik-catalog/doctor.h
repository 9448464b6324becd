/*
 * doctor.h - shared by the parts of doctor.
 *
 *     doctor.c         the order of checks, and their lines
 *     doctor_probe.c   asks one member, and says what a missing answer means
 *     doctor_alone.c   members that have joined no other host
 *     doctor_mdns.c     who is on the LAN
 *     doctor_dht.c     who left a note in the DHT
 *     doctor_peers.c   what all answers together say about identities
 *     doctor_clocks.c  clock skew
 *     doctor_paths.c   names, and the paths to the nodes of other hosts
 *     doctor_reachability.c whether others reach this host
 *     doctor_access.c  host certificates and access policies
 *     doctor_stores.c  groups and stores that are not healthy
 */
#ifndef CATALOG_DOCTOR_H
#define CATALOG_DOCTOR_H

#include "program/stdio/listing.h"
#include "program/client/catalog_client.h"
#include "cmd/mosaik-catalog/settings.h"

#define DOCTOR_SSH_HINT "If ssh works, use -p 'exec:ssh HOST mosaik-bootstrap --network-file FILE --stdio'"
#define DOCTOR_SMALL_PROBE_TIMEOUT 700   /* msec */

enum doctor_level { DOCTOR_OK, DOCTOR_WARN, DOCTOR_FAIL };

/* What one member said about one peer. */
struct doctor_claim {
	struct id peer;
	uint64_t start;            /* when the peer's process started, as the peer says */
	msec skew;                 /* a lower bound (survey/skew.h); positive: its clock is ahead of ours */
};

struct doctor {
	const struct catalog_settings *settings;
	struct common common;              /* without the identity: a probe is anonymous */
	struct listing *listing;
	struct id key;                     /* of -i; zero: none */
	enum doctor_level worst;
	struct doctor_claim *claim;
	size_t claim_count;
	size_t claim_capacity;
	size_t answers;
	char *source;                      /* owned: the token of the member that knows most peers; NULL: none answered */
	size_t source_peers;
	char free_bind[ADDRESS_TEXT_SIZE]; /* replaces -b if that port is in use; otherwise empty */
	const char *tunnel;                /* borrowed: an exec: peer through which a member has answered; NULL: none */
	bool has_udp;                      /* a member on another host has answered without one */
	bool are_relays_down;              /* relays are listed, but none answers */
	struct dial small_only;            /* addresses that have answered a small packet, but no handshake */
	struct id_set examined;            /* the members that doctor_check_alone has seen */
	bool has_silent_node;              /* a row has explained why a listed node does not answer */
	bool is_cut_off;                   /* nodes of other hosts are listed, and none of them answers */
	bool has_self_seed;                /* a member that is alone has itself as a peer of -p */
	bool reads_notes;                  /* the members that are asked are known from notes in the DHT, which outlive them */
};

__attribute__((format(printf, 4, 5)))
void doctor_say(struct doctor *doctor, enum doctor_level level, const char *what, const char *format, ...);

/* Asks the member at this token (any form of -p), prints the outcome, and keeps the claims. */
void doctor_probe(struct doctor *doctor, char *token);
/* The same, but prints no failure. Returns OK if the member has answered. */
enum error doctor_query(struct doctor *doctor, char *token);
void doctor_report_failure(struct doctor *doctor, const char *token, enum error failure);
/* For the member that has just answered `client`. Prints a row for each reason why it has joined no other host. */
void doctor_check_alone(struct doctor *doctor, struct catalog_client *client, const char *token);

/* With --discover mdns: asks whoever is heard on the LAN. Returns how many that are. */
size_t doctor_lan(struct doctor *doctor);
/* The same with --discover dht, and whoever left a note there. */
size_t doctor_dht(struct doctor *doctor);
/* As --bind says. */
struct address doctor_bound(const struct doctor *doctor);

void doctor_clocks(struct doctor *doctor);
void doctor_peers_identities(struct doctor *doctor);
/* For a peer of -p that gave no answer. Prints a row and returns true if its name has no address. */
bool doctor_report_unresolved(struct doctor *doctor, const char *token);
/* For such a peer. Returns a static text if there is evidence of a cause, otherwise NULL. is_silent: the dial timed out. */
const char *doctor_explain_named(struct doctor *doctor, const char *token, bool is_silent);
/* For a member that has answered at `token` over UDP. listed: its addresses in the catalog. */
void doctor_check_named(struct doctor *doctor, const char *token, const struct dial *listed, bool is_relay);
/* Fetches the catalog from the member that knows most peers. Returns false if that fails. The caller closes the client. */
bool doctor_open_source(struct doctor *doctor, struct catalog_client *client);
void doctor_paths(struct doctor *doctor);
void doctor_outside(struct doctor *doctor);
/* Prints a row and returns true if the failure is a refusal because of host certificates. */
bool doctor_report_refusal(struct doctor *doctor, const char *token, enum error failure);
void doctor_access(struct doctor *doctor);   /* prints nothing without a host file */
void doctor_stores(struct doctor *doctor);

#endif
