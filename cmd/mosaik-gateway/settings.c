/*
 * settings.c - see settings.h.
 */
#include "cmd/mosaik-gateway/settings.h"

#define FIELD(member, type) OPTION_FIELD(struct gateway_settings, member, type)
#define TIMEOUT_MAX 3600000 /* msec */
#define REQUESTS_MAX 4000 /* each may need a link, and a connection has at most LINKS_PER_CONNECTION_MAX */

static const struct option_row rows[] = {
	{0, "listen", OPTION_TEXT, FIELD(listen, const char *), "ADDR", NULL,
		"serve on [HOST:]PORT, or on a socket path with a /"},
	{0, "token-file", OPTION_TEXT, FIELD(token_path, const char *), "FILE", NULL,
		"require a token from FILE; SIGHUP reloads it"},
	{0, "check", OPTION_FLAG, FIELD(checks, bool), NULL, NULL, "check the token file, and exit"},
	{0, "read-only", OPTION_FLAG, FIELD(read_only, bool), NULL, NULL, "refuse writes, claims and locks"},
	{0, "allow-create", OPTION_FLAG, FIELD(allows_create, bool), NULL, NULL, "let callers create, edit and destroy stores"},
	{0, "plaintext", OPTION_FLAG, FIELD(plaintext, bool), NULL, NULL, "allow an address other than loopback, without TLS"},
	{0, "max-requests", OPTION_POSITIVE, FIELD(requests_max, uint64_t), "N", NULL, "allow N open requests (default 2048)"},
	{0, "log-requests", OPTION_FLAG, FIELD(logs_requests, bool), NULL, NULL, "log each request on stderr"},
	{'k', "key", OPTION_TEXTS, FIELD(keys, struct texts), "FILE", NULL, "use only stores with this key; repeatable"},
	{.name = NULL},
};

static const struct option_modes modes[] = {
	{"allow-create", .not_with = "read-only key"},
	{"check", .only_with = "token-file"},
	{.options = NULL},
};

const struct gateway_settings settings_defaults = {.common = COMMON_DEFAULTS(5000), .requests_max = 2048};

static void check(const void *self)
{
	const struct gateway_settings *settings = self;

	if (settings->common.timeout == 0 || settings->common.timeout > TIMEOUT_MAX)
		usage_error("-W is the timeout of each request, and must be between 1ms and 1h");
	if (settings->requests_max > REQUESTS_MAX)
		usage_error("--max-requests can be at most %d; run several gateways", REQUESTS_MAX);
}

static const char *const examples[] = {
	"mosaik gateway --listen ./sock &",
	"curl -s --retry 5 --retry-all-errors --unix-socket sock localhost/v1/locks",
	NULL,
};

const struct command command = {
	.name = "mosaik-gateway",
	.usage = "[options]",
	.examples = examples,
	.frequent = "listen token-file read-only allow-create log-requests peer",
	.options = rows,
	.modes = modes,
	.common = "network network-file peer identity ticket raw-ticket require-ticket bind no-local discover name timeout "
		  "ready-fd quiet verbose",
	.check = check,
};
