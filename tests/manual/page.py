"""Reads the examples of a page of the manual, and compares output with them. README.md describes the format."""
import dataclasses
import re
from collections.abc import Iterable

# Text that differs between runs on any page.
VARYING = (
    r"\d{4}-\d\d-\d\dT[\d:]{8}Z",
    r"(?<=version: )\d+",
    r"((?<=operation )|(?<=operation get )|(?<=operation cancel ))\d+",
    r"\b[0-9a-f]{16,32}\b",  # owner and host IDs
    r"\b\d+ (s|min)\b",
)
# Lines that a command prints only if it has to wait.
_PROGRESS = re.compile(r"^(waiting for operation |progress: |(running|blocked), \d+ of \d+ done"
                       r"|VM \S+ on \S+ is (starting|stopping)).*\n", re.MULTILINE)
_BLOCK = re.compile(r"^```(\w+)\n(.*?)^```$", re.DOTALL | re.MULTILINE)
_STEP = re.compile(r"^\$ ((?:.*\\\n)*.*)\n((?:(?!\$ ).*\n)*)", re.MULTILINE)


@dataclasses.dataclass(frozen=True)
class Step:
    command: str
    shown: str
    offset: int  # of `shown` in the page


def read_steps(page: str) -> list[Step]:
    return [Step(step[1], step[2], step.start(2))
            for block in _BLOCK.finditer(page) if block[1] == "console"
            for step in _STEP.finditer(page, *block.span(2))]


def read_files(page: str) -> dict[str, str]:
    """Returns the blocks that start with a comment such as `# shop.yaml`, by that name."""
    return {name[1]: text for _, text in _BLOCK.findall(page) if (name := re.match(r"# ([\w-]+\.\w+)\n", text))}


def without_progress(output: str) -> str:
    return _PROGRESS.sub("", output)


def matches(shown: str, printed: str, varying: Iterable[str] = ()) -> bool:
    """A line of "..." stands for any number of lines. The widths of columns do not count."""
    shown, printed = (re.sub(r" +", " ", without_progress(text)).replace(" \n", "\n") for text in (shown, printed))
    for each in *VARYING, *varying:
        shown, printed = (re.sub(each, "*", text, flags=re.MULTILINE) for text in (shown, printed))
    pattern = "".join(r"(.*\n)*" if line == "...\n" else re.escape(line) for line in shown.splitlines(keepends=True))
    return re.fullmatch(pattern, printed) is not None


def replace_outputs(page: str, outputs: dict[Step, str]) -> str:
    for step in sorted(outputs, key=lambda each: -each.offset):
        page = page[:step.offset] + outputs[step] + page[step.offset + len(step.shown):]
    return page
