/*
 * other_secret.c - see other_secret.h.
 */
#include "program/host/other_secret.h"

#include <errno.h>
#include <unistd.h>

#include "core/base/memory.h"
#include "program/host/async_open.h"
#include "program/options/state_directory.h"
#include "consensus/member/group_role.h"
#include "io/os/lock_probe.h"
#include "mesh/discovery/group_name.h"

#define CHECK_EVERY 1000 /* msec */
#define TOPIC "other secret"

/* Every daemon has a lock group, and a user may run daemons for many networks. Only a service has just one. */
void other_secret_prepare(const struct participant *participant, struct async_open *opening)
{
	const struct participant_options *options = &participant->options;
	char state[STATE_PATH_SIZE];

	opening->on_other_secret = options->on_other_secret;
	opening->scope = STORE_REKEY_DIRECTORY;
	if (!options->data || (options->is_lock_group && options->on_other_secret == OTHER_SECRET_WARNS) ||
		!state_directory_of(&participant->session->common->network, state))
		return;
	size_t size = strlen(state);

	if (strncmp(options->data, state, size) == 0 && options->data[size] == '/' && !strchr(options->data + size + 1, '/'))
		opening->scope = STORE_REKEY_STATE;
}

static bool is_refusing(const struct participant *participant)
{
	const struct group_role role = group_role(participant->group);

	return participant->options.on_other_secret == OTHER_SECRET_REFUSES && id_is_zero(&role.lineage);
}

bool other_secret_shares_directory(const struct participant *participant)
{
	return participant->other_secret.path && participant->other_secret.scope == STORE_REKEY_DIRECTORY;
}

static const char *consequence(const struct participant *participant)
{
	if (is_refusing(participant))
		return "; no empty one is bootstrapped";
	if (other_secret_shares_directory(participant) && participant_veto_is_cautious(participant))
		return "; no empty one is bootstrapped without --expect 1";
	return "";
}

void other_secret_open(struct participant *participant, msec now, const struct async_open *opening)
{
	const struct participant_options *options = &participant->options;

	if (!opening->other_secret[0])
		return;
	participant->other_secret = (struct other_secret){memory_copy_text(opening->other_secret), now + CHECK_EVERY,
		opening->scope};
	warn("'%s' holds %s of another network secret, which is not served%s. Restore that secret, move the data with "
	     "'mosaik node rekey', or delete that directory",
		opening->other_secret, GROUP_LABEL(options->kind, options->name), consequence(participant));
	participant_faults_set_coded(participant, TOPIC, FAULT_OTHER_SECRET,
		"has data of another network secret: restore that secret, or run 'mosaik node rekey'");
}

void other_secret_turn(struct participant *participant, msec now)
{
	struct other_secret *other = &participant->other_secret;

	if (now < other_secret_deadline(participant))
		return;
	other->check_at = now + CHECK_EVERY;
	if (participant->told_disk == CONDITION_DISK_STALLED)
		return; /* the check could block the event loop */
	if ((access(other->path, F_OK) == 0 || errno != ENOENT) && !lock_probe_is_held(other->path, "lock"))
		return;
	if (is_refusing(participant)) {
		participant_faults_set(participant, TOPIC,
			"had data of another network secret: restart the daemon to bootstrap it");
		return;
	}
	other_secret_close(participant);
	memory_free(other->path);
	other->path = NULL;
}

msec other_secret_deadline(const struct participant *participant)
{
	return participant->other_secret.path && participant->group ? participant->other_secret.check_at : MSEC_NEVER;
}

void other_secret_close(const struct participant *participant)
{
	if (participant->other_secret.path)
		participant_faults_set(participant, TOPIC, NULL);
}
