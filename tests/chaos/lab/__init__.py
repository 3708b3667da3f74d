"""The machines of one run. They record everything that happens to them in the history."""
