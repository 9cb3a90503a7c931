/** Keys that work in every view. The search box lists them. */

import { signal } from '@preact/signals';
import { VIEWS } from '../views/table.ts';
import { go, href } from './address.ts';

export const isSearching = signal(false);

/** How long after `g` the key of a view counts. */
const CHORD_MS = 1_500;

const FOCUSED_BY: Readonly<Record<string, string>> = {
  f: '.text-filter input',
  j: '.table-row a',
};

export function followKeys(): void {
  let chordAt = -CHORD_MS;
  addEventListener('keydown', (event) => {
    const { key, target, timeStamp } = event;
    if (event.defaultPrevented || event.altKey || !(target instanceof Element)) return;
    const hasModifier = event.ctrlKey || event.metaKey;
    const isTyping = target.closest('input, textarea, select, [contenteditable], dialog') !== null;
    if (hasModifier ? key !== 'k' : isTyping) return;
    const view = timeStamp - chordAt < CHORD_MS && VIEWS.find((one) => one.key === key);
    chordAt = key === 'g' ? timeStamp : -CHORD_MS;
    if (hasModifier || key === '/' || key === '?') isSearching.value = true;
    else if (view) go(href([view.id]));
    else if (key in FOCUSED_BY && !(key === 'j' && target.closest('.table'))) {
      document.querySelector<HTMLElement>(FOCUSED_BY[key] ?? '')?.focus();
    } else return;
    event.preventDefault();
  });
}
