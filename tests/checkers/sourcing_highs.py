"""Holds the sourcing of orders against HiGHS (in scipy), on random orders.

    python3 -m venv venv && venv/bin/pip install 'scipy>=1.11,<2'
    venv/bin/python -m tests.checkers.sourcing_highs --instances 2000

Each instance is an order of up to 12 lines over up to 50 nodes with thin stock. A mixed-integer program with the same price function is solved by
HiGHS to optimality: a fixed cost for each node that ships, and for its parcel either started kilograms and grams by distance, or the cheapest of up
to three services with weight steps of their own; units, and in some instances bid prices of units and a limit on the nodes that ship. A node that a
fence or a full day keeps out has nothing. The coordinator's cost must equal the program's wherever it says that nothing is cheaper, and for every
order that no carrier with weight steps may take. Where one may, what a decision looks at is bounded, so that it does not hold the others up: one
order in a hundred may cost more there, by two percent at most. What an order costs more is printed instance by instance.

    venv/bin/python -m tests.checkers.sourcing_highs --instances 200 --stream orders.csv.gz

takes the lines of real orders instead, however many (a CSV file with the columns InvoiceNo, StockCode and Quantity, as UCI's Online Retail), over 20
nodes that have part of the items each. No optimum can be proven for the largest: what the coordinator's answer costs more than the program's lower
bound is printed by size of the order, next to what HiGHS found itself in the time it was given.

Also printed: how many orders are proven by the coordinator itself, for how many the greedy answer is dearer (it must be a good part, or the
instances show nothing), and how long both took.
"""

import argparse
import csv
import gzip
import random
import subprocess
import sys
import time

import numpy as np
from scipy.optimize import Bounds, LinearConstraint, milp
from scipy.sparse import coo_matrix

COMMAND = ["cargo", "run", "--quiet", "--release", "-p", "stockmesh-coordinator-core", "--example", "source_orders"]
MICRO = 1_000_000


def any_service(rng):
    """On top, a further kilogram, and steps (grams up to which a price holds), as carriers have them."""
    ends = sorted(rng.sample([250, 500, 750, 1_000, 1_500, 2_000, 3_000, 5_000, 10_000], rng.randint(1, 6)))
    price, steps = rng.randint(250, 500), []
    for end in ends:
        steps.append((end, price * MICRO))
        price += rng.randint(0, 200)
    return rng.choice([0, 0, 200, 1_000]) * MICRO, rng.randint(20, 120) * MICRO, steps


def any_instance(rng):
    needs, nodes = rng.randint(1, 12), rng.randint(2, 50)
    if rng.random() < 0.3:
        needs, nodes = rng.randint(6, 12), rng.randint(20, 50)
    units = rng.choice([1, 2, 4, 8])
    wanted = [(rng.randint(1, units), rng.choice([rng.randint(20, 400), rng.randint(300, 1_800)])) for _ in range(needs)]
    # Rates as carriers and sites have them, now and then with nodes that are nearly alike.
    alike = rng.random() < 0.2
    # Carriers have few price lists, and many nodes use each.
    lists = [any_service(rng) for _ in range(rng.randint(1, 5))] if rng.random() < 0.5 else []
    shippers = []
    for _ in range(nodes):
        fixed = rng.randint(300, 330) if alike else rng.randint(300, 900)
        distance_km = rng.randint(5, 1_500)
        unit = rng.randint(2, 30) * MICRO
        if lists and rng.random() < 0.9:
            services = rng.sample(lists, rng.randint(1, min(3, len(lists))))
            shippers.append((rng.randint(50, 300) * MICRO, 0, 0, unit, services))
        else:
            shippers.append((fixed * MICRO, rng.randint(15, 60) * MICRO, distance_km * 60, unit, []))
    empty = rng.choice([0.3, 0.6, 0.8, 0.9])
    available = []
    for take, _ in wanted:
        row = [0 if rng.random() < empty else rng.randint(1, take + 1) for _ in range(nodes)]
        # A node that a fence excludes has nothing: there is no difference to an empty one.
        if not any(row):
            row[rng.randrange(nodes)] = rng.randint(1, take)
        available.append(row)
    needs_of = [(min(take, sum(row)), grams) for (take, grams), row in zip(wanted, available)]
    bids = []
    if rng.random() < 0.3:
        bids = [[rng.choice([0, 0, rng.randint(10, 400)]) * MICRO for _ in range(nodes)] for _ in range(needs)]
    most = rng.randint(1, 4) if rng.random() < 0.25 else 0
    return needs_of, shippers, available, bids, most


def invoices(path):
    """Units by item of every invoice that sells something; cancellations and corrections are left out."""
    orders = {}
    with (gzip.open if path.endswith(".gz") else open)(path, "rt", encoding="utf-8", errors="replace", newline="") as file:
        for row in csv.DictReader(file):
            units = int(row["Quantity"])
            if units > 0 and not row["InvoiceNo"].startswith("C"):
                items = orders.setdefault(row["InvoiceNo"], {})
                items[row["StockCode"]] = items.get(row["StockCode"], 0) + units
    return list(orders.values())


def real_instance(rng, order, nodes=20):
    """A real order over nodes that have two in five of its items, each some of what is wanted; steps of weight as carriers have them."""
    lists = [any_service(rng) for _ in range(4)]
    shippers = []
    for _ in range(nodes):
        services = rng.sample(lists, rng.randint(1, 3))
        shippers.append((rng.randint(50, 300) * MICRO, 0, 0, rng.randint(2, 30) * MICRO, services))
    needs, available = [], []
    for item, take in order.items():
        row = [rng.randint(1, 2 * take) if rng.random() < 0.4 else 0 for _ in range(nodes)]
        if any(row):
            # The same item weighs the same in every order.
            needs.append((min(take, sum(row)), random.Random(item).randint(20, 600)))
            available.append(row)
    return needs, shippers, available, [], 0


def line_of(instance):
    needs, shippers, available, bids, most = instance
    numbers = [len(needs), len(shippers), most]
    for row in needs:
        numbers.extend(row)
    for *rates, services in shippers:
        numbers.extend([*rates, len(services)])
        for on_top, further, steps in services:
            numbers.extend([on_top, further, len(steps), *(number for step in steps for number in step)])
    for row in available:
        numbers.extend(row)
    numbers.append(1 if bids else 0)
    for row in bids:
        numbers.extend(row)
    return " ".join(map(str, numbers)) + "\n"


def parcel_cost(services, grams):
    """The cheapest service for a parcel."""

    def price(on_top, further, steps):
        for up_to, price in steps:
            if grams <= up_to:
                return on_top + price
        return on_top + steps[-1][1] + further * -(-(grams - steps[-1][0]) // 1_000)

    return min(price(*service) for service in services)


def cost_of(instance, takes):
    """Exactly, in millionths; also checks that the order is taken whole, from what is there, by as many nodes as may."""
    needs, shippers, available, bids, most = instance
    grams, used, cost = [0] * len(shippers), set(), 0
    taken = [0] * len(needs)
    for need, node, units in takes:
        assert 0 < units <= available[need][node], f"{units} units of {available[need][node]}"
        taken[need] += units
        used.add(node)
        grams[node] += units * needs[need][1]
        cost += units * (needs[need][1] * shippers[node][2] + shippers[node][3] + (bids[need][node] if bids else 0))
    assert taken == [take for take, _ in needs], f"{taken} taken"
    assert most == 0 or len(used) <= most, f"{len(used)} nodes"
    for node in used:
        fixed, kilogram, _, _, services = shippers[node]
        cost += fixed + (parcel_cost(services, grams[node]) if services else kilogram * -(-grams[node] // 1_000))
    return cost


class Program:
    """A mixed-integer program that grows column by column and row by row."""

    def __init__(self):
        self.cost, self.upper = [], []
        self.rows, self.columns, self.entries, self.low, self.high = [], [], [], [], []

    def column(self, cost, upper):
        self.cost.append(cost / MICRO)
        self.upper.append(upper)
        return len(self.cost) - 1

    def row(self, parts, least, most):
        for column, entry in parts:
            self.rows.append(len(self.low))
            self.columns.append(column)
            self.entries.append(entry)
        self.low.append(least)
        self.high.append(most)

    def solve(self, limit):
        matrix = coo_matrix((self.entries, (self.rows, self.columns)), shape=(len(self.low), len(self.cost))).tocsr()
        return milp(
            self.cost,
            constraints=LinearConstraint(matrix, self.low, self.high),
            bounds=Bounds(0, self.upper),
            integrality=np.ones(len(self.cost)),
            options={"mip_rel_gap": 0.0, "time_limit": limit},
        )


def least(instance, limit):
    """What HiGHS finds, whether it is the optimum, and its lower bound; no cost: there is no answer, or none in time."""
    needs, shippers, available, bids, most = instance
    program, cells = Program(), {}
    for need, (take, grams) in enumerate(needs):
        for node, (_, _, gram, unit, _) in enumerate(shippers):
            if available[need][node] > 0:
                cost = grams * gram + unit + (bids[need][node] if bids else 0)
                cells[need, node] = program.column(cost, min(available[need][node], take))
        program.row([(at, 1) for (i, _), at in cells.items() if i == need], take, take)
    ships = []
    for node, (fixed, kilogram, _, _, services) in enumerate(shippers):
        ship = program.column(fixed, 1)
        ships.append((ship, 1))
        for (need, n), at in cells.items():
            if n == node:
                program.row([(at, 1), (ship, -min(available[need][node], needs[need][0]))], -np.inf, 0)
        of_node = [(at, needs[i][1] / 1_000) for (i, n), at in cells.items() if n == node]
        if not services:
            started = program.column(kilogram, np.inf)
            program.row([*of_node, (started, -1)], -np.inf, 0)
            # A node that ships starts a kilogram at least.
            program.row([(ship, 1), (started, -1)], -np.inf, 0)
            continue
        # One step of one service is taken; beyond the last one, started kilograms come on top.
        steps, weights = [], []
        for on_top, further, rates in services:
            for up_to, price in rates:
                step = program.column(on_top + price, 1)
                steps.append((step, 1))
                weights.append((step, -up_to / 1_000))
            beyond = program.column(further, 1_000)
            program.row([(beyond, 1), (step, -1_000)], -np.inf, 0)
            weights.append((beyond, -1))
        program.row([*steps, (ship, -1)], 0, 0)
        program.row([*of_node, *weights], -np.inf, 0)
    if most:
        program.row(ships, 0, most)
    result = program.solve(limit)
    bound = (result.mip_dual_bound or 0) * MICRO
    if result.x is None:
        return None, result.status == 2, bound
    takes = [(i, n, round(result.x[at])) for (i, n), at in cells.items() if round(result.x[at]) > 0]
    return cost_of(instance, takes), result.status == 0, bound


def gaps_too_wide(cost, best):
    """More than two percent above the optimum."""
    return cost * 100 > best * 102


def compare_with_bounds(instances, answers, limit):
    """Prints by size of the order what answers cost above the program's lower bound; whether one contradicts it."""
    sizes, wrong = [(12, "up to 12"), (30, "13 to 30"), (100, "31 to 100"), (10**9, "more")], 0
    rows = {name: [] for _, name in sizes}
    for at, (instance, answer) in enumerate(zip(instances, answers)):
        cost, own_bound, greedy, micros, *parts = answer
        takes = list(zip(parts[0::3], parts[1::3], parts[2::3]))
        assert cost_of(instance, takes) == cost, f"instance {at}: the answer does not cost what it says"
        found, _, bound = least(instance, limit)
        # The program counts in doubles.
        if bound > cost * (1 + 1e-6) or (found is not None and own_bound > found):
            wrong += 1
            print(f"instance {at}: cost {cost}, bound {own_bound}; HiGHS: cost {found}, bound {bound}")
        name = next(name for most, name in sizes if len(instance[0]) <= most)
        rows[name].append((cost / bound - 1, found / bound - 1 if found else None, greedy / bound - 1, cost <= own_bound, micros))
    print(f"{'lines':<10}{'orders':>7}{'proven':>8}{'gap, mean':>11}{'most':>8}{'HiGHS':>8}{'greedy':>8}{'p50 us':>9}{'most us':>9}")
    for name, of_size in rows.items():
        if of_size:
            ours, highs, greedy, proven, micros = zip(*of_size)
            found = [gap for gap in highs if gap is not None]
            mean = [100 * sum(gaps) / max(1, len(gaps)) for gaps in (ours, found, greedy)]
            print(
                f"{name:<10}{len(of_size):>7}{sum(proven):>8}{mean[0]:>9.2f} %{100 * max(ours):>6.2f} %{mean[1]:>6.2f} %{mean[2]:>6.1f} %"
                f"{sorted(micros)[len(micros) // 2]:>9}{max(micros):>9}"
            )
    return wrong > 0


def main():
    arguments = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    arguments.add_argument("--instances", type=int, default=200)
    arguments.add_argument("--seed", type=int, default=1)
    arguments.add_argument("--seconds", type=float, default=120, help="of HiGHS, for one instance at most")
    arguments.add_argument("--show", type=int, default=10, help="differences that are printed")
    arguments.add_argument("--command", help="a built `source_orders`, instead of `cargo run`")
    arguments.add_argument("--stream", help="a CSV file with real orders, from which instances are drawn")
    options = arguments.parse_args()
    rng = random.Random(options.seed)
    if options.stream:
        orders = invoices(options.stream)
        instances = [real_instance(rng, order) for order in rng.sample(orders, min(options.instances, len(orders)))]
    else:
        instances = [any_instance(rng) for _ in range(options.instances)]
    lines = "".join(map(line_of, instances))
    solved = subprocess.run([options.command] if options.command else COMMAND, input=lines, capture_output=True, text=True)
    if solved.returncode != 0:
        sys.exit(f"the coordinator failed: {solved.stderr}")
    answers = [None if line == "none" else list(map(int, line.split())) for line in solved.stdout.splitlines()]
    assert len(answers) == len(instances), f"{len(answers)} answers"
    if options.stream:
        sys.exit(compare_with_bounds(instances, answers, options.seconds))
    dearer, far, proven, wrong, greedy_wrong, unsolved, impossible, gaps, took = 0, 0, 0, 0, 0, 0, 0, [], []
    began = time.monotonic()
    for at, (instance, answer) in enumerate(zip(instances, answers)):
        if answer is None:
            best, *_ = least(instance, options.seconds)
            impossible += 1
            if best is not None:
                wrong += 1
                print(f"instance {at}: there is an answer from {instance[4]} nodes")
            continue
        cost, bound, greedy, micros, *parts = answer
        takes = list(zip(parts[0::3], parts[1::3], parts[2::3]))
        assert cost_of(instance, takes) == cost, f"instance {at}: the answer does not cost what it says"
        best, optimal, _ = least(instance, options.seconds)
        took.append(micros)
        if not optimal:
            unsolved += 1
            if best is None:
                continue
        best = min(best, cost)
        proven += cost <= bound
        greedy_wrong += greedy > best
        if bound > best:
            wrong += 1
            print(f"instance {at}: the bound {bound} is above a cost of {best}")
        if cost > best:
            dearer += 1
            stepped = any(services for *_, services in instance[1])
            far += cost <= bound or not stepped or gaps_too_wide(cost, best)
            gaps.append(cost / best - 1)
            if dearer <= options.show:
                needs, shippers, _, _, most = instance
                kind = f"{len(needs)} lines, {len(shippers)} nodes, {most or 'any'} of which ship"
                print(f"instance {at}: {kind}: {cost} costs {100 * gaps[-1]:.3f} % more than {best}")
    seconds = time.monotonic() - began
    took.sort()
    middle, slow = took[len(took) // 2], took[min(len(took) - 1, len(took) * 99 // 100)]
    print(f"{len(instances)} orders: {dearer} dearer than the optimum by HiGHS (mean {100 * sum(gaps) / max(1, len(gaps)):.3f} %, most {100 * max(gaps, default=0):.3f} %)")
    print(f"{impossible} can't be shipped from so few nodes, as HiGHS says too")
    print(f"{proven} proven by the coordinator; greedy is dearer for {greedy_wrong} ({100 * greedy_wrong / len(instances):.0f} %)")
    print(f"coordinator {middle} us p50, {slow} us p99, {took[-1]} us at most; HiGHS {seconds / len(instances):.2f} s each, {unsolved} not solved in time")
    if greedy_wrong * 4 < len(instances):
        wrong += 1
        print("greedy is right too often: these instances show nothing")
    sys.exit(1 if wrong or far or dearer * 100 > len(instances) else 0)


if __name__ == "__main__":
    main()
