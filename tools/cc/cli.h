// For code that parses flags.
#include <CLI/CLI.hpp>
