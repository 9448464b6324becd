/*
 * doctor_access.c - this host's certificates, refusals, and the nodes whose access policy is not current.
 */
#include <inttypes.h>
#include <stdio.h>

#include "program/client/view.h"
#include "cmd/mosaik-catalog/doctor.h"

#define REPORT_TIMEOUT 1000 /* msec */

bool doctor_report_refusal(struct doctor *doctor, const char *token, enum error failure)
{
	const char *advice = NULL;

	if (failure == ERROR_NO_CERTIFICATE)
		advice = host_access_peek(&doctor->common) ? "this host's certificate is from another CA"
							   : "install a host file, or set MOSAIK_HOST_FILE";
	else if (failure == ERROR_REVOKED)
		advice = "install a new host file";
	else if (failure == ERROR_PEER_UNCERTIFIED || failure == ERROR_PEER_REVOKED)
		advice = "install a new host file there, and restart that node";
	else if (failure == ERROR_BAD_CERTIFICATE)
		advice = "compare the versions of both hosts";
	if (advice)
		doctor_say(doctor, DOCTOR_FAIL, "access", "%s: %s: the node %s; %s", token, error_name(failure),
			error_text(failure), advice);
	return advice != NULL;
}

static void say_certificates(struct doctor *doctor, const struct access *access)
{
	char ca[ID_SHORT_SIZE];

	for (size_t i = 0; i < access_ca_count(access); i++) {
		const struct host_certificate *own = access_own_certificate(access, i);
		const struct access_policy *policy = access_current_policy(access, i);
		bool is_revoked = access_policy_revokes(policy, own->serial);

		id_format_short(&own->ca, ca);
		doctor_say(doctor,
			!is_revoked                         ? DOCTOR_OK
				: access_is_revoked(access) ? DOCTOR_FAIL
							    : DOCTOR_WARN,
			"access", "policy %" PRIu64 " of CA %s is %s; this host is '%s' (serial %" PRIu32 ")%s",
			policy->version, ca, policy->is_enforcing ? "enforcing" : "permissive", own->name, own->serial,
			is_revoked ? ", which is revoked: install a new host file" : "");
	}
}

static void say_findings(struct doctor *doctor, const struct catalog_client *client, const struct policy_census *census)
{
	static const char *const advice[] = {[POLICY_BEHIND] = "append the CA's policy file to its host file",
		[POLICY_CONFLICTS] = "run mosaik access hosts",
		[POLICY_UNSTORED] = "check its state directory and disk space"};
	struct policy_finding finding;
	char id[ID_SHORT_SIZE];

	for (size_t at = 0; policy_census_next(census, &at, &finding);) {
		const char *host = session_host_of(&client->session, &finding.peer);

		id_format_short(&finding.peer, id);
		doctor_say(doctor, DOCTOR_WARN, "access", "%s%s%s %s: %s", id_is_zero(&finding.peer) ? "this host" : id,
			host ? " on " : "", host ? host : "", finding.text, advice[finding.kind]);
	}
}

static void compare_policies(struct doctor *doctor)
{
	struct catalog_client client;

	if (doctor_open_source(doctor, &client)) {
		struct network_view view = view_open(&client, REPORT_OF_ACCESS);

		view_ask_all(&view, REPORT_TIMEOUT);
		policy_census_add_own(&view.overview.census, runtime_access(client.session.runtime));
		say_findings(doctor, &client, &view.overview.census);
		view_close(&view);
	}
	(void)catalog_client_close(&client, EXIT_YES);
}

void doctor_access(struct doctor *doctor)
{
	const struct access *access = host_access_peek(&doctor->common);

	if (!access)
		return;
	say_certificates(doctor, access);
	if (doctor->answers > 0)
		compare_policies(doctor);
}
