// Scanners that type, the camera, and the sounds that answer them.

import { say } from './parts.js';
import t from './texts.js';

const FNC1 = '\u001d';
/** A scanner types faster than a person: at most so many milliseconds for each character, and nobody scans so soon after a letter was typed. */
const FAST = 40;
const PAUSE = 150;

/** A code as lists have it: GTINs with 14 digits, other texts as they are. Of a GS1 element string, its GTIN. */
export function plain(text) {
  let code = text.trim();
  const kind = /^\][A-Za-z][0-9a-z]/.test(code) ? code.slice(1, 3) : '';
  if (kind) code = code.slice(3);
  const elements = code.replaceAll('(', '').replaceAll(')', '').replaceAll(FNC1, '');
  const gtin = /^0[12](\d{14})/.exec(elements);
  if (gtin && (kind || code.startsWith('(') || code.startsWith(FNC1) || code.length > 16)) return gtin[1];
  const link = /^https?:\/\/.*\/01\/(\d{8,14})/i.exec(code);
  if (link) return link[1].padStart(14, '0');
  return /^\d+$/.test(code) && [8, 12, 13, 14].includes(code.length) ? code.padStart(14, '0') : code;
}

/** Since when this page hears scans; 0: it does not yet. */
export let heard = 0;

/** Hears scans anywhere on the page. `scanned` gets the text, `typed` a number that a person typed without a field. */
export function listen(scanned, typed = () => {}) {
  heard = performance.now();
  let text = '';
  let last = 0;
  let field = null;
  /** Where the text begins, and where it went on after the last pause: a quantity that was typed may stand before a scan. */
  let all = null;
  let burst = null;
  document.addEventListener('keydown', (event) => {
    const letter = event.ctrlKey && event.key === ']' ? FNC1 : event.key;
    if ((event.ctrlKey && letter !== FNC1) || event.altKey || event.metaKey) return;
    // Not the present time: a page that draws hears keys late.
    const now = event.timeStamp;
    const isFast = ({ at, time }) => text.length - at > 2 && now - time < FAST * (text.length - at + 1);
    if (event.key === 'Enter' || (event.key === 'Tab' && text && isFast(burst))) {
      const isQuantity = burst?.at > 0 && /^\d{1,4}$/.test(text.slice(0, burst.at));
      const scan = text && (isQuantity ? [burst] : [all, burst]).find(isFast);
      const read = scan ? text.slice(scan.at) : text;
      text = '';
      if (!read || (field && !scan) || (field && field.dataset.takes === 'codes')) return;
      event.preventDefault();
      if (field) field.value = scan.before;
      // The rest of a code may be the code of something else.
      if (scan && scan.time - heard < FAST) { say('stop', t('scan_again')); answer('wrong'); return; }
      if (/^\d{1,3}$/.test(read)) typed(Number(read)); else scanned(read);
      return;
    }
    if (letter.length !== 1) return;
    // Letters that were typed into another field are no part of this scan.
    const isNew = !text || now - all.time > 2000 + FAST * text.length || (field && field !== event.target && now - last > PAUSE);
    if (isNew) { text = ''; field = event.target.matches?.('input, textarea, select') ? event.target : null; }
    if (isNew || now - last > PAUSE) burst = { at: text.length, time: now, before: field?.value ?? '' };
    if (isNew) all = burst;
    last = now;
    text += letter;
    // A blank would press the button that has the focus.
    if (letter === FNC1 || (letter === ' ' && text.length > 1 && !field)) event.preventDefault();
  }, true);
}

let sounds = null;

function tone(pitch, from, length) {
  const wave = sounds.createOscillator();
  const volume = sounds.createGain();
  wave.type = 'square';
  wave.frequency.value = pitch;
  volume.gain.value = 0.08;
  wave.connect(volume).connect(sounds.destination);
  wave.start(sounds.currentTime + from);
  wave.stop(sounds.currentTime + from + length);
}

/** Answers without being looked at: `good` is short and high, `done` rises, `wrong` is long, low and twice. */
export function answer(kind) {
  navigator.vibrate?.({ good: 40, done: [40, 60, 40], wrong: [200, 80, 200] }[kind]);
  try {
    sounds ??= new AudioContext();
    if (kind === 'good') tone(1200, 0, 0.07);
    if (kind === 'done') { tone(900, 0, 0.08); tone(1400, 0.1, 0.12); }
    if (kind === 'wrong') { tone(180, 0, 0.25); tone(180, 0.33, 0.25); }
  } catch { /* A device without sound still shakes and shows. */ }
}

/** A button that scans with the camera, where the browser can. */
export async function camera(place, scanned) {
  if (!('BarcodeDetector' in globalThis) || !navigator.mediaDevices?.getUserMedia) return;
  const formats = await BarcodeDetector.getSupportedFormats().catch(() => []);
  if (!formats.length) return;
  const button = document.createElement('button');
  button.type = 'button';
  button.textContent = t('camera');
  place.append(button);
  button.addEventListener('click', async () => {
    const picture = document.createElement('video');
    const detector = new BarcodeDetector({ formats });
    let stream;
    try {
      stream = await navigator.mediaDevices.getUserMedia({ video: { facingMode: 'environment' } });
    } catch {
      button.textContent = t('no_camera');
      return;
    }
    button.hidden = true;
    picture.className = 'camera';
    picture.srcObject = stream;
    picture.playsInline = true;
    button.before(picture);
    await picture.play();
    for (let tries = 0; tries < 200; tries += 1) {
      const [found] = await detector.detect(picture).catch(() => []);
      if (found) { scanned(found.rawValue); break; }
      await new Promise((resolve) => { setTimeout(resolve, 100); });
    }
    stream.getTracks().forEach((track) => track.stop());
    picture.remove();
    button.hidden = false;
  });
}

/** Like `plain`, for a job's lines. They know a renamed item by its first SKU, and show the current one. */
export function codeAmong(lines, text) {
  const code = plain(text);
  const renamed = lines.find((line) => line.sku === code);
  return renamed && !lines.some((line) => line.codes?.[code]) ? plain(renamed.item) : code;
}

/** Whether a code has the form of a badge's, which no message may repeat. */
export const isBadge = (text) => /^[0-9A-Z]{4}(-[0-9A-Z]{4}){2}$/i.test(text.trim().replace(/^\][A-Za-z]\w/, ''));
