/*
 * doctor_reachability.c - reports whether a NAT or firewall blocks connections to this host, and how to fix that.
 */
#include "cmd/mosaik-catalog/doctor.h"
#include "cmd/mosaik-catalog/reachability.h"

void doctor_outside(struct doctor *doctor)
{
	const struct outside outside = outside_look(&doctor->common);
	char at[ADDRESS_TEXT_SIZE];

	address_format(&outside.seen, at);
	switch (outside.kind) {
	case OUTSIDE_UNKNOWN:
		return;   /* members on this host cannot observe its external address */
	case OUTSIDE_SEEN:
		doctor_say(doctor, DOCTOR_OK, "nat",
			"no NAT detected: a member sees this command at %s, an address of this host", at);
		return;
	case OUTSIDE_PUBLIC:
		doctor_say(doctor, DOCTOR_OK, "nat",
			"no NAT detected: a member sees this command at %s, an address of this host, and reaches it", at);
		return;
	case OUTSIDE_FIREWALL:
		doctor_say(doctor, outside.is_relayed ? DOCTOR_OK : DOCTOR_WARN, "firewall",
			outside.is_relayed
				? "a NAT or firewall blocks incoming connections to %s; other hosts reach this host's nodes through a relay"
				: "a NAT or firewall blocks incoming connections to %s, and there is no relay: open a UDP port and start nodes with -b '*:PORT', or run mosaik-bootstrap on a host that all nodes can reach",
			at);
		return;
	case OUTSIDE_NAT:
		doctor_say(doctor, outside.is_relayed ? DOCTOR_OK : DOCTOR_WARN, "nat",
			outside.is_relayed
				? "this host is behind a NAT, at %s: other hosts reach its nodes through a relay"
				: "this host is behind a NAT, at %s, and there is no relay: run mosaik-bootstrap on a host that all nodes can reach",
			at);
		return;
	case OUTSIDE_BLOCKED:
		doctor_say(doctor, DOCTOR_FAIL, "udp",
			"nodes on other hosts are known, but none answers: UDP is blocked. If ssh works, use -p 'exec:ssh HOST mosaik-bootstrap --stdio'");
	}
}
