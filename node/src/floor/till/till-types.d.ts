// Data of the till's scripts. Amounts are minor units, and rates parts per million.

import type { Looks } from './parts.js';

export type Fields = [string, string | number][];
export type TenderKind = 'cash' | 'card' | 'gift_card' | 'store_credit' | 'exchange';

/** `Terms` in till/mod.rs. */
export interface Terms {
  site: string; currency: string; digits: number; notes: number[]; seller: string[];
  policy: string; terminal: boolean; reader: boolean; seat: string; drawer: string; drawer_open: boolean;
  manager: boolean; limit_minor: number | null; limit_ppm: number | null; gift_cards_minor: number;
  price_reasons: string[]; keys: Goods[]; returnable: Returnable | null;
}

/** `CodeEntry` in bundle.rs. */
export interface Goods extends Looks {
  item: string; name: string; contents?: string; codes?: Record<string, number>; shared?: boolean;
  price_minor?: number; steps?: [number, number][]; taxes_ppm?: number[]; included_ppm?: number[]; parts?: [string, number][]; multibuy?: Multibuy;
  basket?: { offers: BasketOffer[]; with_items: boolean; with_order: boolean }; online_offers?: string[];
  offer?: { name: string; each_minor: number; prior_minor?: number | null; until_ms: number };
  age?: number; serials?: boolean; tracked?: boolean; ended?: boolean; pinned?: boolean; needs_rate?: boolean;
}

/** `Multibuy` in promotions/catalog.rs. */
export interface Multibuy { id: string; name: string; buy: number; get: number; percent_ppm: number; set: number; amount_minor: number; most: number; until_ms: number }

/** `BasketOffer` in promotions/catalog.rs. */
export interface BasketOffer {
  id: string; name: string; rank: number; order: boolean; tiers: [number, number, number][]; by_quantity: boolean; each: boolean; min_spend: number; min_quantity: number;
  after_discounts: boolean; cap: number; with_items: boolean; with_order: boolean; until_ms: number;
}

/** `Returnable` in till/returns.rs. */
export interface Returnable {
  proof: 'receipt' | 'other_store' | 'order' | 'none'; title: string; step: Fields;
  lines: { id: string; goods: Goods; quantity: number; paid_minor: number | null; unit_minor: number | null; exchanged: number; bundle: string; offers: string[] }[];
  reasons: { code: string; text: string; fee_ppm: number; unsellable: boolean }[];
  void: Payment[] | null;
  unpaid: string | null;
}

/** A serial number, or a whole GS1 scan with its lot or serial number. */
export type Unit = ['serial' | 'unit', string];
export interface Discount { kind: 'percent' | 'off'; value: number }
export interface Line { goods: Goods; quantity: number; units: Unit[]; typed?: number; rate?: number; discount?: Discount; confirmed?: boolean }
/** `reference`: a gift card's number, or the return that gave an exchange's credit. `by_reader`: a refund needs no terminal. */
export interface Payment { kind: TenderKind; minor: number; tendered?: number; reference?: string; by_reader?: boolean; approval?: Approval }
/** A card that the till's reader has approved. */
export interface Approval { attempt: string; reference: string; card: string }
export interface Load { number: string; minor: number; drawn: boolean; credit?: boolean }
/** Goods that come back in an exchange. `sent`: the number of their return, once it is on its way. */
export interface TradeIn { fields: Fields; names: string; minor: number | null; original: Payment[] | null; sent?: string; drawn?: string; is_order?: boolean }

/** `shown` is the amount after all discounts, and `paid` the same with added taxes. `prior`: the lowest price of the 30 days before a reduction. */
export interface QuotedLine { each: number; prior?: number | null; shown: number; paid: number; manual: number; offers: [string, number][]; age?: number | null; ended?: boolean; is_swap?: boolean }
export interface Quote {
  lines: QuotedLine[]; age: number; verdicts: string[];
  /** The discount that a manager has yet to approve. */
  approval: { sale: string; cut: number } | null;
}

export interface Basket {
  id: string; lines: Line[]; loads: Load[]; codes: string[]; discount?: Discount; why: string; customer: string;
  /** Age that the cashier has checked. */
  age: number;
  /** Offers that need Wi-Fi, and that the customer agreed to do without. */
  forgone?: string[];
  agreed?: { proof: string; cut: number };
  quote: Quote;
  /** The node priced it, or else the device. */
  online: boolean;
  /** The node's reason for refusing to price it. */
  problem?: string;
  tradeIn?: TradeIn; payments: Payment[]; paidOut: Payment[];
  /** The node's tickets for returned units that may be swapped at their price. */
  swaps?: string[];
  /** A payment at the card reader that has no outcome yet. */
  attempt?: { id: string; minor: number };
  /** Payments begun at the terminal, removed ones included. */
  charges: number;
  /** Time of the last change. */
  at: number;
}
