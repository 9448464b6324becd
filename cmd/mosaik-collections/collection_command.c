/*
 * collection_command.c - gets from a program's table to the function that runs; see collection_command.h.
 */
#include "cmd/mosaik-collections/collection_command.h"

#include <string.h>
#include <unistd.h>

#include "program/options/group_name.h"
#include "program/options/setting_options.h"
#include "program/lease/hook.h"
#include "stores/collections/lease.h"
#include "program/verbs/job_text.h"

#define FRAMINGS "lines null json"   /* of every verb but `work` and `take -- CMD` */

static const struct route {
	collection_run *run;
	bool endless;              /* no deadline unless -W says so */
	bool takes_command;        /* behind -- */
	bool only_store;           /* takes no other operand */
} routes[VERB_ACTIONS] = {
	[VERB_IS_REQUEST] = {collection_verb_run, false, false, false},
	[VERB_DO_UPDATE] = {collection_update_run, false, true, false},
	[VERB_DO_WORK] = {collection_work_run, true, true, true},
	[VERB_DO_RETRY] = {collection_retry_run, false, false, false},
	[VERB_DO_RESULT] = {collection_result_run, false, false, false},
	[VERB_DO_FAILED] = {collection_held_run, false, false, true},
	[VERB_DO_TXN] = {collection_txn_run, false, false, false},
	[VERB_DO_TAIL] = {collection_tail_run, false, false, true},
	[VERB_DO_SUBSET] = {collection_subset_run, false, false, false},
	[VERB_DO_CREATE] = {collection_create_run, false, false, true},
	[VERB_DO_DESTROY] = {collection_destroy_run, false, false, true},
	[VERB_DO_INFO] = {collection_info_run, false, false, true},
	[VERB_DO_EDIT] = {collection_edit_run, false, false, true},
	[VERB_DO_SCALE] = {collection_scale_run, false, false, true},
	[VERB_DO_ADOPT] = {collection_adopt_run, false, false, true},
	[VERB_DO_SERVE] = {collection_serve_run, true, false, false},
	[VERB_DO_RECOVER] = {collection_recover_run, false, false, false},
	[VERB_DO_RESOLVE] = {collection_resolve_run, false, false, true},
	[VERB_DO_DECLARE_DEAD] = {collection_declare_dead_run, false, false, false},
	[VERB_DO_DROP] = {collection_drop_run, false, false, true},
	[VERB_DO_DUMP] = {collection_dump_run, false, false, true},
	[VERB_DO_LOAD] = {collection_load_run, true, false, false},
	[VERB_DO_WATCH] = {collection_watch_run, true, true, false},
	[VERB_DO_WAIT] = {collection_wait_run, false, false, false},
	[VERB_DO_STATUS] = {collection_status_run, false, false, true},
	[VERB_DO_MEMBERS] = {collection_members_run, false, false, true},
};

static const struct option_modes modes[] = {
	{"from value", .not_with = "absent"},
	{"to ttl", .not_with = "delete"},
	{"min-version absent value", .not_with = "members", .advice = "run wait once for each condition"},
	{"replace", .not_with = "if-absent"},
	{"evict", .not_with = "no-evict"},
	{"if-revision revisions ttl", .not_with = "while STDIN"},
	{"if-revision", .not_with = "prefix"},
	{"delay at every", .not_with = "STDIN"},
	{"at every", .not_with = "delay"},
	{"done", .not_with = "taken running delayed failed"},
	{"taken", .not_with = "running delayed failed"},
	{"running", .not_with = "delayed failed"},
	{"delayed", .not_with = "failed"},
	{"desc", .not_with = "taken running delayed failed done", .advice = "pipe this list into sort -rn"},
	{"assume-dead", .not_with = "all now", .advice = "name the keys of the dead worker"},
	{"retry", .not_with = "attempts", .advice = "both set the same limit"},
	{"attempts job-timeout", .only_with = "CMD", .subcommands = "take"},
	{"arg batch", .not_with = "persistent persistent-json"},
	{"batch", .not_with = "arg", .advice = "a batch is passed on stdin"},
	{"reply", .not_with = "batch", .advice = "each job needs its own output"},
	{"batch-wait", .only_with = "batch"},
	{"retry settle", .only_with = "CMD", .subcommands = "watch"},
	{"columns", .not_with = "CMD", .subcommands = "watch", .advice = "the command receives the whole change"},
	{.options = NULL}
};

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

	if (strcmp(invocation->verb, entries) == 0)
		return invocation->count == 1 && strcmp(invocation->operand[0], "-") == 0;
	return collection_takes_keys(invocation) && collection_has_key_input(invocation);
}

static bool adds_jobs(const struct collection_invocation *invocation)
{
	return invocation->kind == COLLECTION_PQUEUE && strcmp(invocation->verb, "add") == 0;
}

static bool adds_lines(const struct collection_invocation *invocation)
{
	return adds_jobs(invocation) && invocation->count == 2 && invocation->settings->messages.count == 0 &&
		strcmp(invocation->operand[1], "-") == 0;
}

/*
 * Gives `add` its two operands, in `full`. Only - and -m may omit the priority: any other lone operand could be a priority whose
 * value is missing.
 */
static void complete_add(struct collection_invocation *invocation, char *full[2])
{
	static char zero[] = "0";
	const struct texts *messages = &invocation->settings->messages;
	char *message = messages->count > 0 ? messages->text[0] : NULL;

	if (messages->count > 1 || (message && invocation->count > 1))
		usage_error("add takes one value; use 'add STORE -' for a job from each line of stdin");
	if (!message && (invocation->count != 1 || strcmp(invocation->operand[0], "-") != 0))
		return;
	full[0] = message && invocation->count == 1 ? invocation->operand[0] : zero;
	full[1] = message ? message : invocation->operand[0];
	invocation->operand = full;
	invocation->count = 2;
}

struct words {
	char **operand;
	int count;
};

static void settle_plan(const struct command *command, struct collection_settings *settings)
{
	settings->at = settings->at_text ? job_text_read_time(settings->at_text) : 0;
	if (settings->at_text && settings->at == 0)
		usage_error("--at: '%s' is not " JOB_TEXT_TIMES, settings->at_text);
	if (options_was_typed(command, &settings->common, "every") &&
		(settings->every < JOB_EVERY_MIN || settings->every > JOB_SPAN_MAX))
		usage_error("--every needs a duration from 1s to 3650d");
}

/* For the verbs that know the state of a job. A terminal also gets the outcome, which would shift the columns of a script. */
static void settle_job_columns(const struct verb *verb, struct collection_settings *settings)
{
	const char *wanted = settings->common.columns;
	char problem[COLUMNS_PROBLEM_SIZE];

	if (!wanted && settings->common.framing == FRAMING_LINES && isatty(STDOUT_FILENO)) {
		if (settings->selection.failed)
			wanted = "priority,key,value,host,try,status,failed_at,last_error";
		else if (settings->selection.done)
			wanted = "priority,key,value,try,finished_at,result";
		else if (strcmp(verb->row.name, "get") == 0)
			wanted = "priority,key,value,state,status,failed_at,last_error";
	}
	if (wanted && !job_text_columns_read(wanted, &settings->columns, problem))
		usage_error("%s", problem);
}

/* Refuses values that the verb cannot use, before any request is sent. */
static void check_options(enum collection_kind kind, const struct verb *verb, struct collection_settings *settings)
{
	const char *wanted = settings->common.columns;
	char problem[COLUMNS_PROBLEM_SIZE];
	bool watches = verb->action == VERB_DO_WATCH;

	if (settings->prefixes.count > 1)
		usage_error("%s takes only one --prefix; run it once for each prefix", verb->row.name);
	/* `del - -0` would take every field for a key. */
	if (settings->common.null && !wanted && strcmp(verb->row.name, "ls") == 0 && collection_has(kind, PART_KEY) &&
		collection_has(kind, PART_VALUE))
		usage_error("with -0, a NUL ends each field, so ls needs its columns: add '-o key' or '-o key,value', or use -j");
	if (settings->expect > 9)
		usage_error("--expect: a store can be bootstrapped with at most 9 replicas");
	if (kind == COLLECTION_PQUEUE &&
		(strcmp(verb->row.name, "get") == 0 || collection_count_selections(&settings->selection) > 0)) {
		settle_job_columns(verb, settings);
		return;
	}
	if (!wanted || verb->action == VERB_DO_STATUS || verb->action == VERB_DO_MEMBERS || verb->action == VERB_DO_INFO)
		return;
	if (!(watches ? change_columns_read : verb_columns_read)(kind, wanted, &settings->columns, problem))
		usage_error("%s", problem);
	if (strcmp(verb->row.name, "keys") == 0 && (settings->columns.count > 1 || settings->columns.one[0] != COLUMN_OF_KEY))
		usage_error("-o: 'keys' prints only the column 'key'; use 'ls' for other columns");
	if (!columns_has(&settings->columns, watches ? CHANGE_REVISION : COLUMN_OF_REVISION))
		return;
	if (!verb_has_option(verb, "revisions"))
		usage_error("-o: '%s' has no column 'revision'; use 'get'", verb->row.name);
	settings->revision.is_shown = true;
}

/* A single job becomes a JSON object only with a typed -F json: scripts set -j or MOSAIK_FRAMING=json for their listings. */
static void settle_worker(const struct command *command, const struct verb *verb, struct collection_settings *settings)
{
	struct worker_settings *worker = &settings->worker;
	const char *framing = framing_name(settings->common.framing);
	bool has_framing = options_was_typed(command, &settings->common, "framing");
	bool is_delimited = worker->style.argument || worker->style.protocol != WORKER_NONE;

	if (options_has_word(verb->row.options, "attempts"))
		worker->attempts = setting_options_read(&settings->common.store).attempts;
	if (worker->attempts > 0)
		settings->retries = worker->attempts == UINT64_MAX ? HOOK_RETRY_NEVER : worker->attempts - 1;
	if (has_framing && is_delimited && !settings->common.json)
		usage_error("-F %s cannot be combined with --arg or --persistent, which delimit each job; only -F json can", framing);
	if (verb->action == VERB_DO_WORK || (strcmp(verb->row.name, "take") == 0 && settings->common.behind > 0)) {
		bool ignores_json = settings->common.json && !has_framing && !is_delimited && worker->style.batch.size == 0;

		worker->framing = ignores_json ? FRAMING_LINES : settings->common.framing;
		if (worker->style.protocol == WORKER_JSON)
			worker->framing = FRAMING_JSON;
	} else if (!options_has_word(FRAMINGS, framing)) {
		if (has_framing)
			usage_error("-F %s is not supported here; use one of: " FRAMINGS, framing);
		settings->common.framing = FRAMING_LINES;
	}
	command_style_settle(&worker->style, worker->framing, settings->parallel);
}

static int run(enum collection_kind kind, const struct command *command, struct collection_settings *settings,
	const struct words *words)
{
	const struct verb *row = (const void *)options_subcommand(command, words->operand[0]);
	const struct route *route = &routes[row->action];
	const char *verb = row->row.name;
	int behind = settings->common.behind;
	char *full[2];
	struct collection_invocation invocation = {.settings = settings, .kind = kind, .verb = verb, .store = words->operand[1],
		.operand = words->operand + 2, .count = words->count - 2};

	settle_worker(command, row, settings);
	settings->selection.failed |= row->action == VERB_DO_FAILED;
	if (kind == COLLECTION_PQUEUE)
		settle_plan(command, settings);
	/* Otherwise -- only ends the options, so that an operand may begin with a dash. */
	if ((route->takes_command || settings->holds || strcmp(verb, "take") == 0) && behind > 0) {
		invocation.command = words->operand + words->count - behind;
		invocation.count -= behind;
	}
	if (settings->archive && words->count > 1)
		usage_error("dump --archive reads a file, and takes no STORE");
	if (settings->archive) {
		check_options(kind, row, settings);
		return collection_dump_archive(kind, settings);
	}
	if (invocation.count < 0)
		usage_error("'%s' needs the name of a %s", verb, collection_kind_name(kind));
	group_name_check(collection_kind_name(kind), invocation.store);
	if (adds_jobs(&invocation))
		complete_add(&invocation, full);
	check_options(kind, row, settings);
	if (takes_records(&invocation))
		options_enter_mode(command, &settings->common, "STDIN", "with entries on stdin");
	if (settings->revision.is_shown && invocation.command && !settings->common.json)
		usage_error("--revisions with CMD needs -j, which passes the whole change on stdin");
	if (settings->ttl == MSEC_NEVER || (settings->ttl > 0 && kind == COLLECTION_SET && invocation.count != 1))
		usage_error("--ttl needs a finite duration and exactly one entry");
	if (settings->delay > (msec)LEASE_TTL_MAX)
		usage_error("--delay needs a finite duration");
	if (settings->prefix && collection_takes_keys(&invocation))
		return collection_delete_prefix_run(&invocation);
	if ((route->endless || settings->follow || adds_lines(&invocation)) && !settings->common.has_timeout)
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
	if (collection_count_selections(&settings->selection) > 0)
		return collection_held_run(&invocation);
	if (strcmp(verb, "pause") == 0 && settings->common.has_wait)
		return collection_pause_run(&invocation);
	if (strcmp(verb, "take") == 0 && invocation.command)
		return collection_job_run(&invocation);
	if (settings->common.has_wait && settings->common.wait > 0 && is_patient(&invocation))
		return collection_patient_run(&invocation);
	if (route->only_store && invocation.count > 0)
		usage_error("unexpected operand '%s'", invocation.operand[0]);
	return route->run(&invocation);
}

int collection_main(const struct collection_program *program, int argc, char **argv)
{
	struct option_row rows[COLLECTION_ROWS_MAX];
	struct collection_settings settings = collection_settings_defaults;
	struct command command = {
		.name = program->name,
		.usage = "[options] VERB STORE [OPERAND...]",
		.examples = program->examples,
		.everyday = program->everyday,
		.options = rows,
		.modes = modes,
		.subcommands = &verb_table(program->kind)->row,
		.subcommand_size = sizeof(struct verb),
		.notes = collection_help_notes,
		.common = "network network-file peer tag identity ticket raw-ticket require-ticket bind no-local discover name timeout wait framing json null columns ready-fd quiet verbose stats",
		.kinds = collection_kind_name(program->kind),
		.framings = FRAMINGS,
	};
	static char min_version[] = "--min-version";
	int first, status;

	/* `wait` also accepts --version N for --min-version N. Without a number, --version prints the program's version. */
	for (int i = 1; i + 1 < argc && strcmp(argv[i], "--") != 0; i++)
		if (strcmp(argv[i], "--version") == 0 && argv[i + 1][0] >= '0' && argv[i + 1][0] <= '9')
			argv[i] = min_version;
	for (int i = 1; i < argc && strcmp(argv[i], "--") != 0; i++)
		if (options_has_word("work take", argv[i]))
			command.framings = NULL;   /* settle_worker checks that this word is the verb */
	collection_settings_rows(program->kind, rows);
	first = options_parse(&command, argc, argv, &settings);
	settings.prefix = settings.prefixes.count > 0 ? settings.prefixes.text[0] : NULL;
	settings.common.json = settings.common.framing == FRAMING_JSON;
	settings.common.null = settings.common.framing == FRAMING_NULL;
	status = run(program->kind, &command, &settings, &(struct words){argv + first, argc - first});
	options_free(&command, &settings);
	return status;
}
