/*
 * show.c - mosaik-tdx show: prints one field on each line. The lines of the measurements have the syntax of a policy.
 */
#include <stdio.h>
#include <time.h>

#include "cmd/mosaik-tdx/subcommands.h"
#include "program/options/exit.h"
#include "io/tdx/tdx_tcb.h"
#include "io/tdx/tdx_ticket.h"

static void print_hex(const char *name, const uint8_t *data, size_t size)
{
	char digits[2 * TDX_REPORT_DATA_SIZE + 1] = "";

	ASSERT(size <= TDX_REPORT_DATA_SIZE);
	bytes_put_hex(digits, bytes_of(data, size));
	printf("%s %s\n", name, digits);
}

static void print_quote(const struct tdx_quote *quote, const struct tdx_chain *chain)
{
	struct id root = tdx_certificate_fingerprint(chain->certificate[TDX_ROOT]);

	printf("version %u\n", quote->version);
	print_hex("root_sha256", root.byte, sizeof root.byte);
	printf("ca %s\n",
		tdx_certificate_is_named(chain->certificate[TDX_CA], "Intel SGX PCK Processor CA") ? "processor" : "platform");
	print_hex("fmspc", chain->platform.fmspc, sizeof chain->platform.fmspc);
	print_hex("cpu_svn", chain->platform.svn, sizeof chain->platform.svn);
	printf("pce_svn %u\n", chain->platform.pce_svn);
	print_hex("tee_tcb_svn", quote->body + TDX_BODY_SVNS, TDX_SVN_COUNT);
	print_hex("attributes", quote->body + TDX_BODY_ATTRIBUTES, TDX_ATTRIBUTES_SIZE);
	for (size_t i = 0; i < TDX_REGISTER_COUNT; i++)
		print_hex(tdx_quote_register(i)->name, quote->body + tdx_quote_register(i)->offset, TDX_MEASUREMENT_SIZE);
	print_hex("mrservicetd", quote->service_td, sizeof quote->service_td);
	print_hex("report_data", quote->body + TDX_BODY_REPORT_DATA, TDX_REPORT_DATA_SIZE);
}

const char *show_time(int64_t seconds, char out[TIME_TEXT_SIZE])
{
	time_t time = seconds;
	struct tm parts;

	if (!gmtime_r(&time, &parts) || strftime(out, TIME_TEXT_SIZE, TDX_TIME_FORMAT, &parts) == 0)
		*out = '\0';
	return out;
}

int show_run(const struct tdx_call *call)
{
	struct bytes input = call->input;
	struct tdx_ticket ticket;
	bool is_ticket = tdx_ticket_decode(input, &ticket);
	char time[TIME_TEXT_SIZE];
	struct tdx_quote quote;
	struct tdx_chain chain;
	enum tdx_fault fault = tdx_quote_parse(is_ticket ? ticket.quote : input, &quote);

	if (fault == TDX_OK && !tdx_chain_init(&chain, quote.chain))
		fault = TDX_MALFORMED;
	if (fault != TDX_OK)
		fail(EXIT_DATA, "tdx-quote", NULL, "%s", tdx_fault_text(fault));
	print_quote(&quote, &chain);
	tdx_chain_fini(&chain);
	if (is_ticket) {
		printf("issued %s\n", show_time(ticket.issued, time));
		printf("expires %s\n", show_time(ticket.expires, time));
	}
	return EXIT_YES;
}
