// Swallows the second tap of a double tap, also when the first one has changed the buttons or opened another page. It is no module, so that it runs
// before the page has any button.

{
  /** A second tap within this time, and this near, is a slip. */
  const GUARD_MS = 500;
  const RADIUS_PX = 40;
  /** Buttons that are meant to be tapped in a row: quantities and quick keys of the till. */
  const REPEATS = '.stepper, .tiles';

  /** @type {{ x: number, y: number, at: number }} */
  let last = JSON.parse(sessionStorage.getItem('tap') ?? '{}');

  /** Covers the place of the last tap, so that nothing below it gets the focus or lights up. */
  const cover = () => {
    const left = last.at + GUARD_MS - Date.now();
    if (!(left > 0 && left <= 2 * GUARD_MS)) return;
    const guard = document.createElement('div');
    guard.className = 'tap-guard';
    Object.assign(guard.style, { left: `${last.x - RADIUS_PX}px`, top: `${last.y - RADIUS_PX}px`, width: `${2 * RADIUS_PX}px`, height: `${2 * RADIUS_PX}px` });
    guard.addEventListener('mousedown', (event) => event.preventDefault());
    document.documentElement.append(guard);
    setTimeout(() => guard.remove(), left);
  };

  cover();
  document.addEventListener('click', (event) => {
    const button = event.target instanceof Element ? event.target.closest('a, button') : null;
    // Keys have no place.
    if (!button || !event.detail) return;
    // Not the present time: a busy handheld hears taps late.
    const tap = { x: event.clientX, y: event.clientY, at: Date.now() - (performance.now() - event.timeStamp) };
    if (Math.abs(tap.at - last.at) < GUARD_MS - 20 && Math.abs(tap.x - last.x) < RADIUS_PX && Math.abs(tap.y - last.y) < RADIUS_PX) {
      event.preventDefault();
      event.stopPropagation();
    } else if (!button.closest(REPEATS)) {
      last = tap;
      sessionStorage.setItem('tap', JSON.stringify(tap));
      cover();
    }
  }, true);
}
