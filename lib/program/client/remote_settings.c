/* remote_settings.c - see remote_settings.h. */
#include "program/client/remote_settings.h"

#include "client/group/settings_edit.h"
#include "program/client/remote_internal.h"
#include "program/options/setting_text.h"

enum error remote_settings_query(struct remote *remote, enum query_level level, struct store_info *out)
{
	struct buffer query = {0};
	struct client_fact answer;

	settings_query_encode(&query);
	const struct client_request request = {.kind = REQUEST_QUERY, .level = level, .bytes = buffer_bytes(&query)};
	enum error error = remote_ask(remote, &request, &answer);

	buffer_fini(&query);
	return error == OK ? store_info_decode(answer.bytes, out) : error;
}

int remote_settings_read_at(struct remote *remote, enum query_level level, struct store_info *out)
{
	enum error error = remote_settings_query(remote, level, out);

	return error == ERROR_MALFORMED ? remote_malformed() : remote_outcome(remote, error);
}

int remote_settings_read(struct remote *remote, struct store_info *out)
{
	return remote_settings_read_at(remote, QUERY_STRONG, out);
}

int remote_settings_edit(struct remote *remote, const struct store_settings *edit)
{
	struct store_info info = {0};
	struct buffer command = {0};
	struct client_fact answer;
	uint64_t index;
	int status = remote_settings_read(remote, &info);

	if (status != EXIT_YES)
		return status;
	enum error error = settings_edit_prepare(&info, edit, &command);

	if (error == ERROR_NOT_ALLOWED) {
		report("served", NULL, "only a placed store has --replicas and --on; 'adopt' hands this one to the pool");
		return EXIT_DATA;
	}
	if (error == OK)
		error = remote_ask(remote, &(struct client_request){.kind = REQUEST_PROPOSE, .bytes = buffer_bytes(&command)},
			&answer);
	buffer_fini(&command);
	if (error != OK)
		return remote_outcome(remote, error);
	error = settings_edit_judge(answer.bytes, &index);
	if (error != ERROR_BUSY)
		return error == OK ? EXIT_YES : remote_malformed();
	report("busy", NULL, "the store does not accept these settings now; nothing was changed");
	return EXIT_TEMPORARY;
}

const char *remote_settings_advise(const struct remote *remote, const struct store_settings *edit, char out[ADVICE_SIZE])
{
	const struct remote_wanted *wanted = remote_target(remote);
	struct edited_store store = {.kind = wanted->kind, .name = wanted->name, .key_path = wanted->key_path};
	char id[ID_TEXT_SIZE];
	const struct id_table tried = {0};
	const struct find_query query = {wanted->kind, wanted->name, .id = id, .tried = &tried,
		.nearest = &remote->client.member};
	struct find_result found;

	id_format(&remote->client.last_group, id);
	find_member(remote_catalog(remote), &query, &found);
	if (found.has_other)
		store.group = &remote->client.last_group;
	return setting_text_edit_command_of(&store, edit, out);
}
