//! Default message texts. People may replace them with their own.

use super::Kind;

/// Subject and text of a kind.
#[must_use]
pub fn usual(kind: Kind) -> (&'static str, &'static str) {
    match kind {
        Kind::Ordered => (
            "Your order {order}",
            "Hello {name},

Thank you for your order {order}.

{goods}

Total: {total}
We will send it once your payment has arrived. If you pay by bank transfer, please quote {reference}.
Expected delivery: {day}

Follow your order here: {link}

{shop}",
        ),
        Kind::Replaced => (
            "Your replacement order {order}",
            "Hello {name},

We are sending you these replacement items:

{goods}

Original order: {replaced}
To pay: {due}
To be refunded: {back}
Expected delivery: {day}

Follow your order here: {link}

{shop}",
        ),
        Kind::Due => (
            "A payment is due for your order {order}",
            "Hello {name},

Your order {order} has changed, and now costs more than you have paid. We will send it once the rest has arrived.
If you pay by bank transfer, please quote {order}.

See what is left to pay: {link}

{shop}",
        ),
        Kind::Ready => (
            "Your order {order} is ready to collect",
            "Hello {name},

Your order is ready to collect.
Collect it from: {site}
Your code: {code}
We will keep it for you until {until}.
Please bring ID to show that you are {age} or older.

{goods}

See your order: {link}

{shop}",
        ),
        Kind::Late => (
            "Your order {order} is delayed",
            "Hello {name},

We are sorry: the delivery date of some items in your order {order} has changed.
Expected delivery: {day}

{goods}

Follow your order here: {link}

{shop}",
        ),
        Kind::Shipped => (
            "Your order {order} is on its way",
            "Hello {name},

These items from your order {order} are on their way:

{goods}

Carrier: {carrier}
Tracking number: {tracking}
Track your parcel: {track}
Expected delivery: {day}

Follow your order here: {link}

{shop}",
        ),
        Kind::Refunded => (
            "Your refund for order {order}",
            "Hello {name},

We have issued a refund for your order {order}, to the way you paid.
Amount: {amount}
A refund to a card or bank account can take a few days to show.

See your order: {link}

{shop}",
        ),
        Kind::Linked => (
            "A new link to your order {order}",
            "Hello {name},

Here is a new link to your order. The link in earlier emails no longer works.

See your order: {link}

{shop}",
        ),
    }
}
