/*
 * options.c - runs getopt_long over tables, then reads from the environment what the command line did not set.
 *
 * getopt_long is used in its "in order" mode (the letters begin with '-'), in which it does not permute argv. So
 * argv[optind] is always the next element, and an abbreviated or unknown long option can be refused before
 * getopt_long accepts or misnames it. Operands are collected here instead.
 */
#include "program/options/options_internal.h"

#include <ctype.h>
#include <fcntl.h>
#include <getopt.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "mesh/access/code.h"
#include "program/options/discover.h"
#include "program/options/exit.h"
#include "program/options/host_config.h"
#include "program/options/host_service.h"
#include "program/options/network_file.h"
#include "core/base/near.h"
#include "program/options/printed.h"
#include "program/options/rule_part.h"
#include "program/options/suggest.h"
#include "node/node.h"
#include "io/locate/mdns_child.h"
#include "io/locate/tunnel.h"
#include "node/version.h"
#include "io/os/core_dump.h"

#define SHARED_PREFIX "MOSAIK_"
#define VARIABLE_MAX 64
#define MEMORY_LEAST ((size_t)4 << 20)        /* bytes that every node needs after its start */
#define MOST_VERBOSE (LOG_TRACE - LOG_WARN)   /* further -v add nothing */
#define LONG_NAME OPTIONS_SHORT_SIZE   /* bytes: people do not type such names, so they are secrets */
#define SHOWN 10                       /* bytes, as of a peer's id */
#define PATH_SIZE 4096
#define TRANSFER_VARIABLES "bind name no-names timeout wait ready-fd stats"   /* the others configure a lasting network */

#define FIELD(member, type) OPTION_FIELD(struct common, member, type)

static const struct option_row common_rows[] = {
	{'n', "network", OPTION_TEXT, FIELD(network_text, const char *), "NAME", "MOSAIK_NETWORK MOSAIK_NETWORK_ID",
		"use NAME as the secret; prefer --network-file FILE"},
	{'p', "peer", OPTION_PEERS, FIELD(peers, struct texts), "ADDR", "MOSAIK_PEERS",
		"connect to [PEERID@]HOST:PORT; repeatable"},
	{'t', "tag", OPTION_TEXTS, FIELD(tags, struct texts), "TAG", "MOSAIK_TAGS", "publish TAG for this node; repeatable"},
	{'i', "identity", OPTION_TEXT, FIELD(identity_path, const char *), "FILE", "MOSAIK_IDENTITY",
		"read the node key from FILE"},
	{'b', "bind", OPTION_TEXT, FIELD(bind_text, const char *), "ADDR", "MOSAIK_BIND", "listen on this UDP address"},
	{0, "ticket", OPTION_TEXTS, FIELD(tickets, struct texts), "FILE", "MOSAIK_TICKET",
		"present the ticket in FILE to peers"},
	{0, "raw-ticket", OPTION_TEXTS, FIELD(raw_tickets, struct texts), "FILE", "MOSAIK_RAW_TICKET",
		"present FILE as a ticket that is not a JWT"},
	{0, "require-ticket", OPTION_TEXTS, FIELD(rules, struct texts), "RULE", NULL,
		"accept only peers with a ticket that meets RULE"},
	{0, "network-file", OPTION_TEXT, FIELD(network_file, const char *), "FILE", "MOSAIK_NETWORK_FILE",
		"read the network secret from FILE"},
	{0, "no-local", OPTION_FLAG, FIELD(no_local, bool), NULL, "MOSAIK_NO_LOCAL", "do not look for nodes on this host"},
	{0, "discover", OPTION_TEXT, FIELD(discover, const char *), "HOW", "MOSAIK_DISCOVER",
		"find nodes by mdns (LAN) or dht (internet)"},
	{0, "no-names", OPTION_FLAG, FIELD(no_names, bool), NULL, "MOSAIK_NO_NAMES", "publish only the ids of tags, streams and stores"},
	{0, "name", OPTION_TEXT, FIELD(host_name, const char *), "NAME", "MOSAIK_NAME", "publish NAME as the host name"},
	{'W', "timeout", OPTION_DURATION, FIELD(timeout, msec), "DUR", "MOSAIK_TIMEOUT",
		"set a deadline for the whole operation"},
	{'w', "wait", OPTION_DURATION, FIELD(wait, msec), "DUR", "MOSAIK_WAIT", "wait up to DUR for the other side"},
	{'F', "framing", OPTION_FRAMING, FIELD(framing, enum framing), "KIND", "MOSAIK_FRAMING",
		"lines, null, u32, raw, whole, json or cbor"},
	{'0', "null", OPTION_FLAG, FIELD(null, bool), NULL, NULL, "same as -F null"},
	{'j', "json", OPTION_FLAG, FIELD(json, bool), NULL, NULL, "use one JSON object per line"},
	{'o', "columns", OPTION_TEXT, FIELD(columns, const char *), "COLS", NULL,
		"print only these comma-separated columns"},
	{'q', "quiet", OPTION_FLAG, FIELD(quiet, bool), NULL, NULL, "print only errors on stderr"},
	{'v', "verbose", OPTION_COUNT, FIELD(verbose, unsigned), NULL, NULL, "log more on stderr; repeatable"},
	{0, "ready-fd", OPTION_NUMBER, FIELD(ready_fd, uint64_t), "N", "MOSAIK_READY_FD",
		"write a newline to descriptor N when ready"},
	{0, "stats", OPTION_OPTIONAL_DURATION, FIELD(stats, msec), "DUR", "MOSAIK_STATS", "print statistics on stderr every DUR (1s)"},
	{.name = NULL}
};

_Static_assert(OPTIONS_ROWS_MAX <= sizeof ((struct common *)0)->said * CHAR_BIT, "a bit for each");

bool options_has_word(const char *words, const char *word)
{
	size_t size = strlen(word);

	for (const char *at = words; size > 0 && (at = strstr(at, word)) != NULL; at += size)
		if ((at == words || at[-1] == ' ') && (at[size] == ' ' || at[size] == '\0'))
			return true;
	return false;
}

static void rows_add(struct option_rows *rows, const struct option_row *row)
{
	ASSERT(rows->count < OPTIONS_ROWS_MAX);
	for (size_t i = 0; i < rows->count; i++) {
		ASSERT(strcmp(rows->row[i]->name, row->name) != 0);
		ASSERT(row->letter == 0 || rows->row[i]->letter != row->letter);
	}
	rows->row[rows->count++] = row;
}

static bool rows_have(const struct option_rows *rows, const char *name)
{
	for (size_t i = 0; i < rows->count; i++)
		if (strcmp(rows->row[i]->name, name) == 0)
			return true;
	return false;
}

void options_rows(const struct command *command, struct option_rows *rows)
{
	*rows = (struct option_rows){0};
	size_t settings = command->kinds ? setting_options_rows(command->kinds, rows->of_settings) : 0;

	for (const struct option_row *row = command->options; row && row->name; row++) {
		if (!option_is_setting(row))
			rows_add(rows, row);
		for (size_t i = 0; option_is_setting(row) && i < settings; i++)
			if (strcmp(rows->of_settings[i].name, row->name) == 0)
				rows_add(rows, &rows->of_settings[i]);
	}
	for (size_t i = 0; i < settings; i++)
		if (!rows_have(rows, rows->of_settings[i].name))
			rows_add(rows, &rows->of_settings[i]);
	rows->own = rows->count;
	for (const struct option_row *row = common_rows; row->name; row++)
		if (command->common && options_has_word(command->common, row->name))
			rows_add(rows, row);
}

/* ---- the network secret ---- */

/*
 * Messages name a network by the path of its file, or by a hash of the secret. A long secret is overwritten in argv, which all
 * users of the host can read. Child commands inherit the path of a network file, not its content.
 */

void options_shorten(const char *name, char out[OPTIONS_SHORT_SIZE])
{
	size_t size = strlen(name), kept = SHOWN;

	if (size < LONG_NAME) {
		memcpy(out, name, size + 1);
		return;
	}
	while (kept > 0 && ((unsigned char)name[kept] & 0xC0) == 0x80)
		kept--;   /* not in the middle of a character */
	memcpy(out, name, kept);
	memcpy(out + kept, "...", sizeof "...");
}

void options_hide(const char *secret)
{
	memset((char *)(uintptr_t)secret, 'x', strlen(secret));
}

/*
 * $(cat FILE) leaves the carriage return that Windows puts at the end of a line, as does a file of variables. It is no part
 * of an id; in a name it counts, and options_id tells the user. Returns the name; digits: room for it.
 */
static const char *without_end(const char *said, char digits[ID_TEXT_SIZE])
{
	size_t size = strlen(said), kept = size;
	struct id id;

	while (kept > 0 && strchr(" \t\r\n", said[kept - 1]))
		kept--;
	if (kept == size || kept != ID_TEXT_SIZE - 1)
		return said;
	memcpy(digits, said, kept);
	digits[kept] = '\0';
	return id_from_hex(digits, &id) == OK ? digits : said;
}

/* Any text is a valid secret, so a path that was given as one would select another network without an error. */
static void check_path(const char *name, bool is_said)
{
	struct stat about;

	if (network_file_has_id(name))
		usage_error("%s takes the network secret itself, but names a file that holds one; use %s",
			is_said ? "-n" : "MOSAIK_NETWORK",
			is_said ? "--network-file" : "MOSAIK_NETWORK_FILE, or choose with -n or --network-file");
	if (stat(name, &about) == 0 && (S_ISREG(about.st_mode) || S_ISFIFO(about.st_mode)))
		warn("%s names a file, but takes the network secret itself; to read the file, use %s",
			is_said ? "-n" : "MOSAIK_NETWORK", is_said ? "--network-file" : "MOSAIK_NETWORK_FILE");
}

void options_network_hash(const struct id *network, char out[ID_SHORT_SIZE])
{
	struct id hash = id_derive(network, bytes_of_text("status"));

	id_format_short(&hash, out);
}

static void take_name(struct common *common, bool is_said)
{
	char digits[ID_TEXT_SIZE];
	const char *said = common->network_text, *name = without_end(said, digits);
	size_t size = strlen(name) + 1;

	common->network = options_id("network", name);
	common->secret_strength = secret_strength_of(name);
	if (common->secret_strength != SECRET_RANDOM)
		check_path(name, is_said);
	common->network_name = memory_new(size + ID_SHORT_SIZE);
	memcpy(common->network_name, name, size);
	options_network_hash(&common->network, common->network_name + size);
	common->network_text = common->network_name + size;
	if (is_said && size > LONG_NAME)
		options_hide(said);
	memory_wipe(digits, sizeof digits);
}

/* A command that calls our programs joins the same network, also from another folder. */
static void hand_on(const char *path)
{
	char folder[PATH_SIZE], whole[2 * PATH_SIZE];
	struct stat about;

	unsetenv("MOSAIK_NETWORK");      /* they could contradict the file */
	unsetenv("MOSAIK_NETWORK_ID");
	if (stat(path, &about) != 0 || !S_ISREG(about.st_mode))
		return;   /* a FIFO gives its name only once */
	if (*path != '/' && getcwd(folder, sizeof folder) && snprintf(whole, sizeof whole, "%s/%s", folder, path) < (int)sizeof whole)
		path = whole;
	setenv("MOSAIK_NETWORK_FILE", path, 1);
}

/* Takes the network from --network-file or, if not `from_file`, from -n. is_said: that stands on the command line. */
static void options_take_network(struct common *common, bool from_file, bool is_said)
{
	if (!from_file) {
		take_name(common, is_said);
		return;
	}
	common->network = network_file_read(common->network_file, &common->secret_strength);
	common->network_text = common->network_file;
	hand_on(common->network_file);
}

/* Would a shell take it as one word, and as it stands? */
static bool is_plain_word(const char *text)
{
	return text[strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./:@+,=%")] == '\0';
}

void options_network_words(const struct common *common, char out[OPTIONS_NETWORK_SIZE])
{
	const char *text = common->network_text, *variable = getenv("MOSAIK_NETWORK");
	bool is_file = text == common->network_file;
	bool is_whole = is_plain_word(text) && strlen(text) < OPTIONS_NETWORK_SIZE - sizeof "--network-file ";

	if ((common->host_config && text == common->host_config->path) || (common->second_option && !is_file))
		snprintf(out, OPTIONS_NETWORK_SIZE, "--network-file FILE");
	else if (is_file)
		snprintf(out, OPTIONS_NETWORK_SIZE, "--network-file %s", is_whole ? text : "FILE");
	else
		snprintf(out, OPTIONS_NETWORK_SIZE, "-n %s",
			variable && strcmp(variable, common->network_name) == 0 ? "\"$MOSAIK_NETWORK\"" : "SECRET");
}

void options_drop_network(struct common *common)
{
	if (common->network_name)
		memory_wipe(common->network_name, strlen(common->network_name));
	memory_free(common->network_name);
	common->network_text = common->network_name = NULL;
}

/* ---- the command line ---- */

enum { CODE_HELP = 256, CODE_VERSION, CODE_LIST, CODE_ROW };   /* CODE_ROW + i: long option of row i */

enum given { BY_NOBODY, BY_LINE, BY_ENVIRONMENT };

struct parse {
	const struct command *command;
	void *settings;
	struct option_rows rows;
	enum given given[OPTIONS_ROWS_MAX];
	struct option longs[OPTIONS_ROWS_MAX + 4];
	const char *first_bind;     /* an earlier -b that differs from a later one; NULL: none */
	const struct option_row *repeated;   /* an option whose earlier value a later one has replaced; NULL: none */
	char letters[2 * OPTIONS_ROWS_MAX + 8];
};

static int needs_value(const struct option_row *row)
{
	if (option_is_flag(row))
		return no_argument;
	return row->kind == OPTION_OPTIONAL_DURATION || options_has_optional_text(row) ? optional_argument : required_argument;
}

static void build_getopt(struct parse *parse)
{
	char *letter = parse->letters;
	struct option *option = parse->longs;

	*letter++ = parse->command->stop_at_operand ? '+' : '-';
	*letter++ = ':';
	*letter++ = 'h';
	*letter++ = 'V';
	*option++ = (struct option){"help", no_argument, NULL, CODE_HELP};
	*option++ = (struct option){"version", no_argument, NULL, CODE_VERSION};
	*option++ = (struct option){"list-options", no_argument, NULL, CODE_LIST};
	for (size_t i = 0; i < parse->rows.count; i++) {
		const struct option_row *row = parse->rows.row[i];

		ASSERT(row->letter != 'h' && row->letter != 'V');
		*option++ = (struct option){row->name, needs_value(row), NULL, CODE_ROW + (int)i};
		if (row->letter == 0)
			continue;
		ASSERT(needs_value(row) != optional_argument);
		*letter++ = row->letter;
		if (needs_value(row) == required_argument)
			*letter++ = ':';
	}
}

/* Returns the index of the row for a code or letter that getopt_long reported; rows.count: none. */
static size_t find_row(const struct parse *parse, int code)
{
	size_t i;

	for (i = 0; i < parse->rows.count; i++)
		if (code == CODE_ROW + (int)i || (code != 0 && code == parse->rows.row[i]->letter))
			break;
	return i;
}

/* What else may be wrong with an option that is unknown: "mosaik -n demo consume s". */
static const char *misplaced(const struct parse *parse)
{
	return parse->command->stop_at_operand ? "; put options after the command" : "";
}

/* element is a long option; exits unless it is spelled out. */
static void refuse_unknown_long(const struct parse *parse, const char *element)
{
	char name[VARIABLE_MAX];
	size_t size = strcspn(element + 2, "=");
	struct near near;

	for (const struct option *option = parse->longs; option->name; option++)
		if (strlen(option->name) == size && strncmp(option->name, element + 2, size) == 0)
			return;
	snprintf(name, sizeof name, "%.*s", (int)(size < sizeof name ? size : sizeof name), element + 2);
	suggest_option(parse->command, element);
	near = near_to(name);
	for (const struct option *option = parse->longs; option->name; option++)
		near_offer(&near, option->name);
	if (near.best)
		usage_error("unknown option '--%s'; did you mean '--%s'?", name, near.best);
	usage_error("unknown option '--%s'%s", name, misplaced(parse));
}

/* getopt_long reported an error (code '?' or ':') about optopt, which is a letter or the code of a long option. */
_Noreturn static void refuse(const struct parse *parse, int code)
{
	size_t i = find_row(parse, optopt);
	const struct option_row *row = i < parse->rows.count ? parse->rows.row[i] : NULL;

	if (code == ':' && row)
		suggest_value(parse->command, row->name, NULL);
	if (code == ':' && row)
		usage_error("option '--%s' needs a value: %s", row->name, row->value);
	if (row && optopt >= CODE_ROW)
		usage_error("option '--%s' takes no value", row->name);
	if (optopt >= CODE_HELP && optopt < CODE_ROW)
		usage_error("option '--%s' takes no value", parse->longs[optopt - CODE_HELP].name);
	suggest_option(parse->command, (char[]){'-', (char)optopt, '\0'});
	if (isdigit(optopt))
		usage_error("unknown option '-%c'; put -- before a negative number", optopt);
	usage_error("unknown option '-%c'%s", optopt, misplaced(parse));
}

/* word: the first operand, which may name a subcommand; NULL: there is none. */
_Noreturn static void answer(const struct parse *parse, int code, const char *word)
{
	const struct subcommand *verb = parse->command->stop_at_operand ? NULL : options_find_subcommand(parse->command, word);

	if (options_tell_has_place())
		usage_error("help and version are not settings");
	if (code == CODE_LIST)
		options_print_list(parse->command, &parse->rows, verb);
	else if (code == CODE_VERSION || code == 'V')
		printf("%s %s\n", parse->command->name, MOSAIK_VERSION);
	else
		options_print_help(parse->command, &parse->rows, verb, code == 'h' ? HELP_SHORT : HELP_FULL);
	exit(printed(EXIT_YES));
}

static bool is_operand_option(const struct command *command, const struct option_row *row)
{
	return command->operand_option && strcmp(row->name, command->operand_option) == 0;
}

/* For an option that occurs again, with `optarg`. */
static bool drops_value(const struct parse *parse, const struct option_row *row)
{
	if (is_operand_option(parse->command, row))
		return true;
	return row->kind == OPTION_TEXT && optarg && strcmp(*(const char **)(void *)((char *)parse->settings + row->offset), optarg) != 0;
}

static void take_option(struct parse *parse, int code)
{
	size_t i = find_row(parse, code);
	const struct option_row *row = parse->rows.row[i];
	char source[VARIABLE_MAX];

	ASSERT(i < parse->rows.count);
	if (strcmp(row->name, "bind") == 0 && parse->given[i] == BY_LINE && !parse->first_bind &&
		strcmp(((struct common *)parse->settings)->bind_text, optarg) != 0)
		parse->first_bind = ((struct common *)parse->settings)->bind_text;
	if (parse->given[i] == BY_LINE && i < parse->rows.own && drops_value(parse, row))
		parse->repeated = row;
	parse->given[i] = BY_LINE;
	((struct common *)parse->settings)->said[i / 64] |= UINT64_C(1) << i % 64;
	if (optarg) {
		snprintf(source, sizeof source, "--%s", row->name);
		suggest_value(parse->command, row->name, optarg);
		options_assign(row, parse->settings, source, optarg);
	} else if (options_has_optional_text(row)) {
		options_assign(row, parse->settings, row->name, "");
	} else {
		options_assign_bare(row, parse->settings);
	}
}

static bool is_rule(const struct parse *parse, int code)
{
	return code >= CODE_ROW && strcmp(parse->rows.row[code - CODE_ROW]->name, "require-ticket") == 0;
}

static int parse_line(struct parse *parse, int argc, char **argv)
{
	char **operand = memory_new((size_t)argc * sizeof *operand);
	const char *detached = NULL;   /* an operand that directly follows a ticket rule, and looks like a part of it */
	size_t count = 0;
	int first;

	optind = 0;   /* makes glibc start afresh, also after an earlier parse */
	for (;;) {
		int at = optind > 0 ? optind : 1, code;

		if (at < argc && strncmp(argv[at], "--", 2) == 0 && argv[at][2] != '\0')
			refuse_unknown_long(parse, argv[at]);
		code = getopt_long(argc, argv, parse->letters, parse->longs, NULL);
		/* Without its command, `take` or a consumer would finish the job unprocessed. */
		if (code == -1 && at == argc - 1 && strcmp(argv[at], "--") == 0)
			usage_error("nothing follows '--'; add the command or operand, or omit it");
		if (code == -1)
			break;
		if (code == 1)
			operand[count++] = optarg;
		else if (code == '?' || code == ':')
			refuse(parse, code);
		else if (code == 'h' || code == 'V' || (code >= CODE_HELP && code < CODE_ROW))
			answer(parse, code, count > 0 ? operand[0] : optind < argc ? argv[optind] : NULL);
		else
			take_option(parse, code);
		if (!detached && is_rule(parse, code) && optind < argc && rule_part_is(argv[optind]))
			detached = argv[optind];
	}
	if (detached && (int)count + argc - optind > 1)   /* a sole operand is the name of a stream */
		rule_part_refuse(detached);
	if (parse->command->subcommands && count > 0 && strcmp(operand[0], "help") == 0)
		answer(parse, 'h', count > 1 ? operand[1] : NULL);
	((struct common *)parse->settings)->behind = argc - optind;
	/* Operands between options go before the operands after "--". */
	first = optind - (int)count;
	for (size_t i = 0; i < count; i++)
		argv[first + (int)i] = operand[i];
	memory_free(operand);
	return first;
}

/* ---- the environment ---- */

bool options_any_port(const char *bind, char out[OPTIONS_ADDRESS_SIZE])
{
	const char *colon = strrchr(bind, ':');

	return snprintf(out, OPTIONS_ADDRESS_SIZE, "%.*s0", colon ? (int)(colon + 1 - bind) : 0, bind) < OPTIONS_ADDRESS_SIZE;
}

/* A command that we run may use our programs: what only one process can have is not handed on to it. */
static void keep_from_commands(const struct option_row *row, const char *name, const char *value)
{
	char any_port[OPTIONS_ADDRESS_SIZE];

	if (strcmp(row->name, "ready-fd") == 0)
		unsetenv(name);
	if (strcmp(row->name, "bind") == 0 && options_any_port(value, any_port))
		setenv(name, any_port, 1);
}

static bool take_variable(struct parse *parse, const struct option_row *row, const char *name)
{
	const char *value = getenv(name);

	if (!value || *value == '\0')
		return false;
	options_assign_variable(row, parse->settings, name, value);
	keep_from_commands(row, name, value);
	return true;
}

/* Every option can be set by a variable with its own name, such as MOSAIK_BOOTSTRAP_READY_FD for ready-fd. */
static bool take_named_variable(struct parse *parse, const struct option_row *row)
{
	char name[VARIABLE_MAX];
	int size = snprintf(name, sizeof name, "%s%s", parse->command->environment_prefix, row->name);

	ASSERT(size > 0 && (size_t)size < sizeof name);
	for (char *at = name; *at; at++)
		*at = *at == '-' ? '_' : (char)toupper((unsigned char)*at);
	return take_variable(parse, row, name);
}

/* Tries the variables of a row in order: with the program's own prefix or, if prefix is NULL, as they are. */
static bool take_listed_variables(struct parse *parse, const struct option_row *row, const char *prefix)
{
	const char *list = row->environment ? row->environment : "";

	while (*list) {
		size_t size = strcspn(list, " "), skip = 0;
		char name[VARIABLE_MAX];
		int made;

		if (prefix)
			skip = strncmp(list, prefix, strlen(prefix)) == 0 ? strlen(prefix) : strlen(SHARED_PREFIX);
		made = snprintf(name, sizeof name, "%s%.*s", prefix ? prefix : "", (int)(size - skip), list + skip);
		ASSERT(made > 0 && (size_t)made < sizeof name);
		if (take_variable(parse, row, name))
			return true;
		list += size + (list[size] == ' ');
	}
	return false;
}

static void parse_environment(struct parse *parse)
{
	const char *prefix = parse->command->environment_prefix;
	const struct common *common = parse->settings;

	for (size_t i = 0; i < parse->rows.count; i++) {
		const struct option_row *row = parse->rows.row[i];

		if (parse->given[i] != BY_NOBODY || (common->transfer && !options_has_word(TRANSFER_VARIABLES, row->name)))
			continue;
		if ((prefix && (take_listed_variables(parse, row, prefix) || take_named_variable(parse, row))) ||
			take_listed_variables(parse, row, NULL))
			parse->given[i] = BY_ENVIRONMENT;
	}
}

/* ---- what follows from the values ---- */

static enum given given(const struct parse *parse, const char *name)
{
	for (size_t i = parse->rows.own; i < parse->rows.count; i++)
		if (strcmp(parse->rows.row[i]->name, name) == 0)
			return parse->given[i];
	return BY_NOBODY;
}

struct id options_id(const char *kind, const char *name)
{
	char shown[OPTIONS_SHORT_SIZE];
	struct id id;

	if (*name == '\0')
		usage_error("the name of a %s is empty", kind);
	if (code_has_mark(bytes_of_text(name)))
		usage_error("a code is not the name of a %s; it is the only operand of consume or produce, or the input of access join", kind);
	if (strlen(name) > ENTRY_NAME_MAX && options_has_word("tag stream", kind))
		usage_error("the name of a %s has at most %d bytes, not %zu; use its id, which 'mosaik-catalog id %s NAME' prints",
			kind, ENTRY_NAME_MAX, strlen(name), kind);
	if (strcmp(kind, "network") == 0 && near_is_long_hex(name))
		usage_error("the network secret has %zu hex digits; a hexadecimal secret must have 64, or fewer than 32", strlen(name));
	if (id_from_text(name, &id) != OK) {
		options_shorten(name, shown);
		usage_error("%s '%s' has %zu hex digits, so it is a damaged id; an id has 64", kind, shown, strlen(name));
	}
	if (strchr(" \t\r\n", name[strlen(name) - 1]))
		warn("the name of this %s ends with white space, so it differs from the same name without it", kind);
	return id;
}

/* mosaik-bootstrap has one of its own. */
void options_check_tags(const struct texts *tags)
{
	if (tags->count >= NODE_LISTED_MAX)
		usage_error("a node can have at most %u tags, not %zu", NODE_LISTED_MAX - 1, tags->count);
	for (size_t i = 0; i < tags->count; i++)
		(void)options_id("tag", tags->text[i]);
}

struct id options_peer(const char *text)
{
	char hex[ID_TEXT_SIZE] = "";
	size_t size = strcspn(text, "@ \t\r\n");
	struct id id;

	if (size == ID_TEXT_SIZE - 1 && (text[size] == '@' || text[size + strspn(text + size, " \t\r\n")] == '\0'))
		memcpy(hex, text, size);
	if (id_from_hex(hex, &id) != OK)
		usage_error("'%s' is not a peer: expected 64 hex digits or PEERID@HOST:PORT", text);
	return id;
}

/* fe80::/10 needs to be told on which interface, and means nothing to those who hear of it. */
void options_refuse_link_local(const char *option, const char *text)
{
	for (const char *at = text; (at = strchr(at, '[')) != NULL; at++)
		if (strncasecmp(at + 1, "fe", 2) == 0 && strchr("89abAB", at[3]) && at[3] != '\0' && isxdigit((unsigned char)at[4]))
			usage_error("%s '%s' is a link-local address, which other hosts cannot use: give another address of that host", option, text);
}

struct texts options_contacts(const struct common *common)
{
	return common->host_config && common->peers.count == 0 ? common->host_config->contacts : (struct texts){0};
}

void options_require_network(const struct common *common)
{
	if (common->has_network)
		return;
	const char *problem = host_config_get()->problem;
	const struct user_config *user = host_config_user();

	if (!*problem && !user->obstacle[0])
		usage_error("no network given: join one with 'mosaik access join', create one with 'mosaik bootstrap --detach', "
			    "or use --network-file FILE");
	if (!*problem && access(user->path, F_OK) == 0)
		usage_error("no network given: '%s' is ignored, because %s", user->path, user->obstacle);
	usage_error("no network given: use --network-file FILE or -n NAME, or set MOSAIK_NETWORK; %s",
		*problem ? problem : "'mosaik key network >FILE' creates one");
}

/* The variable applies to all programs at once, so a program that does not know this framing ignores it. */
static void check_framing(const struct parse *parse, struct common *common)
{
	const char *wanted = parse->command->framings;

	if (!wanted || options_has_word(wanted, framing_name(common->framing)))
		return;
	if (given(parse, "framing") == BY_LINE)
		usage_error("-F %s is not supported here; use one of: %s", framing_name(common->framing), wanted);
	common->framing = FRAMING_LINES;
}

/*
 * -F, -0 and -j are three spellings of one setting; on the command line they must agree. Where framing_of_input is set,
 * -F and -j may be two settings.
 */
static void settle_framing(const struct parse *parse, struct common *common)
{
	enum framing said = common->json ? FRAMING_JSON : FRAMING_NULL;
	bool is_apart = common->json && parse->command->framing_of_input && given(parse, "framing") == BY_LINE;

	check_framing(parse, common);
	if (common->json && common->null)
		usage_error("-0 and -j cannot be used together");
	if ((!common->json && !common->null) || is_apart)
		return;
	if (given(parse, "framing") == BY_LINE && common->framing != said)
		usage_error(
			"-F %s and -%c cannot be used together", framing_name(common->framing), common->json ? 'j' : '0');
	common->framing = said;
}

/* A daemon reads only the file that it is given. The remote end of a tunnel is a command like any other. */
static const struct host_config *find_host_config(const struct parse *parse)
{
	for (size_t i = 0; i < parse->rows.own; i++)
		if (strcmp(parse->rows.row[i]->name, "stdio") == 0 && parse->given[i] == BY_NOBODY)
			return NULL;
	return host_config_get()->state == HOST_CONFIG_READ ? host_config_get() : NULL;
}

/* Takes the network of the running service, or else that of its configuration file. Returns false if there is neither. */
static bool take_host_network(struct common *common, const struct host_config *config)
{
	const char *published = host_service_network();

	if (published && !network_file_try(published, &common->network, &common->secret_strength)) {
		common->network_text = common->network_file = published;
		hand_on(published);
		return true;
	}
	if (config) {
		common->network = config->network;
		common->secret_strength = config->secret_strength;
		common->network_text = config->path;
		common->network_file = NULL;
	}
	return config != NULL;
}

/* A name that is said beats a file in the environment, and the other way round. Variables must agree. */
static void settle_network(const struct parse *parse, struct common *common, bool takes_network)
{
	enum given name = given(parse, "network"), file = given(parse, "network-file");
	const struct host_config *config = takes_network ? find_host_config(parse) : NULL;
	const char *published = host_service_network();
	const struct network_variables variables = network_variables_collect(parse->command->environment_prefix);
	bool from_file = file == BY_LINE || name == BY_NOBODY;

	if (name == BY_LINE && file == BY_LINE)
		usage_error("-n and --network-file cannot be used together");
	common->has_network = name != BY_NOBODY || file != BY_NOBODY;
	if (config && config->is_users && common->has_network)
		config = NULL;
	/* A child command inherits the path of the published secret, which disappears when the service stops. */
	bool wants_host = !common->has_network || (from_file && published && strcmp(common->network_file, published) == 0);
	if (takes_network && wants_host && take_host_network(common, config))
		common->has_network = true;
	else if (common->has_network)
		options_take_network(common, from_file, name == BY_LINE);
	if (takes_network && common->has_network && name != BY_LINE && file != BY_LINE)
		network_variables_check(&variables, &common->network);
	if (config && id_equal(&config->network, &common->network))
		common->host_config = config;
}

/* The peers that an invitation brought apply if the user names none. */
static void take_invited_peers(const struct parse *parse, const struct common *common)
{
	struct buffer list = {0};

	for (size_t i = parse->rows.own; i < parse->rows.count; i++) {
		if (parse->rows.row[i]->kind != OPTION_PEERS || parse->given[i] != BY_NOBODY)
			continue;
		network_file_peers(common->network_file, getenv("MOSAIK_HOST_FILE"), &list);
		if (list.size > 0)
			options_assign_variable(parse->rows.row[i], parse->settings, "the peers file", (const char *)list.data);
		buffer_fini(&list);
	}
}

static void settle_discovery(struct common *common)
{
	char token[LOCAL_TOKEN_SIZE];

	common->ways = discover_read(common->discover);
	if (common->host_config && !common->discover && common->peers.count == 0 && !host_service_token(&common->network, token))
		common->ways = common->host_config->ways;
	if ((common->ways & DISCOVER_DHT) && common->has_network && common->secret_strength != SECRET_RANDOM)
		usage_error("--discover dht: the secret of network '%s' can be guessed, and the DHT is public; "
			    "create a secret with mosaik-key network", common->network_text);
}

void options_refuse_second_bind(const char *first)
{
	usage_error("a second bind address after '%s': a node has only one; '*:PORT' listens on all addresses", first);
}

/* With a configuration file, the words of two sources are joined, and the program has checked each source. */
static void settle_bind(const struct parse *parse, const struct common *common)
{
	bool has_config = false;

	for (size_t i = 0; i < parse->rows.own; i++)
		has_config |= strcmp(parse->rows.row[i]->name, "config") == 0 && parse->given[i] != BY_NOBODY;
	if (common->bind_text)
		options_refuse_link_local("-b", common->bind_text);
	if (parse->first_bind && !has_config)
		options_refuse_second_bind(parse->first_bind);
}

/* The daemon joins its command line to its configuration file, in which the last value applies. */
static void refuse_repetition(const struct parse *parse)
{
	for (size_t i = 0; i < parse->rows.own; i++)
		if (strcmp(parse->rows.row[i]->name, "config") == 0)
			return;
	if (parse->repeated)
		usage_error("--%s is given twice, but takes one value; %s", parse->repeated->name,
			is_operand_option(parse->command, parse->repeated) ? parse->command->operand_hint : "give it once");
}

static void settle(const struct parse *parse, struct common *common)
{
	const struct command *command = parse->command;
	bool takes_network = command->common && options_has_word(command->common, "network");

	refuse_repetition(parse);
	if (!common->transfer)
		settle_network(parse, common, takes_network);
	if (!common->transfer && common->network_file && common->network_text == common->network_file)
		take_invited_peers(parse, common);
	common->has_timeout = given(parse, "timeout") != BY_NOBODY;
	common->has_wait = given(parse, "wait") != BY_NOBODY;
	settle_framing(parse, common);
	/* The default deadline must not come before the end of a wait that the user asked for. */
	if (common->has_wait && !common->has_timeout && common->timeout != MSEC_NEVER)
		common->timeout = common->wait == MSEC_NEVER ? MSEC_NEVER : common->timeout + common->wait;
	if (!common->has_network && takes_network && !command->network_optional)
		options_require_network(common);
	options_check_tags(&common->tags);
	for (size_t i = 0; i < common->peers.count; i++)
		if (!tunnel_is_command(common->peers.text[i]))
			options_refuse_link_local("-p", common->peers.text[i]);
	settle_bind(parse, common);
	settle_discovery(common);
	common->hides_host = common->no_names || options_has_flag("MOSAIK_NO_NAMES");
	if (common->stats == 0)
		usage_error("--stats: the period cannot be 0");
	if (common->ready_fd != UINT64_MAX && (common->ready_fd > INT_MAX || fcntl((int)common->ready_fd, F_GETFD) < 0))
		usage_error("--ready-fd %llu: not an open descriptor", (unsigned long long)common->ready_fd);
}

void options_read_variable(const struct command *command, void *settings, const char *option, const char *name)
{
	const struct option_row *row = command->options;
	const char *value = getenv(name);

	while (strcmp(row->name, option) != 0)
		row++;
	ASSERT(row->kind == OPTION_TEXTS);
	if (value && *value != '\0' && ((struct texts *)(void *)((char *)settings + row->offset))->count == 0)
		options_assign_variable(row, settings, name, value);
}

enum log_level options_log_level(const struct common *common)
{
	static const char *const names[] = {"error", "warn", "info", "debug", "trace"};
	const char *wanted = getenv("MOSAIK_LOG");

	if (common->quiet)
		return LOG_ERROR;
	if (common->verbose > 0)
		return (enum log_level)(common->verbose < MOST_VERBOSE ? LOG_WARN + common->verbose : LOG_TRACE);
	if (!wanted || *wanted == '\0')
		return LOG_WARN;
	for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
		if (strcmp(wanted, names[i]) == 0)
			return (enum log_level)i;
	usage_error("MOSAIK_LOG: '%s' is not error, warn, info, debug or trace", wanted);
}

/*
 * If the parent closed a standard descriptor, the next socket would get its number, and data would go there. So
 * /dev/null takes its place, opened in the wrong direction: using it fails, as it would on a closed descriptor.
 */
static void hold_standard_descriptors(void)
{
	for (int fd = 0; fd <= 2; fd++)
		if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", fd == 0 ? O_WRONLY : O_RDONLY) != fd)
			exit(EXIT_SYSTEM);
}

/*
 * Some parents ignore how their children end, or block signals, and hand that on. waitpid(2) would then tell nothing about
 * our commands, and nobody could end us.
 */
static void hear_signals(void)
{
	sigset_t none;

	signal(SIGCHLD, SIG_DFL);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
}

/* GMP, with which keys are computed, aborts when memory ends. That is more likely at the start than ever after. */
static void try_memory(void)
{
	memory_free(memory_new(MEMORY_LEAST));
}

/* Returns the index of the first operand. */
static int parse_all(struct parse *parse, int argc, char **argv)
{
	struct common *common = parse->settings;
	bool was_off[OPTIONS_ROWS_MAX];
	int first;

	options_rows(parse->command, &parse->rows);
	for (size_t i = 0; i < parse->rows.count; i++)
		was_off[i] = options_is_off(parse->rows.row[i], common);
	build_getopt(parse);
	first = parse_line(parse, argc, argv);
	if (parse->command->read_operands)
		first = parse->command->read_operands(common, argc, argv, first);
	parse_environment(parse);
	for (size_t i = 0; i < parse->rows.count; i++)
		if (parse->given[i] != BY_NOBODY && !(was_off[i] && options_is_off(parse->rows.row[i], common)))
			common->active[i / 64] |= UINT64_C(1) << i % 64;
	options_check_modes(parse->command, common, first < argc ? argv[first] : NULL);
	return first;
}

int options_parse_words(const struct command *command, int argc, char **argv, void *settings)
{
	struct parse parse = {.command = command, .settings = settings};

	options_rows(command, &parse.rows);
	build_getopt(&parse);
	return parse_line(&parse, argc, argv);
}

void options_check_one_bind(const struct command *command, int argc, char **argv, void *settings)
{
	struct parse parse = {.command = command, .settings = settings};

	options_rows(command, &parse.rows);
	build_getopt(&parse);
	(void)parse_line(&parse, argc, argv);
	if (parse.first_bind)
		options_refuse_second_bind(parse.first_bind);
}

int options_parse_inner(const struct command *command, int argc, char **argv, void *settings)
{
	struct parse parse = {.command = command, .settings = settings};
	int first = parse_all(&parse, argc, argv);

	if (command->check)
		command->check(settings);
	return first;
}

int options_parse(const struct command *command, int argc, char **argv, void *settings)
{
	struct parse parse = {.command = command, .settings = settings};
	struct common *common = settings;
	int first;

	ASSERT(command->name && command->usage);
	core_dump_disable();
	if (argc == 2 && strcmp(argv[1], MDNS_CHILD_ARGUMENT) == 0)
		exit(mdns_child_main());
	hold_standard_descriptors();
	signal(SIGXFSZ, SIG_IGN);   /* a write beyond the limit on the size of files fails with EFBIG instead */
	hear_signals();
	try_memory();
	options_tell_as(command->name, false, false);
	first = parse_all(&parse, argc, argv);
	options_tell_as(command->name, options_log_level(common) < LOG_WARN, options_log_level(common) > LOG_WARN);
	if (command->subcommands && !command->stop_at_operand && first < argc && !options_find_subcommand(command, argv[first])) {
		if (options_find_subcommand(command, argv[first + 1]))
			usage_error("unknown subcommand '%s'; the subcommand comes first: %s %s", argv[first], command->name, command->usage);
		suggest_verb(command, "subcommand", argv[first]);   /* before a missing network is reported */
	}
	settle(&parse, common);
	if (command->check)
		command->check(settings);
	return first;
}

char **options_command_words(const struct common *common, int count, char **operand, int own)
{
	if (count - common->behind > own)
		usage_error("unexpected operand '%s'; put -- before a command", operand[own]);
	return count > own ? operand + own : NULL;
}
