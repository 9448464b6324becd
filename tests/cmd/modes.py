#!/usr/bin/env python3
"""Tries each option of the programs in PATH in each mode. It must apply, or be refused in one form that names the mode.

modes.py subcommands    checks that a subcommand refuses exactly the options that it does not list
modes.py choices        reads the modes of modes.txt on stdin, and prints that file with the options that each refuses
"""
import os
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

PROGRAMS = "access backup catalog group key node stream tdx map set vec cell once pqueue".split()
COLLECTIONS = "map set vec cell once pqueue".split()
# The offline subcommands of these programs omit the network's options from their help, but accept them for wrappers.
UNLISTED = dict.fromkeys(["access", "backup"], "network network-file peer identity bind no-local discover timeout wait".split())
VALUES = {"SIZE": "1M", "RATE": "1M", "KIND": "lines"}
REFUSAL = re.compile(r"mosaik-\w+: error\[usage\]: --([a-z-]+) does not apply "
                     r"(to '[a-z-]+'|with(?:out)? (?:--[a-z-]+|a command after '--'))(?:; .+)?")

# This variable is checked right after the modes, so no command runs. The skipped options answer earlier, or hide it.
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("MOSAIK_")}
ENVIRONMENT |= {"MOSAIK_LOG": "stop", "MOSAIK_HOST_CONFIG": "/dev/null", "MOSAIK_SERVICE_DIR": "/nonexistent"}
SKIPPED = {"help", "version", "quiet", "verbose", "check", "config"}


def run(words):
    return subprocess.run([f"mosaik-{words[0]}", *words[1:]], env=ENVIRONMENT, stdin=subprocess.DEVNULL,
                          capture_output=True, text=True)


def table(*words):
    """Returns the subcommands, and a sample of each option by its name."""
    text = run([*words, "--list-options"]).stdout
    options = re.findall(r"^(?:-. )?--([a-z0-9-]+)(?: (.+))?", text, re.MULTILINE)
    samples = {name: f"--{name}={VALUES.get(value, 2)}" if value else f"--{name}" for name, value in options}
    return re.findall(r"^subcommand (.+)", text, re.MULTILINE), {name: samples[name] for name in samples if name not in SKIPPED}


def refusal(words):
    """Returns the refused option and the mode, or None if all options apply."""
    result = run(words)
    line = result.stderr.partition("\n")[0]
    match = REFUSAL.fullmatch(line)
    assert result.returncode == 64 and (match or "MOSAIK_LOG: 'stop'" in line), f"{words}: {line}"
    return match and match.groups()


def check_subcommand(words, name, is_listed):
    refused = refusal(words)
    assert (refused == (name, f"to '{words[1]}'")) != is_listed, f"{words}: {refused}"


def walk_subcommands(pool):
    cases = {}
    for program in PROGRAMS:
        subcommands, samples = table(program)
        listed = {subcommand: table(program, subcommand)[1] for subcommand in subcommands}
        for name, sample in samples.items():
            takers = [subcommand for subcommand in subcommands if name in [*listed[subcommand], *UNLISTED.get(program, [])]]
            # The collections are one executable, so they share their cases. An option of all subcommands needs only one.
            for subcommand in subcommands[:1] if takers == subcommands else subcommands:
                key = (program in COLLECTIONS or program, subcommand, name, subcommand in takers)
                cases[key] = ([program, subcommand, sample], name, subcommand in takers)
    print(len(list(pool.map(lambda case: check_subcommand(*case), cases.values()))))


def walk_choices(pool):
    for line in sys.stdin:
        mode = line.partition(":")[0].strip()
        words = mode.split()
        at = words.index("--") if "--" in words else len(words)
        samples = table(*[word for word in words[:at] if not word.startswith("-")])[1]
        assert not refusal(words), mode
        results = pool.map(refusal, [[*words[:at], sample, *words[at:]] for sample in samples.values()])
        print(f"{mode}:", *sorted(name for name, refused in zip(samples, results) if refused))


with ThreadPoolExecutor(2) as threads:
    {"subcommands": walk_subcommands, "choices": walk_choices}[sys.argv[1]](threads)
