/*
 * settings.c - the options of mosaik-tdx. The program uses only files, and never the network.
 */
#include "cmd/mosaik-tdx/settings.h"

#include "cmd/mosaik-tdx/subcommands.h"
#include "io/runtime/validators.h"
#include "io/tdx/tdx_guest.h"

#define EXPIRES_DEFAULT INT64_C(3600000)
#define EXPIRES_MAX (EXPIRES_DEFAULT * 24 * 366)
#define FIELD(member, type) OPTION_FIELD(struct tdx_settings, member, type)

static const struct option_row rows[] = {
	{0, "expires", OPTION_DURATION, FIELD(expires, msec), "DUR", NULL, "let the ticket expire after DUR (1h)"},
	{0, "tsm", OPTION_TEXT, FIELD(tsm, const char *), "DIR", "MOSAIK_TDX_TSM",
		"request the quote in this configfs directory"},
	{0, "subject", OPTION_TEXT, FIELD(subject, const char *), "PEER", VALIDATOR_PEER_VARIABLE,
		"require a ticket for this peer id"},
	{0, "report-data", OPTION_TEXT, FIELD(report_data, const char *), "HEX", NULL,
		"verify a bare quote with this report data"},
	{0, "at", OPTION_TEXT, FIELD(at, const char *), "TIME", NULL, "verify at TIME (UTC) instead of now"},
	{.name = NULL},
};

const struct tdx_settings settings_defaults = {
	.common = COMMON_DEFAULTS(MSEC_NEVER), .expires = EXPIRES_DEFAULT, .tsm = TDX_GUEST_DIRECTORY};

static const struct tdx_row subcommands[] = {
	{{"quote", "PEER", "print a ticket that attests PEER on this TDX guest", .options = "expires tsm network network-file"},
		quote_run, "a peer id", TDX_READS_NOTHING},
	{{"show", "[FILE]", "print the fields of a ticket or quote, unverified", .options = ""}, show_run, NULL,
		TDX_READS_TICKET},
	{{"verify", "POLICY [FILE]", "verify a ticket or quote against POLICY",
		 .options = "subject report-data at network network-file"},
		verify_run, "a policy file", TDX_READS_TICKET},
	{.row.name = NULL},
};

static const char *const examples[] = {
	"# On a TDX guest:",
	"mosaik tdx quote \"$(mosaik key gen a.key)\" >a.tdx",
	"mosaik tdx show a.tdx",
	NULL,
};

static void check(const void *of)
{
	const struct tdx_settings *settings = of;

	if (settings->expires < 1000 || settings->expires > EXPIRES_MAX)
		usage_error("--expires: the duration must be from 1s to 366 days");
}

const struct command command = {
	.name = "mosaik-tdx",
	.usage = "SUBCOMMAND [options] [operands]",
	.examples = examples,
	.options = rows,
	.subcommands = &subcommands[0].row,
	.subcommand_size = sizeof subcommands[0],
	.common = "network network-file quiet",
	.network_optional = true,
	.check = check,
};
