"""Holds the planner's fluid bound and bid prices against HiGHS (in scipy).

    python3 -m venv venv && venv/bin/pip install 'scipy>=1.11,<2'
    venv/bin/python -m tests.checkers.planner_highs --models 200 --experiments 5

Small random models: every way to ship every kind of order is listed, HiGHS solves the linear program over all of them, and the planner's bound must
equal its value. Models of the experiment (`order_stream --json`): HiGHS solves the fluid LP as Jasin and Sinha state it (parts x of units, y of
parcels, x <= y). That LP is a relaxation of ours, so its value is at most the planner's bound; how far below is printed, and
what each way to choose costs over it.
"""

import argparse
import itertools
import json
import random
import subprocess
import sys

import numpy as np
from scipy.optimize import linprog
from scipy.sparse import coo_matrix

CARGO = ["cargo", "run", "--quiet", "--release", "-p", "stockmesh-planner", "--example"]
MICRO = 1_000_000


def small_model(rng):
    nodes, items, regions = rng.randint(1, 4), rng.randint(1, 5), rng.randint(1, 3)
    cost = lambda least, most: rng.randint(least * MICRO, most * MICRO)
    table = lambda least, most: [[cost(least, most) for _ in range(regions)] for _ in range(nodes)]
    kinds = []
    for _ in range(rng.randint(1, 12)):
        kinds.append({"items": rng.sample(range(items), rng.randint(1, min(4, items))), "region": rng.randrange(regions)})
    costs = {
        "parcel_micro": table(0, 9),
        "unit_micro": table(0, 4),
        "short_order_micro": [cost(0, 20) for _ in range(regions)],
        "short_unit_micro": [cost(2, 12) for _ in range(regions)],
    }
    return {
        "model": {"nodes": nodes, "items": items, "costs": costs, "kinds": kinds},
        "stock": [rng.choice([0, rng.randint(0, 30)]) for _ in range(nodes * items)],
        "expected_millionths": [rng.choice([0, rng.randint(0, 15 * MICRO)]) for _ in kinds],
    }


def ways_value(line):
    """The linear program over all ways to ship each kind."""
    model, costs = line["model"], line["model"]["costs"]
    kinds, cells = model["kinds"], model["nodes"] * model["items"]
    cost, rows, columns, entries = [], [], [], []
    for row, kind in enumerate(kinds):
        for way in itertools.product([None, *range(model["nodes"])], repeat=len(kind["items"])):
            total = 0
            for node in set(way):
                total += costs["short_order_micro"][kind["region"]] if node is None else costs["parcel_micro"][node][kind["region"]]
            rows.append(row)
            columns.append(len(cost))
            entries.append(1)
            for item, node in zip(kind["items"], way):
                if node is None:
                    total += costs["short_unit_micro"][kind["region"]]
                else:
                    total += costs["unit_micro"][node][kind["region"]]
                    rows.append(len(kinds) + node * model["items"] + item)
                    columns.append(len(cost))
                    entries.append(1)
            cost.append(total / MICRO)
    matrix = coo_matrix((entries, (rows, columns)), shape=(len(kinds) + cells, len(cost))).tocsr()
    expected = np.array(line["expected_millionths"]) / MICRO
    result = linprog(cost, A_ub=matrix[len(kinds) :], b_ub=line["stock"], A_eq=matrix[: len(kinds)], b_eq=expected, method="highs")
    assert result.status == 0, result.message
    return result.fun


def fluid_value(line):
    """The fluid LP with parts of units and parcels, as the paper states it."""
    model, costs = line["model"], line["model"]["costs"]
    nodes, cells = model["nodes"], model["nodes"] * model["items"]
    cost, upper, stock_rows, equal, equal_rhs = [], ([], [], []), ([], [], []), ([], [], []), []
    upper_rows = 0

    def put(matrix, row, column, entry):
        for part, value in zip(matrix, (row, column, entry)):
            part.append(value)

    for kind, expected in zip(model["kinds"], line["expected_millionths"]):
        if expected == 0:
            continue
        orders, region = expected / MICRO, kind["region"]
        parcel = []
        for node in range(nodes + 1):
            fixed = costs["short_order_micro"][region] if node == nodes else costs["parcel_micro"][node][region]
            parcel.append(len(cost))
            cost.append(orders * fixed / MICRO)
        for item in kind["items"]:
            equal_rhs.append(1)
            for node in range(nodes + 1):
                unit = costs["short_unit_micro"][region] if node == nodes else costs["unit_micro"][node][region]
                put(equal, len(equal_rhs) - 1, len(cost), 1)
                put(upper, upper_rows, len(cost), 1)
                put(upper, upper_rows, parcel[node], -1)
                upper_rows += 1
                if node < nodes:
                    put(stock_rows, node * model["items"] + item, len(cost), orders)
                cost.append(orders * unit / MICRO)
    rows = upper[0] + [upper_rows + row for row in stock_rows[0]]
    matrix = coo_matrix((upper[2] + stock_rows[2], (rows, upper[1] + stock_rows[1])), shape=(upper_rows + cells, len(cost)))
    equals = coo_matrix((equal[2], (equal[0], equal[1])), shape=(len(equal_rhs), len(cost)))
    rhs = [0] * upper_rows + list(line["stock"])
    result = linprog(cost, A_ub=matrix.tocsr(), b_ub=rhs, A_eq=equals.tocsr(), b_eq=equal_rhs, method="highs")
    assert result.status == 0, result.message
    return result.fun


def main():
    arguments = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    arguments.add_argument("--models", type=int, default=200, help="small random models")
    arguments.add_argument("--experiments", type=int, default=2, help="models of the experiment")
    arguments.add_argument("--seed", type=int, default=1)
    arguments.add_argument("--examples", help="folder of the built examples, instead of `cargo run`")
    options = arguments.parse_args()
    example = lambda name: [f"{options.examples}/{name}"] if options.examples else [*CARGO, name, "--"]
    rng = random.Random(options.seed)
    small = [small_model(rng) for _ in range(options.models)]
    stream = [*example("order_stream"), "--json", "--instances", str(options.experiments)]
    played = subprocess.run(stream, capture_output=True, text=True, check=True)
    large = [json.loads(line) for line in played.stdout.splitlines()]
    lines = "".join(json.dumps(line) + "\n" for line in small + large)
    answer = subprocess.run(example("bid_prices"), input=lines, capture_output=True, text=True)
    if answer.returncode != 0:
        sys.exit(f"the planner failed: {answer.stderr}")
    bids = [json.loads(line) for line in answer.stdout.splitlines()]
    assert len(bids) == len(small) + len(large), f"{len(bids)} answers"
    wrong = short = 0
    worst = 0.0
    for at, (line, bid) in enumerate(zip(small, bids)):
        value, bound = ways_value(line), bid["bound_micro"] / MICRO
        off = abs(value - bound) / max(1.0, value)
        worst = max(worst, off)
        short += any(price > 0 for price in bid["prices_micro"])
        # Prices are whole micro: the bound loses at most that much for each unit of stock.
        if off > 1e-5:
            wrong += 1
            print(f"model {at}: HiGHS {value:.6f}, planner {bound:.6f}: {json.dumps(line)}")
    print(f"all ways listed: {len(small)} models, {short} with scarce stock, {wrong} differ; largest relative difference {worst:.1e}")
    above, ratios = [], {}
    for at, (line, bid) in enumerate(zip(large, bids[len(small) :])):
        value, bound = fluid_value(line), bid["bound_micro"] / MICRO
        above.append(bound / value - 1)
        if above[-1] < -1e-6:
            wrong += 1
            print(f"experiment {at + 1}: fluid LP by HiGHS {value:.2f}, above the planner's bound {bound:.2f}")
        for name, cost in line["costs_micro"].items():
            ratios.setdefault(name, []).append(cost / MICRO / value)
    if large:
        print(f"experiment: {len(large)} models; the planner's bound is above the paper's fluid LP by {100 * np.mean(above):.2f} % (most {100 * max(above):.2f} %)")
        print(f"{'cost over the fluid LP by HiGHS':<34} {'mean':>8} {'least':>8} {'most':>8}")
        for name, of in ratios.items():
            print(f"{name:<34} {np.mean(of):>8.4f} {min(of):>8.4f} {max(of):>8.4f}")
    sys.exit(1 if wrong else 0)


if __name__ == "__main__":
    main()
