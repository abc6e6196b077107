"""What was measured: values by round, rows of the table, and the table itself."""

import json
import statistics


class Series:
    """One figure, once in every round."""

    def __init__(self, values=()):
        self.values = list(values)

    def add(self, value):
        self.values.append(value)

    def median(self):
        return statistics.median(self.values)

    def spread(self):
        """Return (maximum - minimum) / median as text."""
        if len(self.values) == 1:
            return "one run"
        width, middle = max(self.values) - min(self.values), abs(self.median())
        if width and not middle:
            return f"{text_of(min(self.values))} to {text_of(max(self.values))}"
        return f"{100 * width / middle if width else 0:.0f} %"

    def ratios(self, base):
        """Return each round's ratio. A disturbance tends to affect both halves of a round."""
        return [a / b for a, b in zip(self.values, base.values) if b]


def text_of(value):
    """A number for people: three digits that count, thousands apart."""
    if abs(value) >= 100:
        return f"{value:,.0f}"
    if abs(value) >= 10:
        return f"{value:.1f}"
    return f"{value:.2f}"


class Report:
    """Collects rows, data for the pictures, and notes of what went wrong."""

    HEAD = ("what", "Tally", "baseline", "ratio (range)", "goal", "spread: Tally, baseline")

    def __init__(self, say):
        self.say = say      # say(text): what is under way, for a terminal
        self.rows = []      # (part, cells, ratios)
        self.data = {}      # name -> what a picture is drawn from
        self.notes = []

    def row(self, part, what, figure, base=None, of="", goal="", unit=""):
        """figure, base: Series. of: whose the baseline is. unit stands behind both numbers."""
        unit = f" {unit}" if unit else ""
        cells = [what, f"{text_of(figure.median())}{unit}", "", "", goal, figure.spread()]
        ratios = figure.ratios(base) if base else []
        if base and base.values:
            cells[2] = f"{of} {text_of(base.median())}{unit}".strip()
            if len(base.values) > 1:
                cells[5] += f", {base.spread()}"
        if ratios:
            cells[3] = f"{statistics.median(ratios):.2f}"
        if len(ratios) > 1:
            cells[3] += f" ({min(ratios):.2f} to {max(ratios):.2f})"
        self.rows.append((part, cells, ratios))
        self.say(f"{what}: {cells[1]}" + (f", {cells[2]}, ratio {cells[3]}" if base else ""), keep=True)

    def note(self, text):
        self.notes.append(text)
        self.say(text, keep=True)

    def markdown(self):
        lines = ["| " + " | ".join(self.HEAD) + " |", "|---|--:|--:|--:|--:|--:|"]
        lines += ["| " + " | ".join(cells) + " |" for _, cells, _ in self.rows]
        return "\n".join(lines)

    def save(self, path):
        """All of it for programs."""
        rows = [dict(zip(self.HEAD, cells), part=part, ratios=ratios) for part, cells, ratios in self.rows]
        with open(path, "w", encoding="utf-8") as file:
            json.dump({"rows": rows, "data": self.data, "notes": self.notes}, file, indent=1)
            file.write("\n")
