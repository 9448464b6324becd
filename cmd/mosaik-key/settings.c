/*
 * settings.c - the options of mosaik-key: its own are about tickets. Only `code` uses a network.
 */
#include "cmd/mosaik-key/settings.h"

#define EXPIRES_DEFAULT (3600 * 1000)
#define FIELD(member, type) OPTION_FIELD(struct key_settings, member, type)

static const struct option_row rows[] = {
	{0, "expires", OPTION_DURATION, FIELD(expires, msec), "DUR", NULL, "let the ticket expire after DUR (1h)"},
	{0, "iss", OPTION_TEXT, FIELD(issuer, const char *), "NAME", NULL, "set the name of the ticket's issuer"},
	{0, "aud", OPTION_TEXTS, FIELD(audiences, struct texts), "NAME", NULL, "add NAME to the ticket's audience; repeatable"},
	{.name = NULL}
};

const struct key_settings settings_defaults = {.common = COMMON_DEFAULTS(MSEC_NEVER), .expires = EXPIRES_DEFAULT};

static const struct key_row subcommands[] = {
	{{"code", "", "print the code with which another host joins",
		.options = "network network-file peer bind no-local discover quiet verbose",
		.page = "Print the network's secret and the addresses of its daemons as one word, for\n"
			"'mosaik access join'. Protect it like the secret."},
		code_run, 0, 0, NULL},
	{{"gen", "[FILE|-]", "generate a key; with FILE, print its peer id",
		.options = "",
		.page = "Generate a key, and print it. With FILE, create that file with mode 0600, and\n"
			"print the key's peer id."},
		gen_run, 0, 1, NULL},
	{{"pub", "FILE|-", "print the peer id of the key in FILE or on stdin",
		.options = "",
		.page = "Print the peer id of the key in FILE, or on stdin."},
		pub_run, 1, 1, "a key file, or - for stdin"},
	{{"network", "[FILE|-]", "generate a network secret, for --network-file",
		.options = "",
		.page = "Generate a network secret for --network-file. Print it, or create FILE."},
		network_run, 0, 1, NULL},
	{{"ticket", "FILE PEER", "print a ticket for PEER, signed with the key FILE",
		.options = "expires iss aud",
		.page = "Print a ticket for the peer id PEER, signed with the key in FILE."},
		ticket_run, 2, 2, "the issuer's key file and a peer id"},
	{.row.name = NULL},
};

static const char *const examples[] = {
	"mosaik key code",
	"mosaik key network >net",
	"mosaik key gen node.key",
	"mosaik key gen issuer.key",
	"mosaik key ticket issuer.key \"$(mosaik key pub node.key)\" >node.jwt",
	NULL,
};

static void check(const void *of)
{
	const struct key_settings *settings = of;

	if (settings->expires < 1000 || settings->expires == MSEC_NEVER)
		usage_error("--expires: the duration must be at least 1s, and cannot be inf");
}

const struct command command = {
	.name = "mosaik-key",
	.usage = "SUBCOMMAND [options] [FILE [PEER]]",
	.examples = examples,
	.options = rows,
	.subcommands = &subcommands[0].row,
	.subcommand_size = sizeof subcommands[0],
	.common = "network network-file peer bind no-local discover quiet verbose",
	.network_optional = true,
	.check = check,
};
