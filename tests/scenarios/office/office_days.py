"""A day in each role, for office.py. People use the pages only; the command lines stand for the sites' staff."""

import datetime
import json
import re

from tests.support.checks import until
from tests.support.office_staff import OWNER, PASSWORD, Office, Stuck

GREY = "HOODIE-GREY-M"
SITES = ("dc-1", "store-1")


def day(office: Office, offset: int) -> datetime.date:
    """A day of the pages' calendar, whose time zone may not be this computer's."""
    form = office.session(OWNER).request("/journal/new")[1]
    return datetime.date.fromisoformat(re.findall(r'name="date" value="([\d-]+)"', form)[0]) + datetime.timedelta(offset)


def ship(office: Office, document: str) -> None:
    """The site that gets the work of an order or a transfer ships all of it."""

    def work() -> tuple[str, list[str]] | None:
        for site in SITES:
            tasks = json.loads(office.shop.service(f"node-{site}", "tasks", "--open", "--output", "json")).get("tasks", [])
            if lines := [f"--line={task['allocation']}={task['quantity']}" for task in tasks if document in json.dumps(task)]:
                return site, lines
        return None

    if not (found := until(work, 60)):
        raise Stuck(f"no site gets the work of {document}")
    office.shop.service(f"node-{found[0]}", "ship", *found[1], "--carrier", "own")


def owner(office: Office) -> None:
    """Finds things, and takes on a manager for one store."""
    office.sign_in(OWNER, office.shop.password)
    office.search("hoodie")
    office.sees("part of a name finds the three hoodies", "(?s)HOODIE-BLUE-M.*HOODIE-BLUE-L.*HOODIE-GREY-M")
    office.inspect()
    office.search("1002")
    office.sees("part of a number finds its order", "SHOP-1002", "h1")

    office.go_to("/settings/sites")
    office.press("Leeds")
    office.press("Edit site")
    office.fill({"street": "14 Sample Arcade"})
    office.save()
    office.sees("the store has its new address", "14 Sample Arcade")

    office.go_to("/settings/people")
    office.press("Add person")
    office.fill({"name": "nina"})
    office.tick("store-manager")
    office.press("Sites as store manager")
    office.tick("store-manager@store-1")
    office.save()
    office.sees("the new person has their role at one site", "Store manager at Leeds", ".head")
    office.inspect("with a password link")
    office.browser.go(office.browser.run("return document.querySelector('#secret').value"))
    office.inspect()
    office.fill({"password": PASSWORD, "repeated": PASSWORD})
    office.save()
    office.sees("the link signs them in", "nina", ".me")


def service(office: Office) -> None:
    """Takes an order on the phone, notes a wish, and starts a return."""
    office.become("dana")
    office.go_to("/orders")
    office.press("New order")
    office.press("New customer")
    caller = {"name": "C. Caller", "email": "c@example.com", "street": "5 Example Road", "city": "York", "postal_code": "YO1 7HH"}
    office.fill(caller | {"country": "United Kingdom"})
    office.add_line("hoodie blue", "HOODIE-BLUE-M")
    office.fill({"lines[0].quantity": "2"})
    office.sees("the list price and the promised day are filled in", r"£84\.00.*Promised for|Promised for.*£84\.00")
    office.inspect("with lines", dark=True)
    office.picture("new-order")
    office.save()
    office.wait("the order has a payment link", lambda: "/my/" in office.browser.run("return document.querySelector('main').innerHTML"))
    office.inspect()
    office.press("Open order")
    office.sees("it is on hold until it is paid", "On hold", ".head")
    office.fill({"text": "Leave it with the neighbour"})
    office.press("Add note")
    office.sees("the note stays on the order", "Leave it with the neighbour.*dana")
    office.go_to("/orders")
    office.follow("view=held")
    office.sees("the list of held orders has it", r"C\. Caller.*£84\.00", "tbody tr")

    office.go_to("/customers")
    office.press("J. Example")
    office.press("SHOP-1001")
    office.press("Return items")
    office.fill({"back.2": "1"})
    office.press("Review")
    office.inspect("before a return")
    office.save()
    office.go_to("/returns")
    office.sees("the return is expected", "SHOP-1001.*Expected|Expected.*SHOP-1001", "tbody tr")
    office.follow("/returns/return")
    office.sees("its page names the goods", "Tea towel")


def manager(office: Office) -> None:
    """Orders what is low at the store, has a shelf counted, and writes off damaged goods."""
    shop = office.shop
    office.become("sam")
    office.sees("the overview shows what is low at their store", "Low stock.*Hoodie, grey, M", ".card")
    office.go_to("/stock")
    office.tick("key", GREY)
    office.press("Transfer")
    office.fill({"source_node": "Daventry", "destination_node": "Leeds", "lines[0].quantity": "5"})
    office.inspect("with lines")
    office.save()
    office.sees("the transfer waits for a planner", "Requested", ".head")

    office.go_to("/counts")
    office.follow("/counts/new")
    office.add_line("towel", "TOWEL")
    office.save()
    counts = until(lambda: json.loads(shop.service("node", "count", "list", "--output", "json")).get("counts"), 40)
    if not counts:
        raise Stuck("the site gets no count")
    for step in (["start"], ["record", "1", "28"], ["finish"]):
        shop.service("node", "count", step[0], counts[0]["count_id"], *step[1:])
    shop.service("node", "receive", "--line", "PLATE-26=2@9.00:damaged", "--currency", "GBP")
    office.go_to("/counts")
    office.sees("the count comes back for review", "In review", "tbody tr")
    office.follow("/counts/count")
    office.sees("its line has both figures", "TOWEL.* 30 28 ", "tbody tr")
    office.wait("the manager may approve it", lambda: "Approve count" in office.text("button"))
    office.inspect("in review")
    office.picture("count")
    office.press("Approve count")
    office.sees("the site books it", "Approved", ".head")
    office.search("towel")
    office.press("Stock and movements")
    office.sees("the store has the counted units", "Leeds 28 ", "tbody tr")

    office.go_to("/held-goods")
    office.sees("damaged plates wait for a decision", "PLATE-26.*Damaged", "tbody tr")
    office.follow("/held-goods/decide")
    office.fill({"action": "Write off"})
    office.save()
    office.go_to("/held-goods")
    office.wait("the site writes them off", lambda: "PLATE-26" not in office.text("tbody tr"))


def history(yesterday: datetime.date) -> str:
    """Sales of an old system: 30 days, and the same weekdays of last year. Yesterday has 7 mugs and 2 kettles, for £110.50."""
    rows = ["Date,Site,Channel,SKU,Quantity,Net sales,Cost"]
    for back in (*range(30), *range(363, 394)):
        mugs, kettles = 7 + back * 5 % 7, 2 + back * 2 % 3 - (back > 30)
        date = yesterday - datetime.timedelta(back)
        rows.append(f"{date},Leeds,store,MUG-BLUE,{mugs},{mugs * 7.5:.2f},{mugs * 3:.2f}")
        rows.append(f"{date},Daventry,web,KETTLE-STEEL,{kettles},{kettles * 29:.2f},{kettles * 16:.2f}")
    return "\n".join(rows) + "\n"


def planner(office: Office) -> None:
    """Brings in old sales, sets a minimum, and sends goods to the store."""
    office.become("pete")
    office.upload("sales.csv", history(day(office, -1)))
    office.inspect("preview")
    office.save()
    office.sees("the old sales are imported", "122 rows imported")

    office.search("plate-26")
    office.press("Stock and movements")
    office.press("Edit minimums")
    office.fill({"minimum-dc-1": "500"})
    office.press("Save minimums")
    office.go_to("/stock")
    office.browser.click(".tabs a[href*='view=short']")
    office.sees("plates are under their new minimum", "PLATE-26.*Low", "tbody tr")
    office.go_to("/stock")
    office.inspect(dark=True)
    office.picture("stock")

    office.go_to("/transfers")
    office.follow("/transfers/new")
    office.fill({"source_node": "Daventry", "destination_node": "Leeds", "transfer_id": "TR-MUGS"})
    office.add_line("mug", "MUG-BLUE")
    office.fill({"lines[0].quantity": "24"})
    office.save()
    office.press("Release")
    office.sees("the released transfer is ready to ship", "Ready to ship", ".head")
    ship(office, "TR-MUGS")
    office.sees("it is on its way", "In transit", ".head")
    office.shop.service("node", "transfer", "receive", "TR-MUGS", "--from", "dc-1", "--line", "1:MUG-BLUE=24")
    office.sees("it has arrived", "TR-MUGS Received", ".head")
    office.search("mug-blue")
    office.press("Stock and movements")
    office.sees("the store has 24 mugs more", "Leeds 48 ", "tbody tr")
    lost_transfer(office)


def lost_transfer(office: Office) -> None:
    """Nothing of a transfer arrives, and the store's manager reports that."""
    office.open("/transfers/new")
    office.fill({"source_node": "Daventry", "destination_node": "Leeds", "transfer_id": "TR-LOST"})
    office.add_line("mug", "MUG-BLUE")
    office.fill({"lines[0].quantity": "2"})
    office.save()
    office.press("Release")
    ship(office, "TR-LOST")
    office.become("sam")
    office.open("/transfers/transfer?id=TR-LOST")
    office.sees("the manager may report it", "Report shortage", ".action")
    office.act("Report shortage", {})
    office.sees("the site writes the mugs off", "TR-LOST Lost in transit", ".head")
    office.inspect("lost")


def buyer(office: Office) -> None:
    """Follows a purchase order, and refuses the part of a delivery that came damaged."""
    office.become("bea")
    office.go_to("/incoming")
    office.press("PO-1001")
    office.sees("nothing has come yet", "Received 0 of 40")
    for units, condition in (("10", "sellable"), ("2", "damaged")):
        office.shop.service("node-dc-1", "inbound", "receive", "PO-1001", "1", units, "--condition", condition)
    office.go_to("/held-goods")
    office.sees("the damaged units wait for the buyer", f"{GREY}.*Arrived damaged.*PO-1001", "tbody tr")
    office.follow("/held-goods/decide")
    office.fill({"action": "Refuse", "reference": "RMA-12"})
    office.picture("held-goods")
    office.save()
    office.go_to("/held-goods")
    office.wait("the site sends them back", lambda: GREY not in office.text("tbody tr"))
    office.search(GREY)
    office.press("Stock and movements")
    office.sees("the warehouse has the good units only", "Daventry 22 ", "tbody tr")
    office.search("PO-1001")
    office.sees("the purchase order expects the refused units again", "Received 10 of 40")
    office.become(OWNER)
    office.open("/purchase-orders/return?id=PO-1001")
    office.fill({"site": "Leeds", "quantity": "10", "condition": "Quarantined"})
    office.browser.click("main button.main")
    kept = office.browser.run("return document.querySelector('main [name=quantity]').value")
    office.checks.that("Leeds has only 0 quarantined" in office.text() and kept == "10", "a return of more than a site has stays in its form")


def merchandiser(office: Office) -> None:
    """Adds items from a file, and prices one."""
    office.become("mel")
    office.upload("items.csv", 'SKU,Name,Weight (g)\nJUG-1,"Jug, glass",600\nBOWL-1,"Bowl, oak",400\n')
    office.sees("the preview has the new items", "JUG-1.*BOWL-1|BOWL-1.*JUG-1")
    office.picture("import")
    office.save()
    office.sees("both are imported", "2 (rows|items) imported")
    office.go_to("/prices")
    office.press("Change prices")
    office.fill({"reason": "New range"})
    office.add_line("jug", "JUG-1")
    office.fill({"prices[0].price": "14.40"})
    office.save()
    office.go_to("/prices")
    office.sees("the jug has its price", r"JUG-1.*£14\.40", "tbody tr")


def receivables(office: Office) -> None:
    """A trade customer gets credit, orders on account, and pays a part. They then owe £55.00."""
    customer = re.findall(r'href="/customers/(c-\w+)"[^>]*>B\. Model', office.session(OWNER).request("/customers")[1])[0]
    office.become("rita")
    office.go_to("/receivables")
    office.fill({"id": customer})
    office.press("Show")
    account = office.browser.here()
    office.follow("/receivables/details")
    office.fill({"name": "Model Cafe Ltd", "street": "7 Model Lane", "city": "Leeds", "postal_code": "LS1 1AA", "country_code": "United Kingdom"})
    office.fill({"vat_id": "GB123456789"})
    office.press("Save details")
    office.checks.that("check digits" in office.text(), "a mistyped VAT number is refused")
    office.fill({"vat_id": "GB999999973"})
    office.save()
    office.follow("/receivables/terms")
    office.fill({"limit": "500.00", "reason": "Two good references"})
    office.save()

    office.become("cora")
    office.go_to("/today")
    office.wait("the terms wait for the controller", lambda: bool(office.browser.all("main a[href*='/receivables/customer']")))
    office.follow("/receivables/customer")
    office.press("Approve")
    office.sees("the customer has credit", r"Credit limit £500\.00")

    office.become("dana")
    office.go_to("/customers")
    office.press("B. Model")
    office.press("New order")
    office.add_line("mug", "MUG-BLUE")
    office.fill({"lines[0].quantity": "10", "payment": "On account"})
    office.sees("ten mugs get the price of their quantity", r"£85\.00")
    office.save()
    ship(office, office.browser.here().split("id=")[1].split("&")[0])

    office.become("rita")
    office.browser.go(account)
    office.sees("the shipped order has an invoice", r"INV-.*£85\.00", "tbody tr")
    office.press("Record payment")
    office.fill({"received": "30.00", "lines[0].part": "30.00"})
    office.save()
    office.sees("the clerk's word for a payment is not enough", "awaits approval", "[role=status]")
    office.become("cora")
    office.go_to("/today")
    office.follow("/journal/manual")
    office.press("Approve")
    office.become("rita")
    office.go_to("/receivables")
    office.sees("the rest stays open", r"Model Cafe Ltd.*£55\.00", "tbody tr")


def payables(office: Office) -> None:
    """The bill for the buyer's delivery is entered and paid in part, and a journal is posted. £110.00 stay owing."""
    office.become("paul")
    office.go_to("/payables")
    office.press("Enter bill")
    office.fill({"purchase_order": "PO-1001"})
    office.press("Show")
    office.wait("the bill begins with the goods received", lambda: bool(office.browser.all("[name='lines[0].net'][value='175.00']")))
    office.fill({"number": "K-2041", "due": str(day(office, 5)), "rate": "20", "authority": "GB", "total": "210.00"})
    office.press("Preview")
    office.inspect("with lines")
    office.picture("bill")
    office.save()
    office.go_to("/payables")
    office.press("Bills")
    office.browser.click("tbody [name=key]")
    office.browser.click(".bulk button")
    office.inspect()
    office.fill({"lines[0].amount": "100.00"})
    office.save()

    office.go_to("/journal")
    office.follow("/journal/new")
    office.fill({"reason": "Rent of the month"})
    office.add_line("Expenses:Rent", "Expenses:Rent")
    office.add_line("Liabilities:Accruals", "Liabilities:Accruals")
    office.fill({"lines[0].debit": "120.00", "lines[1].credit": "120.00"})
    office.save()
    office.checks.that("Approve" not in office.text("main button"), "the clerk can't approve their own journal")

    office.become("cora")
    for page in ("/payables/payments", "/journal/manual"):
        office.go_to("/today")
        office.follow(page)
        office.inspect("awaiting approval")
        office.press("Approve")
        office.sees(f"the controller approves on {page}", "Approved", "[role=status]")
    office.go_to("/payables")
    office.sees("the rest of the bill stays open", r"(?i)example.knitwear.*£110\.00", "tbody tr")
    office.go_to("/reports")
    office.follow("/reports/income-statement")
    office.sees("the income statement has the rent", r"Rent.*£120\.00", "tbody tr")
    office.picture("income-statement")


def operator(office: Office) -> None:
    """Checks the connections, gives a web shop a key and replaces it, and looks into a failed sign-in."""
    office.session("otto")
    office.sign_in("otto", "not the password")
    office.sign_in("otto")
    office.go_to("/settings/connections")
    office.picture("connections")
    office.follow("kind=mail")
    office.act("Send test mail", {"address": "otto@example.com"})
    mails = office.shop.folder / "mails"
    office.checks.that(bool(until(lambda: any(b"otto@example.com" in mail.read_bytes() for mail in mails.iterdir()))), "the test mail arrives")

    office.go_to("/settings/people")
    office.press("Add system")
    office.fill({"name": "web-shop"})
    office.tick("shop")
    office.save()
    key = "return document.querySelector('#secret').value"
    first = office.browser.run(key)
    office.act("Rotate key", {})
    office.checks.that(office.browser.run(key) not in ("", first), "the web shop gets a key, and then another")

    office.go_to("/settings/retention")
    office.fill({"customer_months": "36"})
    office.press("Review")
    office.inspect("before saving")
    office.press("Save periods")
    office.press("Call off")
    office.sees("a period that was called off erases nobody", "Customers Kept")

    office.go_to("/settings/audit")
    office.sees("the log has the new key", "otto.*web-shop", "tbody tr")
    office.follow("view=sign_in.failed")
    office.sees("and the failed sign-in", "otto", "tbody tr")


def auditor(office: Office) -> None:
    """Follows a figure of the statements down to its order, and looks up who has which role."""
    office.become("ada")
    office.go_to("/reports")
    office.follow("/reports/income-statement")
    office.follow("account=Income%3ASales%3AWeb")
    office.sees("a figure opens its entries", "SHOP-1001")
    office.browser.click("main tbody a[href*='number=']")
    office.inspect("one entry")
    office.follow("/orders/")
    office.checks.that(not office.text("main form[method=post]"), "an entry leads to its order, which offers the auditor no action")
    office.go_to("/settings/people")
    office.press("ada")
    office.follow("/settings/audit?subject=")
    office.sees("the log says who gave the role", f"(?i){OWNER}.*Account created.*auditor", "tbody tr")
