// Types of parts.js, for scripts that are type-checked.

export type Child = Node | string | null | undefined;
export interface Looks { sku?: string; picture?: string; options?: [string, string][] }

export function el<K extends keyof HTMLElementTagNameMap>(name: K, attributes?: Record<string, unknown>, ...children: Child[]): HTMLElementTagNameMap[K];
export function say(kind: 'fine' | 'care' | 'stop', text: string, next?: boolean): void;
export function short(of: Looks & { name: string }): string;
export function picture(of: Looks): HTMLImageElement | null;
export function appearance(of: Looks | null | undefined): HTMLElement | null;
export function go(address: string): void;
export function money(minor: number, of: { currency: string; digits: number }): string;
export function time(ms: number, date?: boolean): string;
export function when(ms: number): string;
