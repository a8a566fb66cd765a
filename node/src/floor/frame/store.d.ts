// Types of store.js, for scripts that are type-checked.

/** Keys and values that are stored in the same write as steps. */
export type Notes = [string, unknown][];
export type Noted = (numbers: number[]) => Notes;

export function get<T = any>(key: string): Promise<T | undefined>;
export function put(key: string, value: unknown): Promise<unknown>;
export function forget(key: string): Promise<unknown>;
export function add(steps: object[], noted?: Noted): Promise<number[]>;
export function queue(): Promise<{ count: number; first: { number: number } | null }>;
export function undo(numbers: number[], noted?: () => Notes): Promise<boolean>;
export function name(): Promise<string>;
export function jobs(): Promise<Map<string, { over?: number }>>;
