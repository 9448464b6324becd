/* participant_veto.c - see participant_veto.h. */
#include "program/host/participant_veto.h"

#include <stdio.h>

#include "program/host/participant.h"
#include "consensus/member/group_role.h"
#include "mesh/discovery/group_name.h"

#define CHECK_EVERY 200 /* msec; well below the time for which the candidates of a bootstrap settle */
#define REPORT_AFTER 3000 /* msec; every start has a short wait */
#define TOPIC "silent peer"

bool participant_veto_is_cautious(const struct participant *participant)
{
	const struct participant_options *options = &participant->options;
	const struct group_role role = group_role(participant->group);

	return options->silent_peer && options->expect == 0 && !options->join_only && options->preference != PREFER_OBSERVER &&
		id_is_zero(&role.lineage);
}

static void report_wait(const struct participant *participant, const char *silent)
{
	const struct participant_options *options = &participant->options;
	char text[ENTRY_NAME_MAX];

	if (!silent) {
		warn("%s is not bootstrapped, because another replica has a fault; 'mosaik status' shows it",
			GROUP_LABEL(options->kind, options->name));
		return;
	}
	snprintf(text, sizeof text,
		"is not served: the peer %.80s may have it, and has not answered. To start empty anyway, add --expect 1",
		silent);
	warn("%s %s", GROUP_LABEL(options->kind, options->name), text);
	participant_faults_set_coded(participant, TOPIC, FAULT_NOT_SERVED, text);
}

static void set_wait(struct participant *participant, msec now, enum veto_wait wait)
{
	struct participant_veto *veto = &participant->veto;

	if (wait == veto->wait)
		return;
	if (veto->wait == VETO_WAITS_FOR_PEER)
		participant_faults_set(participant, TOPIC, NULL);
	veto->wait = wait;
	veto->report_at = now + REPORT_AFTER;
}

void participant_veto_turn(struct participant *participant, msec now)
{
	struct participant_veto *veto = &participant->veto;
	char address[ADDRESS_TEXT_SIZE];

	if (!participant->options.silent_peer)
		return;
	bool is_cautious = participant_veto_is_cautious(participant);
	const char *silent = is_cautious ? participant->options.silent_peer(participant->session, address) : NULL;
	bool has_old_copy = participant->quarantine.phase != QUARANTINE_NONE ||
		(is_cautious && other_secret_shares_directory(participant));

	if (veto->is_cast != (silent || has_old_copy)) {
		veto->is_cast = !veto->is_cast;
		group_role_veto_bootstrap(participant->group, now, veto->is_cast);
	}
	if (has_old_copy) /* that has a report of its own */
		set_wait(participant, now, VETO_WAITS_FOR_NOTHING);
	else if (silent)
		set_wait(participant, now, VETO_WAITS_FOR_PEER);
	else
		set_wait(participant, now,
			group_role_is_vetoed(participant->group) ? VETO_WAITS_FOR_REPLICA : VETO_WAITS_FOR_NOTHING);
	if (veto->wait != VETO_WAITS_FOR_NOTHING && now >= veto->report_at) {
		veto->report_at = MSEC_NEVER;
		report_wait(participant, silent);
	}
	veto->check_at = now + CHECK_EVERY;
}

msec participant_veto_deadline(const struct participant *participant)
{
	const struct participant_veto *veto = &participant->veto;

	if (veto->wait == VETO_WAITS_FOR_PEER ||
		(participant->session->common->peers.count > 0 && participant_veto_is_cautious(participant)))
		return veto->check_at;
	return veto->wait == VETO_WAITS_FOR_REPLICA ? veto->report_at : MSEC_NEVER;
}
