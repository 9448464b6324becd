/* saved_settings.c - see saved_settings.h. */
#include "cmd/mosaik-backup/saved_settings.h"

#include "client/backup/backup_settings.h"
#include "program/client/remote_settings.h"
#include "program/options/exit.h"
#include "program/options/setting_text.h"

#define STALL_MAX 30000 /* msec for the requests to one store, without -W */

/* A connection to the target of a restore. */
struct settings_link {
	struct store_link link;
	struct remote *remote; /* NULL: it has failed */
	struct store_info info;
};

static int open_link(const struct backup_settings *settings, const struct backup_target *target, enum access_verb permission,
	struct settings_link *out)
{
	const struct common *common = &settings->common;
	int status = EXIT_YES;

	*out = (struct settings_link){.link.wanted = {.permission = permission, .waiting = WAITS_FOR_FAILOVER}};
	out->remote = store_open(settings, target, &out->link, &status);
	if (!out->remote)
		return status;
	if (!common->has_timeout && !common->has_wait)
		remote_deadline(out->remote, remote_now(out->remote) + STALL_MAX);
	return remote_settings_read(out->remote, &out->info);
}

static int close_link(struct settings_link *link, int status)
{
	return link->remote ? remote_free(link->remote, status) : status;
}

static const char *edit_command(const struct backup_target *target, const struct store_settings *edit, char out[ADVICE_SIZE])
{
	return setting_text_edit_command(backup_kind_name(target->shape.kind), target->name, edit, out);
}

int saved_settings_lift(const struct backup_settings *settings, const struct backup_store *saved,
	const struct backup_target *target)
{
	const struct store_settings edit = backup_settings_lifted(saved);
	struct settings_link link;

	if (edit.named == 0)
		return EXIT_YES;
	int status = open_link(settings, target, ACCESS_SERVE, &link);

	if (status == EXIT_YES)
		status = remote_settings_edit(link.remote, &edit);
	return close_link(&link, status);
}

int saved_settings_apply(const struct backup_settings *settings, const struct backup_store *saved,
	const struct backup_target *target)
{
	struct store_settings edit = backup_settings_missing(saved, NULL);
	const char *kind = backup_kind_name(saved->shape.kind);
	struct settings_link link;
	char advice[ADVICE_SIZE];

	if (edit.named == 0)
		return EXIT_YES;
	int status = open_link(settings, target, ACCESS_SERVE, &link);

	if (status == EXIT_YES)
		edit = backup_settings_missing(saved, &link.info.settings);
	if (status == EXIT_YES && edit.named != 0)
		status = remote_settings_edit(link.remote, &edit);
	status = close_link(&link, status);
	if (status != EXIT_YES)
		report("not-edited", NULL, "%s '%s' may lack its saved settings; run %s", kind, target->name,
			edit_command(target, &edit, advice));
	return status;
}

void saved_settings_compare(const struct backup_settings *settings, const struct backup_store *saved,
	const struct backup_target *target)
{
	struct settings_link link;
	char advice[ADVICE_SIZE];

	if (saved->settings.named == 0)
		return;
	int status = open_link(settings, target, ACCESS_READ, &link);
	const struct store_settings edit = backup_settings_missing(saved, &link.info.settings);

	if (status == EXIT_YES && link.info.settings.named != 0 && edit.named != 0)
		inform("%s '%s' existed, so it keeps its own settings; for the saved ones, run %s",
			backup_kind_name(saved->shape.kind), target->name, remote_settings_advise(link.remote, &edit, advice));
	(void)close_link(&link, status);
}
