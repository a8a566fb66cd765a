"""The owner of chain.py sets the chain up in the browser."""

import csv
import datetime
import json
from collections.abc import Iterable, Sequence
from pathlib import Path

from tests.scenarios.business import chain_world as chain
from tests.scenarios.business.chain_world import NEXT_DAY, SITES, STANDARD, World
from tests.support.driver import Checks
from tests.scenarios.business.first_day import CountingBrowser, Owner
from tests.scenarios.office.office_import import accept, wait_for

IRISH_COMPANY, BRITISH_STORES = "Example Ireland Ltd", "UK stores"
Rows = Iterable[Sequence[object]]


class ChainOwner(Owner):
    """Counts the fields that are filled in: texts, lists and files. A ticked box is a click."""

    def __init__(self, link: str, browser: CountingBrowser, checks: Checks, folder: Path, world: World, today: datetime.date) -> None:
        super().__init__(link, browser, checks)
        self.folder, self.world, self.today = folder, world, today
        self.fields = 0

    def fill(self, entries: dict[str, str]) -> None:
        self.fields += len(entries)
        super().fill(entries)

    def set_time(self, name: str, time: str) -> None:
        """The keys of a time depend on the browser's language."""
        self.fields += 1
        self.browser.run(f"document.querySelector('main [name={json.dumps(name)}]').value = {json.dumps(time)}")

    def choose_file(self, name: str, rows: Rows) -> None:
        self.fields += 1
        with (self.folder / name).open("w", newline="") as file:
            csv.writer(file).writerows(rows)
        self.browser.ask("POST", f"/element/{self.browser.find('main [name=file]')}/value", {"text": str(self.folder / name)})

    def preview(self, name: str, rows: Rows) -> str:
        self.choose_file(name, rows)
        self.browser.click("main button.main")
        return wait_for(self.browser, "Update preview")

    def tick_label(self, label: str, name: str) -> None:
        boxes = f"[...document.querySelectorAll('main [name={json.dumps(name)}]')]"
        self.tick(name, self.browser.run(f"return {boxes}.find((it) => it.labels[0].textContent.trim() === {json.dumps(label)}).value"))

    def says(self, what: str, *words: str, css: str = "main") -> None:
        text = self.text(css)
        is_said = all(one in text for one in words)
        self.checks.that(is_said, f"{what}: {' … '.join(words)}" + ("" if is_said else f"\n        but: {text[:1500]}"))


def pounds(pence: int) -> str:
    return f"{pence / 100:.2f}"


def site_rows() -> list[Sequence[object]]:
    rows: list[Sequence[object]] = [("Name", "Type", "Street", "Town", "Postcode", "Country", "Group")]
    for site in SITES.values():
        group = BRITISH_STORES if (site.kind, site.country) == ("Store", "GB") else ""
        rows.append((site.name, site.kind, "1 High Street", site.name, site.postcode, site.country, group))
    return rows


def rate_card(service: str) -> list[Sequence[object]]:
    rows: list[Sequence[object]] = [("Zone", "Countries", "Postcodes", "Days", "From (kg)", "To (kg)", "Price", "Extra kg")]
    for zone in chain.ZONES[service]:
        for lower, upper, pence in zip((0, *chain.STEPS_KG), chain.STEPS_KG, zone.pence):
            rows.append((zone.name, zone.country, ", ".join(zone.areas), zone.days, lower, upper, pounds(pence), pounds(zone.further_pence)))
    return rows


def irish_company(office: ChainOwner) -> None:
    """Tills in Dublin and Cork take euros."""
    office.follow("/setup/company")
    office.press("Companies")
    office.press("Add company")
    office.fill({"company.name": IRISH_COMPANY, "company.vat_number": "IE1234567T"})
    office.fill({"company.address.country_code": "Ireland", "company.address.lines": "1 Quay", "company.address.city": "Dublin"})
    office.save()
    office.told("Saved")
    office.inspect()


def sites(office: ChainOwner) -> None:
    office.go_to("/settings/sites")
    office.press("Import sites")
    office.preview("sites.csv", [*site_rows(), ("Hull", "Store", "1 Quay", "Hull", "D02 X285", "GB", "")])
    office.says("a site with a postcode of another country gets its reason", "D02 X285", "looks like one of Ireland")
    office.inspect("of sites")
    office.press(f"Import {len(SITES)} sites")
    wait_for(office.browser, "Imported|imported")
    office.go_to("/settings/sites")
    office.wait("all sites are online", lambda: office.text("main tbody tr").count("Online") == len(SITES))
    office.inspect()


def irish_tax(office: ChainOwner) -> None:
    office.go_to("/setup")
    office.next_step("Tax rates", "Choose tax rates")
    office.press("Use these rates")
    office.sees("Ireland has its rate", "Ireland standard .*23% VAT", "tbody tr")


def goods(office: ChainOwner) -> None:
    items, stock = office.world.items, office.world.stock
    british, irish = ([code for code, site in SITES.items() if site.country == country] for country in ("GB", "IE"))
    heading = ("SKU", "Name", "Price excl. VAT", "Cost", "Weight (g)", *(f"Stock {SITES[code].name}" for code in british))
    rows = [(sku, one.name, pounds(one.pence), pounds(one.pence // 2), one.grams, *(stock[code][sku] for code in british)) for sku, one in items.items()]
    office.go_to("/setup")
    office.follow("/items/import")
    office.preview("items.csv", [heading, *rows])
    office.checks.that("Import finished" in accept(office.browser), f"{len(items)} items are imported, with their stock in the UK")

    counts = [(SITES[code].name, sku, units, pounds(items[sku].pence // 2)) for code in irish for sku, units in stock[code].items() if units]
    office.go_to("/imports")
    office.preview("irish-stock.csv", [("Site", "SKU", "On hand", "Unit cost"), *counts])
    office.fill({"currency": "EUR"})
    office.browser.click("main button[value=preview]:not(.unseen)")
    office.browser.click("main button[value=import]")
    wait_for(office.browser, "Imported|imported")


def closure(office: ChainOwner) -> None:
    office.go_to("/settings/sites")
    office.press(SITES[chain.CLOSED_STORE].name)
    office.press("Pause or close")
    office.fill({"first": str(office.today), "last": str(office.today + datetime.timedelta(chain.CLOSED_DAYS - 1))})
    office.inspect()
    office.press("Close for some days")
    office.says("the store is closed", "Closed")
    office.inspect("closed")


def bad_rate_card(office: ChainOwner) -> None:
    office.go_to("/carriers")
    office.press("Add a service")
    office.fill({"carrier_title": "Royal Mail", "title": "Standard"})
    office.choose_file("gaps.csv", [row for number, row in enumerate(rate_card(STANDARD)) if number != 5])
    office.press("Save to")
    office.says("a rate card with a gap gets its reason", "Row 6", "there is a gap: no price between 2 kg and 10 kg", css=".notice.stop")
    office.inspect("refused")


def carriers(office: ChainOwner) -> None:
    office.go_to("/carriers")
    for service, carrier, title, collects in ((STANDARD, "Royal Mail", "Standard", {}), (NEXT_DAY, "DPD", "Next day", {"collects": "All warehouses"})):
        office.press("Add a service")
        office.fill({"carrier_title": carrier, "title": title} | collects)
        office.set_time("cut_off", SITES["daventry"].cut_offs[service])
        office.choose_file(f"{service}.csv", rate_card(service))
        office.save()
    office.inspect()


def terms(office: ChainOwner) -> None:
    def set_cut_off(site: str, service: str) -> None:
        office.set_time(f"cutoff{chain.CARRIERS[service]}_{service}", SITES[site].cut_offs[service])

    office.go_to("/routing")
    office.press("Sites")
    office.press("Edit many")
    office.press("All stores")
    office.fill({"shelf": str(chain.SHELF_UNITS), "perday": str(chain.STORE_ORDERS), "pershipment": pounds(SITES["leeds"].handling_pence)})
    set_cut_off("leeds", STANDARD)
    set_cut_off("leeds", NEXT_DAY)
    office.inspect()
    office.save()
    for site in ("daventry", "warrington", "felixstowe"):
        office.press(SITES[site].name)
        office.fill({"pershipment": pounds(SITES[site].handling_pence)})
        if site == "warrington":
            set_cut_off(site, NEXT_DAY)
        office.save()
    office.inspect()


def rules(office: ChainOwner) -> None:
    office.press("Rules")
    for name in ("Warehouses first", "Next day"):
        office.press("Add a rule")
        office.fill({"name": name, "parcels": str(chain.MOST_PARCELS)})
        office.tick_label("Any warehouse", "tier0.kind")
        office.tick_label(f"Group {BRITISH_STORES}", "tier1.group")
        office.wait("the form offers a third choice", lambda: bool(office.browser.all("main [name='tier2.kind']")))
        office.tick_label("Any logistics partner", "tier2.kind")
        if name == "Next day":
            office.tick("service", NEXT_DAY)
            office.tick("keep_day")
        office.inspect()
        office.save()
    office.press("Add a rule")
    office.fill({"name": "Ireland", "countries": "Ireland"})
    office.press("Single sites")
    office.tick("tier0.site", chain.IRISH_WAREHOUSE)
    office.save()
    office.inspect()


def kept_stock(office: ChainOwner) -> None:
    office.press("Kept stock")
    office.press("Keep stock")
    office.fill({"channel": "Wholesale", "amount": f"{chain.KEPT_PERCENT}%"})
    office.add_line(office.world.kept_item, office.world.kept_item)
    office.inspect()
    office.save()
    office.inspect()


def bad_rule(office: ChainOwner) -> None:
    office.press("Rules")
    office.press("Add a rule")
    office.fill({"name": "Paris", "countries": "France", "postcodes": "SW1A"})
    office.press("Save to")
    office.says("a rule with a postcode of another country gets its reason", "SW1A", "does not begin a postcode", "France", css=".notice.stop")
    office.fill({"postcodes": "75"})
    office.save()
    office.press("Review and publish")
    office.says("a rule that no site can meet gets its reason", "Rule “Paris”", "No site can meet it", "France")
    office.checks.that(not office.browser.all("main button[value=publish]"), "and the draft can't be published")
    office.inspect("with a problem")
    office.go_to("/routing")
    office.browser.click("[aria-label='Remove Paris']")


def publish(office: ChainOwner) -> None:
    office.press("Review and publish")
    office.inspect()
    office.press("Publish")
    office.told("is published")
    office.inspect("published")


def shop_key(office: ChainOwner) -> None:
    office.go_to("/settings/people")
    office.press("Add system")
    office.fill({"name": "shops"})
    office.tick("order-router")
    office.save()
    (office.folder / "key").write_text(office.browser.run("return document.querySelector('#secret').value"))
