#!/usr/bin/env python3
"""Makes land.bin, the land of the page Network's map: land.py land-50m.json > land.bin

The input is in the npm package world-atlas 2.0.2 (ISC, Michael Bostock). It holds Natural Earth's land at 1:50m, which is in the public domain.
The output has a row for each eighth of a degree from 60 S to 72 N. A row lists the columns, counted from 180 W, at which sea and land take turns,
and ends with 65535. All are 16-bit integers, low byte first.
"""

import json
import math
import struct
import sys
from collections.abc import Iterator
from itertools import accumulate, chain, pairwise
from pathlib import Path

CELLS_PER_DEGREE, SOUTH, NORTH, END = 8, -60, 72, 0xFFFF
COLUMNS = 360 * CELLS_PER_DEGREE


def coasts(path: Path) -> Iterator[list[tuple[float, float]]]:
    """Each coast as columns and rows. One that crosses 180 degrees goes on beyond the edge."""
    topology = json.loads(path.read_text())
    (scale_x, scale_y), (west, south) = topology["transform"]["scale"], topology["transform"]["translate"]
    for ring in chain.from_iterable(topology["objects"]["land"]["geometries"][0]["arcs"]):
        # An arc has its first point, and then steps.
        arc = [topology["arcs"][ring[0]][0], *(step for number in ring for step in topology["arcs"][number][1:])]
        steps = ((x * scale_x + 180) % 360 - 180 for x, _ in arc[1:])
        longitudes = accumulate(steps, initial=arc[0][0] * scale_x + west)
        latitudes = (y * scale_y + south for y in accumulate(y for _, y in arc))
        yield [((x + 180) * CELLS_PER_DEGREE, (y - SOUTH) * CELLS_PER_DEGREE) for x, y in zip(longitudes, latitudes, strict=True)]


def main() -> None:
    rows = [bytearray(COLUMNS) for _ in range((NORTH - SOUTH) * CELLS_PER_DEGREE)]
    for coast in coasts(Path(sys.argv[1])):
        crossings: dict[int, list[int]] = {}
        for (x0, y0), (x1, y1) in pairwise(coast):
            for row in range(max(0, math.ceil(min(y0, y1) - 0.5)), min(len(rows), math.ceil(max(y0, y1) - 0.5))):
                crossings.setdefault(row, []).append(round(x0 + (x1 - x0) * (row + 0.5 - y0) / (y1 - y0)))
        for row, columns in crossings.items():
            columns.sort()
            for first, beyond in zip(columns[::2], columns[1::2], strict=True):
                for column in range(first, beyond):
                    rows[row][column % COLUMNS] ^= 1
    for cells in rows:
        turns = [column for column, (before, cell) in enumerate(pairwise([0, *cells])) if before != cell]
        sys.stdout.buffer.write(struct.pack(f"<{len(turns) + 1}H", *turns, END))


if __name__ == "__main__":
    main()
