/*
 * collection_settings.c - the options of the collection commands.
 */
#include "cmd/mosaik-collections/collection_settings.h"

#include "program/lease/hook.h"

#define FIELD(member, type) OPTION_FIELD(struct collection_settings, member, type)

static const struct option_row rows[] = {
	{'T', "types", OPTION_TEXT, FIELD(types, const char *), "TYPES", "MOSAIK_TYPES",
		"set the types: bytes str u64 i64 f64 bool json"},
	{'k', "key", OPTION_TEXT, FIELD(key_path, const char *), "FILE", "MOSAIK_GROUP_KEY",
		"read the store key from FILE (mosaik key gen)"},
	{0, "data", OPTION_TEXT, FIELD(data, const char *), "DIR", NULL, "use DIR as the data directory"},
	{0, "in-memory", OPTION_FLAG, FIELD(vote.in_memory, bool), NULL, "MOSAIK_IN_MEMORY",
		"keep the store only in memory; --data wins"},
	{0, "expect", OPTION_POSITIVE, FIELD(expect, uint64_t), "N", NULL, "bootstrap a new store with N replicas"},
	{.name = "replicas"},
	{.name = "on"},
	{0, "force", OPTION_FLAG, FIELD(force, bool), NULL, NULL, "also delete its data"},
	{0, "keep-vote", OPTION_FLAG, FIELD(vote.is_kept, bool), NULL, NULL, "remain a voter after a stop (default with --data)"},
	{0, "leave", OPTION_FLAG, FIELD(vote.leaves, bool), NULL, NULL, "give up the vote at a clean stop"},
	{0, "reader", OPTION_FLAG, FIELD(vote.never, bool), NULL, NULL, "run a read-only replica, which never votes"},
	{.name = "capacity"},
	{.name = "lan"},
	{0, "memory-limit", OPTION_LIMIT, FIELD(common.memory_limit, uint64_t), "SIZE", NULL,
		"assume this memory limit, or none"},
	{.name = "quota"},
	{.name = "wan"},
	{0, "id", OPTION_TEXT, FIELD(id, const char *), "ID", NULL, "use the store whose id starts with ID"},
	{0, "new-key", OPTION_TEXT, FIELD(new_key, const char *), "FILE", NULL,
		"replace the lost node key with the one in FILE"},
	{0, "from-survivors", OPTION_FLAG, FIELD(from_survivors, bool), NULL, NULL,
		"confirm that the other voters are lost for good"},
	{0, "discard", OPTION_TEXT, FIELD(discard, const char *), "HISTORY", NULL, "discard the history with this id"},
	{0, "history", OPTION_TEXT, FIELD(history, const char *), "HISTORY", NULL, "read this history during a split brain"},
	{0, "archive", OPTION_TEXT, FIELD(archive, const char *), "FILE", NULL, "read the archive of a discarded history"},
	{'L', "local", OPTION_FLAG, FIELD(local, bool), NULL, NULL, "read without a quorum; the result may be stale"},
	{0, "min-version", OPTION_NUMBER, FIELD(min_version, uint64_t), "N", NULL, "wait until the replica has version N"},
	{0, "print-version", OPTION_FLAG, FIELD(print_version, bool), NULL, NULL, "print the store's version after the write"},
	{0, "revisions", OPTION_FLAG, FIELD(revision.is_shown, bool), NULL, NULL, "print the revision of each key"},
	{0, "if-revision", OPTION_TEXT, FIELD(revision.required, const char *), "N", NULL, "require that KEY has revision N (0: is absent)"},
	{0, "prefix", OPTION_TEXTS, FIELD(prefixes, struct texts), "P", NULL, "select the keys that start with P"},
	{0, "from", OPTION_TEXT, FIELD(from, const char *), "V", NULL, "require that the value is V"},
	{0, "to", OPTION_TEXT, FIELD(to, const char *), "V", NULL, "write the value V"},
	{0, "absent", OPTION_FLAG, FIELD(absent, bool), NULL, NULL, "require that the entry does not exist"},
	{0, "delete", OPTION_FLAG, FIELD(delete, bool), NULL, NULL, "remove the entry instead of writing a value"},
	{0, "value", OPTION_TEXT, FIELD(value, const char *), "V", NULL, "require that the entry has the value V"},
	{0, "members", OPTION_POSITIVE, FIELD(members, uint64_t), "N", NULL, "require that N replicas are up"},
	{0, "by", OPTION_TEXT, FIELD(value, const char *), "N", NULL, "add N, which may be negative (default 1)"},
	{0, "allow-empty", OPTION_FLAG, FIELD(update.allows_empty, bool), NULL, NULL, "store an empty value if CMD prints nothing"},
	{0, "initial", OPTION_FLAG, FIELD(initial, bool), NULL, NULL, "first report the existing entries"},
	{0, "outcomes", OPTION_FLAG, FIELD(outcomes, bool), NULL, NULL, "also report how jobs end"},
	{0, "retry", OPTION_NUMBER, FIELD(retries, uint64_t), "N", NULL, "retry a failed CMD up to N times"},
	{.name = "attempts"},
	{0, "idle", OPTION_DURATION, FIELD(worker.idle, msec), "DUR", NULL, "exit after DUR without a job"},
	{0, "arg", OPTION_FLAG, FIELD(worker.style.argument, bool), NULL, NULL, "pass the job as the last argument of CMD"},
	{0, "persistent", OPTION_VARIANT_1, FIELD(worker.style.protocol, enum worker_protocol), NULL, NULL,
		"keep CMD running; it answers each job"},
	{0, "persistent-json", OPTION_VARIANT_2, FIELD(worker.style.protocol, enum worker_protocol), NULL, NULL,
		"keep CMD running, and exchange JSON lines"},
	{0, "reject-on", OPTION_TEXT, FIELD(worker.style.reject_on, const char *), "LIST", NULL,
		"fail a job at once after these exit statuses"},
	{0, "reply", OPTION_FLAG, FIELD(worker.style.has_result, bool), NULL, NULL,
		"store the output of CMD as the job's result"},
	{0, "keep-stderr", OPTION_FLAG, FIELD(worker.style.keeps_stderr, bool), NULL, NULL,
		"store the end of stderr as the error of a failure"},
	{0, "batch", OPTION_POSITIVE, FIELD(worker.style.batch.size, uint64_t), "N", NULL, "pass up to N jobs to one CMD"},
	{0, "batch-wait", OPTION_DURATION, FIELD(worker.style.batch.wait, msec), "DUR", NULL, "wait up to DUR for a batch to fill"},
	{0, "drain", OPTION_DURATION, FIELD(worker.drain, msec), "DUR", NULL, "after a signal, let jobs run for DUR (default inf)"},
	{0, "settle", OPTION_DURATION, FIELD(settle, msec), "DUR", NULL, "run CMD once, after DUR without changes"},
	{'f', "follow", OPTION_FLAG, FIELD(follow, bool), NULL, NULL, "keep printing changes"},
	{'c', "count", OPTION_POSITIVE, FIELD(count, uint64_t), "N", NULL, "exit after N changes"},
	{0, "max", OPTION_FLAG, FIELD(highest, bool), NULL, NULL, "take the highest priority first"},
	{0, "ttl", OPTION_DURATION, FIELD(ttl, msec), "DUR", NULL, "expire the key after DUR"},
	{0, "while", OPTION_FLAG, FIELD(holds, bool), NULL, NULL, "keep the key only while -- CMD runs"},
	{0, "taken", OPTION_FLAG, FIELD(selection.taken, bool), NULL, NULL, "select the running and delayed jobs"},
	{0, "failed", OPTION_FLAG, FIELD(selection.failed, bool), NULL, NULL, "select the failed jobs"},
	{0, "all", OPTION_FLAG, FIELD(selection.all, bool), NULL, NULL, "retry every failed job"},
	{0, "now", OPTION_FLAG, FIELD(selection.now, bool), NULL, NULL, "retry the jobs that wait in their backoff"},
	{0, "assume-dead", OPTION_FLAG, FIELD(selection.assumes_dead, bool), NULL, NULL, "end the leases of these running jobs"},
	{0, "running", OPTION_FLAG, FIELD(selection.running, bool), NULL, NULL, "select the running jobs"},
	{0, "delayed", OPTION_FLAG, FIELD(selection.delayed, bool), NULL, NULL, "select the jobs in a delay or backoff"},
	{'m', "message", OPTION_TEXTS, FIELD(messages, struct texts), "VALUE", NULL, "add one job with this value"},
	{0, "done", OPTION_FLAG, FIELD(selection.done, bool), NULL, NULL, "select the done jobs (see --keep-done)"},
	{0, "delay", OPTION_DURATION, FIELD(delay, msec), "DUR", NULL, "make the job ready only after DUR"},
	{0, "at", OPTION_TEXT, FIELD(at_text, const char *), "TIME", NULL, "make the job ready at TIME (2026-01-31T12:00)"},
	{0, "every", OPTION_DURATION, FIELD(every, msec), "DUR", NULL, "repeat the job at each multiple of DUR"},
	{0, "if-absent", OPTION_FLAG, FIELD(push.if_absent, bool), NULL, NULL, "leave an existing job with this key alone"},
	{0, "replace", OPTION_FLAG, FIELD(push.replace, bool), NULL, NULL, "overwrite a job that has another value"},
	{0, "evict", OPTION_FLAG, FIELD(push.evict, bool), NULL, NULL, "if the queue is full, drop the lowest priority"},
	{0, "no-evict", OPTION_FLAG, FIELD(push.no_evict, bool), NULL, NULL, "if the queue is full, refuse the job (default)"},
	{0, "job-timeout", OPTION_DURATION, FIELD(job_timeout, msec), "DUR", NULL, "stop CMD after DUR, as a failed attempt"},
	{'P', "parallel", OPTION_POSITIVE, FIELD(parallel, uint64_t), "N", NULL, "run up to N jobs at once (default 1)"},
	{0, "desc", OPTION_FLAG, FIELD(descending, bool), NULL, NULL, "start at the highest priority"},
	{0, "format", OPTION_TEXT, FIELD(format, const char *), "FORMAT", NULL, "read dump, ls or csv (default: detect)"},
	{0, "separator", OPTION_TEXT, FIELD(separator, const char *), "CHAR", NULL, "read CSV with this separator, or tab"},
	{0, "header", OPTION_FLAG, FIELD(header, bool), NULL, NULL, "treat the first row as a header"},
};

#define ROWS (sizeof rows / sizeof rows[0])
_Static_assert(ROWS < COLLECTION_ROWS_MAX, "the table and its end");

const struct collection_settings collection_settings_defaults = {.common = COMMON_DEFAULTS(COLLECTION_TIMEOUT), .retries = HOOK_RETRY_NEVER,
	.worker = {.idle = MSEC_NEVER, .drain = MSEC_NEVER}};

static bool is_used(enum collection_kind kind, const char *option)
{
	for (const struct verb *verb = verb_table(kind); verb->row.name; verb++)
		if (options_has_word(verb->row.options, option))
			return true;
	return options_has_word("types key", option);
}

void collection_settings_rows(enum collection_kind kind, struct option_row *out)
{
	size_t count = 0;

	for (size_t i = 0; i < ROWS; i++)
		if (option_is_setting(&rows[i]) || is_used(kind, rows[i].name))
			out[count++] = rows[i];
	out[count] = (struct option_row){.name = NULL};
}
