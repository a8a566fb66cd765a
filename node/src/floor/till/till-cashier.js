// Another cashier takes the till over by badge and PIN. The basket stays.

import t from './texts.js';
import { FIRST, Refusal, input, labelled, open, terms } from './till-screen.js';
import { save, state } from './till-state.js';

/** @param {string} [scanned] */
export function changeCashier(scanned = '') {
  const takesCodes = { 'data-takes': 'codes', required: 'required' };
  const badge = input('badge', { ...takesCodes, ...(scanned ? {} : FIRST), value: scanned });
  const pin = input('pin', { ...takesCodes, ...(scanned ? FIRST : {}), type: 'password', inputmode: 'numeric' });
  const signIn = async () => {
    if (!pin.value) return pin.focus();
    const body = new URLSearchParams({ node: terms.site, badge: badge.value, pin: pin.value, then: '/sell' });
    pin.value = '';
    const answered = await fetch('/sign-in', { method: 'POST', body }).catch(() => null);
    if (!answered?.ok) {
      const page = new DOMParser().parseFromString(await answered?.text() ?? '', 'text/html');
      throw new Refusal(page.querySelector('.said')?.textContent || t('needs_wifi'));
    }
    // The last sale may show numbers of gift cards.
    state.sold = null;
    await save();
    return location.reload();
  };
  open(t('till_change_cashier'), [labelled(t('till_own_badge'), badge), labelled(t('till_own_pin'), pin)], { submit: [t('till_continue'), signIn], scans: badge });
}
