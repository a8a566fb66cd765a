//! Read-only SQL views of sales, stock and purchases, for reporting tools (`docs/connect/reporting.md`).
//!
//! Their names and columns are a contract. Each view has one grain and no rollup rows, so its figures add up.
//! Must not know: customers, orders, staff, or any note that people typed.

use kit::Capability;
use kit::store::views::Column::{self, Amount, Day, Plain, Time};
use kit::store::views::View;

pub struct Reporting;

impl Capability for Reporting {
    fn name(&self) -> &'static str {
        "reporting"
    }

    fn views(&self) -> &'static [View] {
        &[SALES, DAILY_SALES, STOCK, MOVEMENTS, PURCHASES, PURCHASE_LINES]
    }
}

type Columns = &'static [(&'static str, Column)];

const SITE: Columns = &[("site", Plain("nullif(t.node, '')")), ("site_name", Plain("s.name"))];
const SITE_JOIN: &str = "LEFT JOIN site_profile s ON s.node = t.node";

const ITEM: Columns = &[
    ("item", Plain("nullif(t.item, '')")),
    ("item_name", Plain("nullif(i.name, '')")),
    ("product_name", Plain("nullif(p.name, '')")),
    ("brand", Plain("nullif(p.brand, '')")),
    ("category", Plain("nullif(p.category_id, '')")),
];
const ITEM_JOIN: &str =
    "LEFT JOIN catalog_item i ON i.item = t.item LEFT JOIN item_product p ON p.product_id = i.product_id";

const SALES_DAY: Columns = &[("date", Day("t.period")), ("channel", Plain("nullif(t.channel, '')"))];
const SALES_FIGURES: Columns = &[
    ("legal_entity", Plain("t.entity")),
    ("currency", Plain("t.currency")),
    ("units_sold", Plain("units_sold + imported_units_sold")),
    ("units_returned", Plain("units_returned + imported_units_returned")),
    ("gross_sales", Amount("sales_minor + imported_sales_minor", "t.currency")),
    ("discounts", Amount("returns_minor - deductions_minor", "t.currency")),
    ("returns", Amount("0 - returns_minor - imported_returns_minor", "t.currency")),
    (
        "net_sales",
        Amount("sales_minor + deductions_minor + imported_sales_minor + imported_returns_minor", "t.currency"),
    ),
    ("cost_of_sales", Amount("0 - cost_minor - imported_cost_minor", "t.currency")),
    ("margin", Amount(MARGIN, "t.currency")),
    ("imported_net_sales", Amount("imported_sales_minor + imported_returns_minor", "t.currency")),
];
const MARGIN: &str = "sales_minor + deductions_minor + cost_minor + imported_sales_minor + imported_returns_minor \
                      + imported_cost_minor - imported_uncosted_minor";

const SALES: View = View {
    name: "report_sales",
    columns: &[SALES_DAY, SITE, ITEM, SALES_FIGURES],
    from: &["sales_sum t", SITE_JOIN, ITEM_JOIN, "WHERE t.level = 0"],
};

const DAILY_SALES: View = View {
    name: "report_daily_sales",
    columns: &[SALES_DAY, SITE, SALES_FIGURES, &[("orders", Plain("orders + imported_orders"))]],
    from: &["sales_sum t", SITE_JOIN, "WHERE t.level = 1 AND length(t.period) = 10 AND t.node <> '*'"],
};

const STOCK: View = View {
    name: "report_stock",
    columns: &[
        SITE,
        ITEM,
        &[
            ("on_hand", Plain("on_hand")),
            ("sellable", Plain("sellable")),
            ("damaged", Plain("damaged")),
            ("quarantined", Plain("quarantined")),
            ("allocated", Plain("allocated")),
            ("reserved", Plain("reserved")),
            ("available", Plain("available")),
            ("incoming", Plain("incoming")),
            ("sold_in_28_days", Plain("sold")),
            ("minimum", Plain("minimum")),
            ("status", Plain("t.status")),
        ],
    ],
    from: &["stock_level t", SITE_JOIN, ITEM_JOIN, "WHERE t.node <> ''"],
};

const MOVEMENTS: View = View {
    name: "report_stock_movements",
    columns: &[
        &[("booked_at", Time("t.time_ms"))],
        SITE,
        ITEM,
        &[
            ("kind", Plain("t.kind")),
            ("units", Plain("t.quantity")),
            ("from_state", Plain("nullif(from_state, '')")),
            ("to_state", Plain("nullif(to_state, '')")),
        ],
    ],
    from: &["stock_movement t", SITE_JOIN, ITEM_JOIN],
};

const PURCHASE: Columns = &[
    ("purchase_order", Plain("o.id")),
    ("state", Plain(PURCHASE_STATE)),
    ("supplier", Plain("coalesce(v.id, o.supplier_id)")),
    ("supplier_name", Plain("v.name")),
    ("site", Plain("nullif(o.node, '')")),
    ("site_name", Plain("s.name")),
    ("created_at", Time("o.created_ms")),
    ("approved_at", Time("o.approved_ms")),
    ("closed_at", Time("o.closed_ms")),
    ("currency", Plain("o.currency_code")),
];
const PURCHASE_STATE: &str = "CASE o.state WHEN 1 THEN 'draft' WHEN 2 THEN 'waiting' WHEN 3 THEN 'approved' \
    WHEN 4 THEN 'sent' WHEN 5 THEN 'confirmed' WHEN 6 THEN 'partly_received' WHEN 7 THEN 'received' \
    WHEN 8 THEN 'closed' WHEN 9 THEN 'cancelled' WHEN 10 THEN 'rejected' END";
const PURCHASE_FROM: &str = "purchase o LEFT JOIN site_profile s ON s.node = o.node \
    LEFT JOIN supplier_reference r ON r.reference = o.supplier_id LEFT JOIN supplier v ON v.id = r.supplier_id";

const PURCHASES: View = View {
    name: "report_purchases",
    columns: &[
        PURCHASE,
        &[
            ("due_date", Day("o.due_date")),
            ("units_ordered", Plain("o.quantity")),
            ("units_received", Plain("o.received")),
            ("total", Amount("o.total_minor", "o.currency_code")),
        ],
    ],
    from: &[PURCHASE_FROM],
};

const PURCHASE_LINES: View = View {
    name: "report_purchase_lines",
    columns: &[
        PURCHASE,
        ITEM,
        &[
            ("line", Plain("t.line")),
            ("due_date", Day("t.due_date")),
            ("units_ordered", Plain("t.quantity")),
            ("cost", Amount("t.cost_minor", "o.currency_code")),
        ],
    ],
    from: &[PURCHASE_FROM, "JOIN purchase_line t ON t.order_id = o.id", ITEM_JOIN, "WHERE t.quantity > 0"],
};
