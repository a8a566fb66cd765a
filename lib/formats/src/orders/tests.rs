//! Tests of Shopify's orders.

use super::*;

const HEADING: &str = "Name,Email,Financial Status,Fulfillment Status,Currency,Subtotal,Shipping,Taxes,Total,Discount Amount,Created at,\
                       Lineitem quantity,Lineitem name,Lineitem price,Lineitem sku,Lineitem requires shipping,Lineitem fulfillment status,\
                       Lineitem discount,Shipping Country,Tax 1 Name,Tax 1 Value,Refunded Amount\n";

fn read(rows: &str) -> Result<Vec<ShopOrder>, String> {
    let kept = Kept { items: [("Card, blank".to_owned(), "CARD-1".to_owned())].into(), ..Kept::default() };
    let read =
        crate::understand(format!("{HEADING}{rows}").into(), &kept, None).map_err(|faults| faults.to_string())?;
    match read.content {
        Content::Orders(orders) => Ok(orders),
        other => panic!("{other:?}"),
    }
}

const PAID: &str = "2026-12-20 14:02:00 +0000";

#[test]
fn a_discount_of_the_order_is_spread_and_taxes_on_top_are_seen() {
    // 30.00 less 10 %, delivery 5.00 less 5.00, and 20 % on 27.00.
    let rows = format!(
        "#7,a@example.com,paid,,GBP,27.00,5.00,5.40,32.40,8.00,{PAID},2,Mug,10.00,MUG-1,true,,0.00,GB,VAT 20%,5.40,\n\
         #7,,,,,,,,,,{PAID},1,\"Card, blank\",10.00,,true,,0.00,,,,\n"
    );
    let order = read(&rows).unwrap().remove(0);
    assert_eq!((&order.state, order.taxes_inside, order.delivery_minor), (&State::Open, false, 0));
    let lines: Vec<_> =
        order.lines.iter().map(|line| (line.item.as_str(), line.price_minor, line.discount_minor)).collect();
    assert_eq!(lines, [("MUG-1", 2_000, 200), ("CARD-1", 1_000, 100)]);
    assert_eq!((order.taxes[0].rate_ppm, order.taxes[0].tax_minor), (200_000, 540));
}

#[test]
fn an_order_that_can_not_be_taken_says_why_and_leaves_the_others() {
    let row = |name: &str, state: &str, total: &str, sku: &str, more: &str| {
        format!("{name},a@example.com,{state},GBP,10.00,0.00,0.00,{total},0.00,{PAID},1,Mug,10.00,{sku},{more}\n")
    };
    let rows = [
        row("#1", "paid,unfulfilled", "10.00", "MUG-1", "true,pending,0.00,GB,,,"),
        row("#2", "paid,unfulfilled", "11.00", "MUG-1", "true,pending,0.00,GB,,,"),
        row("#3", "paid,", "10.00", "", "true,,0.00,GB,,,"),
        row("#4", "paid,", "10.00", "GIFT", "false,,0.00,GB,,,"),
        row("#5", "partially_refunded,", "10.00", "MUG-1", "true,,0.00,GB,,,2.00"),
        row("#6", "paid,partial", "10.00", "MUG-1", "true,partial,0.00,GB,,,"),
        row("#7", "paid,fulfilled", "11.00", "MUG-1", "true,fulfilled,0.00,GB,,,"),
        row("#8", "pending,", "10.00", "MUG-1", "true,,0.00,GB,,,"),
    ];
    let told: Vec<String> = read(&rows.concat())
        .unwrap()
        .into_iter()
        .map(|order| match order.state {
            State::Open => "open".to_owned(),
            State::Unpaid => "unpaid".to_owned(),
            State::History(why) => why.to_owned(),
            State::Wrong(fault) => fault.to_string(),
        })
        .collect();
    for (told, begins) in told.iter().zip([
        "open",
        "line 3: its total is 11.00 GBP, and subtotal 10.00 GBP",
        "line 4: \"Mug\" has no SKU",
        "line 5: \"Mug\" is not shipped",
        "line 6: 2.00 GBP of it was refunded",
        "line 7: \"Mug\" was sent in part",
        "shipped",
        "unpaid",
    ]) {
        assert!(told.starts_with(begins), "{told}");
    }
    let twice = read(&format!("{}{}", rows[0], rows[0].replace("Mug", "Cup"))).unwrap_err();
    assert_eq!(twice, "line 3: order #1 stands twice: take one of them out");
    // Here each row names the order.
    let of_two = rows[0].replace("GBP,10.00,0.00,0.00,10.00", "GBP,20.00,0.00,0.00,20.00");
    let both = read(&format!("{of_two}{}", of_two.replace("Mug", "Cup"))).unwrap();
    assert_eq!((both.len(), both[0].lines.len(), &both[0].state), (1, 2, &State::Open));
}

#[test]
fn a_table_that_lacks_a_column_names_it() {
    for column in ["Email", "Lineitem name", "Subtotal"] {
        let text = HEADING.replace(&format!("{column},"), "");
        let told = crate::understand(text.into(), &Kept::default(), None).unwrap_err().to_string();
        assert!(told.contains(&format!("column {column} is missing")), "{told}");
    }
}

#[test]
fn rates_may_have_three_decimals_and_fees_and_tips_are_named() {
    let order = |tax: &str, more: &str| {
        let first = format!(
            "#1,a@example.com,paid,,USD,40.00,0.00,2.65,42.65,0.00,{PAID},1,Mug,40.00,MUG-1,true,,0.00,US,{tax},2.65,"
        );
        read(&format!("{first}\n{more}")).unwrap().remove(0)
    };
    assert_eq!(order("State Tax 6.625%", "").taxes[0].rate_ppm, 66_250);
    let tip = format!("#1,,,,,,,,,,{PAID},1,Tip,2.00,,false,,0.00,,,,\n");
    for (tax, more, cause) in
        [("Delivery Fee 0%", "", "flat fee of 2.65 USD"), ("State Tax 6.625%", tip.as_str(), "\"Tip\" is not shipped")]
    {
        let State::Wrong(fault) = order(tax, more).state else { panic!("{cause}") };
        assert!(fault.message.contains(cause), "{fault}");
    }
}

/// Reads one order over 10.00. `rest`: its shipping country, shipping method, payment method and risk level.
fn handled(status: &str, rest: &str, options: &Options) -> (ShopOrder, Handling) {
    let text = format!(
        "Name,Email,Financial Status,Fulfillment Status,Currency,Subtotal,Shipping,Taxes,Total,Discount Amount,Created at,Lineitem quantity,\
         Lineitem name,Lineitem price,Lineitem sku,Billing Name,Billing Country,Shipping Country,Shipping Method,Payment Method,Risk Level\n\
         #1,a@example.com,{status},GBP,10.00,0.00,0.00,10.00,0.00,{PAID},1,Mug,10.00,MUG-1,Kim Reed,GB,{rest}\n"
    );
    let (read, mut handlings) = crate::read_with_handling(text.into(), &Kept::default(), options).unwrap();
    let Content::Orders(mut orders) = read.content else { panic!("no orders") };
    (orders.remove(0), handlings.remove("1").unwrap())
}

#[test]
fn an_unpaid_order_is_placed_only_for_a_named_method_and_never_as_paid() {
    let cash = "GB,Standard,Cash on Delivery (COD),";
    let (order, handling) = handled("pending,", cash, &Options::default());
    assert_eq!(order.state, State::Unpaid);
    assert!(handling.notes[0].ends_with("--on-account \"Cash on Delivery (COD)\""), "{handling:?}");
    let options = Options { on_account: vec!["cash on delivery (cod)".into()], ..Options::default() };
    for (status, rest, state, paid) in [
        ("pending,", cash, State::Open, Paid::OnAccount),
        ("paid,", cash, State::Open, Paid::Before),
        ("partially_paid,", cash, State::Unpaid, Paid::Before),
        ("pending,", "GB,Standard,Bank Deposit,", State::Unpaid, Paid::Before),
    ] {
        let (order, _) = handled(status, rest, &options);
        assert_eq!((order.state, order.paid), (state, paid), "{status} {rest}");
    }
}

#[test]
fn a_pickup_is_placed_at_the_site_of_its_shipping_method() {
    let pickup = ",High Street,Shopify Payments,";
    let State::Wrong(fault) = handled("paid,", pickup, &Options::default()).0.state else { panic!("it is placed") };
    assert!(fault.message.ends_with("--pickup \"High Street=SITE\""), "{fault}");
    let options = Options { pickup_sites: [("High Street".into(), "store-1".into())].into(), ..Options::default() };
    let (order, handling) = handled("paid,", pickup, &options);
    assert_eq!((order.state, order.recipient, handling.pickup_site.as_str()), (State::Open, order.customer, "store-1"));
    assert_eq!(handled("paid,", "GB,Standard,Shopify Payments,", &options).1, Handling::default());
}

#[test]
fn marks_of_tests_holds_and_risks_are_read() {
    let (plain, bogus) = (Options::default(), "GB,Standard,(for testing) Bogus Gateway,");
    assert_eq!(handled("paid,", bogus, &plain).0.state, TEST);
    assert_eq!(handled("paid,", bogus, &Options { accept_tests: true, ..Options::default() }).0.state, State::Open);
    let (_, handling) = handled("paid,on_hold", "GB,Standard,PayPal,High", &plain);
    assert!(handling.is_on_hold && handling.notes[0].contains("fraud"), "{handling:?}");
}
