/** Makes the reports of an untrusted site safe to show to an operator of its hub. */

import { sentRemedy } from '../../base/shell/remedy.ts';
import { printable } from '../../base/text/printable.ts';

/**
 * Reports are printed to a terminal, with commands to copy. So those of a site lose their control
 * characters, and its remedies are marked as its own, and are no longer commands.
 */
export function defused(value: unknown, site: string): unknown {
  if (typeof value === 'string') return printable(value);
  if (Array.isArray(value)) return value.map((one) => defused(one, site));
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value;
  const said = Object.entries(value).find(([key]) => /^remedy$/i.test(key))?.[1];
  const remedy = typeof said === 'string' && said !== '' && quoteRemedy(site, printable(said));
  const fields = Object.entries(value).map(([key, one]) => {
    // Only the parts of a remedy are shown.
    if (/^remedyParts$/i.test(key)) return [key, remedy ? sentRemedy([remedy]).RemedyParts : []];
    return [printable(key), (/^remedy$/i.test(key) && remedy) || defused(one, site)];
  });
  return Object.fromEntries(fields);
}

/** The commands in it are shown only if a shell would take all their words as they are. */
function quoteRemedy(site: string, text: string): string {
  const pieces = text.split('"');
  const isPlain =
    pieces.length % 2 === 1 &&
    !/[$`!\\]/.test(text) &&
    pieces.every((piece, index) => index % 2 === 0 || /^[\w .,:=@/-]*$/.test(piece));
  return isPlain || !text.includes('"mobius ')
    ? `The untrusted site ${site} suggests, for its own hosts: ${text}`
    : `The untrusted site ${site} suggests a command that is not safe to paste here. Run "mobius status" on one of its hosts.`;
}
