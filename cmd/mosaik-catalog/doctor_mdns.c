/*
 * doctor_mdns.c - checks for --discover mdns: finds the network's nodes on this LAN, and probes each of them.
 */
#include "client/survey/diagnosis.h"
#include "cmd/mosaik-catalog/doctor.h"
#include "program/options/discover.h"
#include "io/os/host.h"
#include "io/locate/mdns.h"
#include "io/local/local.h"

#define FOUND_MAX 8
#define RECHECKED_MAX 256

struct address doctor_bound(const struct doctor *doctor)
{
	struct address bound = {.port = 0};

	/* An invalid address is reported when the first member is probed. */
	if (doctor->common.bind_text && host_parse_bind(doctor->common.bind_text, &bound) != OK)
		bound = (struct address){.port = 0};
	return bound;
}

static void format_token(const struct address *address, char out[LOCAL_TOKEN_SIZE])
{
	local_format_token(&(struct dial){.count = 1, .address = {*address}}, out);
}

/* A node may exit during the search, so a failure counts only if a second search finds it again. Returns how many remain. */
static size_t probe_found(struct doctor *doctor, const struct address *found, size_t count)
{
	const struct address bound = doctor_bound(doctor);
	struct address again[RECHECKED_MAX];
	enum error failure[FOUND_MAX];
	char token[LOCAL_TOKEN_SIZE];
	size_t failed = 0, exited = 0, again_count;
	const char *why;

	for (size_t i = 0; i < count; i++) {
		format_token(&found[i], token);
		failure[i] = doctor_query(doctor, token);
		failed += failure[i] != OK;
	}
	if (failed == 0)
		return count;
	again_count = mdns_search(&doctor->common.network, &bound, again, RECHECKED_MAX, &why);
	for (size_t i = 0; i < count; i++) {
		if (failure[i] == OK)
			continue;
		format_token(&found[i], token);
		if (again_count < RECHECKED_MAX && diagnosis_has_left_lan(&found[i], again, again_count)) {
			doctor_say(doctor, DOCTOR_OK, "lan", "%s is no longer announced: that node has exited", token);
			exited++;
		} else {
			doctor_report_failure(doctor, token, failure[i]);
		}
	}
	return count - exited;
}

size_t doctor_lan(struct doctor *doctor)
{
	struct address found[FOUND_MAX], bound = doctor_bound(doctor);
	const char *why = "this command listens on this host only (-b)";
	size_t count = SIZE_MAX;

	if (!(doctor->settings->common.ways & DISCOVER_MDNS))
		return 0;
	if (!address_is_loopback(&bound))
		count = mdns_search(&doctor->common.network, &bound, found, FOUND_MAX, &why);
	if (count == SIZE_MAX) {
		doctor_say(doctor, DOCTOR_FAIL, "lan", "not searched: %s", why);
		return 0;
	}
	if (count == 0)
		doctor_say(doctor, DOCTOR_WARN, "lan",
			"no node of network '%s' answers by multicast: start the other nodes "
			"with --discover mdns, and allow UDP port 5353",
			doctor->common.network_text);
	else
		doctor_say(doctor, DOCTOR_OK, "lan", "%zu nodes are announced on this LAN", count);
	return probe_found(doctor, found, count);
}
