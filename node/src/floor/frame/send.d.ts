// Types of send.js, for scripts that are type-checked.

import type { Noted, Notes } from './store.js';

export type Fields = (string | number)[][] | Record<string, string | number>;
export interface Answer { ok?: boolean; later?: boolean; half?: boolean; anyway?: boolean; said?: string; go?: string | null }

export function send(): Promise<void>;
export function made(fields: Fields): Promise<object>;
export function keep(list: Fields[], noted?: Noted, lasts?: boolean): Promise<number[]>;
export function flush(): Promise<void>;
export function ask(fields: Fields, noted?: Noted, more?: { refused?: () => Notes; then?: Fields | null }): Promise<Answer>;
export function heard(answers: boolean): void;
export function look(): Promise<void>;
export function isReached(): boolean;
