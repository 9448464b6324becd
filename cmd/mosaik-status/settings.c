/*
 * settings.c - the options of mosaik-status, which are all common ones.
 */
#include "cmd/mosaik-status/settings.h"

const struct status_settings settings_defaults = {.common = COMMON_DEFAULTS(MSEC_NEVER)};

static const char *const examples[] = {
	"# Exit status: 0 healthy, 1 degraded, 69 unavailable",
	"mosaik status",
	"mosaik status -j",
	NULL,
};

const struct command command = {
	.name = "mosaik-status",
	.usage = "[options] [STORE...]",
	.examples = examples,
	.common = "network network-file peer identity bind no-local discover timeout json quiet verbose",
};
