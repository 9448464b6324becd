/*
 * permit.c - see permit.h.
 */
#include "consensus/service/permit.h"

#include "mesh/access/host_certificate.h"
#include "core/base/check.h"
#include "core/base/memory.h"
#include "consensus/state/logged_settings.h"
#include "consensus/service/admit.h"
#include "consensus/service/groups_internal.h"

static struct access_target target_of(const struct hosted *hosted)
{
	return hosted->target_kind ? (struct access_target){hosted->target_kind, hosted->target_name}
				   : (struct access_target){"", ""};
}

bool permit_allows(const struct hosted *hosted, const struct groups_link *link, enum access_verb verb)
{
	struct access_target target = target_of(hosted);

	return host_may(link->link.certificate, verb, &target);
}

bool permit_allows_client(const struct hosted *hosted, const struct groups_link *link)
{
	return permit_allows(hosted, link, ACCESS_READ) || permit_allows(hosted, link, ACCESS_WRITE) ||
		permit_allows(hosted, link, ACCESS_SERVE);
}

bool admit_may_serve(const struct groups *groups, const struct id *group, const struct host_certificate *certificate)
{
	struct access_target target = target_of(id_table_get(&groups->hosted, group));

	return host_may(certificate, ACCESS_SERVE, &target);
}

static enum access_verb verb_of(const struct hosted *hosted, const struct client_request *request)
{
	if (client_is_read(request->kind) || request->kind == REQUEST_FOLLOW)
		return ACCESS_READ;
	if (request->kind == REQUEST_PROPOSE && logged_settings_is_edit(group_state(hosted->group), request->bytes))
		return ACCESS_SERVE;
	if (request->kind == REQUEST_PROPOSE && !(hosted->is_member_command && hosted->is_member_command(request->bytes)))
		return ACCESS_WRITE;
	return ACCESS_SERVE;
}

bool permit_allows_request(const struct served *served, const struct client_request *request)
{
	enum access_verb verb;

	if (request->kind == REQUEST_PROPOSE && served->hosted->allows_command)
		return served->hosted->allows_command(served->link->link.certificate, request->bytes);
	if (served->may_serve)
		return true;
	if (request->kind == REQUEST_QUERY && served->hosted->is_work_query && served->hosted->is_work_query(request->bytes))
		return permit_allows(served->hosted, served->link, ACCESS_WORK);
	if (request->kind == REQUEST_QUERY && served->hosted->needs_read && served->hosted->needs_read(request->bytes))
		return permit_allows(served->hosted, served->link, ACCESS_READ);
	if (request->kind == REQUEST_PROPOSE && served->hosted->needs_work && served->hosted->needs_work(request->bytes))
		return permit_allows(served->hosted, served->link, ACCESS_WORK);
	verb = verb_of(served->hosted, request);
	return verb == ACCESS_READ || (verb == ACCESS_WRITE && served->may_write);
}

static void log_bar(const struct bond *bond, msec now, enum error reason)
{
	struct access_target target = target_of(bond->hosted);
	char peer[ID_SHORT_SIZE], permission[PERMISSION_TEXT_SIZE];

	id_format_short(&bond->peer, peer);
	permission_format(ACCESS_SERVE, &target, permission);
	log_event(bond->hosted->groups->options.log, LOG_INFO, now, "groups", "barred peer=%s needs=%s reason=%s", peer,
		permission, error_name(reason));
}

void permit_bar(struct bond *bond, msec now, enum error reason)
{
	if (!bond || bond->is_barred)
		return;
	bond->is_barred = true;
	log_bar(bond, now, reason);
	group_peer_expected(bond->hosted->group, now, &bond->peer, false);
	groups_touch(bond->hosted);
}

void permit_unbar(struct bond *bond, msec now, uint64_t skills)
{
	if (!bond->is_barred)
		return;
	bond->is_barred = false;
	if (skills != 0)
		group_peer_capabilities(bond->hosted->group, now, &bond->peer, skills);
	group_peer_expected(bond->hosted->group, now, &bond->peer, bond->listed);
}

void permit_set(struct groups *groups, const struct id *group, const struct group_permit *permit)
{
	struct hosted *hosted = id_table_get(&groups->hosted, group);

	ASSERT(hosted && !hosted->target_kind);
	hosted->target_kind = memory_copy_text(permit->target.kind);
	hosted->target_name = memory_copy_text(permit->target.name);
	hosted->is_member_command = permit->is_member_command;
	hosted->note_sender = permit->note_sender;
	hosted->needs_read = permit->needs_read;
	hosted->needs_work = permit->needs_work;
	hosted->is_work_query = permit->is_work_query;
	hosted->allows_command = permit->allows_command;
}

bool permit_member_may_serve(const struct groups *groups, const struct id *group, const struct id *peer,
	const struct access_target *target)
{
	const struct hosted *hosted = id_table_get(&groups->hosted, group);
	const struct bond *bond = hosted ? id_table_get(&hosted->bonds, peer) : NULL;
	const struct groups_link *link = bond ? bond->lane[LANE_CONTROL].link : NULL;

	return link && host_may(link->link.certificate, ACCESS_SERVE, target);
}

bool permit_is_barred(const struct groups *groups, const struct id *group, const struct id *peer)
{
	const struct hosted *hosted = id_table_get(&groups->hosted, group);
	const struct bond *bond = hosted ? id_table_get(&hosted->bonds, peer) : NULL;

	return bond && bond->is_barred;
}

void permit_review_bootstrap(struct hosted *hosted, msec now)
{
	bool lacks_ticket = hosted->policy && hosted->own.state != ADMISSION_GRANTED;

	group_set_barred(hosted->group, now, lacks_ticket || hosted->groups->is_excluded);
	groups_timer_set(hosted->groups, &hosted->timer, now);
}

void permit_set_excluded(struct groups *groups, msec now, bool is_excluded)
{
	if (groups->is_excluded == is_excluded)
		return;
	groups->is_excluded = is_excluded;
	for (size_t i = 0; i < groups->hosted.count; i++)
		permit_review_bootstrap(groups->hosted.slot[i].value, now);
}
