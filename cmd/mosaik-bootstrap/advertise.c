/*
 * advertise.c - see advertise.h.
 *
 * The token that is printed says the name, so whoever dials it later looks it up again, and finds a host whose address
 * has changed. The entry has room for addresses only.
 */
#include "cmd/mosaik-bootstrap/advertise.h"

#include <string.h>

#include "core/base/memory.h"
#include "client/survey/diagnosis.h"
#include "program/options/options.h"
#include "io/locate/resolve.h"

#define FOUND_MAX 4              /* addresses of the name; our own need room, too */
#define LOOK_AGAIN 30000         /* msec: a router gets another address, and nobody tells us */

struct advertise {
	struct runtime *runtime;
	struct resolver *resolver;
	const char *text;            /* borrowed */
	bool is_loopback;            /* the last lookup found only loopback addresses */
	bool was_told;               /* the user knows that the lookup fails */
};

static void resolved(void *self, const struct dial *dial)
{
	struct advertise *advertise = self;
	struct dial found = *dial;
	bool is_loopback = diagnosis_is_loopback_alias(advertise->text, dial);

	if (is_loopback && !advertise->is_loopback)
		warn("--advertise: '%s' resolves only to a loopback address on this host, and is not advertised: "
		     "remove the name from /etc/hosts, or give the public IP address",
			advertise->text);
	advertise->is_loopback = is_loopback;
	if (is_loopback)
		found.count = 0;
	found.count = found.count < FOUND_MAX ? found.count : FOUND_MAX;
	runtime_advertise(advertise->runtime, &found);
}

static void failed(void *self, const char *host, const char *reason)
{
	struct advertise *advertise = self;

	if (!advertise->was_told)
		warn("--advertise: cannot resolve '%s': %s; retrying", host, reason);
	advertise->was_told = true;
}

static const struct resolve_ops ops = {resolved, failed};

bool advertise_is_name(const char *text)
{
	struct dial dial;

	return local_parse_token(text, &dial) != OK;
}

struct advertise *advertise_start(struct runtime *runtime, const char *text)
{
	struct advertise *advertise = memory_new(sizeof *advertise);

	advertise->runtime = runtime;
	advertise->text = text;
	if (strpbrk(text, "@,") || resolve_peer(runtime_loop(runtime), text, &ops, advertise, &advertise->resolver) != OK)
		usage_error("--advertise: '%s' is not HOST:PORT", text);
	if (advertise->resolver)
		resolve_every(advertise->resolver, LOOK_AGAIN);
	return advertise;
}

void advertise_stop(struct advertise *advertise)
{
	if (!advertise)
		return;
	resolve_cancel(advertise->resolver);
	memory_free(advertise);
}
