"""Checks exported books with programs that know nothing of Stockmesh, and compares every account's balance.

    python3 -m tests.checkers.check_books DIR [--hledger PROGRAM]

DIR has books.beancount, books.hledger and books.csv, as `stockmesh-finance export` writes them. beancount (3, from PyPI) must be
importable, and hledger on the PATH or named. Balances are summed from the CSV here, from the beancount file by beancount, and from the
hledger file by hledger: all three must agree, account by account and currency by currency. An XLSX and a Parquet file beside them are
held against the CSV as well, the latter where pyarrow is importable.
"""

import argparse
import collections
import csv
import io
import pathlib
import re
import subprocess
import sys
import xml.etree.ElementTree as xml
import zipfile
from decimal import Decimal


def part(text):
    """A part of an account's name, as exports write legal entities."""
    name = re.sub(r"[^A-Za-z0-9-]", "-", text)
    return name[:1].upper() + name[1:] if name[:1].isalnum() else "X" + name


def of_csv(path):
    """Balances by account (the entity as its second part) and currency, and the number of postings."""
    balances, postings = collections.defaultdict(Decimal), 0
    with open(path, newline="", encoding="utf-8") as file:
        for row in csv.DictReader(file):
            root, rest = row["account"].split(":", 1)
            amount = Decimal(row["debit"] or 0) - Decimal(row["credit"] or 0)
            balances[f"{root}:{part(row['entity'])}:{rest}", row["currency"]] += amount
            postings += 1
    return balances, postings


def of_beancount(path):
    from beancount import loader
    from beancount.core import data

    entries, errors, _ = loader.load_file(str(path))
    if errors:
        sys.exit(f"beancount finds {len(errors)} errors, the first: {errors[0].message}")
    balances = collections.defaultdict(Decimal)
    for entry in entries:
        if isinstance(entry, data.Transaction):
            for posting in entry.postings:
                balances[posting.account, posting.units.currency] += posting.units.number
    return balances


def of_hledger(path, program):
    checked = subprocess.run([program, "-f", path, "check", "--strict"], capture_output=True, text=True)
    if checked.returncode != 0:
        sys.exit(f"hledger check --strict fails: {checked.stderr}")
    told = subprocess.run(
        [program, "-f", path, "balance", "--flat", "--empty", "--no-total", "--layout=bare", "-O", "csv"],
        capture_output=True, text=True, check=True)
    balances = collections.defaultdict(Decimal)
    for row in csv.DictReader(io.StringIO(told.stdout)):
        if row["commodity"]:
            balances[row["account"], row["commodity"]] += Decimal(row["balance"].replace(",", "").rstrip("."))
    return balances


def of_xlsx(path):
    """Balances of the sheet "Trial balance"."""
    space = {"x": "http://schemas.openxmlformats.org/spreadsheetml/2006/main"}
    with zipfile.ZipFile(path) as book:
        shared = []
        if "xl/sharedStrings.xml" in book.namelist():
            strings = xml.fromstring(book.read("xl/sharedStrings.xml"))
            shared = ["".join(one.itertext()) for one in strings.findall("x:si", space)]
        sheet = xml.fromstring(book.read("xl/worksheets/sheet1.xml"))
    balances = collections.defaultdict(Decimal)
    for row in sheet.findall(".//x:row", space)[1:]:
        cells = []
        for cell in row.findall("x:c", space):
            value = cell.find("x:v", space)
            if cell.get("t") == "s":
                cells.append(shared[int(value.text)])
            else:
                cells.append("".join(cell.itertext()) if value is None else value.text)
        entity, currency, account = cells[:3]
        root, rest = account.split(":", 1)
        balances[f"{root}:{part(entity)}:{rest}", currency] += Decimal(cells[5]).quantize(Decimal("0.0001"))
    return balances


def of_parquet(path):
    import pyarrow.parquet

    balances = collections.defaultdict(Decimal)
    for row in pyarrow.parquet.read_table(path).to_pylist():
        root, rest = row["account"].split(":", 1)
        amount = Decimal(row["amount_minor"]).scaleb(-row["currency_digits"])
        balances[f"{root}:{part(row['entity'])}:{rest}", row["currency"]] += amount
    return balances


def compare(name, theirs, ours):
    keys = {key for key in theirs.keys() | ours.keys() if theirs.get(key, 0) != ours.get(key, 0)}
    for account, currency in sorted(keys)[:20]:
        key = account, currency
        print(f"{name}: {account} has {theirs.get(key, 0)} {currency}, the books {ours.get(key, 0)}", file=sys.stderr)
    if keys:
        sys.exit(f"{name} differs on {len(keys)} accounts")
    print(f"{name} agrees on {len(ours)} accounts")


def main():
    arguments = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    arguments.add_argument("dir", type=pathlib.Path)
    arguments.add_argument("--hledger", default="hledger", help="program; empty: leave it out")
    given = arguments.parse_args()
    ours, postings = of_csv(given.dir / "books.csv")
    print(f"{postings} postings on {len(ours)} accounts")
    sums = collections.defaultdict(Decimal)
    for (_, currency), amount in ours.items():
        sums[currency] += amount
    if any(sums.values()):
        sys.exit(f"debits and credits differ: {dict(sums)}")
    compare("beancount", of_beancount(given.dir / "books.beancount"), ours)
    if given.hledger:
        compare("hledger", of_hledger(given.dir / "books.hledger", given.hledger), ours)
    if (given.dir / "books.xlsx").exists():
        compare("the workbook", of_xlsx(given.dir / "books.xlsx"), ours)
    if (given.dir / "books.parquet").exists():
        try:
            import pyarrow.parquet  # noqa: F401
        except ImportError:
            print("left out: pyarrow is not there, and so the Parquet file is not read")
        else:
            compare("parquet", of_parquet(given.dir / "books.parquet"), ours)


if __name__ == "__main__":
    main()
