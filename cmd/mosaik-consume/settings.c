/*
 * settings.c - the options of mosaik-consume.
 */
#include "cmd/mosaik-consume/settings.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/minmax.h"
#include "program/lease/persistent_command.h"
#include "program/options/setting_text.h"
#include "io/locate/tunnel.h"
#include "io/os/host.h"
#include "streams/ledger/stage_wire.h"

#include "program/consumers/group_options.h"

#define PARALLEL_MAX 256
#define PREFETCH_MAX 4096
#define RANGE_WAIT 10000           /* msec; the default of -w with --to */
#define RANGE_WAIT_TUNNEL 60000    /* the same through an exec: command, which may have to log in first */
#define FIELD(member, type) OPTION_FIELD(struct consume_settings, member, type)

static const struct option_row rows[] = {
	{0, "share", OPTION_FLAG, FIELD(transfer.shares, bool), NULL, NULL, "receive from the host that uses a new code"},
	{0, "advertise", OPTION_TEXT, FIELD(transfer.advertise, const char *), "ADDR", NULL,
		"with --share: put this address into the code"},
	{'c', "count", OPTION_POSITIVE, FIELD(count, uint64_t), "N", NULL, "exit after N records"},
	{0, "as", OPTION_TEXT, FIELD(as, const char *), "NAME", "MOSAIK_AS", "share the records in the consumer group NAME"},
	{0, "into", OPTION_TEXT, FIELD(into, const char *), "TARGET", NULL, "with --as: append the output to the stream TARGET"},
	{0, "into-code-file", OPTION_TEXT, FIELD(into_network.code_file, const char *), "FILE", NULL,
		"TARGET is in the network of the code in FILE"},
	{0, "into-network-file", OPTION_TEXT, FIELD(into_network.network_file, const char *), "FILE", NULL,
		"TARGET is in the network that FILE describes"},
	{0, "order-by", OPTION_TEXT, FIELD(order_by, const char *), "FIELD", NULL, "with --as: keep order by FIELD"},
	{0, "ordered", OPTION_FLAG, FIELD(ordered, bool), NULL, NULL, "with --as: run all records in order"},
	{0, "attempts", OPTION_POSITIVE_OR_INF, FIELD(attempts, uint64_t), "N", NULL, "with --as: try a record up to N times, or inf"},
	{0, "backoff", OPTION_TEXT, FIELD(backoff, const char *), "RANGE", NULL, "with --as: set the retry delays, as in 30s..1h"},
	{0, "reject-on", OPTION_TEXT, FIELD(style.reject_on, const char *), "LIST", NULL, "with --as: fail a record at once on these statuses"},
	{0, "keep-stderr", OPTION_FLAG, FIELD(style.keeps_stderr, bool), NULL, NULL, "with --as: store the end of stderr as the error"},
	{0, "batch", OPTION_POSITIVE, FIELD(style.batch.size, uint64_t), "N", NULL, "with --as: pass up to N records to one COMMAND"},
	{0, "batch-wait", OPTION_DURATION, FIELD(style.batch.wait, msec), "DUR", NULL, "wait up to DUR for a batch to fill"},
	{0, "job-timeout", OPTION_DURATION, FIELD(job_timeout, msec), "DUR", NULL, "stop COMMAND after DUR, as a failed attempt"},
	{0, "drain", OPTION_DURATION, FIELD(drain, msec), "DUR", NULL, "after a signal, let commands run for DUR"},
	{0, "persistent", OPTION_VARIANT_1, FIELD(style.protocol, enum worker_protocol), NULL, NULL,
		"keep COMMAND running, and pass records as lines:\n"
		"it reads 'job ID AGAIN DATA', and must print and\n"
		"flush 'ok ID' or 'err ID'; tabs separate fields"},
	{0, "persistent-json", OPTION_VARIANT_2, FIELD(style.protocol, enum worker_protocol), NULL, NULL,
		"keep COMMAND running, and exchange JSON lines"},
	{0, "prefetch", OPTION_NUMBER, FIELD(prefetch, uint64_t), "N", NULL, "with --as: let N records wait for a free command"},
	{0, "arg", OPTION_FLAG, FIELD(style.argument, bool), NULL, NULL, "pass the record as the last argument of COMMAND"},
	{0, "last", OPTION_POSITIVE, FIELD(last, uint64_t), "N", NULL, "peek at the last N records, and exit"},
	{0, "peek", OPTION_FLAG, FIELD(peek, bool), NULL, NULL, "read without acknowledging, so nothing is deleted"},
	{0, "ack", OPTION_FLAG, FIELD(ack, bool), NULL, "MOSAIK_ACK", "let --to or a filter delete a spool's records"},
	{0, "no-sync", OPTION_FLAG, FIELD(no_sync, bool), NULL, NULL, "with --as: acknowledge before a file is synced"},
	{0, "reply", OPTION_FLAG, FIELD(reply, bool), NULL, "MOSAIK_REPLY", "send the output of COMMAND to the producer"},
	{0, "from", OPTION_TEXT, FIELD(from_text, const char *), "WHERE", "MOSAIK_FROM",
		"start at begin, end[-N], an offset, -10m or a time:\n"
		"2026-01-31[T12:00[:00][Z|+01:00]] or @SECONDS"},
	{0, "to", OPTION_TEXT, FIELD(to_text, const char *), "end|OFFSET", NULL,
		"exit at the current end, an offset, -10m or a time\n"
		"such as 2026-01-31T12:00; not with --as or --reply"},
	{'e', "end", OPTION_FLAG, FIELD(end, bool), NULL, NULL, "exit when all known producers have ended"},
	{0, "idle", OPTION_DURATION, FIELD(idle, msec), "DUR", "MOSAIK_IDLE", "exit after DUR without a record"},
	{0, "for", OPTION_DURATION, FIELD(run_for, msec), "DUR", "MOSAIK_FOR", "exit after DUR"},
	{0, "producer-tag", OPTION_TEXTS, FIELD(producer_tags, struct texts), "TAG", "MOSAIK_PRODUCER_TAGS",
		"read only from producers with TAG; repeatable"},
	{0, "prefix", OPTION_TEXT, FIELD(prefix, const char *), "TEXT", "MOSAIK_PREFIX", "select records that start with TEXT"},
	{0, "where", OPTION_TEXTS, FIELD(where, struct texts), "FIELD=VALUE", NULL,
		"select JSON records; also != < <= > >= and ~GLOB;\n"
		"!= also matches records without FIELD"},
	{'P', "parallel", OPTION_POSITIVE, FIELD(parallel, uint64_t), "N", "MOSAIK_PARALLEL", "run up to N commands at a time (default 1)"},
	{0, "strict", OPTION_FLAG, FIELD(strict, bool), NULL, "MOSAIK_STRICT", "stop at the first missed record"},
	{0, "producer", OPTION_TEXTS, FIELD(producers, struct texts), "PEER", "MOSAIK_PRODUCERS",
		"read only from PEER; repeatable"},
	{0, "min-producers", OPTION_POSITIVE, FIELD(min_producers, uint64_t), "N", "MOSAIK_MIN_PRODUCERS",
		"with -e: wait for at least N producers"},
	{0, "require-ticket", OPTION_TEXTS, FIELD(tickets, struct texts), "KEY", NULL,
		"accept only producers with a ticket signed by KEY"},
	{0, "max-rtt", OPTION_DURATION, FIELD(max_rtt, msec), "DUR", "MOSAIK_MAX_RTT",
		"ignore producers with a round trip above DUR"},
	{0, "max-record", OPTION_SIZE, FIELD(max_record, uint64_t), "SIZE", "MOSAIK_MAX_RECORD",
		"skip records above SIZE (default: stop above 16M)"},
	{.name = NULL}
};

static const struct option_modes modes[] = {
	{"advertise", .only_with = "share"},
	{"into-code-file into-network-file", .only_with = "into"},
	{"into ordered order-by attempts backoff batch reject-on keep-stderr prefetch", .only_with = "as"},
	{"ordered order-by prefetch persistent persistent-json arg reply", .not_with = "into",
		.advice = "a stage passes batches on stdin, and keeps their order"},
	{"end min-producers producer producer-tag max-rtt max-record ack no-sync no-names", .not_with = "into"},
	{"framing null json", .not_with = "COPY", .advice = "the records keep their framing"},
	{"ordered order-by", .only_with = "CMD", .advice = "a pipe does not show when a record is finished"},
	{"reply persistent persistent-json arg job-timeout drain batch reject-on keep-stderr prefetch", .only_with = "CMD"},
	{"ordered order-by", .not_with = "reply", .advice = "a failed request would block later ones"},
	{"order-by batch", .not_with = "ordered", .advice = "it runs one record at a time"},
	{"prefetch", .not_with = "ordered order-by"},
	{"arg batch", .not_with = "persistent persistent-json"},
	{"batch", .not_with = "arg", .advice = "a batch is passed on stdin"},
	{"batch-wait", .only_with = "batch"},
	{"persistent persistent-json batch prefix where", .not_with = "reply", .advice = "each record needs a reply of its own"},
	{"from to as reply", .not_with = "last", .advice = "--last N means --peek --from end-N --to end"},
	{"to peek", .not_with = "as reply", .advice = "it is for plain consumers"},
	{.options = NULL}
};

static int read_operands(void *of, int argc, char **argv, int first)
{
	struct consume_settings *settings = of;

	first = transfer_read_operands(&settings->transfer, &settings->common,
		&(struct transfer_line){&command, CODE_CONSUME, argc, argv, first});
	if (settings->common.transfer)
		settings->end = settings->strict = true;
	return first;
}

static void check(const void *of)
{
	static const char *const option_of[] = {[WORKER_NONE] = "--arg", [WORKER_TEXT] = "--persistent", [WORKER_JSON] = "--persistent-json"};
	const struct consume_settings *settings = of;
	bool is_persistent = settings->style.protocol != WORKER_NONE;
	enum framing framing = settings->common.framing;

	if (settings->max_record == 0 || settings->max_record > RECORD_SIZE_LIMIT)
		usage_error("--max-record must be between 1 and 1G");
	if (settings->last > INT64_MAX)
		usage_error("--last: the number is too large");
	if (settings->attempts > UINT32_MAX && settings->attempts != UINT64_MAX)
		usage_error("--attempts must be at most %lu, or inf", (unsigned long)UINT32_MAX);
	if (settings->prefetch > PREFETCH_MAX)
		usage_error("--prefetch must be at most %d", PREFETCH_MAX);
	if (settings->parallel == 0 || settings->parallel > PARALLEL_MAX)
		usage_error("-P must be between 1 and %d", PARALLEL_MAX);
	if (settings->parallel > 1 && (settings->common.behind == 0 || settings->ordered))
		usage_error("-P must be 1 %s", settings->ordered ? "with --ordered" : "without a command after '--'");
	if (settings->parallel > PERSISTENT_COMMANDS_MAX && (is_persistent || settings->order_by))
		usage_error("-P must be at most %d with --persistent or --order-by", PERSISTENT_COMMANDS_MAX);
	if ((is_persistent || settings->style.argument) && framing != FRAMING_LINES && framing != FRAMING_JSON)
		usage_error("%s delimits the record by itself, so the only framing that it takes is json",
			option_of[settings->style.protocol]);
}

/* A read that is meant to end by itself must not wait forever for its stream. */
static msec bounded_wait(const struct common *common)
{
	if (common->has_wait)
		return common->wait;
	for (size_t i = 0; i < common->peers.count; i++)
		if (tunnel_is_command(common->peers.text[i]))
			return RANGE_WAIT_TUNNEL;
	return RANGE_WAIT;
}

msec settings_leader_wait(const struct consume_settings *settings)
{
	return msec_max(bounded_wait(&settings->common), settings->common.has_wait ? 0 : settings->idle);
}

static void read_limit(struct consume_settings *settings)
{
	struct given_position given = stream_offset_parse("--to", settings->to_text, POSITION_END, settings->wall);
	struct origin to = given.origin;

	settings->to = (struct stream_limit){to.kind == ORIGIN_NEW ? LIMIT_END : to.kind == ORIGIN_AGE ? LIMIT_AGE : LIMIT_OFFSET, to.value};
	settings->to_date = given.date;
	settings->end = true;
	if (to.kind == ORIGIN_AGE && settings->from.kind == ORIGIN_AGE && settings->from.value < to.value)
		usage_error("--from is later than --to; give the earlier time first, as in --from -2h --to -1h");
	settings->common.wait = bounded_wait(&settings->common);
	settings->common.has_wait = true;
}

/* Returns the text of --from without a leading RUN:. */
static const char *read_run(struct consume_settings *settings)
{
	const char *text = settings->from_text, *colon = text + strspn(text, "0123456789");

	if (*colon != ':')
		return text;
	settings->from_run = strtoull(text, NULL, 10);
	if (!stream_run_is_persistent(settings->from_run) || colon[1 + strspn(colon + 1, "0123456789")] != '\0')
		usage_error("--from: '%s' is not RUN:OFFSET, with a run as -j prints it; a time needs a date", text);
	if (settings->as || settings->reply)
		usage_error("--from RUN:OFFSET is for plain consumers: it cannot be used with --as or --reply");
	return colon + 1;
}

static void read_start(struct consume_settings *settings)
{
	struct given_position given = stream_offset_parse("--from", read_run(settings), POSITION_START, settings->wall);

	settings->from = given.origin;
	settings->from_date = given.date;
}

static void read_cursor(struct consume_settings *settings)
{
	if (!resume_cursor_parse(bytes_of_text(settings->from_text), &settings->cursor))
		usage_error("--from: '%s' is not a cursor as -j prints it", settings->from_text);
	if (settings->as || settings->reply)
		usage_error("--from CURSOR is for plain consumers: it cannot be used with --as or --reply");
	settings->from = (struct origin){ORIGIN_RECORD, settings->cursor.offset};
}

static void check_stage(const struct consume_settings *settings)
{
	enum framing framing = settings->common.framing;

	if (settings->common.behind == 0)
		options_enter_mode(&command, &settings->common, "COPY", "with --into and no command");
	if (framing == FRAMING_RAW || framing == FRAMING_WHOLE)
		usage_error("--into cannot be used with -F %s, which does not separate records", framing_name(framing));
	if (settings->from.kind == ORIGIN_LAST)
		usage_error("--from end-N cannot be used with --into; give an offset or a time");
	if (!card_is_name(bytes_of_text(settings->as)))
		usage_error("--as: a stage needs a printable name of at most %d bytes", ENTRY_NAME_MAX);
	if (!stage_target_is_valid(bytes_of_text(settings->into)))
		usage_error("--into needs a printable name of at most %d bytes", STAGE_TARGET_MAX);
}

void settings_read(struct consume_settings *settings)
{
	const char *variable = getenv("MOSAIK_FRAMING"), *size = getenv("MOSAIK_MAX_RECORD");
	char problem[SETTING_PROBLEM_SIZE];

	settings->skips_oversized = (size && *size) || options_was_typed(&command, &settings->common, "max-record");
	if (settings->style.protocol == WORKER_JSON)
		settings->common.framing = FRAMING_JSON;
	if (settings->style.protocol != WORKER_NONE || settings->style.argument)
		settings->form = RECORD_FORM_DELIMITED;
	else if (settings->common.framing != FRAMING_LINES || (variable && *variable) || options_was_typed(&command, &settings->common, "framing"))
		settings->form = framing_form(settings->common.framing);
	if (settings->last > 0) {
		settings->from = (struct origin){ORIGIN_LAST, settings->last};
		settings->to_text = "end";
		settings->peek = true;
	}
	settings->mode = group_options_order(settings->ordered, settings->order_by);
	settings->mode.retry.attempts = settings->attempts;
	if (settings->backoff && !setting_text_parse_backoff(settings->backoff, &settings->mode.retry.backoff, problem))
		usage_error("%s", problem);
	command_style_settle(&settings->style, settings->common.framing, settings->parallel);
	settings->wall = host_wall();
	if (settings->from_text && settings->from_text[0] != '@' && strchr(settings->from_text, '@'))
		read_cursor(settings);
	else if (settings->from_text)
		read_start(settings);
	if (settings->to_text)
		read_limit(settings);
	if (settings->into)
		check_stage(settings);
}

void settings_update_ages(const struct consume_settings *settings, msec wall, struct consumer_options *options)
{
	const struct given_position to = {{ORIGIN_AGE, settings->to.offset}, settings->wall, 0};

	options->from_date = settings->from_date;
	options->to_date = settings->to_date;
	options->from = stream_offset_at((struct given_position){settings->from, settings->wall, 0}, wall);
	if (settings->to.kind == LIMIT_AGE)
		options->to.offset = stream_offset_at(to, wall).value;
}

enum access_verb settings_permission(const struct consume_settings *settings)
{
	return settings->peek ? ACCESS_PEEK : settings->as || settings->reply ? ACCESS_WORK : ACCESS_READ;
}

bool settings_spares_spool(const struct consume_settings *settings)
{
	bool selects = settings->to.kind != LIMIT_NONE || settings->prefix || settings->where.count > 0;

	return selects && !settings->as && !settings->peek && !settings->ack;
}

uint64_t settings_room(const struct consume_settings *settings, uint64_t most)
{
	return settings->count > 0 && settings->count < most ? settings->count : most;
}

uint64_t settings_command_room(const struct consume_settings *settings)
{
	return settings_room(settings, settings->parallel * command_style_records(&settings->style) + settings->prefetch);
}

struct consumer_options settings_consumer(const struct consume_settings *settings, bool has_command)
{
	struct consumer_options options = {.record_max = settings->max_record, .from = settings->from, .to = settings->to,
		.wants_stamps = has_command || settings->common.framing == FRAMING_JSON, .runs_commands = has_command, .peeks = settings->peek};

	options.wants_about = true;
	options.from_run = settings->from_run;
	options.spares_spool = settings_spares_spool(settings);
	if (!settings->as && !settings->reply)
		return options;
	options.crew = options_id("--as", settings->as ? settings->as : "--reply");
	options.room = has_command ? settings_command_room(settings) : settings_room(settings, GROUP_MEMBER_RECORDS);
	options.room_max = has_command ? 0 : settings_room(settings, GROUP_MEMBER_RECORDS_MAX);
	options.answers = settings->reply;
	options.mode = settings->mode;
	options.batch = settings->style.batch.size;
	options.rejects = settings->style.reject_on != NULL;
	options.rejoins = !settings->end;
	if (settings->as && !settings->common.no_names && card_is_name(bytes_of_text(settings->as)))
		options.label = settings->as;
	return options;
}

void settings_criteria(const struct consume_settings *settings, struct buffer *out)
{
	group_options_criteria(settings->prefix, &settings->where, out);
}

const struct consume_settings settings_defaults = {
	.common = COMMON_DEFAULTS(MSEC_NEVER),
	.idle = MSEC_NEVER,
	.run_for = MSEC_NEVER,
	.min_producers = 1,
	.max_rtt = MSEC_NEVER,
	.parallel = 1,
	.max_record = RECORD_SIZE_MAX,
};

static const char *const examples[] = {
	"# Receive from 'mosaik produce --share', which prints the CODE:",
	"mosaik consume CODE >copy",
	"# Read a replicated stream; the group billing resumes where it stopped:",
	"mosaik stream create orders",
	"seq 3 | mosaik produce --replicated orders",
	"mosaik consume --from begin --to end orders",
	"mosaik consume --as billing -c 3 orders -- cat",
	"# Transform it exactly once; the command reads many records at a time:",
	"mosaik stream create ones",
	"mosaik consume --as pick --into ones -c 3 orders -- sed -n /1/p",
	NULL,
};

const struct command command = {
	.name = "mosaik-consume",
	.usage = "[options] STREAM... [-- COMMAND...]",
	.examples = examples,
	.frequent = "share as into from to last where end count idle parallel peer framing json",
	.options = rows,
	.modes = modes,
	.common = "network network-file peer tag ticket raw-ticket identity bind no-local discover no-names name timeout wait framing null json quiet verbose ready-fd stats",
	.read_operands = read_operands,
	.check = check,
};
