// Types of texts.js, which the node generates.

export default function t(name: string, values?: Record<string, string | number>): string;
