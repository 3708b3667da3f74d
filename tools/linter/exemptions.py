"""Finds the files that predate the linter and are exempt from it.

exempt.txt lists the C++ and Python files of release bb4beaa, so that a shallow clone knows them too. Moves since the
list's last commit are followed one commit at a time, so a moved file stays exempt however much it changes afterwards.
"""
import subprocess
from pathlib import Path

LIST = Path("tools/linter/exempt.txt")
HEADER = "# Files of release bb4beaa. Never add one. tools/lint --update-exempt records moves and deletions.\n"
DIFF = ("--name-status", "--find-renames", "-l0", "--diff-filter=ADR")


def git(*arguments: str) -> str:
    return subprocess.check_output(["git", "-c", "core.quotePath=false", *arguments], text=True)


def project_files() -> set[str]:
    """Includes untracked files that are not ignored."""
    names = git("ls-files", "-z", "--cached", "--others", "--exclude-standard").split("\0")
    return {name for name in names if Path(name).is_file()}


def moved_by_name(removed: set[str], added: set[str]) -> set[str]:
    """The added files that are the only successor of a removed file with the same base name."""
    successors = ([new for new in added if Path(new).name == Path(old).name] for old in removed)
    return {candidates[0] for candidates in successors if len(candidates) == 1}


def follow(exempt: set[str], diff: str) -> set[str]:
    changes = [line.split("\t") for line in diff.splitlines() if line]
    renamed = {change[1]: change[2] for change in changes if change[0].startswith("R")}
    removed = {change[1] for change in changes if change[0] == "D"} & exempt
    added = {change[1] for change in changes if change[0] == "A"}
    return {renamed.get(name, name) for name in exempt - removed} | moved_by_name(removed, added)


def find_exempt(files: set[str]) -> set[str]:
    exempt = {line for line in LIST.read_text().splitlines() if not line.startswith("#")}
    listed_at = git("log", "--first-parent", "-1", "--format=%H", "--", str(LIST)).strip()
    for diff in git("log", "--first-parent", "--reverse", "--format=%x00", *DIFF, f"{listed_at}..HEAD").split("\0"):
        exempt = follow(exempt, diff)
    untracked = git("ls-files", "--others", "--exclude-standard").splitlines()
    exempt = follow(exempt, git("diff", *DIFF, "HEAD") + "".join(f"A\t{name}\n" for name in untracked))
    # What is still missing was moved or deleted in commits that this clone does not have.
    return (exempt & files) | moved_by_name(exempt - files, files - exempt)


def save(exempt: set[str]) -> None:
    LIST.write_text(HEADER + "".join(f"{name}\n" for name in sorted(exempt)))
