/* absence_text.c - see absence_text.h. */
#include "program/client/absence_text.h"

#include <stdio.h>

#include "core/wire/advice.h"

#define SEE_STATUS "'mosaik status' shows the cause and the repair"

const char *absence_text(const struct pool_request *request, enum pool_existence existence, const struct pool_record *record,
	char out[ABSENCE_TEXT_SIZE])
{
	const char *kind = request->spec.kind, *name = request->spec.name;
	char hosts[POOL_HOSTS_TEXT_SIZE];

	if (existence == EXISTENCE_NONE)
		snprintf(out, ABSENCE_TEXT_SIZE, "%s '%s' does not exist; to create it, run %s", kind, name,
			ADVICE("mosaik %s create %s", kind, name));
	else if (existence == EXISTENCE_UNKNOWN)
		snprintf(out, ABSENCE_TEXT_SIZE,
			"%s '%s' has no live replica, and the pool's registry cannot confirm that it exists; " SEE_STATUS, kind,
			name);
	else if (existence == EXISTENCE_UNREGISTERED)
		snprintf(out, ABSENCE_TEXT_SIZE, "%s '%s' is down: it has no live replica; " SEE_STATUS, kind, name);
	else
		snprintf(out, ABSENCE_TEXT_SIZE, "%s '%s' is %s: it has no live replica on %s; " SEE_STATUS, kind, name,
			existence == EXISTENCE_FOUNDING ? "still being created" : "down", pool_lookup_hosts(record, hosts));
	return out;
}
