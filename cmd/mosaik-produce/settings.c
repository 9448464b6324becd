/*
 * settings.c - the options of mosaik-produce.
 */
#include "cmd/mosaik-produce/settings.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cmd/mosaik-produce/numbered.h"
#include "program/options/retention_text.h"
#include "program/options/setting_text.h"
#include "core/base/memory.h"
#include "core/base/one_line.h"
#include "disk/inotify/watched_files.h"
#include "streams/replica/stream_batch.h"

#define TEXT_SAMPLE 4096 /* bytes at the start of the input in which a NUL means binary data */
#define FIELD(member, type) OPTION_FIELD(struct produce_settings, member, type)

#define MIN_CONSUMERS_DEFAULT 1
#define MIN_CONSUMERS_UNSAID UINT64_MAX
#define MAX_WAITING_DEFAULT 256
#define BUFFER_DEFAULT 1024
#define RETRY_DEFAULT 5
#define RATE_MAX 1000000000        /* records per span: far more than can be sent, and small enough that no product overflows */

static const struct option_row rows[] = {
	{0, "share", OPTION_FLAG, FIELD(transfer.shares, bool), NULL, NULL, "send stdin to the host that uses a new code"},
	{0, "advertise", OPTION_TEXT, FIELD(transfer.advertise, const char *), "ADDR", NULL,
		"with --share: put this address into the code"},
	{'m', "message", OPTION_TEXT, FIELD(message, const char *), "TEXT", NULL,
		"send TEXT as one record, and do not read stdin"},
	{'R', "replicated", OPTION_FLAG, FIELD(replicated, bool), NULL, NULL, "publish to a replicated stream"},
	{0, "no-compress", OPTION_FLAG, FIELD(no_compress, bool), NULL, "MOSAIK_NO_COMPRESS", "never compress records"},
	{0, "resend", OPTION_FLAG, FIELD(resend, bool), NULL, NULL, "also send spooled records that may be duplicates"},
	{0, "id-by", OPTION_TEXT, FIELD(id_by, const char *), "FIELD", NULL, "skip duplicates by the id in this JSON field"},
	{0, "as", OPTION_TEXT, FIELD(as, const char *), "NAME", NULL, "publish only records above the mark of NAME"},
	{0, "number-by", OPTION_TEXT, FIELD(number_by, const char *), "FIELD", NULL,
		"with --as: read the numbers from this JSON field"},
	{0, "after-mark", OPTION_NUMBER, FIELD(after_mark, uint64_t), "N", NULL, "with --as: fail if the mark is below N"},
	{0, "min-consumers", OPTION_NUMBER, FIELD(min_consumers, uint64_t), "N", "MOSAIK_MIN_CONSUMERS",
		"wait for N consumers (1; 0 with --keep or --data)"},
	{0, "max-consumers", OPTION_POSITIVE, FIELD(max_consumers, uint64_t), "N", "MOSAIK_MAX_CONSUMERS",
		"serve at most N consumers at a time"},
	{0, "accept-tag", OPTION_TEXTS, FIELD(accept_tags, struct texts), "TAG", "MOSAIK_ACCEPT_TAGS",
		"accept only consumers with TAG; repeatable"},
	{0, "on-slow", OPTION_TEXT, FIELD(on_slow_text, const char *), "POLICY", "MOSAIK_ON_SLOW",
		"slow consumers: block (default), disconnect, drop"},
	{0, "keep", OPTION_TEXT, FIELD(keep_text, const char *), "SIZE", "MOSAIK_KEEP",
		"retain this much; delete the rest, even if unread"},
	{0, "data", OPTION_TEXT, FIELD(data, const char *), "DIR", NULL, "store records in DIR, and resume after a restart"},
	{0, "file", OPTION_TEXTS, FIELD(files, struct texts), "PATTERN", NULL, "follow these files instead of stdin; needs --data"},
	{0, "exclude", OPTION_TEXTS, FIELD(exclusions, struct texts), "PATTERN", NULL,
		"with --file: ignore these files; repeatable"},
	{0, "from-end", OPTION_FLAG, FIELD(from_end, bool), NULL, NULL, "with --file: skip the lines that already exist"},
	{0, "join", OPTION_TEXT, FIELD(join, const char *), "REGEX", NULL, "with --file: join matching lines to the last one"},
	{0, "with-filename", OPTION_FLAG, FIELD(with_filename, bool), NULL, NULL,
		"with --file: start each record with its path"},
	{0, "collect", OPTION_TEXT, FIELD(collect, const char *), "STREAM", NULL,
		"copy the records of STREAM instead of stdin"},
	{0, "enqueue", OPTION_FLAG, FIELD(enqueue, bool), NULL, NULL, "add records to --data DIR, and exit"},
	{0, "follow", OPTION_FLAG, FIELD(follow, bool), NULL, NULL, "keep importing enqueued records after the input"},
	{0, "rewind", OPTION_TEXT, FIELD(rewind, const char *), "NAME=WHERE", NULL, "move the consumer group NAME in --data"},
	{0, "delete-group", OPTION_TEXT, FIELD(delete_group, const char *), "NAME", NULL,
		"delete the consumer group NAME from --data"},
	{0, "rate", OPTION_TEXT, FIELD(rate_text, const char *), "N/s", "MOSAIK_RATE", "send at most N records per second"},
	{0, "tee", OPTION_FLAG, FIELD(tee, bool), NULL, NULL, "also copy stdin to stdout"},
	{0, "undelivered", OPTION_TEXT, FIELD(undelivered, const char *), "FILE", "MOSAIK_UNDELIVERED",
		"append dead letters to FILE"},
	{0, "consumer-tag", OPTION_TEXTS, FIELD(consumer_tags, struct texts), "TAG", "MOSAIK_CONSUMER_TAGS",
		"wait only for consumers with TAG; repeatable"},
	{0, "max-waiting", OPTION_NUMBER, FIELD(max_waiting, uint64_t), "N", "MOSAIK_MAX_WAITING",
		"let N consumers wait for admission (default 256)"},
	{0, "require-ticket", OPTION_TEXTS, FIELD(tickets, struct texts), "KEY", NULL,
		"accept only consumers with a ticket signed by KEY"},
	{0, "max-rtt", OPTION_DURATION, FIELD(max_rtt, msec), "DUR", "MOSAIK_MAX_RTT",
		"refuse consumers with a round trip above DUR"},
	{0, "buffer", OPTION_POSITIVE, FIELD(buffer, uint64_t), "N", "MOSAIK_BUFFER", "queue N records for a slow consumer"},
	{0, "max-stall", OPTION_DURATION, FIELD(max_stall, msec), "DUR", "MOSAIK_MAX_STALL",
		"disconnect any consumer that stalls for DUR"},
	{0, "max-record", OPTION_SIZE, FIELD(max_record, uint64_t), "SIZE", "MOSAIK_MAX_RECORD",
		"limit the size of a record (default 16M)"},
	{0, "on-long", OPTION_TEXT, FIELD(on_long_text, const char *), "ACTION", "MOSAIK_ON_LONG",
		"handle a longer record (default: fail)"},
	{0, "replies", OPTION_FLAG, FIELD(replies, bool), NULL, "MOSAIK_REPLIES",
		"print the replies of 'mosaik consume --reply'"},
	{0, "retry", OPTION_POSITIVE, FIELD(retry, uint64_t), "N", "MOSAIK_RETRY",
		"fail a record after N attempts (default 5)"},
	{0, "backoff", OPTION_TEXT, FIELD(backoff_text, const char *), "DUR..DUR", NULL,
		"delay between attempts (default 1s..1m)"},
	{0, "linger", OPTION_DURATION, FIELD(linger, msec), "DUR", "MOSAIK_LINGER",
		"after the input, wait DUR for a consumer (5s)"},
	{.name = NULL}
};

static const struct option_modes modes[] = {
	{"advertise", .only_with = "share"},
	{"keep rewind delete-group tee replies undelivered min-consumers max-consumers max-waiting accept-tag consumer-tag max-rtt "
	 "on-slow buffer max-stall retry linger backoff",
		.not_with = "replicated", .advice = "the replicas retain the records and serve the consumers: see mosaik-stream(1)"},
	{"as", .only_with = "replicated number-by"},
	{"number-by after-mark", .only_with = "as"},
	{"data file collect enqueue follow resend", .not_with = "number-by", .advice = "the source keeps the records, so there is no spool"},
	{"id-by", .only_with = "replicated", .not_with = "as"},
	{"data file collect enqueue follow resend", .not_with = "id-by", .advice = "the source retries, so there is no spool"},
	{"resend", .only_with = "replicated data", .not_with = "enqueue"},
	{"follow", .not_with = "enqueue rewind delete-group"},
	{"follow", .only_with = "data", .advice = "to follow a log, use --data DIR --file FILE"},
	{"enqueue rewind delete-group file collect", .only_with = "data"},
	{"rewind", .not_with = "delete-group"},
	{"enqueue message", .not_with = "rewind delete-group"},
	{"collect tee file", .not_with = "enqueue rewind delete-group"},
	{"exclude from-end join with-filename", .only_with = "file"},
	{"message tee collect null json", .not_with = "file"},
	{"message tee replies rate", .not_with = "collect"},
	{"max-record", .not_with = "FORWARDER", .advice = "records are copied whole"},
	{"replies", .not_with = "tee", .advice = "both write to stdout"},
	{"replies", .not_with = "data", .advice = "replies are not stored"},
	{"null json", .not_with = "message", .advice = "its text is sent as one record"},
	{"message tee replies undelivered collect enqueue rewind delete-group file", .not_with = "ROUTER"},
	{.options = NULL}
};

#define CHOICES 3

/* Returns which of the names the text is. */
static size_t choose(const char *option, const char *text, const char *const names[CHOICES])
{
	for (size_t i = 0; i < CHOICES; i++)
		if (strcmp(text, names[i]) == 0)
			return i;
	usage_error("--%s: '%s' must be %s, %s or %s", option, text, names[0], names[1], names[2]);
}

static void read_choices(struct produce_settings *settings)
{
	static const char *const slow[CHOICES] = {[SLOW_BLOCK] = "block", [SLOW_DISCONNECT] = "disconnect", [SLOW_DROP] = "drop"};
	static const char *const too_long[CHOICES] = {[LONG_FAIL] = "fail", [LONG_SKIP] = "skip", [LONG_CUT] = "cut"};
	char problem[SETTING_PROBLEM_SIZE];

	settings->on_slow = (enum slow_policy)choose("on-slow", settings->on_slow_text, slow);
	settings->on_long = (enum long_action)choose("on-long", settings->on_long_text, too_long);
	if (settings->backoff_text && !setting_text_parse_backoff(settings->backoff_text, &settings->backoff, problem))
		usage_error("%s", problem);
}

/* "100", "100/s", "10/m", "1/h". */
static void read_rate(struct produce_settings *settings)
{
	static const struct {
		const char *name;
		msec span;
	} units[] = {{"", 1000}, {"/s", 1000}, {"/m", 60 * 1000}, {"/h", 3600 * 1000}};
	const char *text = settings->rate_text;
	char *unit = NULL;
	unsigned long long records;

	if (!text)
		return;
	errno = 0;
	records = isdigit((unsigned char)*text) ? strtoull(text, &unit, 10) : 0;
	for (size_t i = 0; records > 0 && records <= RATE_MAX && errno == 0 && i < sizeof units / sizeof units[0]; i++) {
		if (strcmp(unit, units[i].name) == 0) {
			settings->rate = (struct rate){records, units[i].span};
			return;
		}
	}
	usage_error("--rate: '%s' is not a rate (100/s, 10/m, 1/h)", text);
}

/* "64M", or with --data also "7d" and "all". */
static void read_keep(struct produce_settings *settings)
{
	const char *text = settings->keep_text;

	if (!text || strcmp(text, "none") == 0)
		return;
	char *copy = memory_copy_text(text);
	struct stream_retention retention = retention_text_parse(&(struct texts){&copy, 1});

	memory_free(copy);
	if (retention.deletes_finished)
		usage_error("--keep unfinished is a setting of a replicated stream; a spool (--data without --keep) does the same");
	settings->keep = retention.bytes;
	settings->keep_for = retention.age;
	if (settings->keep == UINT64_MAX && !settings->data)
		usage_error("--keep %s needs --data DIR; without it, give a size such as 64M", text);
}

void settings_check_input(const struct produce_settings *settings, struct bytes start)
{
	/* Windows shells write UTF-16. It is sent unchanged, but few consumers expect it. */
	if (is_utf16(start) && settings->common.framing == FRAMING_LINES)
		warn("the input is UTF-16 and is sent unchanged, so --where and --prefix will "
		     "not match; convert it with 'iconv -f UTF-16 -t UTF-8'");
	else if (memchr(start.data, '\0', start.size < settings->text_sample ? start.size : settings->text_sample))
		warn("the input has NUL bytes, but is split into lines; use -F raw on both sides and consume -e for a copy, "
			"-0 for records that end with NUL, or -F lines to confirm");
}

/* A file is checked before a consumer connects, and a pipe at its first read. */
static void check_stdin(struct produce_settings *settings)
{
	const char *variable = getenv("MOSAIK_FRAMING");
	uint8_t start[TEXT_SAMPLE];

	if (settings->message || settings->collect || settings->files.count > 0 || settings->rewind || settings->delete_group ||
		settings->common.framing != FRAMING_LINES || (variable && *variable) || options_was_typed(&command, &settings->common, "framing"))
		return;
	settings->text_sample = TEXT_SAMPLE;
	off_t offset = lseek(STDIN_FILENO, 0, SEEK_CUR);
	struct stat about;
	bool is_file = offset >= 0 && fstat(STDIN_FILENO, &about) == 0 && about.st_size > 0;
	ssize_t size = is_file ? pread(STDIN_FILENO, start, sizeof start, offset) : 0;
	if (size > 0 && !is_utf16(bytes_of(start, (size_t)size))) {
		settings_check_input(settings, bytes_of(start, (size_t)size));
		settings->text_sample = 0;
	}
}

void settings_read(struct produce_settings *settings)
{
	struct stat input;

	/* A collector spools a longer record and stops there. If it refused the record, the source would drop it. */
	if (settings->replicated && settings->collect)
		settings->max_record = RECORD_SIZE_LIMIT;
	else if (settings->replicated && settings->max_record > STREAM_RECORD_MAX)
		settings->max_record = STREAM_RECORD_MAX;
	read_keep(settings);
	read_choices(settings);
	read_rate(settings);
	check_stdin(settings);
	if (settings->data && settings->common.framing == FRAMING_WHOLE && !settings->message && !settings->collect &&
		!settings->rewind && !settings->delete_group && fstat(STDIN_FILENO, &input) == 0 && S_ISCHR(input.st_mode) && !isatty(STDIN_FILENO))
		warn("-F whole stores an empty input as a record; omit -F to deliver only the stored records, or use -m ''");
	settings->form = settings->message || settings->collect || settings->as || settings->id_by ? RECORD_FORM_DELIMITED :
		framing_form(settings->common.framing);
	/* What is kept is there for the first consumer, too. */
	if (settings->min_consumers == MIN_CONSUMERS_UNSAID)
		settings->min_consumers = settings_keep(settings) ? 0 : MIN_CONSUMERS_DEFAULT;
	if (settings->min_consumers == 0 && !settings->replicated && !settings->collect && options_was_typed(&command, &settings->common, "wait"))
		warn("-w has no effect, because this command waits for no first consumer; see --min-consumers and --linger");
}

regex_t settings_join;

static void compile_join(const struct produce_settings *settings)
{
	int error = regcomp(&settings_join, settings->join, REG_EXTENDED | REG_NOSUB);
	char reason[128];

	if (error != 0) {
		regerror(error, &settings_join, reason, sizeof reason);
		usage_error("--join: '%s' is not an extended regular expression: %s", settings->join, reason);
	}
	for (const char *at = settings->join; (at = strchr(at, '\\')) != NULL && at[1]; at += 2)
		if (strchr("dDt", at[1]))
			usage_error("--join: extended regular expressions have no \\%c; use [0-9], [^0-9] or \\s", at[1]);
}

static void check_files(const struct produce_settings *settings)
{
	struct stat about;

	if (settings->files.count == 0)
		return;
	if (settings->with_filename && settings->max_record < FOLLOWER_NAMED_MIN)
		usage_error("--with-filename needs a --max-record of at least 8K, because the name is part of each record");
	if (settings->join)
		compile_join(settings);
	if (settings->common.framing != FRAMING_LINES)
		usage_error("--file sends each line unchanged, so it cannot be used with another framing");
	for (size_t i = 0; i < settings->files.count; i++) {
		const char *pattern = settings->files.text[i];

		if (!*pattern || pattern[strlen(pattern) - 1] == '/' || (stat(pattern, &about) == 0 && !S_ISREG(about.st_mode)))
			usage_error("--file: '%s' is not a regular file; give a file, or a pattern such as 'logs/*.log'", pattern);
		if (strstr(pattern, "**/"))
			usage_error("--file: '%s': ** is not supported; repeat --file with one * for each level of directories", pattern);
	}
}

/* A maximum above the limit does no harm, but a minimum above it could never be met. */
static void check_consumers(const struct produce_settings *settings)
{
	if (settings->min_consumers > STREAM_SUBSCRIBERS_MAX && settings->min_consumers != MIN_CONSUMERS_UNSAID)
		usage_error("--min-consumers: a producer serves at most %d consumers", STREAM_SUBSCRIBERS_MAX);
	if (settings->max_consumers > STREAM_SUBSCRIBERS_MAX)
		warn("--max-consumers: a producer serves at most %d consumers", STREAM_SUBSCRIBERS_MAX);
	if (settings->max_waiting > STREAM_WAITING_MAX)
		warn("--max-waiting: at most %d consumers can wait for a producer", STREAM_WAITING_MAX);
}

static void check_replicated(const struct produce_settings *settings)
{
	if (!settings->replicated)
		return;
	if (settings->collect)
		options_enter_mode(&command, &settings->common, "FORWARDER", "with --collect and --replicated");
	if (settings->collect && strcmp(settings->on_long_text, "cut") == 0)
		usage_error("--collect with --replicated copies records whole, so it cannot be used with --on-long cut");
	if (settings->id_by && settings->id_by[0] == '\0')
		usage_error("--id-by needs the name of a JSON field");
	if (settings->id_by && (settings->common.framing == FRAMING_RAW || strcmp(settings->on_long_text, "cut") == 0))
		usage_error("--id-by needs whole JSON objects, so it cannot be used with -F raw or --on-long cut");
	if (settings->max_record > STREAM_RECORD_MAX && settings->max_record != RECORD_SIZE_MAX)
		usage_error("--max-record: a record of a replicated stream has at most 1023K");
}

static int read_operands(void *of, int argc, char **argv, int first)
{
	struct produce_settings *settings = of;

	return transfer_read_operands(&settings->transfer, &settings->common,
		&(struct transfer_line){&command, CODE_PRODUCE, argc, argv, first});
}

static void check(const void *of)
{
	const struct produce_settings *settings = of;

	numbered_check_options(settings);
	check_replicated(settings);
	check_files(settings);
	check_consumers(settings);
	if (settings->max_record == 0 || settings->max_record > RECORD_SIZE_LIMIT)
		usage_error("--max-record must be between 1 and 1G");
	if (settings->max_consumers > 0 && settings->max_consumers < settings->min_consumers &&
		settings->min_consumers != MIN_CONSUMERS_UNSAID)
		usage_error("--max-consumers is less than --min-consumers");
	if (settings->max_stall == 0)
		usage_error("--max-stall 0 would disconnect every consumer; use 'inf' to wait forever");
}

const struct produce_settings settings_defaults = {
	.common = COMMON_DEFAULTS(MSEC_NEVER),
	.min_consumers = MIN_CONSUMERS_UNSAID,
	.keep_for = MSEC_NEVER,
	.max_waiting = MAX_WAITING_DEFAULT,
	.max_rtt = MSEC_NEVER,
	.on_slow_text = "block",
	.buffer = BUFFER_DEFAULT,
	.max_stall = MAX_STALL_UNSET,
	.retry = RETRY_DEFAULT,
	.linger = LINGER_UNSET,
	.max_record = RECORD_SIZE_MAX,
	.on_long_text = "fail",
};

static const char *const examples[] = {
	"# Append to a replicated stream, which the daemons store:",
	"mosaik stream create orders",
	"echo hello | mosaik produce --replicated orders",
	"# Send to another host. This prints the command to run there:",
	"tar -c -C /usr/share/common-licenses . | mosaik produce --share",
	NULL,
};

static const struct help_note notes[] = {
	{NULL, "", "--json", "send only the member \"data\" of each JSON object"},
	{.subcommands = NULL}
};

const struct command command = {
	.name = "mosaik-produce",
	.usage = "[options] STREAM",
	.examples = examples,
	.frequent = "share replicated message data file keep peer bind advertise framing stats",
	.options = rows,
	.modes = modes,
	.notes = notes,
	.common = "network network-file peer tag ticket raw-ticket identity bind no-local discover no-names name timeout wait framing null json quiet verbose ready-fd stats",
	.read_operands = read_operands,
	.check = check,
	.operand_option = "message",
	.operand_hint = "for several records, use: printf '%s\\n' ONE TWO | mosaik-produce STREAM",
};
