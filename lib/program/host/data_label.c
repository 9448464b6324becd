/*
 * data_label.c - see data_label.h.
 */
#include "program/host/data_label.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "program/host/participant_data.h"
#include "program/options/group_name.h"
#include "disk/raftlog/store_survey.h"

#define OPTIONS_TEXT_SIZE 512

/* The signature of a log is "log", followed by the value of --sm-id. */
static void set_sm_id(const struct participant_options *options, struct store_label *label)
{
	struct state state = options->state(options->self);
	struct buffer signature = {0};
	size_t start = strlen("log");

	state.ops->signature(state.self, &signature);
	if (signature.size > start)
		store_label_set(label, STORE_LABEL_SM_ID, bytes_of(signature.data + start, signature.size - start));
	buffer_fini(&signature);
	state.ops->free(state.self);
}

static void set_rules(const struct ticket_policy *policy, struct store_label *label)
{
	struct id digest = ticket_policy_digest(policy);
	char text[ID_TEXT_SIZE];

	id_format(&digest, text);
	store_label_set(label, STORE_LABEL_RULES, bytes_of_text(text));
}

void data_label_of(const struct participant_options *options, struct store_label *out)
{
	const char *types = group_name_read(options->listed).types;
	size_t size = strcspn(types, " ");

	*out = (struct store_label){0};
	if (options->is_lock_group)
		return;
	store_label_set(out, STORE_LABEL_KIND, bytes_of_text(options->kind));
	store_label_set(out, STORE_LABEL_NAME, bytes_of_text(options->name));
	store_label_set(out, STORE_LABEL_TYPES, bytes_of(types, size));
	store_label_set(out, STORE_LABEL_CAPACITY, bytes_of_text(types[size] ? types + size + 1 : ""));
	store_label_set(out, STORE_LABEL_LAN, bytes_of_text(options->timing == STORE_TIMING_LAN ? "yes" : ""));
	store_label_set(out, STORE_LABEL_KEY, bytes_of_text(options->key_path ? "yes" : ""));
	if (options->policy)
		set_rules(options->policy, out);
	if (options->generation != 0)
		snprintf(out->value[STORE_LABEL_GENERATION], STORE_LABEL_VALUE_SIZE, "%" PRIu64, options->generation);
	if (strcmp(options->kind, "group") == 0)
		set_sm_id(options, out);
}

/* Lists the options of `label` that differ in `other`: "--capacity 100, no --lan". */
static void describe(const struct store_label *label, const struct store_label *other, char out[OPTIONS_TEXT_SIZE])
{
	size_t size = 0;

	out[0] = '\0';
	for (enum store_label_field field = STORE_LABEL_TYPES; field < STORE_LABEL_FIELDS && size < OPTIONS_TEXT_SIZE;
		field++) {
		const char *value = label->value[field];
		bool shows_value = value[0] && field != STORE_LABEL_LAN && field != STORE_LABEL_KEY &&
			field != STORE_LABEL_RULES;

		if (strcmp(value, other->value[field]) == 0)
			continue;
		size += (size_t)snprintf(out + size, OPTIONS_TEXT_SIZE - size, "%s%s--%s%s%s%s", size > 0 ? ", " : "",
			value[0] ? "" : "no ", store_label_word(field),
			field == STORE_LABEL_TYPES         ? " (-T)"
				: field == STORE_LABEL_KEY ? " (-k)"
							   : "",
			shows_value ? " " : "", shows_value ? value : "");
	}
}

static void report_options(const struct participant_options *options, const struct store_rival *rival, const char *group)
{
	char stored[OPTIONS_TEXT_SIZE], given[OPTIONS_TEXT_SIZE], difference[2 * OPTIONS_TEXT_SIZE + 32];
	bool is_log = strcmp(options->kind, "group") == 0;
	struct store_label label;

	data_label_of(options, &label);
	describe(&rival->label, &label, stored);
	describe(&label, &rival->label, given);
	/* The label omits the key, so the key must differ if everything else is equal. */
	if (stored[0] && strcmp(stored, given) == 0)
		snprintf(difference, sizeof difference, "other --require-ticket rules: a key, id=, iss= or aud= differs");
	else if (stored[0])
		snprintf(difference, sizeof difference, "%s, but is now started with %s", stored, given);
	else
		snprintf(difference, sizeof difference, "another --key (-k)");
	report("options", NULL,
		"%s '%s' in '%s/%s' was created with %s. Start it with the original options. To migrate, %s a "
		"new %s in another "
		"data directory",
		options->kind, options->name, options->data, group, difference,
		is_log ? "propose its log to" : "dump it and load the dump into", options->kind);
}

int data_label_report(const struct participant_options *options, const struct store_rival *rival)
{
	char group[ID_TEXT_SIZE];

	id_format(&rival->group, group);
	if (rival->kind == STORE_OTHER_OPTIONS && store_label_generation(&rival->label) != options->generation)
		report("options", NULL,
			"'%s/%s' holds another %s '%s', which the pool has placed. "
			"Move that directory away, or use another name",
			options->data, group, options->kind, options->name);
	else if (rival->kind == STORE_OTHER_OPTIONS)
		report_options(options, rival, group);
	else
		report("shared-key", NULL,
			"%s '%s' would be the same store as '%s' in '%s/%s', because both use the key in '%s'. "
			"Give each store its "
			"own key file (-k)",
			options->kind, options->name, rival->label.value[STORE_LABEL_NAME], options->data, group,
			options->key_path ? options->key_path : "");
	return EXIT_CONFIG;
}

void data_label_check(const struct participant_options *options, const struct id *group)
{
	struct store_label label;
	struct store_rival rival;

	data_label_of(options, &label);
	if (!store_survey_check(options->data, group, &label, &rival))
		exit(data_label_report(options, &rival));
}

int data_label_check_rules(const struct participant_options *options, const struct common *common)
{
	struct participant_options plain = *options;
	struct store_rival rival = {.kind = STORE_OTHER_OPTIONS};
	struct id group;

	if (!options->policy || !options->data)
		return EXIT_YES;
	plain.policy = NULL;
	group = participant_group(common, options);
	rival.group = participant_group(common, &plain);
	if (!store_survey_may_have_history(options->data, &rival.group) || store_survey_may_have_history(options->data, &group))
		return EXIT_YES;
	data_label_of(&plain, &rival.label);
	return data_label_report(options, &rival);
}

void data_label_warn_missing(const char *data)
{
	char group[ID_TEXT_SIZE];
	struct id example;
	size_t count = data ? store_survey_unlabelled(data, &example) : 0;

	if (count == 0)
		return;
	id_format(&example, group);
	warn("'%s' has %zu unlabelled store%s that this process does not serve, such as '%s'. If a store seems "
	     "empty, check whether "
	     "-T, --capacity, --lan, --sm-id or -k has changed",
		data, count, count == 1 ? "" : "s", group);
}
