/** Light or dark: as the system has it, unless the other one was chosen. */

import { store, stored } from '../data/stored.ts';

const { dataset } = document.documentElement;
dataset['theme'] = stored('theme');

export function switchTheme(): void {
  const system = matchMedia('(prefers-color-scheme: dark)').matches ? 'dark' : 'light';
  const next = (dataset['theme'] || system) === 'dark' ? 'light' : 'dark';
  const chosen = next === system ? '' : next;
  dataset['theme'] = chosen;
  store('theme', chosen);
}
