//! Default message texts. People may replace them with their own.

use super::Kind;

/// Subject and text of a kind.
#[must_use]
pub fn usual(kind: Kind) -> (&'static str, &'static str) {
    match kind {
        Kind::Ordered => (
            "Your order {order}",
            "Hello {name},

thank you for your order {order}. This is what you get:

{goods}

Together: {total}
We expect you to have everything by {day}.

Follow your order here: {link}

{shop}",
        ),
        Kind::Replaced => (
            "New goods for you: order {order}",
            "Hello {name},

we send you these goods in place of some that you ordered before:

{goods}

Your first order: {replaced}
This costs you: {due}
You get back: {back}
We expect you to have everything by {day}.

Follow them here: {link}

{shop}",
        ),
        Kind::Ready => (
            "Your order {order} is ready for you",
            "Hello {name},

your order is ready. You can fetch it now.
You find it here: {site}
Your code: {code}
We keep it for you until {until}.
Please bring a document that shows that you are {age} or older.

{goods}

See your order: {link}

{shop}",
        ),
        Kind::Late => (
            "Your order {order} comes later",
            "Hello {name},

we are sorry: some of your order {order} comes on another day than we said.
We expect you to have everything by {day}.

{goods}

Follow your order here: {link}

{shop}",
        ),
        Kind::Shipped => (
            "Your order {order} is on its way",
            "Hello {name},

these goods of your order {order} are on their way to you:

{goods}

Carrier: {carrier}
Tracking number: {tracking}
Follow the parcel: {track}
They should arrive on {day}.

Follow your order here: {link}

{shop}",
        ),
        Kind::Refunded => (
            "Your refund for order {order}",
            "Hello {name},

we pay you money back for your order {order}, the way you paid.
Amount: {amount}
Your bank may need a few days to show it.

See your order: {link}

{shop}",
        ),
        Kind::Linked => (
            "The page of your order {order} has a new link",
            "Hello {name},

the page of your order has a new link. The one in earlier mails no longer works.

See your order: {link}

{shop}",
        ),
    }
}
