"""Series over time as one SVG file, with a panel for each."""

import html

WIDTH, PANEL, MARGIN = 900, 110, 30


def svg(rows: list[dict[str, float]]) -> str:
    """The first column is the time."""
    time, *columns = rows[0]
    end = rows[-1][time]
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH + 2 * MARGIN}" '
             f'height="{len(columns) * (PANEL + MARGIN) + MARGIN}" font-family="sans-serif" font-size="12" '
             'style="background: white">']
    for number, column in enumerate(columns):
        top = max(row[column] for row in rows) or 1
        points = " ".join(f"{WIDTH * row[time] / end:.0f},{PANEL * (1 - row[column] / top):.0f}" for row in rows)
        parts.append(f'<g transform="translate({MARGIN} {MARGIN + number * (PANEL + MARGIN)})">'
                     f'<text y="-6">{html.escape(column)}: 0 to {top:,.0f}, until {html.escape(time)} {end:.0f}</text>'
                     f'<rect width="{WIDTH}" height="{PANEL}" fill="none" stroke="#ccc"/>'
                     f'<polyline points="{points}" fill="none" stroke="#1565c0" stroke-width="2"/></g>')
    return "\n".join([*parts, "</svg>"])
