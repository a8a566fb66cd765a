"""Compares `stockmesh-desk plan try` with statsforecast on weeks that neither has seen.

    pip install statsforecast
    python3 -m tests.benchmarks.forecast_benchmark target/release/stockmesh-desk sales.csv.gz --items items.csv --cache /tmp/baselines

The sales have a row for every series and week: site,item,week,units, and optionally supply_out,price.
Every fourth week, each model forecasts four weeks. All leave out weeks before the first sale and weeks without supply.
A baseline gets quantiles in three ways from its last 52 errors, and is scored by whichever turns out best.
Exits with 1 if a baseline wins.
"""

import argparse
import hashlib
import json
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
from scipy import stats
from statsforecast import models

HORIZON = 4
MIN_WEEKS = 13
QUANTILES = {"q50": 0.5, "q75": 0.75, "q90": 0.9, "q95": 0.95}
KEY = ["site", "item", "week"]
BASELINES = {
    "SBA": models.CrostonSBA(),
    "TSB": models.TSB(alpha_d=0.1, alpha_p=0.1),
    "SES": models.SimpleExponentialSmoothingOptimized(),
    "AutoETS": models.AutoETS(),
}


def plan_try(args: argparse.Namespace, *flags: object) -> Any:
    items = ["--items", args.items] if args.items else []
    command = [args.desk, "plan", "try", "--output", "json", *items, *map(str, flags)]
    return json.loads(subprocess.check_output(command))


def ours(args: argparse.Namespace, past: Any, today: str) -> Any:
    with tempfile.TemporaryDirectory() as folder:
        sales, forecasts = Path(folder, "sales.csv"), Path(folder, "forecasts.csv")
        past.to_csv(sales, index=False)
        plan_try(args, "--sales", sales, "--today", today, "--horizon-days", 7 * HORIZON, "--forecasts", forecasts)
        return read(forecasts).rename(columns={"date": "week"}).assign(model="Stockmesh", spread="own")


def read(path: Path) -> Any:
    return pd.read_csv(path, dtype={"site": str, "item": str})


def spreads(means: Any, errors: Any) -> dict[str, Any]:
    """Quantiles by week and probability."""
    levels, mean = list(QUANTILES.values()), np.maximum(means, 1e-6)[:, None]
    variance = np.maximum(np.mean(errors**2), 1.001 * mean)
    return {
        "normal": mean + np.sqrt(variance) * stats.norm.ppf(levels),
        "empirical": mean + np.quantile(errors, levels),
        "negative binomial": stats.nbinom.ppf(levels, mean**2 / (variance - mean), mean / variance),
    }


def baselines(past: Any, weeks: list[str], cache: Path) -> Any:
    past = past.loc[past.supply_out == 0, [*KEY, "units"]]
    file = cache / f"{hashlib.sha256(past.to_csv(index=False).encode()).hexdigest()[:16]}.csv"
    if not file.exists():
        rows = []
        for key, series in past.groupby(["site", "item"]):
            units = np.trim_zeros(series.units.to_numpy(float), "f")
            if len(units) < MIN_WEEKS:
                continue
            for name, model in BASELINES.items():
                result = model.forecast(units, HORIZON, fitted=True)
                means, errors = np.maximum(result["mean"], 0), (units - result["fitted"])[1:][-52:]
                for spread, quantiles in spreads(means, errors).items():
                    whole = np.maximum(quantiles, 0).round()
                    rows += [[*key, week, name, spread, mean, *row] for week, mean, row in zip(weeks, means, whole)]
        cache.mkdir(parents=True, exist_ok=True)
        pd.DataFrame(rows, columns=[*KEY, "model", "spread", "mean", *QUANTILES]).to_csv(file, index=False)
    return read(file)


def score(rows: Any) -> Any:
    errors = {p: rows.units - rows[name] for name, p in QUANTILES.items()}
    sums = {
        "WAPE of mean": (rows.units - rows["mean"]).abs().sum(),
        "WAPE of median": errors[0.5].abs().sum(),
        "pinball": np.mean([np.maximum(p * error, (p - 1) * error).sum() for p, error in errors.items()]),
        "bias": (rows["mean"] - rows.units).sum(),
    }
    return pd.Series(sums) / rows.units.sum()


def accuracy(args: argparse.Namespace) -> bool:
    sales = read(args.sales).sort_values(KEY)
    sales["supply_out"] = sales.get("supply_out", 0)
    weeks, parts = sorted(sales.week.unique())[-args.weeks :], []
    for at in range(0, len(weeks) - HORIZON + 1, HORIZON):
        past = sales[sales.week < weeks[at]]
        theirs = baselines(past, weeks[at : at + HORIZON], args.cache)
        parts += [theirs, ours(args, past, weeks[at]).merge(theirs[KEY].drop_duplicates())]
    rows = pd.concat(parts).merge(sales.loc[sales.supply_out == 0, [*KEY, "units"]])
    groups = rows.groupby(["model", "spread"])[["units", "mean", *QUANTILES]]
    assert groups.count().stack().nunique() == 1, "all models must forecast the same weeks"
    table = groups.apply(score).groupby("model").min()
    print(f"{groups.size().iloc[0]} forecasts from {weeks[0]} on\n{table.round(3)}")
    own = rows[rows.model == "Stockmesh"]
    for name in QUANTILES:
        print(f"{name}: {(own.units < own[name]).mean():.1%} below, {(own.units <= own[name]).mean():.1%} at or below")
    return bool((table.drop(columns="bias").idxmin() == "Stockmesh").all())


def business(args: argparse.Namespace) -> bool:
    """Lead time 5 to 9 days, weekly review. Our curve is concave, so interpolating it errs against us."""
    answer = plan_try(args, "--sales", args.sales, "--backtest", args.weeks, "--lead-days", 7, "--lead-spread-days", 2)
    replays = pd.DataFrame(answer["backtest"]).sort_values("stock")
    own, wins = replays[replays.setting.str.startswith("lost sale")], []
    for base in replays[replays.rule == "Base stock with SBA"].itertuples():
        if own.stock.min() <= base.stock <= own.stock.max():
            rate = np.interp(base.stock, own.stock, own.fill_rate)
            print(f"stock {base.stock:.0f}: fill rate {rate:.1%}, SBA {base.fill_rate:.1%} ({base.setting})")
            wins.append(rate > base.fill_rate)
    return len(wins) >= 2 and all(wins)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("desk", help="the program stockmesh-desk")
    parser.add_argument("sales", type=Path)
    parser.add_argument("--items", help="item,category")
    parser.add_argument("--weeks", type=int, default=52, help="the last weeks, which are scored")
    parser.add_argument("--cache", type=Path, required=True, help="folder for the baselines' forecasts")
    args = parser.parse_args()
    return 0 if all([accuracy(args), business(args)]) else 1


if __name__ == "__main__":
    sys.exit(main())
