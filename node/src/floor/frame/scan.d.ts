// Types of scan.js, for scripts that are type-checked.

export function plain(text: string): string;
export function codeAmong(lines: { sku?: string, item?: string, codes?: Record<string, number> }[], text: string): string;
export function listen(scanned: (text: string) => unknown, typed?: (n: number) => unknown): void;
export function answer(kind: 'good' | 'done' | 'wrong'): void;
export function camera(place: Element, scanned: (text: string) => unknown): Promise<void>;
export function isBadge(text: string): boolean;
