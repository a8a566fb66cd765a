//! Rejects: business refusals, each with a reason that a program can act on.
//!
//! All services share one numbered list of reasons, extended only here. A number is never reused, because rejects are recorded. Faults (I/O,
//! corruption) are not rejects: they are errors of the shells, and stop a process.

use std::fmt;

/// Consequence for the caller, independent of the reason: decides the gRPC status.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RejectKind {
    /// The request can never succeed unchanged.
    InvalidArgument,
    /// Something that the request names does not exist.
    NotFound,
    /// Something that the request creates already exists, with different content.
    AlreadyExists,
    /// The current state does not allow the request.
    FailedPrecondition,
    /// The caller may not make the request.
    PermissionDenied,
    /// Too much at once: try again after a delay.
    ResourceExhausted,
    /// Outcome unknown or service not ready: repeat with the same id.
    Unavailable,
    /// Not in this release.
    Unimplemented,
}

macro_rules! reasons {
    ($($number:literal $name:ident $code:literal $kind:ident $doc:literal,)*) => {
        /// Why a request is refused.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[repr(u32)]
        pub enum Reason {
            $(#[doc = $doc] $name = $number,)*
        }

        impl Reason {
            /// Every reason, by number.
            pub const ALL: &'static [Self] = &[$(Self::$name,)*];

            /// The machine-readable code, as sent in `google.rpc.ErrorInfo.reason`.
            #[must_use]
            pub fn code(self) -> &'static str {
                match self { $(Self::$name => $code,)* }
            }

            /// Consequence for the caller.
            #[must_use]
            pub fn kind(self) -> RejectKind {
                match self { $(Self::$name => RejectKind::$kind,)* }
            }

            /// The number that records keep.
            #[must_use]
            pub fn number(self) -> u32 {
                self as u32
            }

            /// Looks up a reason by number; `None` if this build does not know the number.
            #[must_use]
            pub fn from_number(number: u32) -> Option<Self> {
                Self::ALL.iter().copied().find(|reason| reason.number() == number)
            }
        }
    };
}

reasons! {
    // 1-49: the request itself.
    1 MissingField "MISSING_FIELD" InvalidArgument "A field that must be set is not.",
    2 InvalidId "INVALID_ID" InvalidArgument "An id has the wrong length or characters.",
    3 InvalidRequestId "INVALID_REQUEST_ID" InvalidArgument "The request id is no UUIDv7, or lies more than 5 minutes in the future.",
    4 QuantityNotPositive "QUANTITY_NOT_POSITIVE" InvalidArgument "A quantity is 0 or negative.",
    5 QuantityTooLarge "QUANTITY_TOO_LARGE" InvalidArgument "A quantity is beyond 1,000,000,000.",
    6 InvalidCurrency "INVALID_CURRENCY" InvalidArgument "Not an ISO 4217 code.",
    7 CurrencyMismatch "CURRENCY_MISMATCH" InvalidArgument "Amounts of different currencies in one document.",
    8 AmountNegative "AMOUNT_NEGATIVE" InvalidArgument "An amount that can't be negative is.",
    9 AmountTooLarge "AMOUNT_TOO_LARGE" InvalidArgument "An amount is too large for the books.",
    10 TaxMismatch "TAX_MISMATCH" InvalidArgument "A tax amount is not taxable amount x rate, or its base is not the line's.",
    11 TooManyLines "TOO_MANY_LINES" InvalidArgument "More lines than one request may have.",
    12 DuplicateLine "DUPLICATE_LINE" InvalidArgument "A line number or key stands twice in one request.",
    13 InvalidPlace "INVALID_PLACE" InvalidArgument "Country code or coordinates are wrong.",
    14 InvalidDate "INVALID_DATE" InvalidArgument "A date or time can't be.",
    15 InvalidPageToken "INVALID_PAGE_TOKEN" InvalidArgument "The page token is not one that this list gave.",
    16 UnspecifiedEnum "UNSPECIFIED_ENUM" InvalidArgument "An enumeration is not set, or has a value that is not known.",
    17 InvalidValue "INVALID_VALUE" InvalidArgument "A value is outside its range; the message names the field and the range.",
    18 TextTooLong "TEXT_TOO_LONG" InvalidArgument "A text is longer than its field holds.",

    // 50-79: identity and repeats.
    50 RequestIdReused "REQUEST_ID_REUSED" AlreadyExists "The same request id came with another body.",
    51 RequestExpired "REQUEST_EXPIRED" FailedPrecondition "The request id is too old to be remembered: the request is never executed.",
    52 OrderIdReused "ORDER_ID_REUSED" AlreadyExists "An order with this id and another body exists.",
    53 DocumentIdReused "DOCUMENT_ID_REUSED" AlreadyExists "A document (receipt, sale, shipment, return) with this id exists.",
    54 Unauthenticated "UNAUTHENTICATED" PermissionDenied "The connection proves no identity.",
    55 NotAllowed "NOT_ALLOWED" PermissionDenied "This caller may not do this.",

    // 80-119: things that are not there.
    80 UnknownItem "UNKNOWN_ITEM" NotFound "The item is not in the catalog, or not ranged at the node.",
    81 UnknownNode "UNKNOWN_NODE" NotFound "The node is not registered, or not hosted by this process.",
    82 UnknownOrder "UNKNOWN_ORDER" NotFound "No such order.",
    83 UnknownOrderLine "UNKNOWN_ORDER_LINE" NotFound "The order has no such line.",
    84 UnknownAllocation "UNKNOWN_ALLOCATION" NotFound "The node has no such allocation.",
    85 UnknownReturn "UNKNOWN_RETURN" NotFound "The node has no such return.",
    86 UnknownFeed "UNKNOWN_FEED" NotFound "No such feed, or not one for this caller.",
    87 UnknownCell "UNKNOWN_CELL" NotFound "The node never granted rights for this stock key.",

    // 120-199: state at the node.
    120 InsufficientRetained "INSUFFICIENT_RETAINED" FailedPrecondition "The counter asked for more than the node retained; the rest is promised to orders.",
    121 InsufficientOnHand "INSUFFICIENT_ON_HAND" FailedPrecondition "Fewer units are on hand.",
    122 ExceedsAllocation "EXCEEDS_ALLOCATION" FailedPrecondition "More than the allocation has left.",
    123 NotPicked "NOT_PICKED" FailedPrecondition "More than was picked.",
    124 MixedOrders "MIXED_ORDERS" InvalidArgument "One shipment has allocations of several orders.",
    125 ExceedsReturn "EXCEEDS_RETURN" FailedPrecondition "More than the return has left to inspect.",
    126 Recovering "RECOVERING" FailedPrecondition "The node's store is behind its marker: recover it first.",
    127 ReadOnly "READ_ONLY" ResourceExhausted "The disk is nearly full: only reads and repeated requests are answered.",

    // 200-299: state at the coordinator.
    200 InsufficientRights "INSUFFICIENT_RIGHTS" FailedPrecondition "Fewer units can be promised than asked.",
    201 NodeExists "NODE_EXISTS" AlreadyExists "A node with this name and other data exists.",
    202 ItemExists "ITEM_EXISTS" AlreadyExists "An item with this name and other data exists.",
    203 NothingToCancel "NOTHING_TO_CANCEL" FailedPrecondition "Everything named has shipped or is cancelled.",
    204 ExceedsLine "EXCEEDS_LINE" FailedPrecondition "More than the order line has left.",
    205 GroupNotInitialized "GROUP_NOT_INITIALIZED" Unavailable "The group's first command has not been committed: repeat in a moment.",
    206 TooManyCells "TOO_MANY_CELLS" InvalidArgument "The command would touch more than 256 cells.",
    207 RightsChanged "RIGHTS_CHANGED" FailedPrecondition "Rights changed between decision and commit; decided again by itself.",
    208 StaleIncarnation "STALE_INCARNATION" FailedPrecondition "The request names an incarnation that is not the present one.",
    209 GroupExists "GROUP_EXISTS" AlreadyExists "The group was initialized before, with other data.",
    210 TooManyStockKeys "TOO_MANY_STOCK_KEYS" FailedPrecondition "The item would have more stock keys than one item may have.",

    // 420-449: recovery of rights, at the coordinator.
    420 SealBehind "SEAL_BEHIND" FailedPrecondition "The epoch to seal has entries that the coordinator lacks: push them first.",
    421 SealAhead "SEAL_AHEAD" FailedPrecondition "The coordinator has more of the epoch than is to be sealed: replay it from finance's archive, or name the lost range.",
    422 WelcomeNotReady "WELCOME_NOT_READY" Unavailable "The node's cells are still being restamped: repeat in a moment.",
    423 StaleRecovery "STALE_RECOVERY" FailedPrecondition "The recovery id is not that of the node's present recovery.",
    424 NodeLost "NODE_LOST" FailedPrecondition "Two people gave the node up as lost: reinstate it first.",
    425 SamePerson "SAME_PERSON" PermissionDenied "This takes two people, and the same one asked twice.",
    426 NotProposed "NOT_PROPOSED" FailedPrecondition "There is no proposal to approve yet.",
    427 TooManyRecoveries "TOO_MANY_RECOVERIES" ResourceExhausted "The node was recovered too often for every recovery id to be remembered.",
    428 GroupRestoring "GROUP_RESTORING" Unavailable "The group was restored from a backup and waits for reports: repeat when they are in.",
    429 PolicyChanged "POLICY_CHANGED" FailedPrecondition "The policies changed since the caller saw them: look again.",
    430 NotRestoring "NOT_RESTORING" FailedPrecondition "The group is not being restored: it needs no reports.",
    431 NodeRecovering "NODE_RECOVERING" FailedPrecondition "The node's epoch has just begun, and its cells are not restamped yet: repeat in a moment.",
    432 ReportGap "REPORT_GAP" FailedPrecondition "A page of the report is missing before this one.",
    433 TooMuchWork "TOO_MUCH_WORK" ResourceExhausted "Too much work of this kind waits already: repeat when it is done.",
    434 IncarnationOver "INCARNATION_OVER" FailedPrecondition "The group goes on in a higher incarnation: report to it, then follow its new feed.",
    // 450-499: catalog, supply, transfers, refunds at the coordinator.
    450 ItemChanged "ITEM_CHANGED" FailedPrecondition "The item has another version by now: read it again, then change that.",
    451 CodeInUse "CODE_IN_USE" AlreadyExists "A scan code belongs to another item.",
    452 InvalidScanCode "INVALID_SCAN_CODE" InvalidArgument "A scan code is no text of 1 to 48 characters, or a GTIN whose check digit is wrong.",
    453 NotRanged "NOT_RANGED" FailedPrecondition "The item may not be handled at the node: range it there first.",
    454 RevisionChanged "REVISION_CHANGED" FailedPrecondition "The document has another revision by now: read it again, then change that.",
    455 UnknownPurchaseOrder "UNKNOWN_PURCHASE_ORDER" NotFound "No such purchase order, or it ended so long ago that it is no longer kept.",
    456 PurchaseOrderEnded "PURCHASE_ORDER_ENDED" FailedPrecondition "The purchase order is received, closed or cancelled.",
    457 BelowReceived "BELOW_RECEIVED" FailedPrecondition "More of the line has arrived than the change would leave.",
    458 TooManySupplies "TOO_MANY_SUPPLIES" FailedPrecondition "The stock key has as many open supplies as are kept.",
    459 UnknownTransfer "UNKNOWN_TRANSFER" NotFound "No such transfer, or it ended so long ago that it is no longer kept.",
    460 TransferNotDraft "TRANSFER_NOT_DRAFT" FailedPrecondition "The transfer was released or cancelled before.",
    461 TransferEnded "TRANSFER_ENDED" FailedPrecondition "The transfer is received or cancelled.",
    462 RefundExceedsUnits "REFUND_EXCEEDS_UNITS" FailedPrecondition "More units would be refunded than were shipped, or than came back.",
    463 RefundExceedsCharge "REFUND_EXCEEDS_CHARGE" FailedPrecondition "The refund is above the units' share of the price, less earlier refunds.",
    464 UnknownAuthorisation "UNKNOWN_AUTHORISATION" NotFound "No such return authorisation, or it ended so long ago that it is no longer kept.",
    465 AuthorisationEnded "AUTHORISATION_ENDED" FailedPrecondition "The return authorisation is received or cancelled.",
    2840 ReturnRefunded "RETURN_REFUNDED" FailedPrecondition "The goods of the return authorisation were refunded, and are still expected.",
    466 ExceedsReturnable "EXCEEDS_RETURNABLE" FailedPrecondition "More units than were sold or shipped, less returned and authorised ones.",
    467 UnknownException "UNKNOWN_EXCEPTION" NotFound "No such open exception.",
    468 NotForPeople "NOT_FOR_PEOPLE" FailedPrecondition "An event closes this exception, not a person.",
    469 TooManyDocuments "TOO_MANY_DOCUMENTS" ResourceExhausted "As many documents of this kind are open as are kept: close some.",
    480 UnknownService "UNKNOWN_SERVICE" NotFound "No carrier has a service of this name in the network data.",
    481 NoPickup "NO_PICKUP" FailedPrecondition "Customers can't fetch goods at this node.",
    482 TooManyShipments "TOO_MANY_SHIPMENTS" FailedPrecondition "The order can't be shipped in as few shipments as its sourcing profile allows.",
    483 OrderClosed "ORDER_CLOSED" FailedPrecondition "Everything of the order has shipped or is cancelled: place a new one.",
    484 AtNodes "AT_NODES" FailedPrecondition "Work at nodes has gone too far for this change of the order.",
    485 OrderPricesUnknown "ORDER_PRICES_UNKNOWN" FailedPrecondition "After a restore of the group only the work of the order was found, not its prices: place a new order for missing units.",
    2820 OrderChanged "ORDER_CHANGED" FailedPrecondition "The order changed while its taxes were computed: send the change again, as a new request.",
    470 ItemInUse "ITEM_IN_USE" FailedPrecondition "The item was granted or ordered: this can't change any more.",

    // 300-349: feeds.
    300 FeedGap "FEED_GAP" FailedPrecondition "Entries are missing before these.",
    301 FeedForked "FEED_FORKED" FailedPrecondition "The same sequence number came with another hash: the feed is halted.",
    302 StaleEpoch "STALE_EPOCH" FailedPrecondition "The feed names an epoch that is over.",
    303 UnknownFact "UNKNOWN_FACT" FailedPrecondition "A fact that this build does not know.",
    304 FeedBehind "FEED_BEHIND" Unavailable "This replica has fewer entries than the consumer: ask another replica, or repeat later.",

    // 310-349: stock, expected receipts and counts of a node.
    310 UnknownPack "UNKNOWN_PACK" InvalidArgument "The item has no such pack.",
    311 PackMismatch "PACK_MISMATCH" InvalidArgument "Base units and packs are both given and don't say the same.",
    312 UnitsMismatch "UNITS_MISMATCH" InvalidArgument "The units that are named are not as many as the quantity.",
    313 LotRequired "LOT_REQUIRED" InvalidArgument "The item is kept by lot, and none is named.",
    314 SerialsRequired "SERIALS_REQUIRED" InvalidArgument "The item has serial numbers, and they are not named.",
    315 SerialExists "SERIAL_EXISTS" AlreadyExists "A unit with this serial number is at the node.",
    316 UnknownSerial "UNKNOWN_SERIAL" NotFound "No unit with this serial number is there in that condition.",
    317 InsufficientInPlace "INSUFFICIENT_IN_PLACE" FailedPrecondition "Fewer units are in that lot or bin.",
    318 LotExpired "LOT_EXPIRED" FailedPrecondition "The lot is past its last day.",
    319 FefoViolated "FEFO_VIOLATED" FailedPrecondition "Another lot expires first.",
    320 UnknownBin "UNKNOWN_BIN" NotFound "The node has no such bin.",
    321 BinNotEmpty "BIN_NOT_EMPTY" FailedPrecondition "Units lie in the bin.",
    322 UnknownInbound "UNKNOWN_INBOUND" NotFound "The node expects no such receipt.",
    323 InboundClosed "INBOUND_CLOSED" FailedPrecondition "No more is received against it.",
    324 UnknownInboundLine "UNKNOWN_INBOUND_LINE" InvalidArgument "The expected receipt has no such line, or one of another stock key.",
    325 UnknownCount "UNKNOWN_COUNT" NotFound "The node has no such count.",
    326 CountState "COUNT_STATE" FailedPrecondition "The count is in another state.",
    327 CountIncomplete "COUNT_INCOMPLETE" FailedPrecondition "Lines of the count have no figure.",
    328 ReviewerCounted "REVIEWER_COUNTED" PermissionDenied "The person who counted or asked for it may not approve it.",
    330 ExceptionHolds "EXCEPTION_HOLDS" FailedPrecondition "The exception holds units: decide about them.",
    331 InvalidScan "INVALID_SCAN" InvalidArgument "The scanned text can't be read.",
    332 UnknownScan "UNKNOWN_SCAN" NotFound "No item has this code.",
    2880 AmbiguousScan "AMBIGUOUS_SCAN" FailedPrecondition "Several items or packs have this barcode.",
    333 LotConflict "LOT_CONFLICT" FailedPrecondition "The lot is known with another last day.",
    334 PositionTooOld "POSITION_TOO_OLD" FailedPrecondition "The node no longer knows the stock of that moment: count the line again.",
    335 InsufficientInCondition "INSUFFICIENT_IN_CONDITION" FailedPrecondition "Fewer units are in that condition.",
    336 FeedTrimmed "FEED_TRIMMED" FailedPrecondition "The node no longer keeps these entries.",
    337 NotTracked "NOT_TRACKED" InvalidArgument "The item is not kept by lot or serial number.",
    338 MoveNotAllowed "MOVE_NOT_ALLOWED" InvalidArgument "The reason does not lead from that condition to the other.",
    339 AlreadyInCount "ALREADY_IN_COUNT" FailedPrecondition "It is a line of an open count.",
    340 NothingHeld "NOTHING_HELD" FailedPrecondition "The exception holds fewer units.",
    341 NeedsManager "NEEDS_MANAGER" PermissionDenied "The caller may not decide this about stock: a store manager or loss prevention does.",
    342 UnknownReceipt "UNKNOWN_RECEIPT" NotFound "The node has no such receipt, or knows too little of it.",
    343 ExceedsReceipt "EXCEEDS_RECEIPT" FailedPrecondition "The receipt has fewer units left.",

    // 350-399: load and leadership.
    350 Overloaded "OVERLOADED" ResourceExhausted "A bounded queue is full.",
    351 NotLeader "NOT_LEADER" Unavailable "Another replica leads.",
    352 OutcomeUnknown "OUTCOME_UNKNOWN" Unavailable "A try may have taken effect, or may yet: look it up, or repeat with the same id.",
    353 ShuttingDown "SHUTTING_DOWN" Unavailable "The process is going down: repeat elsewhere or later.",
    354 NotInThisRelease "NOT_IN_THIS_RELEASE" Unimplemented "Known, and not built yet.",

    // 355-399: the way out of a node: sales, work, pickups, kits, returns, refunds.
    355 SaleIsVoided "SALE_IS_VOIDED" FailedPrecondition "The sale was taken back.",
    356 SaleDiffers "SALE_DIFFERS" InvalidArgument "The sale was booked with another content.",
    357 UnknownSale "UNKNOWN_SALE" NotFound "The node has no such sale, or knows too little of it.",
    358 SaleHasReturns "SALE_HAS_RETURNS" FailedPrecondition "Goods of the sale came back: it can't be voided any more.",
    359 OnHold "ON_HOLD" FailedPrecondition "The work for the order waits.",
    360 NotOnHold "NOT_ON_HOLD" FailedPrecondition "The order, or its work at the node, does not wait for this.",
    361 RejectedTooLate "REJECTED_TOO_LATE" FailedPrecondition "The time in which the site may reject work is over.",
    362 NothingToWave "NOTHING_TO_WAVE" FailedPrecondition "No work waits to be picked, or the labour is used up.",
    363 UnknownWave "UNKNOWN_WAVE" NotFound "The node has no such wave with units to pick.",
    364 SetAside "SET_ASIDE" FailedPrecondition "The goods are set aside for a pickup.",
    365 UnknownPickup "UNKNOWN_PICKUP" NotFound "The node has no such pickup that is not over.",
    366 WrongPickupCode "WRONG_PICKUP_CODE" PermissionDenied "The code is not the pickup's.",
    367 PickupLocked "PICKUP_LOCKED" FailedPrecondition "Too many wrong codes were given: the code must be replaced.",
    368 PickupNotReady "PICKUP_NOT_READY" FailedPrecondition "The customer may come later.",
    369 AgeCheckRequired "AGE_CHECK_REQUIRED" FailedPrecondition "The age of the person who fetches the goods must be checked.",
    370 NothingToStage "NOTHING_TO_STAGE" FailedPrecondition "Nothing of the order is picked and not set aside.",
    371 SubstitutionNotAllowed "SUBSTITUTION_NOT_ALLOWED" FailedPrecondition "The order takes no substitute.",
    372 NotASubstitute "NOT_A_SUBSTITUTE" InvalidArgument "The item does not name it as a substitute.",
    373 NotAKit "NOT_A_KIT" InvalidArgument "The item names no components.",
    374 KitScansDiffer "KIT_SCANS_DIFFER" InvalidArgument "The scanned goods are not the kit's components.",
    375 NotWeighed "NOT_WEIGHED" InvalidArgument "The item is not sold by weight.",
    376 OutsideTolerance "OUTSIDE_TOLERANCE" FailedPrecondition "The weight is too far from the ordered weight.",
    377 RefundLimitExceeded "REFUND_LIMIT_EXCEEDED" FailedPrecondition "The node has reached its limit a day for refunds without asking.",
    378 NoOfflineRefunds "NO_OFFLINE_REFUNDS" FailedPrecondition "The node may not pay refunds without asking.",
    379 UnknownRefund "UNKNOWN_REFUND" NotFound "No such refund, or it was decided so long ago that it is no longer kept.",
    380 NothingAwaits "NOTHING_AWAITS" FailedPrecondition "Fewer units of the return wait for this disposition.",
    381 OutcomeMismatch "OUTCOME_MISMATCH" InvalidArgument "The outcome is not one of that disposition.",
    382 NothingShort "NOTHING_SHORT" InvalidArgument "As many units were found as were to pick.",
    383 FetchedHere "FETCHED_HERE" FailedPrecondition "The customer fetches the goods at the node: no carrier takes them.",
    384 OtherUnits "OTHER_UNITS" FailedPrecondition "Other units came back than had left: they are not sold again until a person decides.",
    386 RefundNeedsApproval "REFUND_NEEDS_APPROVAL" FailedPrecondition "The refund is above the limit of the caller: it waits for a second person.",
    388 RecipientMissing "RECIPIENT_MISSING" FailedPrecondition "The desk has not told the node yet who gets the order.",
    387 RefundNotPending "REFUND_NOT_PENDING" FailedPrecondition "The refund does not wait for a second person.",
    385 ExceedsShipped "EXCEEDS_SHIPPED" FailedPrecondition "More of the transfer would be missing than was shipped and has not come.",

    // 400-449: finance.
    400 UnknownEntity "UNKNOWN_ENTITY" NotFound "No such legal entity.",
    401 Unbalanced "UNBALANCED" InvalidArgument "Debits and credits differ.",

    // 402-419: a node's store and its recovery.
    402 NotRecovering "NOT_RECOVERING" FailedPrecondition "The node is not recovering, or not at this step of it.",
    403 RecoveryUnderWay "RECOVERY_UNDER_WAY" FailedPrecondition "The recovery has begun, and goes on by itself.",
    404 UnknownConsumer "UNKNOWN_CONSUMER" NotFound "The node's feed does not wait for such a consumer.",
    405 ConsumerConfigured "CONSUMER_CONFIGURED" FailedPrecondition "The consumer stands in the node's config: take it out first.",
    406 EntriesNotKept "ENTRIES_NOT_KEPT" FailedPrecondition "A consumer needs entries of a feed that are no longer kept.",
    407 BackupUnderWay "BACKUP_UNDER_WAY" ResourceExhausted "A backup is being taken: one at a time.",
    408 Fenced "FENCED" Unavailable "The node opens once the coordinator has answered: repeat with the same id.",

    // 500-549: finance, continued.
    500 NotArchived "NOT_ARCHIVED" NotFound "Entries of this feed were posted before the archive began: finance has no copy.",
    501 ReaderTooSlow "READER_TOO_SLOW" ResourceExhausted "The client took no piece for too long, and the books are not held for it: ask again.",
    502 UnknownAccount "UNKNOWN_ACCOUNT" InvalidArgument "The chart has no such account.",
    503 ControlAccount "CONTROL_ACCOUNT" InvalidArgument "The account is kept by documents alone: a manual journal would part it from its sub-ledger.",
    504 UnknownJournal "UNKNOWN_JOURNAL" NotFound "No manual journal has this id.",
    505 JournalDecided "JOURNAL_DECIDED" FailedPrecondition "The journal was approved or rejected before.",
    506 JournalReversed "JOURNAL_REVERSED" FailedPrecondition "The journal is taken back by another one already, or was never posted.",
    507 PeriodClosed "PERIOD_CLOSED" FailedPrecondition "The day belongs to a period that is closed.",
    508 UnknownInvoice "UNKNOWN_INVOICE" NotFound "No supplier's invoice has this id.",
    509 InvoiceDecided "INVOICE_DECIDED" FailedPrecondition "The invoice is posted or rejected already.",
    510 GoodsNotReceived "GOODS_NOT_RECEIVED" FailedPrecondition "The invoice waits for goods: a person can't accept it before they come.",
    511 UnknownPayment "UNKNOWN_PAYMENT" NotFound "No payment has this id.",
    512 PaymentDecided "PAYMENT_DECIDED" FailedPrecondition "The payment was posted or rejected before.",
    513 InvoiceNotPayable "INVOICE_NOT_PAYABLE" FailedPrecondition "The invoice is not posted, or has less left to pay.",
    514 PeriodState "PERIOD_STATE" FailedPrecondition "The period is not at the step of its close that this takes.",
    515 CloseItemFails "CLOSE_ITEM_FAILS" FailedPrecondition "An item of the checklist fails without a waiver.",
    516 UnknownClose "UNKNOWN_CLOSE" NotFound "The period was never closed.",
    517 UnknownBill "UNKNOWN_BILL" NotFound "The legal entity has written no invoice or credit note with this number.",
    518 BillNotElectronic "BILL_NOT_ELECTRONIC" FailedPrecondition "The document can't be an electronic invoice: details are missing, or it has other taxes than VAT.",

    // 570-589: replicas of a coordinator group.
    570 UnknownMember "UNKNOWN_MEMBER" NotFound "The group has no such member.",
    571 StoreReplaced "STORE_REPLACED" FailedPrecondition "The replica's disk is not the one that joined under its id: give it a new id.",
    572 MemberRemoved "MEMBER_REMOVED" FailedPrecondition "The id belonged to a replica that was removed: it is never used again.",
    573 MemberExists "MEMBER_EXISTS" AlreadyExists "A member with this id or address exists.",
    574 MembersChanging "MEMBERS_CHANGING" Unavailable "Another change of members is under way: repeat when it is done.",
    575 MemberBehind "MEMBER_BEHIND" FailedPrecondition "The learner has not caught up with the log, or was never met: promote it later.",
    576 LastVoter "LAST_VOTER" FailedPrecondition "The change would leave the group without a voter.",
    577 FeatureLevelTooLow "FEATURE_LEVEL_TOO_LOW" FailedPrecondition "The group's feature level does not allow this yet: raise it when every replica is upgraded.",
    578 FeatureLevelNotSpoken "FEATURE_LEVEL_NOT_SPOKEN" FailedPrecondition "A member does not speak this feature level, or has not been heard of: upgrade it first.",
    579 ClockOff "CLOCK_OFF" Unavailable "The leader's clock is off the majority's: another replica takes over.",
    580 TooManySessions "TOO_MANY_SESSIONS" ResourceExhausted "This participant has too many streams open here.",
    581 NotAVoter "NOT_A_VOTER" FailedPrecondition "The member does not vote: it can't do this.",
    582 MajorityWouldBeLost "MAJORITY_WOULD_BE_LOST" FailedPrecondition "Too few of the voters that stay answer: the group could do nothing after the change.",
    583 MemberSilent "MEMBER_SILENT" FailedPrecondition "The member has not answered lately: nothing was changed.",
    584 LeadershipNotTaken "LEADERSHIP_NOT_TAKEN" Unavailable "The voter that was asked to lead did not take over in time: repeat.",
    // 590-599: plans.
    590 InvalidCostTable "INVALID_COST_TABLE" InvalidArgument "The table of a node's costs is not convex, has no end, or is beyond the planner's limits.",
    591 InvalidPlanInput "INVALID_PLAN_INPUT" InvalidArgument "A figure of a plan's input is out of range, or something stands there twice or leads nowhere.",
    592 PlanTooLarge "PLAN_TOO_LARGE" InvalidArgument "More nodes, lanes or items than one plan takes, or amounts whose sums do not fit.",

    // 600-649: reservations.
    600 UnknownReservation "UNKNOWN_RESERVATION" NotFound "No such reservation, or it ended so long ago that it is no longer kept.",
    601 ReservationEnded "RESERVATION_ENDED" FailedPrecondition "The reservation became an order, was released, or its time is over.",
    602 ReservationTooLong "RESERVATION_TOO_LONG" InvalidArgument "Units are kept for an hour at once and 24 hours in all at most.",
    603 ReservationTooLarge "RESERVATION_TOO_LARGE" InvalidArgument "More units than one reservation may keep.",
    604 TooManyReservations "TOO_MANY_RESERVATIONS" ResourceExhausted "As many units are kept in as many places as the group allows: repeat when some are ordered or released.",
    605 ReservationDiffers "RESERVATION_DIFFERS" FailedPrecondition "The order is not of the reservation's channel.",
    // 1900-1999: finance, statements and documents of the office.
    1900 SeveralCurrencies "SEVERAL_CURRENCIES" FailedPrecondition "The books of the entities are in several currencies: they can't be added up.",
    1901 UnknownPayout "UNKNOWN_PAYOUT" NotFound "No payout has this id.",
    1902 UnknownStatement "UNKNOWN_STATEMENT" NotFound "No bank statement has this id.",
    1903 StatementGap "STATEMENT_GAP" FailedPrecondition "The bank statement does not follow the one before it.",
    1904 NothingToResolve "NOTHING_TO_RESOLVE" FailedPrecondition "The line matches, or was resolved before.",
    1905 NotThisDocument "NOT_THIS_DOCUMENT" FailedPrecondition "The payment or payout is none of this account, has another amount, or is on a statement already.",
    1920 UnknownVoucher "UNKNOWN_VOUCHER" NotFound "No voucher has this id.",
    1921 VoucherDecided "VOUCHER_DECIDED" FailedPrecondition "The voucher was posted or rejected before.",
    1922 MoreThanOpen "MORE_THAN_OPEN" FailedPrecondition "Less is open for the order, customer or program.",
    1923 UnknownExchangeRate "UNKNOWN_EXCHANGE_RATE" FailedPrecondition "No exchange rate of the day, or of the days before it, is known.",
    1950 UnknownMetric "UNKNOWN_METRIC" NotFound "No metric has this id.",
    1980 ArrivalsNotWritten "ARRIVALS_NOT_WRITTEN" Unavailable "Finance can't write its second disk, and takes nothing in until it can: repeat with the same id.",
    1981 NoRoom "NO_ROOM" ResourceExhausted "The disk has too little room for this.",

    // 2000-2099: the desk.
    2000 UnknownCustomer "UNKNOWN_CUSTOMER" NotFound "The desk has no such customer, or erased them.",
    2001 UnknownDeskAccount "UNKNOWN_DESK_ACCOUNT" NotFound "The desk has no such account.",
    2002 AccountExists "ACCOUNT_EXISTS" AlreadyExists "The desk has an account of this name.",
    2003 WrongPassword "WRONG_PASSWORD" PermissionDenied "Name and password, or the key, are not of an account that is open.",
    2004 TooManyAttempts "TOO_MANY_ATTEMPTS" ResourceExhausted "Too many wrong passwords were given: wait.",
    2005 WeakPassword "WEAK_PASSWORD" InvalidArgument "The password is too short, or easily guessed.",
    2006 SignInRefused "SIGN_IN_REFUSED" PermissionDenied "The company's identity provider does not vouch for the person, or gives them no role here.",
    2860 CustomerHasOpenOrders "CUSTOMER_HAS_OPEN_ORDERS" FailedPrecondition "Open orders need the customer's address: ship or cancel them, then erase the customer.",
    2861 ListNotWritten "LIST_NOT_WRITTEN" FailedPrecondition "The desk can't write the list by which an erasure or a revocation survives a restore.",
    2050 DeskWorks "DESK_WORKS" FailedPrecondition "The desk that this is a copy of still works: have it hand over.",
    2051 NothingCopied "NOTHING_COPIED" FailedPrecondition "The copy is not whole yet, and can't take over.",
    2052 NoCopy "NO_COPY" FailedPrecondition "This is the desk itself, and no copy of one.",
    2053 CopyBehind "COPY_BEHIND" FailedPrecondition "The desk no longer remembers what changed since then: the copy begins anew.",
    2054 NotHandedOver "NOT_HANDED_OVER" Unavailable "The copy did not take the last changes in time: the desk goes on.",
    2200 NoAnswer "NO_ANSWER" Unavailable "A service that the desk asked did not answer: repeat it with the same id.",

    // 2400-2449: returns over the counter, and their reasons.
    2400 UnknownReturnReason "UNKNOWN_RETURN_REASON" NotFound "The list of reasons for returns and refunds has no such code.",
    2401 ReasonOfOtherGoods "REASON_OF_OTHER_GOODS" InvalidArgument "The reason is for goods that come back, or for goods that the customer keeps, and these are the others.",
    2402 SaleNodeSilent "SALE_NODE_SILENT" FailedPrecondition "The node of the sale can't be asked now: give the amount that is on the receipt.",
    2403 PriceUnknown "PRICE_UNKNOWN" FailedPrecondition "The node has not sold the item lately: give the amount.",
    // 2100-2149: payments of orders.
    2100 UnknownOrderPayment "UNKNOWN_ORDER_PAYMENT" NotFound "The desk has no such payment.",
    2101 PaymentExists "PAYMENT_EXISTS" AlreadyExists "Another payment has this id, or this reference of the provider.",
    2102 NoPaymentProvider "NO_PAYMENT_PROVIDER" FailedPrecondition "The settings of the desk name no payment provider: it takes no cards.",
    2103 PaymentsWait "PAYMENTS_WAIT" ResourceExhausted "Too many commands wait for the payment provider: repeat when it answers.",
    2104 UnknownPaymentCommand "UNKNOWN_PAYMENT_COMMAND" NotFound "No command to the payment provider has this number.",
    2105 PaymentCommandState "PAYMENT_COMMAND_STATE" FailedPrecondition "The command is at another step than this takes.",
    2106 EventNotSigned "EVENT_NOT_SIGNED" PermissionDenied "The event is not signed by the payment provider, or is too old.",
    2107 PaymentNotTaken "PAYMENT_NOT_TAKEN" FailedPrecondition "The order is in another currency, or is paid in another way.",
    // 2250-2299: JSON over HTTP, and webhooks.
    2250 InvalidJson "INVALID_JSON" InvalidArgument "The body is no JSON object.",
    2251 UnknownField "UNKNOWN_FIELD" InvalidArgument "The request has no such field.",
    2252 WrongType "WRONG_TYPE" InvalidArgument "A value has another type than its field.",
    2253 BodyTooLarge "BODY_TOO_LARGE" InvalidArgument "The body has more bytes than are taken.",
    2254 UnknownMethod "UNKNOWN_METHOD" NotFound "There is no such address, or no such method.",
    2255 WrongVerb "WRONG_VERB" InvalidArgument "The address takes another HTTP method.",
    2256 IdempotencyKeyReused "IDEMPOTENCY_KEY_REUSED" InvalidArgument "The idempotency key came with another request before.",
    2257 IdempotencyKeyInUse "IDEMPOTENCY_KEY_IN_USE" ResourceExhausted "The request with this idempotency key is still under way: repeat it in a moment.",
    2270 UnknownWebhook "UNKNOWN_WEBHOOK" NotFound "The desk has no such endpoint.",
    2271 WebhookExists "WEBHOOK_EXISTS" AlreadyExists "The desk has an endpoint of this name.",
    2272 AddressNotPublic "ADDRESS_NOT_PUBLIC" InvalidArgument "The address is not one that events may be sent to: it needs https and a public host, or a setting.",
    2273 TooManyWebhooks "TOO_MANY_WEBHOOKS" FailedPrecondition "The desk has as many endpoints as it takes: remove one.",
    // 2450-2499: badges at the sites, decisions of office people, tokens of the identity provider.
    2450 UnknownBadge "UNKNOWN_BADGE" PermissionDenied "No person of this site has this badge.",
    2451 WrongPin "WRONG_PIN" PermissionDenied "Badge and PIN don't belong together.",
    2452 BadgeLocked "BADGE_LOCKED" ResourceExhausted "Too many wrong PINs were given for the badge: wait, or get a new PIN at the desk.",
    2453 WeakPin "WEAK_PIN" InvalidArgument "The PIN has the wrong length, or is easily guessed.",
    2454 BadgeTaken "BADGE_TAKEN" AlreadyExists "Another person has this badge.",
    2455 UnknownDecision "UNKNOWN_DECISION" NotFound "The desk has no such decision.",
    2456 DecisionTooLate "DECISION_TOO_LATE" FailedPrecondition "The decision reached its site too late, and was not carried out: decide again.",
    2457 TokenMissing "TOKEN_MISSING" PermissionDenied "The service takes people by way of a desk only with the signed token of the company's identity provider.",
    2458 TokenUnchecked "TOKEN_UNCHECKED" Unavailable "The service does not have the identity provider's keys yet: repeat in a moment.",
    // 2550-2599: messages to customers, the page of their order, exceptions by mail.
    2550 UnknownPlaceholder "UNKNOWN_PLACEHOLDER" InvalidArgument "The text names a placeholder that its message does not have.",
    2551 UnknownMessage "UNKNOWN_MESSAGE" NotFound "There is no such message, or no such kind of messages.",
    2552 NoMailServer "NO_MAIL_SERVER" FailedPrecondition "The settings of the desk name neither a mail server nor a folder for mails.",
    2553 MailNotTaken "MAIL_NOT_TAKEN" FailedPrecondition "The mail server did not take the mail.",
    2554 PickupCodeMissing "PICKUP_CODE_MISSING" InvalidArgument "The desk sends no code to the customer of this order: give one.",
    2555 LinkEnded "LINK_ENDED" NotFound "No order has this link, or its time is over.",
    2556 ReturnTooLate "RETURN_TOO_LATE" FailedPrecondition "The time in which customers return these goods by themselves is over.",
    2557 UnknownAlert "UNKNOWN_ALERT" NotFound "Nobody of this name gets exceptions by mail.",

    // 2350-2399: the floor, where people of a site work with handhelds.
    2350 StepTaken "STEP_TAKEN" AlreadyExists "The node has taken this step of the handheld, or a later one.",
    2351 TooManyHandhelds "TOO_MANY_HANDHELDS" ResourceExhausted "The node keeps the numbers of as many handhelds as it can: one that is not used must be forgotten first.",
    2352 TooManyRefusedSteps "TOO_MANY_REFUSED_STEPS" ResourceExhausted "Too many refused steps wait for a person: put them right first.",
    2353 UnknownRefusedStep "UNKNOWN_REFUSED_STEP" NotFound "No refused step with this number waits for a person.",
    2354 NoPrice "NO_PRICE" FailedPrecondition "The price list of the site has no price for the item.",
    2355 PrinterSilent "PRINTER_SILENT" Unavailable "The printer does not answer, or refuses to print.",
    2356 DrawerClosed "DRAWER_CLOSED" FailedPrecondition "The drawer is closed: open it with its float.",
    2357 DrawerOpen "DRAWER_OPEN" FailedPrecondition "The drawer is open: count it first.",
    2358 DrawerNotPending "DRAWER_NOT_PENDING" FailedPrecondition "No count of the drawer waits for a second person.",
    2359 PriceNeedsApproval "PRICE_NEEDS_APPROVAL" FailedPrecondition "The price is so far below the list that a second person has to agree.",

    // 2600-2649: parcels at carriers.
    2600 CarrierRefuses "CARRIER_REFUSES" FailedPrecondition "The carrier refuses the parcel, and says why: mend its address or its weight, and print the label again.",
    2601 CarrierSilent "CARRIER_SILENT" Unavailable "The carrier does not answer: repeat in a moment.",
    2602 NoCarrier "NO_CARRIER" FailedPrecondition "The settings of the desk name no carrier.",
    2603 UnknownParcel "UNKNOWN_PARCEL" NotFound "The desk has no parcel with this number.",
    2604 ParcelState "PARCEL_STATE" FailedPrecondition "The state of the parcel does not allow this.",

    // 2750-2799: partners who exchange files.
    2750 UnknownPartner "UNKNOWN_PARTNER" NotFound "The settings of the desk name no such partner, or one without a warehouse.",
    2751 UnknownPartnerFile "UNKNOWN_PARTNER_FILE" NotFound "No partner brought a file with this number.",
    2752 PartnerFileState "PARTNER_FILE_STATE" FailedPrecondition "The file does not wait for a person.",
    2753 UnknownShippingOrder "UNKNOWN_SHIPPING_ORDER" NotFound "The partner got no shipping order with this number.",
    2754 NoStockDifference "NO_STOCK_DIFFERENCE" NotFound "The partner's last report agrees with the stock of this item, or does not have it.",
    2755 PartnerSilent "PARTNER_SILENT" Unavailable "The partner's folder can't be reached: its trouble says why.",
    // 2650-2699: exchanges, and accounts of orders.
    2650 NothingToExchange "NOTHING_TO_EXCHANGE" FailedPrecondition "So many units of the line are neither with the customer nor back without a refund.",
    2651 ExchangeNotPriced "EXCHANGE_NOT_PRICED" InvalidArgument "The new goods need a price: that of the list is another one than for the old goods, or the given one is negative or in another currency than the order.",
    // 2700-2749: moving in, gift cards.
    2700 RowsBooked "ROWS_BOOKED" FailedPrecondition "Rows of the document are booked already, with other values or in another document.",
    2821 OpeningStockBooked "OPENING_STOCK_BOOKED" FailedPrecondition "The site has opening stock of the item already, from another import.",
    2701 UnknownGiftCard "UNKNOWN_GIFT_CARD" NotFound "The desk has no gift card of this number.",
    2702 GiftCardShort "GIFT_CARD_SHORT" FailedPrecondition "So much is not left on the gift card, or it is in another currency.",
    2704 GiftCardBlocked "GIFT_CARD_BLOCKED" FailedPrecondition "The gift card was blocked as lost or stolen.",
    // 2500-2549: the price list.
    2500 UnknownPriceChange "UNKNOWN_PRICE_CHANGE" NotFound "The desk has no such change of prices.",
    2501 PriceChangeDecided "PRICE_CHANGE_DECIDED" FailedPrecondition "The change of prices does not wait for a second person.",
    2502 PriceTwice "PRICE_TWICE" InvalidArgument "Two prices of a change are for the same item, channel, currency and days.",
    2503 UnknownPrice "UNKNOWN_PRICE" NotFound "The list has no such price.",
    2504 PriceNeedsReason "PRICE_NEEDS_REASON" InvalidArgument "The price is not that of the list: say why.",
    2505 PriceChangeOutdated "PRICE_CHANGE_OUTDATED" FailedPrecondition "A price of the change is over, or no longer in the list: reject the change, and ask for it anew.",
    3810 QuoteExpired "QUOTE_EXPIRED" FailedPrecondition "The order's quote has expired, was replaced, or is another order's: ask for a new quote.",
    3811 QuoteDiffers "QUOTE_DIFFERS" FailedPrecondition "The order's goods, prices, customer or country are not those of its quote.",

    // Promotions.
    3800 UnknownPromotion "UNKNOWN_PROMOTION" NotFound "The desk has no such promotion.",
    3801 PromotionState "PROMOTION_STATE" FailedPrecondition "The state of the promotion does not allow this.",
    3802 DiscountCodeExists "DISCOUNT_CODE_EXISTS" AlreadyExists "A promotion has this discount code already.",

    // Suppliers, purchases and planning at the desk.
    3700 UnknownSupplier "UNKNOWN_SUPPLIER" NotFound "The desk has no such supplier.",
    3701 SupplierExists "SUPPLIER_EXISTS" AlreadyExists "Another supplier has this id, VAT number or name.",
    3702 SupplierNotActive "SUPPLIER_NOT_ACTIVE" FailedPrecondition "The supplier is not approved, or is blocked or merged.",
    3703 SupplierChangeDecided "SUPPLIER_CHANGE_DECIDED" FailedPrecondition "The change does not wait for a decision.",
    3704 InvalidBankAccount "INVALID_BANK_ACCOUNT" InvalidArgument "The bank account is missing, or fails its check.",
    3705 BankAccountChanged "BANK_ACCOUNT_CHANGED" FailedPrecondition "The supplier's bank account changed after the payment was prepared.",
    3706 PurchaseOrderState "PURCHASE_ORDER_STATE" FailedPrecondition "The purchase order's state does not allow this.",
    3707 UnknownPaymentRun "UNKNOWN_PAYMENT_RUN" NotFound "There is no such payment run.",
    3708 UnknownDocument "UNKNOWN_DOCUMENT" NotFound "The desk has no such document.",
    3709 UnreadableDocument "UNREADABLE_DOCUMENT" InvalidArgument "The document can't be read.",
    3710 UnknownProposal "UNKNOWN_PROPOSAL" NotFound "There is no such open proposal.",
    3711 ProposalChanged "PROPOSAL_CHANGED" FailedPrecondition "The proposal has changed since it was shown.",

    // 3835-3844: tenders at a till.
    3835 TendersDiffer "TENDERS_DIFFER" InvalidArgument "The tenders don't add up to the amount.",
    3836 GiftCardsOffline "GIFT_CARDS_OFFLINE" FailedPrecondition "The desk keeps the gift cards, and the node can't reach it.",
    3837 ExchangeCreditShort "EXCHANGE_CREDIT_SHORT" FailedPrecondition "The return has less exchange credit left.",
    3838 RefundTenderDiffers "REFUND_TENDER_DIFFERS" FailedPrecondition "The sale received less in this tender than the refund pays.",
    3839 GiftCardSpent "GIFT_CARD_SPENT" FailedPrecondition "A gift card of the sale was spent, so the sale can't be voided.",
    3840 RestoreUnchecked "RESTORE_UNCHECKED" FailedPrecondition "This waits until a person has made a check after the restore.",
    3821 PromotionNotGranted "PROMOTION_NOT_GRANTED" FailedPrecondition "The node did not grant these promotions to this sale.",
}

/// A business refusal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reject {
    /// Why.
    pub reason: Reason,
    /// For people: what is wrong, and what to do next where that is known.
    pub message: String,
    /// The field of the request that is at fault, as a path: `lines[2].quantity`. Empty: none in particular.
    pub field: String,
}

impl Reject {
    /// With a message.
    pub fn new(reason: Reason, message: impl Into<String>) -> Self {
        Self { reason, message: message.into(), field: String::new() }
    }

    /// Names the field at fault.
    #[must_use]
    pub fn field(mut self, field: impl Into<String>) -> Self {
        self.field = field.into();
        self
    }

    /// Nests the faulty field under `outer`: `quantity` becomes `lines[2].quantity`.
    #[must_use]
    pub fn within(mut self, outer: &str) -> Self {
        self.field = if self.field.is_empty() { outer.to_owned() } else { format!("{outer}.{}", self.field) };
        self
    }
}

/// Refuses the value of a field.
pub fn invalid(field: &str, message: impl Into<String>) -> Reject {
    Reject::new(Reason::InvalidValue, message).field(field)
}

impl fmt::Display for Reject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} [{}]", self.message, self.reason.code())?;
        if !self.field.is_empty() {
            write!(f, " at {}", self.field)?;
        }
        Ok(())
    }
}

impl std::error::Error for Reject {}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn codes_and_numbers_are_unique_and_read_back() {
        let codes: BTreeSet<_> = Reason::ALL.iter().map(|reason| reason.code()).collect();
        let numbers: BTreeSet<_> = Reason::ALL.iter().map(|reason| reason.number()).collect();
        assert_eq!((codes.len(), numbers.len()), (Reason::ALL.len(), Reason::ALL.len()));
        for reason in Reason::ALL {
            assert_eq!(Reason::from_number(reason.number()), Some(*reason));
        }
    }

    #[test]
    fn fields_nest() {
        let reject = Reject::new(Reason::MissingField, "quantity is missing").field("quantity").within("lines[2]");
        assert_eq!(reject.to_string(), "quantity is missing [MISSING_FIELD] at lines[2].quantity");
    }
}
