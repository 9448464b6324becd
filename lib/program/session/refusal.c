/*
 * refusal.c - see refusal.h.
 */
#include "program/session/refusal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "program/options/exit.h"
#include "program/session/host_access.h"

#define TEXT_SIZE 1024

static const char *const issue_hints[] = {"ask the administrator for a new host file: see mosaik-access(1)", NULL};

static void report_revoked(const struct host_certificate *self)
{
	report("revoked", issue_hints, "the certificate of host '%s' (serial %u) is revoked", self->name,
		(unsigned)self->serial);
}

bool refusal_check(const struct access *access, enum access_verb verb, const struct access_target *target)
{
	const struct host_certificate *self = access_self(access);
	char permission[PERMISSION_TEXT_SIZE];

	if (access_is_revoked(access)) {
		report_revoked(self);
		return false;
	}
	if (access_may(access, verb, target))
		return true;
	permission_format(verb, target, permission);
	report("not-allowed", NULL, "host '%s' lacks %s", self->name, permission);
	return false;
}

void refusal_require(const struct common *common, enum access_verb verb, const struct access_target *target)
{
	if (!refusal_check(host_access_peek(common), verb, target))
		exit(EXIT_REFUSED);
}

void refusal_report_denied(const struct access *access, enum access_verb verb, const struct access_target *target)
{
	static const char *const hints[] = {"the peer may know it by another name or by its id, or trust another CA", NULL};
	const struct host_certificate *self = access_self(access);
	char permission[PERMISSION_TEXT_SIZE];

	permission_format(verb, target, permission);
	report("not-allowed", hints, "host '%s' lacks %s, according to a peer", self ? self->name : "", permission);
}

void refusal_report_barred(enum error reason, const struct access_target *target)
{
	char permission[PERMISSION_TEXT_SIZE];
	bool lacks = reason == ERROR_NO_PERMISSION;

	permission_format(strcmp(target->kind, "stream") == 0 ? ACCESS_WRITE : ACCESS_SERVE, target, permission);
	report(lacks ? "peer-not-allowed" : error_name(reason), NULL,
		"this host refuses every node that lists %s '%s': the last one %s%s", target->kind, target->name,
		lacks ? "lacks " : error_text(reason), lacks ? permission : "");
}

/* The processes of a revoked host also refuse each other, so the signed policy takes precedence. Returns the true reason. */
static enum error explain(const struct common *common, const struct access *access, enum error reason, char out[TEXT_SIZE])
{
	const struct host_certificate *self = access_self(access);
	const char *network = common->network_text;

	if (access_is_revoked(access))
		reason = ERROR_REVOKED;
	if (reason == ERROR_REVOKED && self)
		snprintf(out, TEXT_SIZE, "network '%s' refuses host '%s': its certificate (serial %u) is revoked", network,
			self->name, (unsigned)self->serial);
	else if (reason == ERROR_NO_CERTIFICATE && access_is_observer(access))
		snprintf(out, TEXT_SIZE, "the nodes of network '%s' do not trust this CA", network);
	else if (reason == ERROR_NO_CERTIFICATE && self)
		snprintf(out, TEXT_SIZE, "network '%s' refuses host '%s': its certificate is from another CA", network,
			self->name);
	else if (reason == ERROR_NO_CERTIFICATE)
		snprintf(out, TEXT_SIZE, "network '%s' requires a host certificate, and this host has no host file", network);
	else if (reason == ERROR_REVOKED)
		snprintf(out, TEXT_SIZE, "network '%s' refuses this host: its certificate is revoked", network);
	else
		snprintf(out, TEXT_SIZE, "no node of network '%s' was admitted: the contacted node %s", network,
			error_text(reason));
	return reason;
}

void refusal_report(const struct common *common, const struct access *access, enum error reason)
{
	char text[TEXT_SIZE];

	reason = explain(common, access, reason, text);
	report(error_name(reason), error_refuses_us(reason) && !access_is_observer(access) ? issue_hints : NULL, "%s", text);
}

void refusal_warn(const struct common *common, const struct access *access, enum error reason)
{
	char text[TEXT_SIZE];

	(void)explain(common, access, reason, text);
	warn("%s; retrying", text);
}
