"""A merchandiser's day with the item master, for office.py."""

import base64

from tests.support.office_staff import Office

# One grey pixel.
PICTURE = base64.b64decode("iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAAAAAA6fptVAAAACklEQVR4nGNoAAAAggCBd81ytgAAAABJRU5ErkJggg==")


def category(office: Office) -> None:
    office.go_to("/items")
    office.press("Categories")
    office.press("New category")
    office.fill({"name": "Shirts", "name-0": "Material", "choices-0": "Cotton\nLinen"})
    office.tick("required-0")
    office.inspect()
    office.save()
    office.sees("the category asks for a material", "Shirts Material", "tbody tr")
    office.inspect()


def shirt(office: Office) -> None:
    office.go_to("/items")
    office.press("New item")
    office.fill({"name": "Shirt", "category": "Shirts", "values0": "Navy, Red", "values1": "S, M, L", "all_weights": "200", "all_prices": "24"})
    file = office.shop.folder / "shirt.png"
    file.write_bytes(PICTURE)
    office.browser.ask("POST", f"/element/{office.browser.find('[name=file]')}/value", {"text": str(file)})
    office.press("Update the grid")
    office.tick("variants[5].made")
    office.fill({"variants[0].barcodes": "5012345678900"})
    office.press("Publish")
    office.checks.that("asks for Material" in office.text(".notice.stop"), "publishing needs the category's attribute")
    office.inspect()
    office.fill({"attribute.Material": "Linen"})
    office.save()
    office.sees("the shirt has the five variants that are made", "SHIRT · 5 variants")
    office.sees("a variant is on sale at its price", r"SHIRT-NAVY-S 5012345678900 Active 0 £24\.00", "tbody tr")
    width = office.browser.run("return document.querySelector('.pictures img').naturalWidth")
    office.checks.that(width > 0, f"the browser shows the picture ({width} px wide)")
    office.inspect(dark=True)
    office.press("More actions")
    office.press("Print labels")
    office.sees("labels are offered for all variants", "For 5 variants")
    office.inspect()


def hoodies(office: Office) -> None:
    office.open("/items?q=hoodie")
    for sku in ("HOODIE-BLUE-M", "HOODIE-BLUE-L", "HOODIE-GREY-M"):
        office.tick("key", sku)
    office.press("Group as variants")
    office.fill({"name": "Hoodie"})
    office.inspect()
    office.save()
    office.sees("the hoodies are one product", "(?s)Blue / M.*Blue / L.*Grey / M", "tbody")
    office.sees("they keep their stock", r"Leeds [1-9]", "tbody tr")


def bulk_change(office: Office) -> None:
    office.open("/items?q=shirt")
    office.press("Change all matching")
    office.fill({"brand": "Example Knit", "status": "Archived", "reason": "End of the season"})
    office.press("Preview")
    office.checks.that("1 product will change" in office.text(), "a bulk change is previewed")
    office.inspect()
    office.save()
    office.open("/items?view=ended")
    office.sees("the shirt has ended, and has its brand", "Shirt 5 variants Archived Shirts Example Knit", "tbody tr")
    office.inspect()
    office.press("Changes")
    office.sees("the change is on record", "Change of Shirt Done End of the season mel", "tbody tr")
    office.inspect()
    office.press("Change of Shirt")
    office.sees("it shows the values before and after", "Status Active Archived", "tbody tr")
    office.inspect()


def items(office: Office) -> None:
    """Creates a shirt in sizes and colours, groups the hoodies, and ends the shirt."""
    office.become("mel")
    category(office)
    shirt(office)
    hoodies(office)
    bulk_change(office)
