"""A retailer's own spreadsheet, and its import in a browser: the scenario `spreadsheet` of office.py, and its parts for other tests."""

import csv
import re
import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from tests.support.driver import Browser, Refused
from tests.support.office_staff import OWNER, Office, Stuck

RANGES = ["Harbour", "Moor", "Dale", "Fell", "Tarn"]
# Name, style prefix, category, price and cost in pence, grams.
GARMENTS = [
    ("Hoodie", "HD", "Clothing > Hoodies", 4500, 1800, 480),
    ("T-shirt", "TS", "Clothing > Tops", 1800, 550, 160),
    ("Jumper", "JM", "Clothing > Knitwear", 5900, 2400, 420),
    ("Shirt", "SH", "Clothing > Tops", 3950, 1425, 240),
]
COLOURS = ["Navy", "Grey", "Olive"]
SIZES = ["XS", "S", "M", "L", "XL"]
# One item of the sheet, with its units at each site.
SKU, PRICE_MINOR, UNITS = "HD01-NAV-M", 4500, 8


def write_sheet(path: Path, sites: Sequence[str] = ("Stock",)) -> Path:
    """Writes 300 items in 20 products, with a column of quantities for each of `sites`, and one more product whose tax class has no rate.

    It is saved as people do: a title, empty rows, pound signs, stray spaces, and the product's cells only in its first row.
    """
    heading = ["Style", "Product name", "Brand", "Category", "Colour", "Size", "SKU", "Weight (g)", "Retail price", "Cost", "VAT class", *sites]
    rows: list[list[str]] = [["Stock list, autumn"], [], heading]
    for number, name in enumerate(RANGES, 1):
        for garment, prefix, category, price, cost, grams in GARMENTS:
            style = f"{prefix}{number:02}"
            product = [style, f"{name} {garment} ", "Northfold", category]
            for colour in COLOURS:
                for size, units in zip(SIZES, (2, 5, UNITS, 6, 0), strict=True):
                    sku = f"{style}-{colour[:3].upper()}-{size}"
                    amounts = [f"£{price / 100:.2f}", f"{cost / 100:g}"]
                    rows.append([*product, f" {colour}", size, sku, str(grams), *amounts, "", *[str(units or "")] * len(sites)])
                    product = [""] * len(product)
            rows.append([])
    rows.append(["SC01", "Silk Scarf", "Northfold", "Accessories", "Red", "One size", "SC01-RED", "60", "£29.00", "9", "luxury", *["3"] * len(sites)])
    with path.open("w", encoding="utf-8-sig", newline="") as file:
        csv.writer(file).writerows(row + [""] * (len(heading) - len(row)) for row in rows)
    return path


def wait_for(browser: Browser, pattern: str, seconds: float = 180) -> str:
    """The text of a page that reloads itself, once it matches."""
    end, text = time.monotonic() + seconds, ""
    while time.monotonic() < end:
        with suppress(Refused):  # the page reloads
            text = str(browser.text("main"))
            if re.search(pattern, text):
                return text
        time.sleep(0.3)
    raise Stuck(f"the import never says {pattern!r}, but: {text[:1500]}")


def preview_sheet(browser: Browser, base: str, path: Path, site: str = "") -> str:
    """Uploads a file, and returns the text of its preview. `site` is the name of the site of quantities that name none."""
    browser.go(f"{base.rstrip('/')}/items/import")
    browser.ask("POST", f"/element/{browser.find('main [name=file]')}/value", {"text": str(path.resolve())})
    browser.click("main button.main")
    text = wait_for(browser, "Update preview")
    if site:
        browser.choose("main select[name=site]", site)
        browser.click(".savebar button[value=preview]")
        text = wait_for(browser, "Update preview")
    return text


def accept(browser: Browser) -> str:
    """Accepts the open preview. Returns the page's text once the import has ended, or waits for a second person."""
    browser.click("main button[value=import]")
    return wait_for(browser, "Import finished|Import stopped|Waits for a second")


def import_sheet(browser: Browser, base: str, path: Path, site: str = "") -> str:
    """Imports a file as the person who is signed in, and returns the last page's text."""
    preview_sheet(browser, base, path, site)
    return accept(browser)


def spreadsheet(office: Office) -> None:
    """The owner imports the sheet, finds its items in stock at their prices, and sends it again."""
    browser, that = office.browser, office.checks.that
    path = write_sheet(office.shop.folder / "autumn.csv", ("dc-1", "store-1"))
    office.become(OWNER)
    office.open("/items/import")
    office.inspect("upload")
    text = " ".join(preview_sheet(browser, office.base, path).split())
    that("Import 20 products" in text and "1 row will be skipped" in text, f"the preview has 20 products and skips a row: {text[-300:]}")
    that("tax class luxury has no rate" in text, "the preview names the tax class that has no rate")
    that(text.count("1,260 units of 240 items") == 2 and text.count("£19,451.25") == 2, "the preview has the units and the value at each site")
    office.inspect("products")
    text = " ".join(accept(browser).split())
    that(all(part in text for part in ("Import finished", "20 of 20", "300 of 300", "480 of 480")), f"everything is imported: {text}")
    office.inspect("finished")
    office.open(f"/stock?q={SKU}")
    office.sees("the item is in stock at both sites", rf"(?s)Harbour Hoodie, Navy, M.*\b{2 * UNITS}\b")
    office.open(f"/prices?q={SKU}")
    office.sees("the item has its price", f"£{PRICE_MINOR / 100:.2f}")
    # The desk hears of the receipts a moment after the sites have booked them.
    end = time.monotonic() + 30
    while "20 already there" not in (text := preview_sheet(browser, office.base, path)) and time.monotonic() < end:
        time.sleep(1)
    that("20 already there" in text and not browser.all("main button[value=import]"), f"the same file again changes nothing: {text[-300:]}")
