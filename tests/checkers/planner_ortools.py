"""Holds the transfer planner against OR-Tools, on random instances.

    python3 -m venv venv && venv/bin/pip install 'ortools>=9,<10'
    venv/bin/python -m tests.checkers.planner_ortools --instances 2000

Instances of one kind have single units or one pack on all lanes: the planner's cost must equal that of OR-Tools' min-cost flow, to the micro.
Instances of the other kind have packs that differ by lane, minimum lots, and trucks that items share: there an exact model (CP-SAT) gives
the least cost, which must lie between the planner's bound and its cost; without trucks it must equal the cost. The gap is printed.
"""

import argparse
import json
import random
import subprocess
import sys
import time

from ortools.graph.python import min_cost_flow
from ortools.sat.python import cp_model

COMMAND = ["cargo", "run", "--quiet", "--release", "-p", "stockmesh-planner", "--example", "plan_transfers"]


def any_curve(rng, most_steps, most_units, scale):
    """A convex table; now and then with many units that are worth the same."""
    steps = sorted(rng.randint(-20 * scale, 5 * scale) for _ in range(rng.randint(0, most_steps)))
    steps = [{"units": rng.choice([1, 1, 2, rng.randint(1, most_units)]), "each_micro": each} for each in steps]
    last = max([0] + [step["each_micro"] for step in steps])
    return {"steps": steps, "beyond_micro": last + rng.randint(0, scale)}


def any_lanes(rng, nodes, density, scale):
    pairs = [(a, b) for a in range(nodes) for b in range(nodes) if a != b and rng.random() < density]
    return [
        {"from": a, "to": b, "each_micro": rng.randint(0, 4 * scale), "per_kg_micro": rng.randint(0, scale)}
        for a, b in pairs
    ]


def any_item(rng, name, nodes, most_units, scale):
    stocks = []
    for node in range(nodes):
        if rng.random() < 0.1:
            continue
        on_hand = rng.choice([0, rng.randint(0, most_units), rng.randint(0, 4 * most_units)])
        movable = on_hand if rng.random() < 0.6 else rng.randint(0, on_hand)
        curve = any_curve(rng, 6, most_units, scale)
        stocks.append(
            {"node": node, "on_hand": on_hand, "movable": movable, "in_transit": rng.choice([0, 0, rng.randint(0, 5)]), "curve": curve}
        )
    return {"item": name, "grams_each": rng.randint(0, 900), "pack_units": 1, "nodes": stocks}


def flow_instance(rng):
    nodes = rng.choice([2, 3, 5, 8, 12, 20])
    scale = rng.choice([3, 50, 1_000_000])
    lanes = any_lanes(rng, nodes, rng.choice([0.2, 0.5, 1.0]), scale)
    item = any_item(rng, "A", nodes, rng.choice([4, 30, 200]), scale)
    if rng.random() < 0.5:
        item["pack_units"] = rng.choice([2, 3, 6, 12])
        for lane in lanes:
            lane["whole_packs"] = True
    return {"nodes": [f"n{node}" for node in range(nodes)], "lanes": lanes, "items": [item]}


def rules_instance(rng):
    nodes = rng.choice([2, 3, 4])
    lanes = any_lanes(rng, nodes, 0.7, 50)
    trucks = rng.random() < 0.5
    items = [any_item(rng, name, nodes, 8, 50) for name in "ABC"[: rng.randint(1, 3)]]
    for item in items:
        item["pack_units"] = rng.choice([1, 2, 3, 5])
    for lane in lanes:
        lane["whole_packs"] = rng.random() < 0.5
        lane["minimum_units"] = rng.choice([0, 0, 3, 6])
        if trucks and rng.random() < 0.7:
            lane["capacity_grams"] = rng.randint(0, 6_000)
    return {"nodes": [f"n{node}" for node in range(nodes)], "lanes": lanes, "items": items}


def moving(lane, item):
    return lane["each_micro"] + -(-lane["per_kg_micro"] * item["grams_each"] // 1000)


def unit_costs(curve):
    for step in curve["steps"]:
        for _ in range(step["units"]):
            yield step["each_micro"]
    while True:
        yield curve["beyond_micro"]


def cost_at(curve, units):
    cost = 0
    for step in curve["steps"]:
        taken = min(units, step["units"])
        cost, units = cost + taken * step["each_micro"], units - taken
    return cost + units * curve["beyond_micro"]


def flow_cost(request):
    """Least cost by OR-Tools' min-cost flow; flows count the pack that all lanes share."""
    (item,) = request["items"]
    pack = item["pack_units"]
    place = {stock["node"]: at for at, stock in enumerate(item["nodes"])}
    count = len(place)
    sink = 2 * count
    total = sum(stock["movable"] // pack for stock in item["nodes"])
    graph = min_cost_flow.SimpleMinCostFlow()
    fixed = 0
    for at, stock in enumerate(item["nodes"]):
        packs = stock["movable"] // pack
        base = stock["on_hand"] + stock["in_transit"] - packs * pack
        fixed += cost_at(stock["curve"], base)
        graph.add_arc_with_capacity_and_unit_cost(count + at, at, total, 0)
        graph.set_node_supply(count + at, packs)
        # Packs one by one, neighbours of one cost together; the last is endless.
        costs, at_units = [], base
        end = sum(step["units"] for step in stock["curve"]["steps"])
        while at_units < end and len(costs) < total:
            costs.append(cost_at(stock["curve"], at_units + pack) - cost_at(stock["curve"], at_units))
            at_units += pack
        costs.append(None)
        run = 0
        for here, after in zip(costs, costs[1:] + [None]):
            run += 1
            if here is None:
                graph.add_arc_with_capacity_and_unit_cost(at, sink, total, pack * stock["curve"]["beyond_micro"])
            elif here != after:
                graph.add_arc_with_capacity_and_unit_cost(at, sink, run, here)
                run = 0
    graph.set_node_supply(sink, -total)
    for lane in request["lanes"]:
        if lane["from"] in place and lane["to"] in place:
            cost = pack * moving(lane, item)
            graph.add_arc_with_capacity_and_unit_cost(count + place[lane["from"]], place[lane["to"]], total, cost)
    status = graph.solve()
    assert status == graph.OPTIMAL, status
    return fixed + graph.optimal_cost()


def rules_cost(request):
    """Least cost by an exact integer model; None when it takes too long."""
    model = cp_model.CpModel()
    loads = [[] for _ in request["lanes"]]
    terms = []
    for item in request["items"]:
        moved, used = {}, {}
        stocks = {stock["node"]: stock for stock in item["nodes"]}
        for at, lane in enumerate(request["lanes"]):
            if lane["from"] not in stocks or lane["to"] not in stocks:
                continue
            most = stocks[lane["from"]]["movable"]
            pack = item["pack_units"] if lane.get("whole_packs") else 1
            packs = model.new_int_var(0, most // pack, "")
            used[at] = model.new_bool_var("")
            moved[at] = pack * packs
            model.add(packs == 0).only_enforce_if(used[at].negated())
            model.add(moved[at] >= max(1, lane["minimum_units"])).only_enforce_if(used[at])
            loads[at].append(item["grams_each"] * moved[at])
            terms.append(moving(lane, item) * moved[at])
        for at in used:
            for other in used:
                if request["lanes"][at]["from"] == request["lanes"][other]["to"] and request["lanes"][at]["to"] == request["lanes"][other]["from"]:
                    model.add(used[at] + used[other] <= 1)
        for node, stock in stocks.items():
            leaving = sum(units for at, units in moved.items() if request["lanes"][at]["from"] == node)
            arriving = sum(units for at, units in moved.items() if request["lanes"][at]["to"] == node)
            model.add(leaving <= stock["movable"])
            parts = [(step["units"], step["each_micro"]) for step in stock["curve"]["steps"]] + [(100_000, stock["curve"]["beyond_micro"])]
            units = [model.new_int_var(0, most, "") for most, _ in parts]
            terms += [part * each for part, (_, each) in zip(units, parts)]
            model.add(sum(units) == stock["on_hand"] + stock["in_transit"] + arriving - leaving)
    for lane, load in zip(request["lanes"], loads):
        if "capacity_grams" in lane:
            model.add(sum(load) <= lane["capacity_grams"])
    model.minimize(sum(terms))
    solver = cp_model.CpSolver()
    solver.parameters.num_workers = 1
    solver.parameters.max_time_in_seconds = 20
    if solver.solve(model) != cp_model.OPTIMAL:
        return None
    return round(solver.objective_value)


def main():
    arguments = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    arguments.add_argument("--instances", type=int, default=200, help="how many of each kind (of the second: a quarter)")
    arguments.add_argument("--seed", type=int, default=1)
    arguments.add_argument("--planner", help="the built example, instead of `cargo run`")
    options = arguments.parse_args()
    rng = random.Random(options.seed)
    flows = [flow_instance(rng) for _ in range(options.instances)]
    rules = [rules_instance(rng) for _ in range(max(1, options.instances // 4))]
    lines = "".join(json.dumps(request) + "\n" for request in flows + rules)
    command = [options.planner] if options.planner else COMMAND
    start = time.monotonic()
    answer = subprocess.run(command, input=lines, capture_output=True, text=True)
    if answer.returncode != 0:
        sys.exit(f"the planner failed: {answer.stderr}")
    plans = [json.loads(line) for line in answer.stdout.splitlines()]
    assert len(plans) == len(flows) + len(rules), f"{len(plans)} plans"
    print(f"planned in {time.monotonic() - start:.2f} s")

    wrong = moving_plans = 0
    for at, (request, plan) in enumerate(zip(flows, plans)):
        best = flow_cost(request)
        moving_plans += bool(plan["proposals"])
        if not (plan["cost_micro"] == best == plan["bound_micro"]):
            wrong += 1
            print(f"flow {at}: OR-Tools {best}, planner {plan['cost_micro']}, bound {plan['bound_micro']}: {json.dumps(request)}")
    print(f"min-cost flow: {len(flows)} instances, {moving_plans} of them move something, {wrong} differ in cost")

    exact = trucks = late = unproven = 0
    gaps, bounds = [], []
    for at, (request, plan) in enumerate(zip(rules, plans[len(flows) :])):
        best = rules_cost(request)
        if best is None:
            late += 1
            continue
        limited = any("capacity_grams" in lane for lane in request["lanes"])
        unproven += bool(plan["unproven_items"])
        good = plan["bound_micro"] <= best <= plan["cost_micro"]
        if not limited and not plan["unproven_items"]:
            good = good and plan["cost_micro"] == best
        if not good:
            wrong += 1
            print(f"rules {at}: exact {best}, planner {plan['cost_micro']}, bound {plan['bound_micro']}: {json.dumps(request)}")
        trucks += limited
        exact += plan["cost_micro"] == best
        possible = plan["before_micro"] - best
        if possible > 0:
            gaps.append((plan["cost_micro"] - best) / possible)
            bounds.append((best - plan["bound_micro"]) / possible)
    print(f"packs, lots, trucks: {len(rules)} instances, {trucks} with trucks, {exact} at the exact least cost, {unproven} stopped early, {late} left out")
    if gaps:
        print(f"  of what transfers can save, left unsaved: mean {100 * sum(gaps) / len(gaps):.2f} %, worst {100 * max(gaps):.1f} %")
        print(f"  the bound promises more than can be saved: mean {100 * sum(bounds) / len(bounds):.2f} %, worst {100 * max(bounds):.1f} %")
    sys.exit(1 if wrong else 0)


if __name__ == "__main__":
    main()
