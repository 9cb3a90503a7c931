/** The metadata of a node as TXT records. */

import type { Node } from '../../model/catalog/catalog.ts';
import { type DnsRecord, type RecordOwner, textRecord } from '../../wire/dns/message.ts';

/** Values of keys with this prefix are the whole text of the record. */
const WHOLE_TEXT = 'rfc1035-';

export function nodeTexts(node: Node, owner: RecordOwner): readonly DnsRecord[] {
  return Object.entries(node.Meta ?? {}).map(([key, value]) =>
    textRecord(owner, key.toLowerCase().startsWith(WHOLE_TEXT) ? value : attributeText(key, value)),
  );
}

/** `key=value` as in RFC 1464: a backtick escapes characters that would end the key or get lost. */
function attributeText(key: string, value: string): string {
  const quoted = key
    .replaceAll('`', '``')
    .replaceAll('=', '`=')
    .replace(/^ +|(?<! ) +$/g, (blanks) => '` '.repeat(blanks.length));
  return `${quoted}=${value.replaceAll('`', '``')}`;
}
