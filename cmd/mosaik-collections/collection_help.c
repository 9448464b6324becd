/*
 * collection_help.c - the help for each verb of the collection commands. Notes for some kinds come before notes for all.
 */
#include "cmd/mosaik-collections/collection_settings.h"

#define KEYED "map set pqueue"
#define NO_COLUMNS \
	"serve recover resolve dump load put del rm rm-range clear incr txn has len update wait add subset push push-front " \
	"insert swap truncate index-of reprio set cas"

/* clang-format off */
const struct help_note collection_help_notes[] = {
	{"map", "put", NULL, "Set the value of KEY. A VALUE of - is read from stdin.\n"
		"Example: mosaik-map put conf color red --ttl 1h"},
	{"map", "get", NULL, "Print the value of each KEY. Exit with status 1 if any is missing.\n"
		"Example: mosaik-map get conf color"},
	{"map", "del", NULL, "Delete keys. A missing key is not an error. With -, read the keys from stdin."},
	{"map", "incr", NULL, "Add to a number atomically, and print the sum. A missing key counts as 0."},
	{"map", "txn", NULL, "Apply the steps on stdin atomically, one per line. Conditions come first:\n"
		"'is KEY VALUE', 'has KEY', 'absent KEY'. Changes follow: 'put KEY VALUE',\n"
		"'del KEY'. If a condition fails, change nothing and exit with status 1."},
	{"map", "keys", NULL, "Print the keys, in order."},
	{"map", "values", NULL, "Print the values, in the order of their keys."},
	{"map set", "ttl", NULL, "Print the seconds until KEY expires, or 'none' if it has no TTL. Exit with\n"
		"status 1 if KEY is missing."},
	{"map set", "has", NULL, "Exit with status 0 if KEY exists, and with status 1 otherwise."},

	{"set", "add", NULL, "Add keys atomically. With -, read them from stdin, and add them in batches."},
	{"set", "rm", NULL, "Remove keys. A missing key is not an error. With -, read the keys from stdin."},
	{"set", "subset", NULL, "Exit with status 0 if the set OTHER has every key of STORE, and otherwise 1."},

	{"vec", "push", NULL, "Append the values atomically. A last VALUE of - is read from stdin."},
	{"vec", "push-front", NULL, "Insert a value at index 0. A VALUE of - is read from stdin."},
	{"vec", "pop", NULL, "Remove and print the last value. Exit with status 1 if there is none."},
	{"vec", "pop-front", NULL, "Remove and print the first value. Exit with status 1 if there is none."},
	{"vec", "get", NULL, "Print the value at each INDEX. Exit with status 1 if any is out of range."},
	{"vec", "index-of", NULL, "Print the index of the first equal value, or exit with status 1."},
	{"vec", "insert", NULL, "Insert a value before the one at INDEX, which counts from 0."},
	{"vec", "swap", NULL, "Exchange two values. Exit with status 1 if either index is out of range."},
	{"vec", "rm", NULL, "Remove one value. Exit with status 1 if INDEX is out of range."},
	{"vec", "truncate", NULL, "Keep only the first LENGTH values."},
	{"vec", "tail", "STORE", "Print the last values."},
	{"vec", "tail", "--count", "print the last N values (default 10)"},
	{"vec", "tail", "--follow", "keep printing values as they are appended"},
	{"vec", "wait", NULL, "Wait until the list has a value at INDEX."},

	{"cell once", "get", NULL, "Print the value. Exit with status 1 if it is not set."},
	{"cell", "set", NULL, "Replace the value. A VALUE of - is read from stdin."},
	{"cell", "clear", NULL, "Remove the value."},
	{"once", "set", NULL, "Set the value unless there is one, and print the stored value.\n"
		"Exit with status 1 if it was already set."},
	{"cell once", "wait", NULL, "Wait until the value is set, or until the condition of an option holds."},

	{"pqueue", "push", NULL, "Add a job, or replace the one with this KEY. A VALUE of - is read from stdin.\n"
		"Example: mosaik-pqueue push jobs 5 build v17"},
	{"pqueue", "add", "STORE PRIO VALUE|-",
		"Add a job under a new key, and print the key. Jobs of equal priority run in\n"
		"the order of their arrival. With -, add a job for each line of stdin.\n"
		"Example: ls *.wav | mosaik-pqueue add jobs 5 -"},
	{"pqueue", "take", "STORE [-- CMD...]",
		"Remove and print the job with the lowest priority. With CMD, run CMD with the\n"
		"value on stdin, and return the job to the queue if CMD fails.\n"
		"Exit with status 1 if no job is ready; -w waits for one."},
	{"pqueue", "work", "STORE -- CMD...", "Run CMD for every job, with the value on stdin, and wait for more. A job whose\n"
		"CMD fails is retried. SIGTERM lets running jobs finish; a second stops them.\n"
		"Example: mosaik-pqueue work jobs -P 4 --retry 2 -- ./build"},
	{"pqueue", "work retry", "--columns", NULL},
	{"pqueue", "work", "--count", "exit after N attempts"},
	{"pqueue", "retry", NULL, "Requeue failed jobs, with no attempts counted. Exit with status 1 if a KEY is\n"
		"not that of a failed job."},
	{"pqueue", "take work", "--retry", "retry a job up to N times, then mark it as failed"},
	{"pqueue", "min", NULL, "Print the ready job with the lowest priority, or exit with status 1."},
	{"pqueue", "max", NULL, "Print the ready job with the highest priority, or exit with status 1."},
	{"pqueue", "get", "STORE KEY...", "Print these jobs, in any state. Exit with status 1 if any is missing."},
	{"pqueue", "len", "STORE", "Print the number of ready jobs."},
	{"pqueue", "ls", "STORE", "Print the ready jobs, starting at the lowest priority."},
	{"pqueue", "reprio", NULL, "Change the priority of a job. Exit with status 1 if it is missing."},
	{"pqueue", "set", NULL, "Change the value of a job. Exit with status 1 if it is missing."},
	{"pqueue", "rm", NULL, "Remove jobs. A missing job is not an error. With -, read the keys from stdin."},
	{"pqueue", "rm-range", "STORE [LOW]..[HIGH]", "Remove the jobs whose priority is at least LOW and less than HIGH.\n"
		"Write ..= to include HIGH."},
	{"pqueue", "len ls dump rm", "--prefix", NULL},

	{NULL, "serve", "STORE... [-]", "Run a replica of each STORE until a signal arrives. Without --data, the\n"
		"replica is in memory. With -, also execute the verbs on stdin, one per line."},
	{NULL, "recover", NULL, "Recover from a permanent loss of quorum: start a new history from the data of\n"
		"one stopped replica. Writes that this replica lacks are lost."},
	{NULL, "resolve", NULL, "End a split brain by discarding the history that --discard names."},
	{NULL, "declare-dead", NULL, "Remove a voter that is permanently lost. PEER is a host name or an id prefix."},
	{NULL, "drop", NULL, "Delete this host's copy of a store that it no longer serves."},
	{NULL, "cas", NULL, "Compare and swap. If the condition (--from or --absent) holds, make the change\n"
		"(--to or --delete). Otherwise print the value, and exit with status 1."},
	{NULL, "update", NULL, "Replace the value with the output of CMD, which reads the old value on stdin.\n"
		"If another client writes the value meanwhile, CMD runs again."},
	{NULL, "len", "STORE", "Print the number of entries."},
	{NULL, "ls", "STORE", "Print the entries, in order."},
	{NULL, "clear", "STORE", "Remove all entries."},
	{NULL, "dump", NULL, "Print every entry as one JSON object per line, which load reads."},
	{NULL, "load", NULL, "Merge the JSON lines, TSV or CSV on stdin into the store. Other entries\n"
		"remain. Entries are committed in batches, so a load is not atomic."},
	{KEYED, "watch", "STORE [KEY] [-- CMD...]", "Print each change of the store or of KEY, or run CMD for it."},
	{NULL, "watch", "STORE [-- CMD...]", "Print each change, or run CMD for it."},
	{NULL, "watch", "--from VERSION", "start at this version"},
	{NULL, "wait", "STORE [KEY]", "Wait until KEY exists, or until the condition of an option holds."},
	{NULL, "status", NULL, "Print the health of the store, as one replica sees it. Exit with status 1 if\n"
		"the store has no leader or no quorum."},
	{NULL, "members", "STORE", "List the replicas, with their roles and whether they are up."},
	{NULL, NO_COLUMNS, "--columns", NULL},
	{.subcommands = NULL}
};
/* clang-format on */
