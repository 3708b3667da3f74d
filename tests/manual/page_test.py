"""The comparison notices wrong output."""
import unittest

from page import matches, read_files, read_steps, replace_outputs

PAGE = "```yaml\n# a.yaml\nx: 1\n```\n\n```sh\n$ no\n```\n\n```console\n$ one \\\n  two\nout\n\nmore\n$ quiet\n```\n"


class PageFormatTest(unittest.TestCase):
    def test_only_console_blocks_have_steps(self) -> None:
        self.assertEqual([(step.command, step.shown) for step in read_steps(PAGE)],
                         [("one \\\n  two", "out\n\nmore\n"), ("quiet", "")])
        self.assertEqual(read_files(PAGE), {"a.yaml": "# a.yaml\nx: 1\n"})

    def test_rewriting_changes_only_the_outputs(self) -> None:
        self.assertEqual(replace_outputs(PAGE, dict(zip(read_steps(PAGE), ["", "new\n"]))),
                         PAGE.replace("out\n\nmore\n$ quiet\n", "$ quiet\nnew\n"))

    def test_only_elided_and_varying_text_may_differ(self) -> None:
        for shown, same, other in [("a  1\n", "a 1\n", "a 2\n"),
                                   ("", "", "warning\n"),
                                   ("a\n...\nz\n", "a\nb\nc\nz\n", "a\nz\nb\n"),
                                   ("silent 4 s\n", "silent 12 s\n", "ready 4 s\n"),
                                   ("a.c\n", "a.c\n", "abc\n")]:
            with self.subTest(shown):
                self.assertTrue(matches(shown, same))
                self.assertFalse(matches(shown, other))
