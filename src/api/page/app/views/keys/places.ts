/** Addresses of keys and folders in the page. */

import type { Parameters } from '../../data/client.ts';
import { href } from '../../shell/address.ts';

export function keyHref(path: string, query: Parameters = {}): string {
  // A browser would resolve `..`, so such a path is one segment.
  return href(['keys', ...(/(^|\/)\.\.?(\/|$)/.test(path) ? [path] : path.split('/'))], query);
}

export const parentOf = (path: string): string => path.replace(/[^/]*\/?$/, '');

/** The title of a key or folder, and the links to the folders above it. */
export function headOf(path: string, dc: string) {
  const nameOf = (of: string) =>
    of === '' ? 'Keys' : of.slice(parentOf(of).length).replace(/(.)\/$/, '$1');
  const trail: { title: string; href: string }[] = [];
  for (let at = path; at !== ''; ) {
    at = parentOf(at);
    trail.unshift({ title: nameOf(at), href: keyHref(at, { dc }) });
  }
  return { title: nameOf(path), trail };
}
