/*
 * transfer.c - see transfer.h.
 */
#include "program/session/transfer.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "core/base/memory.h"
#include "io/keys/key.h"
#include "io/locate/resolve.h"
#include "io/os/log_queue.h"
#include "program/options/exit.h"

#define TRANSFER_OPTIONS \
	"share advertise bind name timeout wait framing null json end rate no-compress quiet verbose ready-fd stats"
#define INPUT_MAX 16384 /* bytes of a code with its line ends and indentation */
#define ADDRESSES_MAX 8
#define ANSWER_WITHIN 10000 /* msec for the addresses of a code, unless -w is given */
#define RECONNECT_WITHIN 15000 /* msec after the end of the last connection */
#define FINISH_WITHIN 1000 /* msec after the peer's exit, in which the program can report its own outcome */

static char stream_name[] = "transfer";

/* ---- the command line ---- */

static bool is_typed(const struct transfer_line *line, const struct common *common, const char *option)
{
	return options_was_typed(line->command, common, option);
}

/* A paste may have several lines, so only an empty line ends an incomplete code. */
static void read_code(enum code_use use, struct buffer *text)
{
	int fd = use == CODE_CONSUME ? STDIN_FILENO : open("/dev/tty", O_RDONLY | O_CLOEXEC);
	uint8_t part[INPUT_MAX];

	if (fd < 0)
		usage_error("'-' reads the code from the terminal, but there is none; give the code as the operand");
	bool is_terminal = isatty(fd);
	if (is_terminal)
		inform("paste the code, and press Enter");
	for (ssize_t size; text->size < INPUT_MAX && (size = read(fd, part, sizeof part)) != 0;) {
		if (size < 0 && errno != EINTR)
			fail(EXIT_IO, "code", NULL, "cannot read the code: %s", strerror(errno));
		buffer_append(text, bytes_of(part, size > 0 ? (size_t)size : 0));
		if (is_terminal && (size == 1 || !code_is_incomplete(buffer_bytes(text))))
			break;
	}
	memory_wipe(part, sizeof part);
	if (fd != STDIN_FILENO)
		close(fd);
}

/* The shell splits a code that was wrapped with blanks. */
static void take_code(struct transfer *transfer, struct common *common, const struct transfer_line *line)
{
	struct buffer text = {0};

	if (strcmp(line->argv[line->first], "-") == 0) {
		read_code(line->use, &text);
	} else {
		for (int i = line->first; i < line->argc; i++) {
			buffer_append(&text, bytes_of_text(line->argv[i]));
			options_hide(line->argv[i]);
		}
	}
	const char *problem = code_parse(buffer_bytes(&text), line->use, &transfer->code);

	buffer_fini_secret(&text);
	if (!problem && !resolve_accepts(transfer->code.addresses))
		problem = "its addresses are not HOST:PORT";
	if (problem)
		fail(EXIT_DATA, "code", NULL, "cannot use the code: %s", problem);
	common->network = transfer->code.secret;
	memory_wipe(&transfer->code.secret, sizeof transfer->code.secret);
}

static void create_network(struct transfer *transfer, struct common *common, const struct transfer_line *line)
{
	if (line->first < line->argc)
		usage_error("--share takes no operand, because it creates a network with one stream");
	transfer->code.use = line->use == CODE_CONSUME ? CODE_PRODUCE : CODE_CONSUME;
	key_entropy(common->network.byte, ID_SIZE);
}

static bool has_code(const struct transfer_line *line, const struct common *common)
{
	struct buffer text = {0};

	if (line->first == line->argc - 1 && strcmp(line->argv[line->first], "-") == 0)
		return true;
	for (int i = line->first; i < line->argc && (i == line->first || i < line->argc - common->behind); i++)
		buffer_append(&text, bytes_of_text(line->argv[i]));
	bool has_mark = code_has_mark(buffer_bytes(&text));

	buffer_fini_secret(&text);
	return has_mark;
}

int transfer_read_operands(struct transfer *transfer, struct common *common, const struct transfer_line *line)
{
	if (!transfer->shares && !has_code(line, common))
		return line->first;
	options_allow_only(line->command, common, TRANSFER_OPTIONS, transfer->shares ? "with --share" : "with a code");
	if (common->behind > 0 && transfer->shares)
		usage_error("--share does not apply with a command after '--'; use a pipe");
	if (common->behind > 0 && line->first < line->argc - common->behind)
		usage_error("a command after '--' does not apply with a code; use a pipe");
	if (transfer->shares)
		create_network(transfer, common, line);
	else
		take_code(transfer, common, line);
	common->transfer = transfer;
	common->has_network = common->no_local = common->ignores_host_file = true;
	common->network_text = common->network_file = stream_name;
	common->secret_strength = SECRET_RANDOM;
	common->behind = 0;
	if (!is_typed(line, common, "framing"))
		common->framing = FRAMING_RAW;
	line->argv[line->argc - 1] = stream_name;
	return line->argc - 1;
}

/* ---- the start ---- */

/* Loopback is of use only if there is no other address. */
static void list_addresses(const struct dial *own, char out[CODE_ADDRESSES_SIZE])
{
	static_assert(ADDRESSES_MAX * ADDRESS_TEXT_SIZE <= CODE_ADDRESSES_SIZE);
	bool is_loopback = true;
	size_t size = 0, count = 0;

	for (size_t i = 0; i < own->count; i++)
		is_loopback &= address_is_loopback(&own->address[i]);
	for (size_t i = 0; i < own->count && count < ADDRESSES_MAX; i++) {
		char text[ADDRESS_TEXT_SIZE];

		if (address_is_loopback(&own->address[i]) != is_loopback)
			continue;
		address_format(&own->address[i], text);
		size += (size_t)snprintf(out + size, CODE_ADDRESSES_SIZE - size, "%s%s", count++ > 0 ? "," : "", text);
	}
}

/* With these framings, the separators do not travel, so both sides need the same one. */
static bool separates_records(enum framing framing)
{
	return framing != FRAMING_RAW && framing != FRAMING_WHOLE;
}

/* Messages hide every code, so this line does not pass through them. */
static void print_code(const struct common *common, const struct dial *own)
{
	const struct transfer *transfer = common->transfer;
	struct code code = {.use = transfer->code.use, .secret = common->network};
	struct buffer text = {0};

	if (transfer->advertise)
		snprintf(code.addresses, sizeof code.addresses, "%s", transfer->advertise);
	else
		list_addresses(own, code.addresses);
	if (code.addresses[0] == '\0')
		fail(EXIT_SYSTEM, "bind", NULL, "this host has no address to share; bring an interface up, or use --advertise");
	buffer_append(&text, bytes_of_text("run on the other host: mosaik "));
	buffer_append(&text, bytes_of_text(code.use == CODE_CONSUME ? "consume " : "produce "));
	if (separates_records(common->framing)) {
		buffer_append(&text, bytes_of_text("-F "));
		buffer_append(&text, bytes_of_text(framing_name(common->framing)));
		buffer_append(&text, bytes_of_text(" "));
	}
	code_format(&code, &text);
	buffer_append(&text, bytes_of_text("\n"));
	log_queue_write(buffer_bytes(&text), true);
	buffer_fini_secret(&text);
	memory_wipe(&code, sizeof code);
}

void transfer_configure(struct transfer *transfer, struct runtime_options *options)
{
	const char *advertise = transfer->advertise;

	if (advertise && (!code_accepts_addresses(bytes_of_text(advertise)) || !resolve_accepts(advertise)))
		usage_error("--advertise '%s' is not an address (HOST:PORT)", advertise);
	if (advertise)
		options_refuse_link_local("--advertise", advertise);
	transfer->peer = transfer->code.addresses;
	options->peer = &transfer->peer;
	options->peer_count = transfer->shares ? 0 : 1;
	options->advertise = advertise;
	options->admits = PEERS_FIRST_ONLY;
}

void transfer_start(const struct common *common, struct runtime *runtime)
{
	struct transfer *transfer = common->transfer;
	const struct dial own = runtime_token(runtime);
	msec wait = common->has_wait ? common->wait : transfer->shares ? MSEC_NEVER : ANSWER_WITHIN;

	transfer->answer_by = msec_after(runtime_now(runtime), wait);
	transfer->absent_since = MSEC_NEVER;
	if (transfer->shares)
		print_code(common, &own);
}

/* ---- failures ---- */

static bool is_sender(const struct transfer *transfer)
{
	return (transfer->code.use == CODE_CONSUME) == transfer->shares;
}

[[noreturn]] static void fail_unanswered(const struct transfer *transfer)
{
	if (transfer->shares)
		fail(EXIT_UNAVAILABLE, is_sender(transfer) ? "no-consumer" : "no-producer", NULL,
			"the code was not used within the wait (-w)");
	fail(EXIT_UNAVAILABLE, "code", NULL,
		"no answer from %s: the code was already used, its command has stopped, or its host is unreachable. "
		"In that case, share from this host with 'mosaik %s --share', or open a UDP port on the other host "
		"and share there with -b :PORT and --advertise HOST:PORT",
		transfer->code.addresses, is_sender(transfer) ? "produce" : "consume");
}

static void on_dial_failed(const struct common *common, enum error reason)
{
	const struct transfer *transfer = common->transfer;

	if (reason == ERROR_NO_CAPACITY)
		fail(EXIT_REFUSED, "code", NULL, "another process has used this code; share again for a new one");
	if (reason == ERROR_DIFFERENT_NETWORK)
		fail(EXIT_REFUSED, "code", NULL, "the process at %s has another code; use the code that it printed",
			transfer->code.addresses);
	if (error_is_of_release(reason))
		fail(EXIT_PROTOCOL, error_name(reason), NULL, "the process at %s %s", transfer->code.addresses,
			error_text(reason));
	if (reason == ERROR_REFUSED && !common->has_wait)
		fail_unanswered(transfer);
}

void transfer_on_fact(const struct common *common, struct runtime *runtime, const struct node_fact *fact)
{
	const struct id peer = runtime_pinned_peer(runtime);

	if (fact->kind == NODE_BOOTSTRAP_FAILED && id_is_zero(&peer))
		on_dial_failed(common, fact->reason);
	if (fact->kind == NODE_NEIGHBOUR_DOWN || fact->kind == NODE_NEIGHBOUR_UP)
		common->transfer->has_exited = fact->kind == NODE_NEIGHBOUR_DOWN &&
			(fact->reason == ERROR_GRACEFUL || fact->reason == ERROR_REFUSED);
}

void transfer_turn(struct transfer *transfer, msec now, struct runtime *runtime)
{
	const struct id peer = runtime_pinned_peer(runtime);

	if (id_is_zero(&peer)) {
		if (now >= transfer->answer_by)
			fail_unanswered(transfer);
		return;
	}
	transfer->answer_by = MSEC_NEVER;
	transfer->absent_since = runtime_way(runtime, &peer) == WAY_NONE ? msec_min(transfer->absent_since, now) : MSEC_NEVER;
	if (now >= transfer_deadline(transfer))
		fail(EXIT_IO, "vanished", NULL, "the transfer is incomplete: the %s %s",
			is_sender(transfer) ? "receiver" : "sender",
			transfer->has_exited ? "has exited" : "is unreachable, or has exited");
}

msec transfer_deadline(const struct transfer *transfer)
{
	if (transfer->absent_since == MSEC_NEVER)
		return transfer->answer_by;
	return transfer->absent_since + (transfer->has_exited ? FINISH_WITHIN : RECONNECT_WITHIN);
}
