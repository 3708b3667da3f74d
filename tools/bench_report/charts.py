"""Draws horizontal bar charts as SVG. The same input gives the same bytes, so a test can compare them."""

from dataclasses import dataclass
from xml.sax.saxutils import escape

from .units import quantity

WIDTH = 760
LEFT = 230  # of the bars, which start at zero
LONGEST_BAR = 440
BAR_HEIGHT = 15
LEGEND_WIDTH = 150  # per series
COLORS = ("#0072b2", "#e69f00", "#009e73")  # distinguishable with color blindness


@dataclass(frozen=True)
class Chart:
    title: str
    unit: str
    groups: dict[str, list[float]]  # one value per series
    legend: tuple[str, ...] = ()  # empty for a single series


def text(x: float, y: float, content: str, attributes: str = "") -> str:
    return f'<text x="{x:.0f}" y="{y + 11:.0f}"{attributes}>{escape(content)}</text>'


def bar(x: float, y: float, width: float, series: int) -> str:
    return f'<rect x="{x}" y="{y}" width="{width:.1f}" height="{BAR_HEIGHT - 2}" fill="{COLORS[series]}"/>'


def draw(chart: Chart) -> str:
    shapes = [text(16, 14, chart.title, ' font-size="14" font-weight="bold"')]
    y = 42
    for series, name in enumerate(chart.legend):
        x = LEFT + LEGEND_WIDTH * series
        shapes += [bar(x, y, 13, series), text(x + 19, y, name)]
    if chart.legend:
        y += BAR_HEIGHT
    highest = max(max(values) for values in chart.groups.values()) or 1
    for label, values in chart.groups.items():
        if chart.legend:
            y += BAR_HEIGHT
        shapes.append(text(LEFT - 8, y + BAR_HEIGHT * (len(values) - 1) / 2, label, ' text-anchor="end"'))
        for series, value in enumerate(values):
            width = LONGEST_BAR * value / highest
            shapes += [bar(LEFT, y, width, series), text(LEFT + width + 6, y, quantity(value, chart.unit))]
            y += BAR_HEIGHT
    height = y + BAR_HEIGHT
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" viewBox="0 0 {WIDTH} {height}"'
        ' font-family="sans-serif" font-size="12" fill="#222">',
        f"<title>{escape(chart.title)}</title>",
        f'<rect width="{WIDTH}" height="{height}" fill="#fff"/>',  # also on a dark page
        *shapes, "</svg>\n"])
