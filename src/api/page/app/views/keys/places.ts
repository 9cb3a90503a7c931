/** Addresses of keys and folders in the page. */

import type { Parameters } from '../../../../../wire/http/api.ts';
import { href } from '../../shell/address.ts';
import { fitsInPath } from './pairs.ts';

export function keyHref(path: string, query: Parameters = {}): string {
  // A browser resolves `..` and the agent redirects `//`, so such a path is one segment.
  if (path === '.' || path === '..') return href(['keys', ''], { ...query, key: path });
  return href(['keys', ...(fitsInPath(path) ? path.split('/') : [path])], query);
}

export const parentOf = (path: string): string =>
  path.slice(0, path.replace(/\/$/, '').lastIndexOf('/') + 1);

/** The title of a key or folder, and the links to the folders above it. */
export function headOf(path: string, dc: string) {
  const nameOf = (of: string) =>
    of === '' ? 'Keys' : of.slice(parentOf(of).length).replace(/(.)\/$/, '$1');
  const trail: { title: string; href: string }[] = [];
  for (let at = path; at !== '';) {
    at = parentOf(at);
    trail.unshift({ title: nameOf(at), href: keyHref(at, { dc }) });
  }
  return { title: nameOf(path), trail };
}
