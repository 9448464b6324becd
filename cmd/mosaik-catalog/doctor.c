/*
 * doctor.c - finds out what is wrong, with one line per check: the key, the rendezvous of this host, every member
 * that is named or found, and then what the members together say about clocks and identities.
 *
 * A failed check never ends the others: the third fault may matter as much as the first.
 */
#include "cmd/mosaik-catalog/doctor.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "core/base/memory.h"
#include "cmd/mosaik-catalog/print.h"
#include "cmd/mosaik-catalog/subcommands.h"
#include "io/keys/key.h"
#include "io/local/local.h"
#include "io/locate/small_probe.h"
#include "program/options/host_config.h"

#define LOCAL_PROBES 8   /* nodes of this host to ask */
#define LOCAL_RECHECKED 64

enum { CHECK_LEVEL, CHECK_WHAT, CHECK_DETAIL };

static const struct column columns[] = {
	{"level", COLUMN_TEXT}, {"what", COLUMN_TEXT}, {"detail", COLUMN_TEXT}, {.name = NULL}
};

void doctor_say(struct doctor *doctor, enum doctor_level level, const char *what, const char *format, ...)
{
	static const char *const levels[] = {"ok", "warn", "FAIL"};
	char text[1024];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(text, sizeof text, format, arguments);
	va_end(arguments);
	listing_text(doctor->listing, CHECK_LEVEL, bytes_of_text(levels[level]));
	listing_text(doctor->listing, CHECK_WHAT, bytes_of_text(what));
	listing_text(doctor->listing, CHECK_DETAIL, bytes_of_text(text));
	listing_end_row(doctor->listing);
	if (level > doctor->worst)
		doctor->worst = level;
}

static void check_key(struct doctor *doctor)
{
	const char *path = doctor->settings->common.identity_path;
	struct keypair pair;
	char text[ID_TEXT_SIZE];

	if (!path) {
		doctor_say(doctor, DOCTOR_OK, "key", "none given: each run uses a new identity");
		return;
	}
	switch ((int)key_load(path, &pair)) {
	case OK:
		doctor->key = pair.public_key;
		memory_wipe(&pair, sizeof pair);
		id_format(&doctor->key, text);
		doctor_say(doctor, DOCTOR_OK, "key", "'%s' is the key of %s", path, text);
		break;
	case ERROR_NOT_ALLOWED:
		doctor_say(doctor, DOCTOR_FAIL, "key", "'%s' is readable by other users, or belongs to another user: run chmod 600 on it, and check its owner", path);
		break;
	case ERROR_SYSTEM:
		doctor_say(doctor, DOCTOR_FAIL, "key", "'%s': %s (mosaik-key gen creates a key)", path, strerror(errno));
		break;
	default:
		doctor_say(doctor, DOCTOR_FAIL, "key", "'%s' is not a key file (mosaik-key gen creates one)", path);
	}
}

static void check_rendezvous(struct doctor *doctor)
{
	char path[LOCAL_PATH_SIZE];
	struct local_state state;

	if (doctor->common.no_local) {
		doctor_say(doctor, DOCTOR_OK, "rendezvous", "not used: --no-local");
		return;
	}
	local_path(&doctor->common.network, path);
	local_inspect(&doctor->common.network, &state);
	if (state.exists && !state.is_safe)
		doctor_say(doctor, DOCTOR_FAIL, "rendezvous", "%s has an unsafe owner or mode, so nodes do not use it (chmod 700, chown)", path);
	else if (state.stale > 0)
		doctor_say(doctor, DOCTOR_WARN, "rendezvous", "%zu stale files in %s, such as %s: their nodes did not exit cleanly",
			state.stale, path, state.stale_name);
	else
		doctor_say(doctor, DOCTOR_OK, "rendezvous", "%zu live nodes in %s", state.live, path);
}

/* The program that is being diagnosed may hold the port of -b. */
static void check_bind(struct doctor *doctor)
{
	struct address bound = doctor_bound(doctor);
	const char *given = doctor->common.bind_text;

	if (bound.port == 0 || !small_probe_is_port_taken(&bound))
		return;
	bound.port = 0;
	if (address_is_wildcard(&bound) && !address_is_ipv4(&bound))
		snprintf(doctor->free_bind, sizeof doctor->free_bind, "*:0");
	else
		address_format(&bound, doctor->free_bind);
	doctor->common.bind_text = doctor->free_bind;
	doctor_say(doctor, DOCTOR_OK, "bind", "%s is in use, so the checks use a free port", given);
}

static bool is_still_local(const struct doctor *doctor, const struct id *peer)
{
	struct dial found[LOCAL_RECHECKED];
	size_t count = local_find(&doctor->common.network, NULL, found, LOCAL_RECHECKED);

	for (size_t i = 0; i < count; i++)
		if (id_equal(&found[i].peer, peer))
			return true;
	return count == LOCAL_RECHECKED;
}

/* Returns the number of nodes that were found and have not exited since. */
static size_t check_local(struct doctor *doctor)
{
	struct dial found[LOCAL_PROBES];
	size_t count = local_find(&doctor->common.network, NULL, found, LOCAL_PROBES), exited = 0;

	for (size_t i = 0; i < count; i++) {
		char token[LOCAL_TOKEN_SIZE];
		enum error failure;

		local_format_token(&found[i], token);
		failure = doctor_query(doctor, token);
		if (failure != OK && is_still_local(doctor, &found[i].peer))
			doctor_report_failure(doctor, token, failure);
		else
			exited += failure != OK;
	}
	return count - exited;
}

static void check_members(struct doctor *doctor)
{
	const struct texts contacts = options_contacts(&doctor->settings->common);
	size_t count = 0;

	for (size_t i = 0; i < doctor->settings->common.peers.count; i++)
		doctor_probe(doctor, doctor->settings->common.peers.text[i]);
	if (!doctor->common.no_local)
		count = check_local(doctor);
	for (size_t i = 0, wanted = doctor->answers == 0 ? contacts.count : 0; i < wanted; i++, count++)
		doctor_probe(doctor, contacts.text[i]);
	count += doctor_lan(doctor) + doctor_dht(doctor);
	if (count + doctor->settings->common.peers.count == 0)
		doctor_say(doctor, DOCTOR_FAIL, "members", "no node of network '%s' is known: none runs on this host, and -p is not given (--discover mdns searches this LAN, dht the Internet)",
			doctor->common.network_text);
	else if (doctor->answers == 0)
		doctor_say(doctor, DOCTOR_FAIL, "members", "none of the known nodes of network '%s' answers",
			doctor->common.network_text);
}

int doctor_run(const struct catalog_settings *settings, int count, char **operand)
{
	struct doctor doctor = {.settings = settings, .common = settings->common};
	int status;

	(void)count;
	(void)operand;
	host_config_mention(&settings->common);
	doctor.common.identity_path = NULL;
	doctor.common.ways = 0;   /* each member is asked alone */
	(void)host_access_peek(&doctor.common);   /* all checks then share the policies that they learn */
	doctor.listing = listing_open(&settings->common, columns);
	check_key(&doctor);
	check_rendezvous(&doctor);
	check_bind(&doctor);
	check_members(&doctor);
	/* A node of this host may know more peers, but only the tunnel leads to them. */
	if (doctor.tunnel && !doctor.has_udp) {
		memory_free(doctor.source);
		doctor.source = memory_copy_text(doctor.tunnel);
	}
	if (doctor.answers > 0) {
		doctor_clocks(&doctor);
		doctor_peers_identities(&doctor);
		doctor_paths(&doctor);
		doctor_outside(&doctor);
		doctor_stores(&doctor);
	}
	doctor_access(&doctor);
	id_set_fini(&doctor.examined);
	memory_free(doctor.claim);
	memory_free(doctor.source);
	status = print_close(doctor.listing);
	return status == EXIT_YES && doctor.worst != DOCTOR_OK ? EXIT_NO : status;
}
