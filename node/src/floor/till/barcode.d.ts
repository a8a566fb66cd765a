// Types of barcode.js, for scripts that are type-checked.

export function barcode(text: string): SVGElement | null;
