"""Formats measurements for readers."""

import math
from dataclasses import dataclass

NANOSECONDS = {"s": 1e9, "ms": 1e6, "us": 1e3, "ns": 1.0}
RATES = {"thousand/s": 1e3, "million/s": 1e6}


def number(value: float) -> str:
    """Keeps three significant digits, or four for values in the thousands."""
    if not 1000 <= value < 10_000:
        value = float(f"{value:.3g}")
    if value == int(value):
        return f"{value:,.0f}"
    decimals = max(0, 2 - math.floor(math.log10(abs(value))))
    return f"{value:,.{decimals}f}"


@dataclass(frozen=True)
class Scale:
    """Converts values from a result's unit to the one that is shown."""

    factor: float
    suffix: str

    def bare(self, value: float) -> str:
        return number(value * self.factor)

    def format(self, value: float) -> str:
        return self.bare(value) + self.suffix


def scale_for(value: float, unit: str) -> Scale:
    """A time gets the largest unit in which it is at least 1."""
    if unit in NANOSECONDS:
        shown = next((name for name, size in NANOSECONDS.items() if value * NANOSECONDS[unit] >= size), "ns")
        return Scale(NANOSECONDS[unit] / NANOSECONDS[shown], " " + shown.replace("u", "µ"))
    if unit in RATES:
        return Scale(RATES[unit], "/s")
    return Scale(1, f" {unit}".replace(" x ", " × ").rstrip())


def quantity(value: float, unit: str) -> str:
    return scale_for(value, unit).format(value)
