/*
 * doctor_reachability.c - reports whether a NAT or firewall blocks connections to this host, and how to fix that.
 */
#include "cmd/mosaik-catalog/doctor.h"
#include "cmd/mosaik-catalog/reachability.h"

void doctor_outside(struct doctor *doctor)
{
	struct reachability reachability;
	char at[ADDRESS_TEXT_SIZE];

	if (doctor->is_cut_off)
		return;   /* doctor_paths has named the cause, and no member can observe this host */
	reachability = reachability_probe(&doctor->common);
	reachability.is_relayed &= !doctor->are_relays_down;
	address_format(&reachability.seen, at);
	if (reachability.kind == REACHABILITY_BLOCKED && (doctor->has_udp || (doctor->has_silent_node && !doctor->tunnel)))
		return;   /* doctor_paths has reported the nodes that do not answer */
	if (reachability.kind == REACHABILITY_BLOCKED && doctor->tunnel) {
		doctor_say(doctor, DOCTOR_OK, "udp", "no node answers over UDP, but the exec: command carries the packets");
		return;
	}
	if (reachability.kind == REACHABILITY_FIREWALL && !reachability.is_relayed && doctor->free_bind[0] != '\0') {
		doctor_say(doctor, DOCTOR_WARN, "firewall",
			"a NAT or firewall blocks incoming connections to %s, and there is no relay; the port of -b is in use "
			"and was not tested: run doctor on another host, or stop the program that uses the port",
			at);
		return;
	}
	switch (reachability.kind) {
	case REACHABILITY_UNKNOWN:
		return;   /* members on this host cannot observe its external address */
	case REACHABILITY_SEEN:
		doctor_say(doctor, DOCTOR_OK, "nat",
			"no NAT detected: a member sees this command at %s, an address of this host", at);
		return;
	case REACHABILITY_PUBLIC:
		doctor_say(doctor, DOCTOR_OK, "nat",
			"no NAT detected: a member sees this command at %s, an address of this host, and reaches it", at);
		return;
	case REACHABILITY_FIREWALL:
		doctor_say(doctor, reachability.is_relayed ? DOCTOR_OK : DOCTOR_WARN, "firewall",
			reachability.is_relayed ? "a NAT or firewall blocks incoming connections to %s; other hosts"
						  " reach this host's nodes through a relay"
						: "a NAT or firewall blocks incoming connections to %s, and there is no "
						  "relay: open a UDP port and start nodes with -b '*:PORT', or run "
						  "mosaik-bootstrap on a host that all nodes can reach",
			at);
		return;
	case REACHABILITY_NAT:
		doctor_say(doctor, reachability.is_relayed ? DOCTOR_OK : DOCTOR_WARN, "nat",
			reachability.is_relayed
				? "this host is behind a NAT, at %s: other hosts reach its nodes through a relay"
				: "this host is behind a NAT, at %s, and there is no relay: run "
				  "mosaik-bootstrap on a host that all nodes can reach",
			at);
		return;
	case REACHABILITY_BLOCKED:
		doctor_say(doctor, DOCTOR_FAIL, "udp",
			"nodes on other hosts are known, but none answers: UDP is blocked, or they are down. " DOCTOR_SSH_HINT);
	}
}
