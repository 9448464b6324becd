/* options_file.c - see options_file.h. */
#include "program/host/options_file.h"

#include <limits.h>
#include <stdio.h>

#include "program/options/setting_text.h"
#include "consensus/member/group_settings.h"
#include "core/base/memory.h"
#include "io/os/async_job.h"
#include "io/os/file.h"

#define NAME "options"
#define RETRY_AFTER 5000 /* msec */

/* An abandoned job outlives `file`, so the thread uses only the other fields. */
struct options_job {
	struct options_file *file;
	char directory[PATH_MAX];
	struct buffer content;
	int error;
};

/* ---- the file ---- */

static void free_job(void *self)
{
	struct options_job *job = self;

	buffer_fini(&job->content);
	memory_free(job);
}

static void run_read(void *self)
{
	struct options_job *job = self;
	char path[sizeof job->directory + sizeof "/" NAME];

	snprintf(path, sizeof path, "%s/" NAME, job->directory);
	job->error = file_read_path(path, SERVED_OPTIONS_SIZE_MAX, &job->content);
}

static void end_read(void *self)
{
	struct options_job *job = self;
	struct options_file *file = job->file;
	struct served_options last;
	bool is_known = job->error == 0 && served_options_decode(buffer_bytes(&job->content), &last) == OK;
	const struct store_settings line = file->options.given;

	file->options = served_options_start(is_known ? &last : NULL, &line);
	if (is_known)
		file->stored = id_hash(buffer_bytes(&job->content));
	file->phase = OPTIONS_READ;
	file->job = NULL;
	file->retry_at = 0;
	free_job(job);
}

static void run_write(void *self)
{
	struct options_job *job = self;

	job->error = file_replace(job->directory,
		&(struct file_replacement){NAME, NAME ".new", 0600, .is_synced = true, .content = buffer_bytes(&job->content)});
}

static void end_write(void *self)
{
	struct options_job *job = self;

	if (job->error == 0) {
		job->file->stored = id_hash(buffer_bytes(&job->content));
		job->file->retry_at = 0;
	}
	job->file->job = NULL;
	free_job(job);
}

/* Takes the content. */
static void start_job(struct options_file *file, const struct participant *participant, msec now, struct buffer content)
{
	static const struct async_job_ops reading = {run_read, end_read, free_job}, writing = {run_write, end_write, free_job};
	struct options_job *job = memory_new(sizeof *job);
	char group[ID_TEXT_SIZE];

	*job = (struct options_job){file, .content = content};
	id_format(&participant->id, group);
	snprintf(job->directory, sizeof job->directory, "%s/%s", participant->options.data, group);
	file->retry_at = now + RETRY_AFTER;
	file->job = async_job_start(runtime_loop(participant->session->runtime),
		file->phase == OPTIONS_UNREAD ? &reading : &writing, job);
	if (!file->job)
		free_job(job);
}

static void write_changes(struct options_file *file, const struct participant *participant, msec now)
{
	struct buffer content = {0};

	served_options_encode(&file->options, &content);
	const struct id hash = id_hash(buffer_bytes(&content));

	file->retry_at = MSEC_NEVER;
	if (id_equal(&hash, &file->stored))
		buffer_fini(&content);
	else
		start_job(file, participant, now, content);
}

/* ---- messages ---- */

static const char *describe(const struct options_file *file, const struct participant *participant, enum setting setting,
	char out[ENTRY_NAME_MAX])
{
	const struct store_settings present = group_settings_info(participant->group).settings;
	const struct store_settings edit = store_settings_select(&file->options.given, SETTING_BIT(setting));
	char value[SETTING_TEXT_SIZE];

	snprintf(out, ENTRY_NAME_MAX, "has the setting --%.10s '%.64s'. To apply this replica's option instead, run ",
		setting_rows[setting].name, setting_text_format(&present, setting, value));
	participant_faults_append_edit(participant, &edit, out);
	return out;
}

static void report_disputes(struct options_file *file, const struct participant *participant, uint32_t disputed)
{
	char topic[32], text[ENTRY_NAME_MAX];

	SETTING_EACH (setting) {
		if (!((disputed ^ file->reported) & SETTING_BIT(setting)))
			continue;
		snprintf(topic, sizeof topic, "option %s", setting_rows[setting].name);
		participant_faults_set(participant, topic,
			disputed & SETTING_BIT(setting) ? describe(file, participant, setting, text) : NULL);
	}
	file->reported = disputed;
}

static void judge(struct options_file *file, const struct participant *participant)
{
	const struct store_settings present = group_settings_info(participant->group).settings;
	const uint32_t before = file->options.disputed.named;
	uint64_t changed_at;
	char text[ENTRY_NAME_MAX];

	served_options_judge(&file->options, &present, group_settings_logged(participant->group),
		group_settings_index(participant->group, &changed_at));
	SETTING_EACH (setting)
		if (file->phase == OPTIONS_READ &&
			store_settings_differences(&file->options.given, &present) & SETTING_BIT(setting))
			warn("%s '%s' %s", participant->options.kind, participant->options.name,
				describe(file, participant, setting, text));
	if (file->phase == OPTIONS_READ || file->options.disputed.named != before)
		file->retry_at = 0;
	file->phase = OPTIONS_JUDGED;
	report_disputes(file, participant, file->options.disputed.named);
}

/* A placed store has no options of its own, and a replica in memory has no previous start. */
static bool applies(const struct participant *participant)
{
	return participant->options.data && participant_generation(participant) == 0;
}

void options_file_turn(struct options_file *file, const struct participant *participant, msec now, uint32_t given,
	bool may_judge)
{
	if (!applies(participant)) {
		options_file_close(file, participant);
		return;
	}
	if (file->job)
		return;
	if (may_judge)
		judge(file, participant);
	if (now < file->retry_at)
		return;
	if (file->phase == OPTIONS_UNREAD) {
		file->options.given = store_settings_select(participant->options.settings, given);
		start_job(file, participant, now, (struct buffer){0});
	} else if (file->options.changed == 0) {
		write_changes(file, participant, now);
	}
}

bool options_file_awaits_store(const struct options_file *file)
{
	return file->phase == OPTIONS_READ || file->options.disputed.named != 0;
}

bool options_file_holds_records(const struct options_file *file, const struct participant *participant)
{
	return applies(participant) &&
		(file->phase == OPTIONS_UNREAD || served_options_may_dispute(&file->options, SETTING_KEEP));
}

void options_file_close(struct options_file *file, const struct participant *participant)
{
	async_job_abandon(file->job);
	report_disputes(file, participant, 0);
	*file = (struct options_file){0};
}
