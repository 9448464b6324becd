/*
 * verbs_table.c - one row for each verb of each collection; see struct verb. The programs, the lines of `serve -` and the
 * gateway all read these rows.
 */
#include "program/verbs/verbs_internal.h"

#include <string.h>

#include "program/options/options.h"
#include "stores/collections/cell_wire.h"
#include "stores/collections/lease.h"
#include "stores/collections/map_wire.h"
#include "stores/collections/once_wire.h"
#include "stores/collections/pqueue_control.h"
#include "stores/collections/pqueue_gated.h"
#include "stores/collections/set_wire.h"
#include "stores/collections/vec_wire.h"

#define READS "local min-version id"
#define WRITES "print-version id"

/*
 * {{name, operands, help, options, page}, action} and, for VERB_IS_REQUEST, the usage of the operands
 * after the store, spec, repeats, writes, minds, shown and the request.
 */
/* clang-format off */
#define SERVE_AND_REPAIR(more) \
	{{"create", "STORE", "create a store in the pool", "@create if-absent", \
		"Create a store on the daemons of the pool, and wait until it accepts writes."}, .action = VERB_DO_CREATE}, \
	{{"info", "STORE", "print the size and the settings", "local id columns", \
		"Print the types, the size and every setting of the store."}, .action = VERB_DO_INFO}, \
	{{"edit", "STORE", "change settings while the store runs", "@edit id", \
		"Change the settings that the options name. 'none' removes a limit or a tag.\n" \
		"A lower limit deletes nothing, but refuses new data."}, .action = VERB_DO_EDIT}, \
	{{"destroy", "STORE", "delete a placed store on all hosts", "force id", \
		"Delete a store that create has made. Without --force, it must be empty."}, .action = VERB_DO_DESTROY}, \
	{{"scale", "STORE --replicas N", "change the number of replicas", "replicas id", \
		"Same as edit --replicas N: wait until the placed store has N replicas."}, .action = VERB_DO_SCALE}, \
	{{"adopt", "STORE", "hand a served store over to the pool", "", \
		"Make a store that serve lines run a placed one. No data is copied."}, .action = VERB_DO_ADOPT}, \
	{{"serve", "STORE... | STORE -", "run a replica", \
		"@serve data in-memory expect keep-vote leave reader memory-limit", \
		"Run a replica of each STORE until a signal arrives. It needs --data DIR\n" \
		"or --in-memory. With -, also execute the verbs on stdin, one per line."}, .action = VERB_DO_SERVE}, \
	{{"resolve", "STORE --discard HISTORY", "end a split brain", "discard id", \
		"End a split brain by discarding the history that --discard names."}, .action = VERB_DO_RESOLVE}, \
	{{"recover", "STORE", "continue from one replica after quorum loss", "data lan from-survivors new-key" more, \
		"Recover from a permanent loss of quorum: start a new history from the data of\n" \
		"one stopped replica. Writes that this replica lacks are lost."}, .action = VERB_DO_RECOVER}, \
	{{"declare-dead", "STORE PEER", "remove a dead voter", "id", \
		"Remove a voter that is permanently lost. PEER is a host name or an id prefix."}, \
		.action = VERB_DO_DECLARE_DEAD}, \
	{{"drop", "STORE", "delete this host's copy", "data lan id" more, \
		"Delete this host's copy of a store that it no longer serves."}, .action = VERB_DO_DROP}

#define UPDATE(operands) \
	{{"update", operands, "replace the value with the output of CMD", READS " print-version allow-empty", \
		"Replace the value with the output of CMD, which reads the old value on stdin.\n" \
		"If another client writes the value meanwhile, CMD runs again."}, .action = VERB_DO_UPDATE}

#define DUMP_AND_LOAD(for_dump, for_load) \
	{{"dump", "STORE", "export the entries as JSON lines", READS " history archive" for_dump, \
		"Print every entry as one JSON object per line, which load reads."}, .action = VERB_DO_DUMP}, \
	{{"load", "STORE", "merge JSON lines, TSV or CSV from stdin", "id format separator header" for_load, \
		"Merge the JSON lines, TSV or CSV on stdin into the store. Other entries\n" \
		"remain. Entries are committed in batches, so a load is not atomic."}, .action = VERB_DO_LOAD}

#define WATCH \
	{{"watch", "STORE [-- CMD...]", "print each change, or run CMD for it", \
		READS " from initial settle retry count columns", \
		"Print each change, or run CMD for it. If CMD fails, exit with its status."}, .action = VERB_DO_WATCH}

#define WATCH_AND_WAIT_FOR_KEY(for_watch) \
	{{"watch", "STORE [KEY] [-- CMD...]", "print changes, or run CMD for each", \
		READS " prefix from initial settle retry count columns" for_watch, \
		"Print each change of the store or of KEY, or run CMD for it. If CMD fails,\n" \
		"exit with its status."}, .action = VERB_DO_WATCH}, \
	{{"wait", "STORE KEY|--members N", "wait until KEY exists", READS " absent value members", \
		"Wait until KEY exists, or until the condition of an option holds."}, .action = VERB_DO_WAIT}

#define STATUS \
	{{"status", "STORE", "print the leader, the voters and the health", "history local id follow columns", \
		"Print the health of the store, as one replica sees it. Exit with status 1 if\n" \
		"the store has no leader or no quorum."}, .action = VERB_DO_STATUS}, \
	{{"members", "STORE", "list the replicas", "history local id follow columns", \
		"List the replicas, with their roles and whether they are up."}, .action = VERB_DO_MEMBERS}

static const struct verb map_verbs[] = {
	SERVE_AND_REPAIR(""),
	{{"get", "STORE KEY...", "print the values of these keys", READS " columns revisions",
		"Print the value of each KEY. Exit with status 1 if any is missing.\n"
		"Example: mosaik map get users alice"},
		VERB_IS_REQUEST, "KEY...", "k", true, false, true, SHOWN_VALUE, .part = map_get},
	{{"ttl", "STORE KEY", "print the seconds until KEY expires", READS,
		"Print the seconds until KEY expires, or 'none' if it has no TTL. Exit with\n"
		"status 1 if KEY is missing."},
		VERB_IS_REQUEST, "KEY", "k", false, false, true, SHOWN_TTL, .part = lease_get_ttl},
	{{"has", "STORE KEY", "test whether KEY exists", READS,
		"Exit with status 0 if KEY exists, and with status 1 otherwise."},
		VERB_IS_REQUEST, "KEY", "k", false, false, true, SHOWN_NOTHING, .part = map_get},
	{{"put", "STORE KEY VALUE|-", "set a value (- is stdin)",
		WRITES " while ttl if-revision revisions",
		"Set the value of KEY. A VALUE of - is read from stdin.\n"
		"Example: mosaik map put users bob 4 --ttl 1h"},
		VERB_IS_REQUEST, "KEY VALUE|-", "kv", false, true, false, SHOWN_NOTHING, .parts = map_put},
	{{"del", "STORE KEY...|-", "delete keys (- is stdin)", WRITES " prefix if-revision",
		"Delete keys. A missing key is not an error. With -, read the keys from stdin."},
		VERB_IS_REQUEST, "KEY...|-", "k", true, true, false, SHOWN_NOTHING, .part = map_remove_many},
	{{"clear", "STORE", "delete all keys", WRITES,
		"Remove all entries."},
		VERB_IS_REQUEST, "", "", false, true, false, SHOWN_NOTHING, .bare = map_clear},
	{{"cas", "STORE KEY", "replace the value --from OLD with --to NEW", WRITES " from to delete absent ttl",
		"Compare and swap. If the condition (--from or --absent) holds, make the change\n"
		"(--to or --delete). Otherwise print the value, and exit with status 1."},
		VERB_IS_REQUEST, "KEY", "k", false, true, true, SHOWN_NOTHING, .other = verb_encode_swap},
	{{"incr", "STORE KEY", "add 1 (or --by N) and print the sum", WRITES " by ttl columns",
		"Add to a number atomically, and print the sum. A missing key counts as 0.\n"
		"Only a new key gets the --ttl."},
		VERB_IS_REQUEST, "KEY", "k", false, true, true, SHOWN_VALUE, .other = verb_encode_increment},
	{{"txn", "STORE", "apply the steps on stdin atomically", WRITES " ttl revisions",
		"Apply the steps on stdin atomically, one per line. Conditions come first:\n"
		"'is KEY VALUE', 'has KEY', 'absent KEY', 'revision KEY N'. Changes follow:\n"
		"'put KEY VALUE', 'del KEY'. If a condition fails, change nothing and exit\n"
		"with status 1."}, .action = VERB_DO_TXN},
	{{"len", "STORE", "count the entries", READS " prefix",
		"Print the number of entries."},
		VERB_IS_REQUEST, "", "", false, false, true, SHOWN_COUNT, .part = map_len},
	{{"keys", "STORE", "list the keys", READS " prefix columns",
		"Print the keys, in order."},
		VERB_IS_REQUEST, "", "", false, false, true, SHOWN_ENTRIES, .other = verb_encode_list},
	{{"values", "STORE", "list the values", READS " prefix columns revisions",
		"Print the values, in the order of their keys."},
		VERB_IS_REQUEST, "", "", false, false, true, SHOWN_ENTRIES, .other = verb_encode_list},
	{{"ls", "STORE", "list the entries", READS " prefix columns revisions",
		"Print the entries, in order."},
		VERB_IS_REQUEST, "", "", false, false, true, SHOWN_ENTRIES, .other = verb_encode_list},
	UPDATE("STORE KEY -- CMD..."),
	DUMP_AND_LOAD(" prefix", ""),
	WATCH_AND_WAIT_FOR_KEY(" revisions"),
	STATUS,
	{.row.name = NULL},
};

static const struct verb set_verbs[] = {
	SERVE_AND_REPAIR(""),
	{{"add", "STORE KEY...|-", "add keys (- is stdin)", WRITES " while ttl",
		"Add keys atomically. With -, read them from stdin, and add them in batches."},
		VERB_IS_REQUEST, "KEY...|-", "k", true, true, false, SHOWN_NOTHING, .part = set_add_many},
	{{"rm", "STORE KEY...|-", "remove keys (- is stdin)", WRITES " prefix",
		"Remove keys. A missing key is not an error. With -, read the keys from stdin."},
		VERB_IS_REQUEST, "KEY...|-", "k", true, true, false, SHOWN_NOTHING, .part = set_remove_many},
	{{"has", "STORE KEY", "test whether KEY exists", READS,
		"Exit with status 0 if KEY exists, and with status 1 otherwise."},
		VERB_IS_REQUEST, "KEY", "k", false, false, true, SHOWN_NOTHING, .part = set_has},
	{{"ttl", "STORE KEY", "print the seconds until KEY expires", READS,
		"Print the seconds until KEY expires, or 'none' if it has no TTL. Exit with\n"
		"status 1 if KEY is missing."},
		VERB_IS_REQUEST, "KEY", "k", false, false, true, SHOWN_TTL, .part = lease_get_ttl},
	{{"len", "STORE", "count the entries", READS " prefix",
		"Print the number of entries."},
		VERB_IS_REQUEST, "", "", false, false, true, SHOWN_COUNT, .part = set_len},
	{{"ls", "STORE", "list the entries", READS " prefix columns",
		"Print the entries, in order."},
		VERB_IS_REQUEST, "", "", false, false, true, SHOWN_ENTRIES, .other = verb_encode_list},
	{{"clear", "STORE", "remove all keys", WRITES,
		"Remove all entries."},
		VERB_IS_REQUEST, "", "", false, true, false, SHOWN_NOTHING, .bare = set_clear},
	{{"subset", "STORE OTHER", "test whether OTHER has every key of STORE", READS,
		"Exit with status 0 if the set OTHER has every key of STORE, and otherwise 1."}, .action = VERB_DO_SUBSET},
	DUMP_AND_LOAD(" prefix", ""),
	WATCH_AND_WAIT_FOR_KEY(""),
	STATUS,
	{.row.name = NULL},
};

static const struct verb vec_verbs[] = {
	SERVE_AND_REPAIR(""),
	{{"push", "STORE VALUE...|-", "append values (- is stdin)", WRITES,
		"Append the values atomically. A last VALUE of - is read from stdin."},
		VERB_IS_REQUEST, "VALUE...|-", "v", true, true, false, SHOWN_NOTHING, .part = vec_extend},
	{{"push-front", "STORE VALUE|-", "prepend a value (- is stdin)", WRITES,
		"Insert a value at index 0. A VALUE of - is read from stdin."},
		VERB_IS_REQUEST, "VALUE|-", "v", false, true, false, SHOWN_NOTHING, .part = vec_push_front},
	{{"pop", "STORE", "remove and print the last value", WRITES " columns",
		"Remove and print the last value. Exit with status 1 if there is none."},
		VERB_IS_REQUEST, "", "", false, true, true, SHOWN_VALUE, .bare = vec_pop},
	{{"pop-front", "STORE", "remove and print the first value", WRITES " columns",
		"Remove and print the first value. Exit with status 1 if there is none."},
		VERB_IS_REQUEST, "", "", false, true, true, SHOWN_VALUE, .bare = vec_pop_front},
	{{"get", "STORE INDEX...", "print the values at these indexes", READS " columns",
		"Print the value at each INDEX. Exit with status 1 if any is out of range."},
		VERB_IS_REQUEST, "INDEX...", "n", true, false, true, SHOWN_VALUE, .number = vec_get},
	{{"len", "STORE", "count the entries", READS,
		"Print the number of entries."},
		VERB_IS_REQUEST, "", "", false, false, true, SHOWN_COUNT, .bare = vec_len},
	{{"ls", "STORE", "list the entries", READS " columns",
		"Print the entries, in order."},
		VERB_IS_REQUEST, "", "", false, false, true, SHOWN_ENTRIES, .other = verb_encode_list},
	{{"index-of", "STORE VALUE", "print the index of VALUE", READS,
		"Print the index of the first equal value, or exit with status 1."},
		VERB_IS_REQUEST, "VALUE", "v", false, false, true, SHOWN_COUNT, .part = vec_index_of},
	{{"insert", "STORE INDEX VALUE|-", "insert before INDEX, which counts from 0", WRITES,
		"Insert a value before the one at INDEX, which counts from 0."},
		VERB_IS_REQUEST, "INDEX VALUE|-", "nv", false, true, true, SHOWN_NOTHING, .other = verb_encode_insert},
	{{"swap", "STORE INDEX INDEX", "swap two values", WRITES,
		"Exchange two values. Exit with status 1 if either index is out of range."},
		VERB_IS_REQUEST, "INDEX INDEX", "nn", false, true, true, SHOWN_NOTHING, .numbers = vec_swap},
	{{"rm", "STORE INDEX", "remove one value", WRITES,
		"Remove one value. Exit with status 1 if INDEX is out of range."},
		VERB_IS_REQUEST, "INDEX", "n", false, true, true, SHOWN_NOTHING, .number = vec_remove},
	{{"truncate", "STORE LENGTH", "keep only the first LENGTH values", WRITES,
		"Keep only the first LENGTH values."},
		VERB_IS_REQUEST, "LENGTH", "n", false, true, false, SHOWN_NOTHING, .number = vec_truncate},
	{{"clear", "STORE", "remove all values", WRITES,
		"Remove all entries."},
		VERB_IS_REQUEST, "", "", false, true, false, SHOWN_NOTHING, .bare = vec_clear},
	{{"tail", "STORE", "print the last values", READS " follow count",
		"Print the last values."}, .action = VERB_DO_TAIL},
	DUMP_AND_LOAD("", ""),
	WATCH,
	{{"wait", "STORE INDEX", "wait until the list has a value at INDEX", READS " absent value members",
		"Wait until the list has a value at INDEX."}, .action = VERB_DO_WAIT},
	STATUS,
	{.row.name = NULL},
};

static const struct verb cell_verbs[] = {
	SERVE_AND_REPAIR(""),
	{{"get", "STORE", "print the value; exit with status 1 if unset", READS " columns",
		"Print the value. Exit with status 1 if it is not set."},
		VERB_IS_REQUEST, "", "", false, false, true, SHOWN_VALUE, .bare = cell_get},
	{{"set", "STORE VALUE|-", "set the value (- is stdin)", WRITES,
		"Replace the value. A VALUE of - is read from stdin."},
		VERB_IS_REQUEST, "VALUE|-", "v", false, true, false, SHOWN_NOTHING, .part = cell_set},
	{{"cas", "STORE", "replace the value --from OLD with --to NEW", WRITES " from to delete absent",
		"Compare and swap. If the condition (--from or --absent) holds, make the change\n"
		"(--to or --delete). Otherwise print the value, and exit with status 1."},
		VERB_IS_REQUEST, "", "", false, true, true, SHOWN_NOTHING, .other = verb_encode_swap},
	{{"clear", "STORE", "remove the value", WRITES,
		"Remove the value."},
		VERB_IS_REQUEST, "", "", false, true, false, SHOWN_NOTHING, .bare = cell_clear},
	UPDATE("STORE -- CMD..."),
	DUMP_AND_LOAD("", ""),
	WATCH,
	{{"wait", "STORE", "wait until the value is set", READS " absent value members",
		"Wait until the value is set, or until the condition of an option holds."}, .action = VERB_DO_WAIT},
	STATUS,
	{.row.name = NULL},
};

static const struct verb once_verbs[] = {
	SERVE_AND_REPAIR(""),
	{{"set", "STORE VALUE|-", "set the value if unset, and print it", WRITES,
		"Set the value unless there is one, and print the stored value.\n"
		"Exit with status 1 if it was already set."},
		VERB_IS_REQUEST, "VALUE|-", "v", false, true, true, SHOWN_STANDING, .part = once_set},
	{{"get", "STORE", "print the value; exit with status 1 if unset", READS " columns",
		"Print the value. Exit with status 1 if it is not set."},
		VERB_IS_REQUEST, "", "", false, false, true, SHOWN_VALUE, .bare = once_get},
	DUMP_AND_LOAD("", ""),
	WATCH,
	{{"wait", "STORE", "wait until the value is set", READS " absent value members",
		"Wait until the value is set, or until the condition of an option holds."}, .action = VERB_DO_WAIT},
	STATUS,
	{.row.name = NULL},
};

static const struct verb pqueue_verbs[] = {
	SERVE_AND_REPAIR(" capacity"),
	{{"push", "STORE PRIO KEY VALUE|-", "add a job under KEY", WRITES " delay at every if-absent replace evict no-evict",
		"Add a job under a unique KEY; add generates one. A VALUE of - reads stdin.\n"
		"Exit with status 1 if the queue is full, or if KEY has another value.\n"
		"Example: mosaik pqueue push jobs 5 build v17"},
		VERB_IS_REQUEST, "PRIORITY KEY VALUE|-", "pkv", false, true, false, SHOWN_NOTHING, .other = verb_encode_push},
	{{"add", "STORE PRIO VALUE|- | STORE -", "add a job under a generated key", WRITES " message delay at evict no-evict",
		"Add a job under a new key, and print the key. Jobs of equal priority run in\n"
		"the order of their arrival. With -, add a job for each line of stdin.\n"
		"Without PRIO, - and -m give the priority 0.\n"
		"Example: mosaik pqueue add jobs -m a.wav"},
		VERB_IS_REQUEST, "PRIORITY VALUE|-", "pv", false, true, true, SHOWN_NEW_KEY, .other = verb_encode_add},
	{{"take", "STORE [-- CMD...]", "remove the next job, and print it or run CMD",
		WRITES " retry attempts max job-timeout columns",
		"Remove and print the job with the lowest priority. With CMD, run CMD with the\n"
		"value as a line on stdin (-F raw: exact), and return the job if CMD fails.\n"
		"Exit with status 1 if no job is ready; -w waits for one."},
		VERB_IS_REQUEST, "", "", false, true, true, SHOWN_ENTRIES, .other = verb_encode_take},
	{{"work", "STORE -- CMD...", "run CMD for every job",
		"id retry attempts parallel count max job-timeout idle arg persistent persistent-json drain "
		"reject-on batch batch-wait reply keep-stderr",
		"Run CMD for every job, with the value as a line on stdin (-F raw: exact), and\n"
		"wait for more. A job whose CMD fails is retried. SIGTERM lets running jobs\n"
		"finish; a second stops them.\n"
		"Example: mosaik pqueue work jobs -P 4 --attempts 3 --idle 1s --arg -- echo"}, .action = VERB_DO_WORK},
	{{"result", "STORE KEY", "print the result of a job", READS,
		"Print what 'work --reply' has stored for a job; the queue needs --keep-done.\n"
		"Exit with status 65 if the job has failed, 1 if there is none, and 124 if it\n"
		"has not finished. -w DUR waits for it."}, .action = VERB_DO_RESULT},
	{{"failed", "STORE", "list the failed jobs", READS " columns",
		"Same as ls --failed. A terminal, -j and -o also show the cause of a failure."}, .action = VERB_DO_FAILED},
	{{"dismiss", "STORE", "reset the number of evicted jobs", WRITES,
		"Print and reset the number of evicted jobs, which 'mosaik status' reports."},
		VERB_IS_REQUEST, "", "", false, true, false, SHOWN_COUNT, .bare = pqueue_dismiss},
	{{"retry", "STORE KEY...|-|--all", "requeue failed jobs (- is stdin)", WRITES " all now assume-dead",
		"Requeue failed jobs, with no attempts counted. Exit with status 1 if a KEY is\n"
		"not that of a failed job. With -, read the keys from stdin. With --now, end\n"
		"the backoff of these waiting jobs instead; without a KEY, of all. With\n"
		"the option --assume-dead, end the leases of a dead worker on these keys."}, .action = VERB_DO_RETRY},
	{{"pause", "STORE", "start no more jobs", WRITES,
		"Give no job to any worker until resume. Running jobs finish; pushes succeed.\n"
		"With -w DUR, also wait until no job runs."},
		VERB_IS_REQUEST, "", "", false, true, false, SHOWN_NOTHING, .bare = pqueue_pause},
	{{"resume", "STORE", "end a pause", WRITES,
		"Give jobs to the workers again."},
		VERB_IS_REQUEST, "", "", false, true, false, SHOWN_NOTHING, .bare = pqueue_resume},
	{{"min", "STORE", "print the ready job of the lowest priority", READS " columns",
		"Print the ready job with the lowest priority, or exit with status 1."},
		VERB_IS_REQUEST, "", "", false, false, true, SHOWN_ENTRIES, .bare = pqueue_min},
	{{"max", "STORE", "print the ready job of the highest priority", READS " columns",
		"Print the ready job with the highest priority, or exit with status 1."},
		VERB_IS_REQUEST, "", "", false, false, true, SHOWN_ENTRIES, .bare = pqueue_max},
	{{"get", "STORE KEY...", "print these jobs", READS " columns",
		"Print these jobs, in any state. Exit with status 1 if any is missing."},
		VERB_IS_REQUEST, "KEY...", "k", true, false, true, SHOWN_ENTRIES, .other = verb_encode_job},
	{{"len", "STORE", "count the ready jobs", READS " taken failed running delayed done",
		"Print the number of ready jobs."},
		VERB_IS_REQUEST, "", "", false, false, true, SHOWN_COUNT, .bare = pqueue_len},
	{{"ls", "STORE", "list the ready jobs", READS " taken failed running delayed done desc columns",
		"Print the ready jobs, starting at the lowest priority."},
		VERB_IS_REQUEST, "", "", false, false, true, SHOWN_ENTRIES, .other = verb_encode_list},
	{{"reprio", "STORE KEY PRIO", "change the priority of a job", WRITES,
		"Change the priority of a job. Exit with status 1 if it is missing."},
		VERB_IS_REQUEST, "KEY PRIORITY", "kp", false, true, true, SHOWN_NOTHING, .parts = pqueue_set_priority},
	{{"set", "STORE KEY VALUE|-", "change the value of a job", WRITES,
		"Change the value of a job. Exit with status 1 if it is missing."},
		VERB_IS_REQUEST, "KEY VALUE|-", "kv", false, true, true, SHOWN_NOTHING, .parts = pqueue_set_value},
	{{"cas", "STORE KEY", "replace the value --from OLD with --to NEW", WRITES " from to delete absent",
		"Compare and swap. If the condition (--from or --absent) holds, make the change\n"
		"(--to or --delete). Otherwise print the value, and exit with status 1."},
		VERB_IS_REQUEST, "KEY", "k", false, true, true, SHOWN_NOTHING, .other = verb_encode_swap},
	{{"rm", "STORE KEY...|-", "remove jobs (- is stdin)", WRITES,
		"Remove jobs. A missing job is not an error. With -, read the keys from stdin."},
		VERB_IS_REQUEST, "KEY...|-", "k", true, true, false, SHOWN_NOTHING, .part = pqueue_remove_many},
	{{"rm-range", "STORE [LOW]..[HIGH]", "remove the jobs in a range of priorities", WRITES,
		"Remove the jobs whose priority is at least LOW and less than HIGH.\n"
		"Write ..= to include HIGH."},
		VERB_IS_REQUEST, "LOW..HIGH", "r", false, true, false, SHOWN_NOTHING, .other = verb_encode_range},
	{{"clear", "STORE", "remove all jobs", WRITES,
		"Remove all entries."},
		VERB_IS_REQUEST, "", "", false, true, false, SHOWN_NOTHING, .bare = pqueue_clear},
	UPDATE("STORE KEY -- CMD..."),
	DUMP_AND_LOAD("", " if-absent replace evict no-evict"),
	WATCH_AND_WAIT_FOR_KEY(" outcomes"),
	STATUS,
	{.row.name = NULL},
};
/* clang-format on */

static const struct verb *const verbs[COLLECTION_KINDS] = {
	[COLLECTION_MAP] = map_verbs,
	[COLLECTION_VEC] = vec_verbs,
	[COLLECTION_SET] = set_verbs,
	[COLLECTION_CELL] = cell_verbs,
	[COLLECTION_ONCE] = once_verbs,
	[COLLECTION_PQUEUE] = pqueue_verbs,
};

const struct verb *verb_table(enum collection_kind kind)
{
	return verbs[kind];
}

const struct verb *verb_list(enum collection_kind kind, size_t n)
{
	for (const struct verb *verb = verbs[kind]; verb->row.name; verb++)
		if (verb->action == VERB_IS_REQUEST && n-- == 0)
			return verb;
	return NULL;
}

const struct verb *verb_find(enum collection_kind kind, const char *name)
{
	for (const struct verb *verb = verbs[kind]; verb->row.name; verb++)
		if (verb->action == VERB_IS_REQUEST && strcmp(verb->row.name, name) == 0)
			return verb;
	return NULL;
}

/* With --prefix, del and rm are no single request. */
bool verb_has_option(const struct verb *verb, const char *option)
{
	return options_has_word(verb->row.options, option) && (strcmp(option, "prefix") != 0 || verb->spec[0] == '\0');
}
