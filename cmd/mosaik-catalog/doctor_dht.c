/*
 * doctor_dht.c - checks for --discover dht: DHT connectivity, this host's external address, and the announced nodes.
 */
#include "cmd/mosaik-catalog/doctor.h"

#include <string.h>

#include "program/options/discover.h"
#include "io/locate/dht_loop.h"
#include "io/os/host.h"
#include "io/local/local.h"

static bool is_ours(const struct address *seen)
{
	const struct address any = {.port = seen->port};
	struct dial ours = {.count = 0};

	host_list(&any, &ours);
	for (size_t i = 0; i < ours.count; i++)
		if (address_equal(&ours.address[i], seen))
			return true;
	return false;
}

static void print_observed(struct doctor *doctor, const struct address *seen)
{
	char text[ADDRESS_TEXT_SIZE];

	if (seen->port == 0)
		return;
	address_format(seen, text);
	*strrchr(text, ':') = '\0'; /* the port belongs to this lookup only */
	if (is_ours(seen))
		doctor_say(doctor, DOCTOR_OK, "dht",
			"the DHT sees this host at its own address %s, where other hosts can find its nodes", text);
	else
		doctor_say(doctor, DOCTOR_WARN, "dht",
			"the DHT sees this host at %s, behind a NAT: its nodes can find other nodes, "
			"but can be found only with mosaik-bootstrap --advertise",
			text);
}

size_t doctor_dht(struct doctor *doctor)
{
	const struct address bound = doctor_bound(doctor);
	const char *why = "";
	struct dht_search search;

	if (!(doctor->settings->common.ways & DISCOVER_DHT))
		return 0;
	if (!dht_search(&doctor->common.network, &bound, discover_routers(), &search, &why)) {
		doctor_say(doctor, DOCTOR_FAIL, "dht", "not searched: %s", why);
		return 0;
	}
	if (search.answers == 0) {
		doctor_say(doctor, DOCTOR_FAIL, "dht",
			"no DHT node answers: allow outgoing UDP, or name other routers in MOSAIK_DHT_ROUTERS");
		return 0;
	}
	print_observed(doctor, &search.seen);
	doctor_say(doctor, search.count > 0 ? DOCTOR_OK : DOCTOR_WARN, "dht", "%zu nodes are announced in the DHT",
		search.count);
	doctor->reads_notes = true;
	for (size_t i = 0; i < search.count; i++) {
		char token[LOCAL_TOKEN_SIZE];

		local_format_token(&search.found[i], token);
		doctor_probe(doctor, token);
	}
	doctor->reads_notes = false;
	return search.count;
}
