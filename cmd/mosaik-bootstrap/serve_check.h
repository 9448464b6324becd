/*
 * serve_check.h - warns of a valid serve line whose store the daemon would not serve: its own tickets fail the rules, or its
 * CMD does not exist. These are warnings, because both can be repaired while the daemon runs.
 */
#ifndef BOOTSTRAP_SERVE_CHECK_H
#define BOOTSTRAP_SERVE_CHECK_H

#include "cmd/mosaik-bootstrap/settings.h"
#include "cmd/mosaik-bootstrap/store_line.h"
#include "runtime/bearer.h"

struct serve_check {
	const struct bootstrap_settings *settings;
	const struct bearer *bearer; /* NULL: the daemon has no tickets */
	bool runs_validators;      /* each may take 5 s, which a reload cannot wait for */
};

void serve_check_line(const struct serve_check *check, const struct store_line *line);

#endif
