// Texts as bars that every scanner reads: Code 128, set B.

/** Widths of bars and gaps, in turns, for each value. */
const patterns = '{{patterns}}'.split(' ');
const START = 104;
const STOP = 106;
/** Room beside the bars, in widths of the thinnest one. */
const QUIET = 10;

/** The bars of a text; null: it has letters that they can't say. */
export function barcode(text) {
  const values = Array.from(text, (letter) => letter.charCodeAt(0) - 32);
  if (!text || values.some((value) => value < 0 || value > 94)) return null;
  const check = values.reduce((sum, value, at) => sum + value * (at + 1), START) % 103;
  let at = QUIET;
  let path = '';
  for (const value of [START, ...values, check, STOP]) {
    Array.from(patterns[value], Number).forEach((width, n) => {
      if (n % 2 === 0) path += `M${at} 0h${width}v1h-${width}z`;
      at += width;
    });
  }
  const made = (name, attributes) => {
    const element = document.createElementNS('http://www.w3.org/2000/svg', name);
    Object.entries(attributes).forEach(([key, value]) => element.setAttribute(key, value));
    return element;
  };
  const picture = made('svg', { viewBox: `0 0 ${at + QUIET} 1`, preserveAspectRatio: 'none', class: 'bars', role: 'img', 'aria-label': text });
  picture.append(made('path', { d: path, 'shape-rendering': 'crispEdges' }));
  return picture;
}
