/* placement_text.c - see placement_text.h. */
#include "program/client/placement_text.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "program/client/placement_group.h"
#include "program/options/exit.h"
#include "program/options/setting_text.h"
#include "stores/pool/pool_settings.h"

/* Each text follows the kind and name of the store. */
static const struct verdict_row {
	int status;
	const char *word, *text;
} verdicts[POOL_VERDICTS] = {
	[POOL_NEEDS_CHANGE] = {EXIT_DEADLINE, "deadline", "was not changed in the registry in time; run the command again"},
	[POOL_FOUND] = {EXIT_DEADLINE, "deadline", "was not changed in the registry in time; run the command again"},
	[POOL_AWAITS_FOUNDERS] = {EXIT_DEADLINE, "deadline",
		"is still being created. If 'mosaik status' shows that a host has failed, destroy it with --force. Its hosts:"},
	[POOL_AWAITS_CHECK] = {EXIT_DEADLINE, "deadline",
		"has no leader, and is destroyed later if it is empty then; 'destroy --force' needs no leader. Its hosts:"},
	[POOL_AWAITS_DELETION] = {EXIT_DEADLINE, "deadline",
		"is destroyed as soon as enough of its hosts return, or are removed with 'mosaik node remove'. Missing:"},
	[POOL_AWAITS_MEMBERS] = {EXIT_TEMPORARY, "no-hosts",
		"cannot be adopted while these of its hosts are down or not in the pool:"},
	[POOL_AWAITS_ADOPTION] = {EXIT_DEADLINE, "deadline",
		"is still being adopted; keep the serve lines on these hosts, and run the command again:"},
	[POOL_AWAITS_LINES] = {EXIT_TEMPORARY, "serve-lines",
		"is left unchanged until its serve line is removed, and the daemon reloaded, on:"},
	[POOL_AWAITS_MOVES] = {EXIT_DEADLINE, "deadline", "is still being moved; run the command again to continue"},
	[POOL_AWAITS_RECORD] = {EXIT_TEMPORARY, "unregistered",
		"has replicas, but no record in the pool's registry; its leader restores that when the store has a quorum"},
	[POOL_AWAITS_LEADER] = {EXIT_TEMPORARY, "no-leader", "cannot be adopted while it has no leader, or two histories"},
	[POOL_ASK_ANOTHER] = {EXIT_NO, "no-store", "has no serve line on any running daemon of the pool"},
	[POOL_IS_SPLIT] = {EXIT_TEMPORARY, "conflict",
		"cannot be changed while the registry has two histories; see 'mosaik group status --pool'"},
	[POOL_DIFFERS] = {EXIT_DATA, "exists", "was created with other options:"},
	[POOL_IS_SERVED] = {EXIT_DATA, "served",
		"is not placed by the pool, but served, now or earlier; adopt it, "
		"or see 'Delete a store' in mosaik-operations(7)"},
	[POOL_LACKS_HOSTS] = {EXIT_TEMPORARY, "no-hosts", "lacks hosts, so nothing was changed:"},
	[POOL_NOT_FOUND] = {EXIT_NO, "no-store", "does not exist in the pool"},
	[POOL_IS_AMBIGUOUS] = {EXIT_UNAVAILABLE, "ambiguous", "exists twice; delete one with 'destroy --id ID'. The ids:"},
	[POOL_HOST_IS_DOWN] = {EXIT_TEMPORARY, "host-down",
		"was not rebalanced, because a host is down; start it, or run 'mosaik node remove'. Its hosts:"},
	[POOL_NOT_ADOPTABLE] = {EXIT_DATA, "served",
		"cannot be adopted, because it has a key (-k), ticket rules or more than 8 hosts"},
	[POOL_IS_UNFOUNDED] = {EXIT_TEMPORARY, "unfinished", "is still being created; to cancel that, use --force"},
	[POOL_NEEDS_EDIT] = {EXIT_DEADLINE, "deadline", "was not edited in time; run the command again"},
	[POOL_NOT_EMPTY] = {EXIT_DATA, "not-empty",
		"is in use or has data; to delete it anyway, use --force. Nothing was changed"},
	[POOL_IS_SUPERSEDED] = {EXIT_DATA, "superseded",
		"was edited, but a later edit has set another number of replicas; 'info' shows the present settings"},
};

__attribute__((format(printf, 2, 3))) static void append(struct placement_error *error, const char *format, ...)
{
	size_t size = strlen(error->text);
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(error->text + size, sizeof error->text - size, format, arguments);
	va_end(arguments);
}

/* Names the first difference. A timing is shown as its option. */
static void append_difference(struct placement_error *error, const struct store_settings *wanted,
	const struct store_settings *present, uint32_t differences)
{
	const enum setting setting = (enum setting)__builtin_ctz(differences);
	const char *verb = setting_rows[setting].traits & SETTING_IS_EDITABLE ? "is" : "was";
	char was[SETTING_TEXT_SIZE], text[SETTING_TEXT_SIZE];

	if (setting == SETTING_TIMING) {
		const struct store_settings *flagged = present->timing == STORE_TIMING_DEFAULT ? wanted : present;

		append(error, " its --%s was %s", setting_text_format(flagged, setting, text),
			flagged == present ? "on, not off" : "off, not on");
	} else {
		append(error, " its --%s %s %s, not %s", setting_rows[setting].name, verb,
			setting_text_format(present, setting, was), setting_text_format(wanted, setting, text));
	}
}

/* Other requests than `create` name only the types. */
static void append_fixed_difference(struct placement_error *error, const struct pool_progress *progress,
	const struct pool_record *record)
{
	const struct store_settings present = pool_settings_from_spec(&record->spec);
	struct store_settings wanted = progress->compared;

	if (progress->request.verb != POOL_CREATE)
		store_settings_set_text(&wanted, SETTING_TYPES, bytes_of_text(progress->request.spec.types));
	uint32_t differences = store_settings_differences(&wanted, &present) & ~store_settings_with(SETTING_IS_EDITABLE);

	if (differences != 0)
		append_difference(error, &wanted, &present, differences);
}

static void append_census(struct placement_error *error, const struct pool_census *census)
{
	static const char *const causes[POOL_OBSTACLES] = {[OBSTACLE_DOWN] = "down",
		[OBSTACLE_TAG] = "without the tag of --on",
		[OBSTACLE_PERMISSION] = "without the permission to serve it",
		[OBSTACLE_DRAIN] = "drained",
		[OBSTACLE_ROOM] = "short of disk, memory or room in the catalog",
		[OBSTACLE_NAME] = "with the host name of another, which --name changes"};
	const char *separator = ". Other daemons: ";

	append(error, " it needs %u host%s, and the pool has %" PRIu64 " for it", census->replicas,
		census->replicas == 1 ? "" : "s", census->daemons[OBSTACLE_NONE]);
	for (size_t i = OBSTACLE_DOWN; i < POOL_OBSTACLES; i++) {
		if (census->daemons[i] == 0)
			continue;
		append(error, "%s%" PRIu64 " %s", separator, census->daemons[i], causes[i]);
		if (census->names[i][0] != '\0')
			append(error, " (%s)", census->names[i]);
		separator = "; ";
	}
}

static bool names_host(enum pool_verdict verdict, const struct pool_host *host)
{
	if (verdict == POOL_AWAITS_ADOPTION || verdict == POOL_AWAITS_LINES)
		return pool_host_has_line(host, verdict == POOL_AWAITS_LINES ? LINE_IGNORED : LINE_IN_FORCE);
	return (verdict == POOL_HOST_IS_DOWN || (verdict >= POOL_AWAITS_FOUNDERS && verdict <= POOL_AWAITS_MEMBERS)) &&
		pool_host_is_awaited(host);
}

void placement_describe(const struct common *common, const struct pool_progress *progress, enum pool_verdict verdict,
	const struct pool_answer *answer, struct placement_error *out)
{
	const struct pool_record *record = &answer->record[0];
	const struct pool_spec *spec = progress->request.verb == POOL_REBALANCE && answer->records > 0
		? &record->spec
		: &progress->request.spec;
	char id[ID_SHORT_SIZE];

	*out = (struct placement_error){verdicts[verdict].status, verdicts[verdict].word, ""};
	append(out, "%s '%s' %s", spec->kind, spec->name, verdicts[verdict].text);
	if (verdict == POOL_DIFFERS)
		append_fixed_difference(out, progress, record);
	if (verdict == POOL_LACKS_HOSTS)
		append_census(out, &answer->census);
	for (size_t i = 0; answer->records > 0 && i < record->hosts; i++)
		if (names_host(verdict, &record->host[i]))
			append(out, " %s", record->host[i].name);
	for (size_t i = 0; verdict == POOL_IS_AMBIGUOUS && i < answer->records; i++) {
		struct id group = placement_group(&answer->record[i], common);

		id_format_short(&group, id);
		append(out, " %s", id);
	}
}

bool placement_compare(const struct pool_progress *progress, const struct store_settings *present, struct placement_error *out)
{
	const struct pool_spec *spec = &progress->request.spec;
	const uint32_t differences = store_settings_differences(&progress->compared, present);
	const struct store_settings edit = store_settings_select(&progress->compared, differences);
	char command[ADVICE_SIZE];

	if (differences == 0)
		return true;
	*out = (struct placement_error){EXIT_DATA, verdicts[POOL_DIFFERS].word, ""};
	append(out, "%s '%s' exists with other settings:", spec->kind, spec->name);
	for (uint32_t left = differences; left != 0; left &= left - 1) {
		append_difference(out, &edit, present, left);
		append(out, left & (left - 1) ? ";" : ".");
	}
	append(out, " To accept that, add --if-absent; to change it, run %s",
		setting_text_edit_command(spec->kind, spec->name, &edit, command));
	return false;
}

int placement_report(const struct common *common, const struct pool_progress *progress, enum pool_verdict verdict,
	const struct pool_answer *answer)
{
	struct placement_error error;

	placement_describe(common, progress, verdict, answer, &error);
	report(error.word, NULL, "%s", error.text);
	return error.status;
}

void placement_select(const struct common *common, const char *id, struct pool_answer *answer)
{
	char text[ID_TEXT_SIZE];
	size_t kept = 0;

	for (size_t i = 0; i < answer->records; i++) {
		struct id group = placement_group(&answer->record[i], common);

		id_format(&group, text);
		if (strncmp(text, id, strlen(id)) == 0)
			answer->record[kept++] = answer->record[i];
	}
	answer->records = kept;
	if (kept == 0)
		answer->verdict = POOL_NOT_FOUND;
}
