"""The options of the two programs: each is either used by the model test or excused with a reason."""
import subprocess

PRODUCE = "mosaik-produce"
CONSUME = "mosaik-consume"

COMMON = "--network --tag --bind --no-names --name --timeout --wait --framing --null --json --quiet --verbose --ready-fd " \
    "--stats --max-rtt --max-record "

USED = {
    PRODUCE: set((COMMON + "--min-consumers --max-consumers --max-waiting --accept-tag --consumer-tag --on-slow --buffer "
                  "--max-stall --keep --data --collect --rate --tee --undelivered --on-long --replies --retry --linger "
                  "--enqueue --follow --rewind --delete-group").split()),
    CONSUME: set((COMMON + "--count --as --reply --from --to --end --idle --for --producer-tag --prefix --where --parallel "
                  "--strict --min-producers --peek --ordered --order-by --attempts --persistent --arg --prefetch "
                  "--ack").split()),
}

EXCUSED_IN_BOTH = {
    "--help": "prints a text and exits",
    "--version": "prints a text and exits",
    "--peer": "affects only discovery; the test uses local rendezvous files",
    "--no-local": "affects only discovery; the test uses local rendezvous files",
    "--discover": "affects only discovery, and sends packets beyond loopback",
    **dict.fromkeys(["--share", "--advertise"], "makes a network for one pipe; see tests/cmd/transfer.bats"),
    "--network-file": "another way to give --network",
    "--identity": "another way to give the key that --data stores",
    "--ticket": "access control acts before a subscription exists",
    "--raw-ticket": "access control acts before a subscription exists",
    "--require-ticket": "access control acts before a subscription exists",
}

EXCUSED = {
    PRODUCE: {**EXCUSED_IN_BOTH, "--message": "replaces the input with one record; the test needs the input to send probes",
              "--replicated": "has other guarantees, which tests/soak/replicated checks",
              "--backoff": "only changes the delays between attempts, which the model does not predict",
              "--resend": "needs --replicated",
              "--no-compress": "only changes the bytes on a slow link",
              "--as": "needs --replicated",
              "--number-by": "needs --replicated", "--id-by": "needs --replicated",
              "--after-mark": "needs --replicated",
              **dict.fromkeys(["--exclude", "--from-end", "--join", "--with-filename"], "needs --file"),
              "--file": "replaces the input with files; tests/cmd/logrotate.bats stops and kills such a producer"},
    CONSUME: {**EXCUSED_IN_BOTH, "--producer": "selects producers before a subscription exists, as --producer-tag does",
              "--persistent-json": "changes only the encoding of --persistent",
              **dict.fromkeys(["--into", "--into-code-file", "--into-network-file"],
                              "makes a stage between replicated streams; see tests/soak/stages"),
              "--job-timeout": "only turns a slow command into a failed one",
              "--keep-stderr": "only adds a text to a failure; see tests/cmd/unfinished.bats",
              "--backoff": "changes only the delay of a retry",
              "--reject-on": "only lowers the attempts of a failed record; see tests/cmd/batches.bats",
              **dict.fromkeys(["--batch", "--batch-wait"], "the test's command takes one record; see tests/soak/batches"),
              "--drain": "makes a signal stop the consumer as --for does",
              "--no-sync": "matters only in a power cut; see tests/cmd/synced_output.bats",
              "--last": "is short for --peek with --from and --to"},
}


def listed(bin_dir, program):
    """Return the long options that a program accepts."""
    text = subprocess.run([f"{bin_dir}/{program}", "--list-options"], check=True, capture_output=True, text=True).stdout
    return {word.split("[")[0] for word in text.split() if word.startswith("--")}
