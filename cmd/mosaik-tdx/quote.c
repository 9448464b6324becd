/*
 * quote.c - mosaik-tdx quote: makes a ticket inside a trust domain.
 */
#include <errno.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "cmd/mosaik-tdx/subcommands.h"
#include "program/options/exit.h"
#include "node/node.h"
#include "io/tdx/tdx_guest.h"
#include "io/tdx/tdx_ticket.h"

static void request(const char *directory, const uint8_t *report_data, struct buffer *out)
{
	switch (tdx_guest_quote(directory, report_data, out)) {
	case TDX_GUEST_OK:
		return;
	case TDX_GUEST_SYSTEM:
		fail(EXIT_UNAVAILABLE, "tdx-quote", NULL,
			"cannot get a quote from '%s': %s; this needs root in a TDX guest with Linux 6.7 or later", directory,
			strerror(errno));
	case TDX_GUEST_OTHER_PROVIDER:
		fail(EXIT_UNAVAILABLE, "tdx-quote", NULL, "this is not a TDX guest: the provider in '%s' is not tdx_guest",
			directory);
	case TDX_GUEST_RACED:
		fail(EXIT_TEMPORARY, "tdx-quote", NULL, "another process used '%s' at the same time; try again", directory);
	case TDX_GUEST_BAD_QUOTE:
		fail(EXIT_UNAVAILABLE, "tdx-quote", NULL,
			"'%s' returned no valid quote; check the quote generation service on the host", directory);
	}
}

int quote_run(const struct tdx_call *call)
{
	const struct tdx_settings *settings = call->settings;
	const char *peer = call->operand;
	struct tdx_subject subject = {.peer = options_peer(peer)};
	struct tdx_ticket ticket = {.issued = time(NULL)};
	uint8_t report_data[TDX_REPORT_DATA_SIZE];
	struct buffer quote = {0}, encoded = {0};

	options_require_network(&settings->common);
	if (isatty(STDOUT_FILENO))
		usage_error("a ticket is binary; redirect stdout to a file");
	subject.network = node_public_network(&settings->common.network);
	ticket.expires = ticket.issued + settings->expires / 1000;
	tdx_ticket_report_data(&ticket, &subject, report_data);
	request(settings->tsm, report_data, &quote);
	ticket.quote = buffer_bytes(&quote);
	tdx_ticket_encode(&ticket, &encoded);
	if (encoded.size > ENTRY_TICKET_MAX)
		fail(EXIT_DATA, "tdx-quote", NULL, "the ticket has %zu bytes, but a node can present only %u", encoded.size,
			ENTRY_TICKET_MAX);
	(void)fwrite(encoded.data, 1, encoded.size, stdout);
	buffer_fini(&quote);
	buffer_fini(&encoded);
	return EXIT_YES;
}
