"""Reads the manual for the lints that check it. A page is an mdoc file or a Markdown guide in man/."""
import re
import subprocess
from pathlib import Path

CONVERT = Path(__file__).resolve().parents[2] / "cmd/package/guide"


def pages() -> dict[str, Path]:
    """Returns the source of each page by its name, such as mosaik.conf(5)."""
    found = {}
    for path in sorted(Path("man").glob("*")):
        if match := re.fullmatch(r"(.+)\.([1-8])(\.md)?", path.name):
            found[f"{match[1]}({match[2]})"] = path
    return found


def is_guide(path: Path) -> bool:
    return path.suffix == ".md"


def prose(path: Path) -> str:
    """Returns the source without comments and examples. Line numbers do not change."""
    skipped = r"^ *```.*?^ *```" if is_guide(path) else r'^\.Bd -literal.*?^\.Ed|^\.\\"[^\n]*'
    return re.sub(skipped, lambda match: "\n" * match[0].count("\n"), path.read_text(), flags=re.M | re.S)


def rendered(path: Path) -> str:
    """Returns the page as a terminal of 80 columns shows it."""
    source = subprocess.check_output([CONVERT, path, "0"]) if is_guide(path) else path.read_bytes()
    return re.sub(".\b", "", subprocess.check_output(["mandoc", "-Tascii"], input=source).decode())
