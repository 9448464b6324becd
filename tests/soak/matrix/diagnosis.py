"""In a cell without a path, checks that doctor fails, and names the cause, on each host that cannot dial a relay."""
from matrix.nodes import Nodes
from matrix.oracle import Oracle, families_of


def expected_words(oracle: Oracle, host: str, relay: str) -> str:
    own, theirs = families_of(oracle.placements[host]), families_of(oracle.placements[relay])
    if not own & theirs:
        return f"the peer has only IPv{min(theirs)}"
    return "UDP is blocked" if relay in oracle.live_relays else "the host is down"


def violations(nodes: Nodes) -> list[str]:
    oracle = Oracle(nodes.cell, True)
    pairs = [(host, relay) for host in nodes.cell.hosts for relay in nodes.cell.relays if not oracle.can_dial(host, relay)]
    doctors = {host: nodes.spawn(host, "doctor", ["mosaik-catalog", "doctor"], is_command=True) for host in dict(pairs)}
    outputs = {host: process.communicate()[0] for host, process in doctors.items()}
    found = [] if pairs else ["no host has a fault for doctor to find"]
    found += [f"doctor on {host} exits with {process.returncode}"
              for host, process in doctors.items() if process.returncode != 1]
    for host, relay in pairs:
        words = expected_words(oracle, host, relay)
        failures = [row for row in outputs[host].splitlines() if row.startswith("FAIL")]
        if not any(nodes.relay_ids[relay] in row and words in row for row in failures):
            found.append(f"doctor on {host} does not report '{words}' for {relay}: {outputs[host]}")
    return found
