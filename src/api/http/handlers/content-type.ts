/**
 * Detects the content type of bytes by the WHATWG "MIME Sniffing" rules, as Go's server does. Two
 * of these rules are missing: those for MP4 and for Embedded OpenType fonts.
 */

/** Only this many bytes are examined. */
const SNIFF_BYTES_MAX = 512;

const HTML_TAGS = [
  '<!DOCTYPE HTML',
  '<HTML',
  '<HEAD',
  '<SCRIPT',
  '<IFRAME',
  '<H1',
  '<DIV',
  '<FONT',
  '<TABLE',
  '<A',
  '<STYLE',
  '<TITLE',
  '<B',
  '<BODY',
  '<BR',
  '<P',
  '<!--',
] as const;

/** Offset of the content's name in a container, after its signature and length. */
const CONTENT_AT = 8;

const SIGNATURES: readonly (readonly [start: string, type: string, content?: string])[] = [
  ['%PDF-', 'application/pdf'],
  ['%!PS-Adobe-', 'application/postscript'],
  ['\xfe\xff', 'text/plain; charset=utf-16be'],
  ['\xff\xfe', 'text/plain; charset=utf-16le'],
  ['\xef\xbb\xbf', 'text/plain; charset=utf-8'],
  ['\x00\x00\x01\x00', 'image/x-icon'],
  ['\x00\x00\x02\x00', 'image/x-icon'],
  ['BM', 'image/bmp'],
  ['GIF87a', 'image/gif'],
  ['GIF89a', 'image/gif'],
  ['RIFF', 'image/webp', 'WEBPVP'],
  ['\x89PNG\r\n\x1a\n', 'image/png'],
  ['\xff\xd8\xff', 'image/jpeg'],
  ['FORM', 'audio/aiff', 'AIFF'],
  ['ID3', 'audio/mpeg'],
  ['OggS\x00', 'application/ogg'],
  ['MThd\x00\x00\x00\x06', 'audio/midi'],
  ['RIFF', 'video/avi', 'AVI '],
  ['RIFF', 'audio/wave', 'WAVE'],
  ['\x1a\x45\xdf\xa3', 'video/webm'],
  ['\x00\x01\x00\x00', 'font/ttf'],
  ['OTTO', 'font/otf'],
  ['ttcf', 'font/collection'],
  ['wOFF', 'font/woff'],
  ['wOF2', 'font/woff2'],
  ['\x1f\x8b\x08', 'application/x-gzip'],
  ['PK\x03\x04', 'application/zip'],
  ['Rar!\x1a\x07\x00', 'application/x-rar-compressed'],
  ['Rar!\x1a\x07\x01\x00', 'application/x-rar-compressed'],
  ['\x00asm', 'application/wasm'],
];

export function sniffedType(value: Uint8Array): string {
  const head = Buffer.from(value.buffer, value.byteOffset, Math.min(value.length, SNIFF_BYTES_MAX));
  const text = head.toString('latin1');
  const trimmed = text.replace(/^[\t\n\f\r ]+/, '');
  if (HTML_TAGS.some((tag) => startsWithTag(trimmed, tag))) return 'text/html; charset=utf-8';
  if (trimmed.startsWith('<?xml')) return 'text/xml; charset=utf-8';
  const known = SIGNATURES.find(
    ([start, , content = '']) => text.startsWith(start) && text.startsWith(content, CONTENT_AT),
  );
  if (known !== undefined) return known[1];
  return isBinary(head) ? 'application/octet-stream' : 'text/plain; charset=utf-8';
}

/** Matches the tag in any letter case, followed by a space or `>`; comments need neither. */
function startsWithTag(text: string, tag: string): boolean {
  if (text.slice(0, tag.length).toUpperCase() !== tag) return false;
  return tag === '<!--' || [' ', '>'].includes(text[tag.length] ?? '');
}

function isBinary(head: Buffer): boolean {
  return head.some(
    (byte) =>
      byte <= 0x08 ||
      byte === 0x0b ||
      (byte >= 0x0e && byte <= 0x1a) ||
      (byte >= 0x1c && byte <= 0x1f),
  );
}
