/*
 * collection_command.c - gets from a program's table to the function that runs; see collection_command.h.
 */
#include "cmd/mosaik-collections/collection_command.h"

#include <string.h>

#include "core/base/check.h"
#include "cmd/shared/options/group_name.h"
#include "stores/collections/lease.h"

/* The subcommands that are not a single verb of verbs.h. Rows for one kind come before rows for every kind. */
#define EVERY_KIND COLLECTION_KINDS

static const struct route {
	const char *name;
	enum collection_kind kind;
	collection_run *run;
	bool endless;              /* no deadline unless -W says so */
	bool takes_command;        /* behind -- */
	bool only_store;           /* takes no other operand */
} routes[] = {
	{"update", COLLECTION_MAP, collection_update_run, false, true, false},
	{"update", COLLECTION_CELL, collection_update_run, false, true, false},
	{"update", COLLECTION_PQUEUE, collection_update_run, false, true, false},
	{"work", COLLECTION_PQUEUE, collection_work_run, true, true, true},
	{"retry", COLLECTION_PQUEUE, collection_retry_run, false, false, false},
	{"txn", COLLECTION_MAP, collection_txn_run, false, false, false},
	{"tail", COLLECTION_VEC, collection_tail_run, false, false, true},
	{"subset", COLLECTION_SET, collection_subset_run, false, false, false},
	{"serve", EVERY_KIND, collection_serve_run, true, false, false},
	{"recover", EVERY_KIND, collection_recover_run, false, false, false},
	{"resolve", EVERY_KIND, collection_resolve_run, false, false, true},
	{"declare-dead", EVERY_KIND, collection_declare_dead_run, false, false, false},
	{"drop", EVERY_KIND, collection_drop_run, false, false, true},
	{"dump", EVERY_KIND, collection_dump_run, true, false, true},
	{"load", EVERY_KIND, collection_load_run, true, false, false},
	{"watch", EVERY_KIND, collection_watch_run, true, true, false},
	{"wait", EVERY_KIND, collection_wait_run, false, false, false},
	{"status", EVERY_KIND, collection_status_run, false, false, true},
	{"members", EVERY_KIND, collection_status_run, false, false, true},
};

static const struct route *route_of(enum collection_kind kind, const char *name)
{
	for (size_t i = 0; i < sizeof routes / sizeof routes[0]; i++)
		if ((routes[i].kind == kind || routes[i].kind == EVERY_KIND) && strcmp(routes[i].name, name) == 0)
			return &routes[i];
	return NULL;
}

/* With -w, the program waits for what is not there yet. */
static bool is_patient(const struct collection_invocation *invocation)
{
	return strcmp(invocation->verb, "take") == 0 || (invocation->kind == COLLECTION_ONCE && strcmp(invocation->verb, "get") == 0);
}

/*
 * Returns whether everything comes from stdin, one key per record. With `put STORE -` of a map and `push STORE -` of a pqueue, stdin
 * is not a value either: it holds whole entries, one per line.
 */
static bool takes_records(const struct collection_invocation *invocation)
{
	const char *entries = invocation->kind == COLLECTION_MAP ? "put" : invocation->kind == COLLECTION_PQUEUE ? "push" : "";
	int dashes = 0;

	for (int i = 0; i < invocation->count; i++)
		dashes += strcmp(invocation->operand[i], "-") == 0;
	if (dashes == 0)
		return false;
	if (invocation->count == 1 && strcmp(invocation->verb, entries) == 0)
		return true;
	if (!collection_takes_keys(invocation))
		return false;
	if (invocation->count > 1)
		usage_error("'-' reads all keys from stdin, one per line, and cannot be combined with other keys");
	return true;
}

static bool adds_lines(const struct collection_invocation *invocation)
{
	return invocation->kind == COLLECTION_PQUEUE && strcmp(invocation->verb, "add") == 0 && invocation->count == 2 &&
		strcmp(invocation->operand[1], "-") == 0;
}

struct words {
	char **operand;
	int count;
};

/* Refuses options that contradict each other, or that the verb cannot follow, before anybody is asked. */
static void check_options(enum collection_kind kind, const char *name, struct collection_settings *settings)
{
	const struct verb *verb = verb_find(kind, name);
	const char *wanted = settings->common.columns, *unknown = NULL;
	bool watches = strcmp(name, "watch") == 0;

	if (settings->absent && settings->from)
		usage_error("--absent and --from cannot be combined");
	if (settings->delete && settings->to)
		usage_error("--delete and --to cannot be combined");
	if (settings->delete && settings->ttl > 0)
		usage_error("--delete and --ttl cannot be combined");
	if (settings->expect > 9)
		usage_error("--expect: a store can be bootstrapped with at most 9 replicas");
	/* Members list the keys of a map or set in order, but those of a queue by priority, so there is no prefix to look for. */
	if (settings->prefix && kind == COLLECTION_PQUEUE && !watches)
		usage_error("'%s' of a pqueue does not accept --prefix", name);
	if (!wanted || (route_of(kind, name) && route_of(kind, name)->run == collection_status_run))
		return;
	if (!watches && (!verb || (verb->shown != SHOWN_ENTRIES && verb->shown != SHOWN_VALUE)))
		usage_error("-o: '%s' prints no columns", name);
	if (!(watches ? change_columns_read : verb_columns_read)(kind, wanted, &settings->columns, &unknown))
		usage_error("there is no column '%.*s'", (int)strcspn(unknown, ","), unknown);
	if (strcmp(name, "keys") == 0 && (settings->columns.count > 1 || settings->columns.one[0] != COLUMN_OF_KEY))
		usage_error("-o: 'keys' prints only the column 'key'; use 'ls' for other columns");
}

static int run(enum collection_kind kind, const struct command *command, struct collection_settings *settings,
	const struct words *words)
{
	const char *verb = options_subcommand(command, &settings->common, words->count > 0 ? words->operand[0] : NULL)->name;
	const struct route *route = route_of(kind, verb);
	int behind = settings->common.behind;
	struct collection_invocation invocation = {.settings = settings, .kind = kind, .verb = verb, .store = words->operand[1],
		.operand = words->operand + 2, .count = words->count - 2};

	/* Otherwise -- only ends the options, so that an operand may begin with a dash. */
	if (((route && route->takes_command) || settings->holds || strcmp(verb, "take") == 0) && behind > 0) {
		invocation.command = words->operand + words->count - behind;
		invocation.count -= behind;
	}
	if (settings->archive && words->count > 1)
		usage_error("dump --archive reads a file, and takes no STORE");
	if (settings->archive) {
		check_options(kind, verb, settings);
		return collection_dump_archive(kind, settings);
	}
	if (invocation.count < 0)
		usage_error("'%s' needs the name of a %s", verb, collection_kind_name(kind));
	group_name_check(collection_kind_name(kind), invocation.store);
	check_options(kind, verb, settings);
	if (settings->ttl > 0 && (settings->holds || settings->ttl == MSEC_NEVER || takes_records(&invocation) ||
		(kind == COLLECTION_SET && invocation.count != 1)))
		usage_error("--ttl needs a finite duration and exactly one entry, and cannot be combined with --while");
	if (settings->delay > 0 && (settings->delay > (msec)LEASE_TTL_MAX || takes_records(&invocation)))
		usage_error("--delay needs a finite duration and exactly one job");
	if (settings->job_timeout > 0 && !invocation.command)
		usage_error("--job-timeout needs -- CMD");
	if (settings->prefix && collection_takes_keys(&invocation))
		return collection_delete_prefix_run(&invocation);
	if (((route && route->endless) || settings->follow || adds_lines(&invocation)) && !settings->common.has_timeout)
		settings->common.timeout = MSEC_NEVER;
	if (adds_lines(&invocation))
		return collection_add_run(&invocation);
	if (takes_records(&invocation)) {
		invocation.count = 0;
		if (!settings->common.has_timeout)
			settings->common.timeout = MSEC_NEVER;
		return collection_load_run(&invocation);
	}
	if (settings->holds)
		return collection_while_run(&invocation);
	if (settings->taken || settings->failed)
		return collection_held_run(&invocation);
	if (strcmp(verb, "take") == 0 && invocation.command)
		return collection_job_run(&invocation);
	if (settings->common.has_wait && settings->common.wait > 0 && is_patient(&invocation))
		return collection_patient_run(&invocation);
	if (route && route->only_store && invocation.count > 0)
		usage_error("unexpected operand '%s'", invocation.operand[0]);
	if (route)
		return route->run(&invocation);
	return verb_find(kind, verb)->next ? collection_update_run(&invocation) : collection_verb_run(&invocation);
}

int collection_main(const struct collection_program *program, int argc, char **argv)
{
	struct option_row rows[COLLECTION_ROWS_MAX];
	struct collection_settings settings = collection_settings_defaults;
	struct command command = {
		.name = program->name,
		.usage = "-n NETWORK [options] VERB STORE [OPERAND...]",
		.examples = program->examples,
		.options = rows,
		.subcommands = program->subcommands,
		.scopes = collection_settings_scopes,
		.notes = collection_help_notes,
		.common = "network network-file peer tag identity ticket raw-ticket require-ticket bind no-local discover name timeout wait framing json null columns ready-fd quiet verbose stats",
		.framings = "lines null json",
	};
	static char min_version[] = "--min-version";
	int first, status;

	/* `wait` also accepts --version N for --min-version N. Without a number, --version prints the program's version. */
	for (int i = 1; i + 1 < argc && strcmp(argv[i], "--") != 0; i++)
		if (strcmp(argv[i], "--version") == 0 && argv[i + 1][0] >= '0' && argv[i + 1][0] <= '9')
			argv[i] = min_version;
	collection_settings_rows(program->options, rows);
	for (const struct subcommand *row = program->subcommands; row->name; row++)
		ASSERT(route_of(program->kind, row->name) || verb_find(program->kind, row->name));
	first = options_parse(&command, argc, argv, &settings);
	settings.prefix = settings.prefixes.count > 0 ? settings.prefixes.text[settings.prefixes.count - 1] : NULL;
	settings.common.json = settings.common.framing == FRAMING_JSON;
	settings.common.null = settings.common.framing == FRAMING_NULL;
	status = run(program->kind, &command, &settings, &(struct words){argv + first, argc - first});
	options_free(&command, &settings);
	return status;
}
