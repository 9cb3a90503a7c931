/**
 * Writes and reads the text that `mobius federation invite` prints and `mobius start -join` takes.
 *
 * The text is one word that says where to connect, which CA to expect there, and which secret to
 * send. A checksum tells a damaged copy from a wrong secret before anything is sent.
 */

import { createHash } from 'node:crypto';
import { INVITATION_KINDS, type InvitationKind } from '../../model/federation/invitation.ts';
import { bytes, encode, list, str, struct, tryDecode } from '../../wire/msgpack/schema.ts';

const FAMILY = 'mobius';
const PREFIX = `${FAMILY}1_`;
/** For an untrusted site. */
const SITE_PREFIX = `${FAMILY}2_`;
const CHECKSUM_BYTES = 4;
/** How much of a text is searched for an invitation, and how many beginnings of one are tried. */
const SEARCHED_MAX = 64 * 1024;
const STARTS_MAX = 8;
/** No invitation is longer. This is several times the longest invitation that servers create. */
const CHARACTERS_MAX = 8192;
export const INVITATION_ID_BYTES = 6;
export const INVITATION_SECRET_BYTES = 16;

export interface Invitation {
  readonly kind: InvitationKind;
  /** The name of the new datacenter, or of the new node. */
  readonly name: string;
  /** The datacenter that has issued the invitation. */
  readonly host: string;
  /**
   * Where to connect, as `host:port`: the gateways of `host` for a new datacenter, its servers for
   * a new node.
   */
  readonly addresses: readonly string[];
  /** SHA-256 of the CA certificate of `host`. This and the next two are lower-case hex. */
  readonly pin: string;
  readonly id: string;
  readonly secret: string;
}

/** Says why a host cannot join. Another try with the same input would end in the same way. */
export class JoinRefusal extends Error {
  override readonly name = 'JoinRefusal';
}

const Packed = struct({ k: str, n: str, h: str, a: list(str), p: bytes, i: bytes, s: bytes });

export function invitationText(invitation: Invitation): string {
  const { kind: k, name: n, host: h, addresses: a, pin, id, secret } = invitation;
  const raw = (hex: string): Buffer => Buffer.from(hex, 'hex');
  const body = encode(Packed, { k, n, h, a, p: raw(pin), i: raw(id), s: raw(secret) });
  return (
    (k === 'site' ? SITE_PREFIX : PREFIX) +
    Buffer.concat([body, checksumOf(body)]).toString('base64url')
  );
}

export function looksLikeInvitation(text: string): boolean {
  return /^mobius\d+_/.test(text.trim());
}

/**
 * Finds the invitation in a text, or throws a `JoinRefusal`. Mail programs and chats wrap long lines,
 * and add quotes, `> ` and sentences. The checksum tells at which word the invitation ends.
 */
export function readInvitation(given: string): Invitation {
  const words = given.slice(0, SEARCHED_MAX).match(/[\w-]+/g) ?? [];
  const letters = words.join('');
  let length = 0;
  const ends = words.map((word) => {
    length += word.length;
    return length;
  });
  const starts = [...letters.matchAll(/mobius\d{1,9}_/g)].slice(0, STARTS_MAX);
  const found = new Map<string, Invitation>();
  let isOfLater = false;
  for (const { 0: prefix, index } of starts) {
    const from = index + prefix.length;
    const invitation = ends
      .filter((end) => end > from && end - index <= CHARACTERS_MAX)
      .reduce<Invitation | undefined>(
        (known, end) => known ?? unpacked(letters.slice(from, end)),
        undefined,
      );
    const isOfSite = prefix === SITE_PREFIX && (invitation?.kind ?? 'site') === 'site';
    if (prefix !== PREFIX && !isOfSite) isOfLater = true;
    else if (invitation !== undefined) found.set(invitation.id, invitation);
  }
  const [only, other] = found.values();
  if (other !== undefined)
    throw new JoinRefusal('this text has several invitations: keep only that of this host');
  if (only !== undefined) return only;
  if (isOfLater)
    throw new JoinRefusal('the invitation is from a later version of mobius: update this host');
  throw new JoinRefusal(
    starts.length > 0
      ? 'the invitation was altered or cut short: copy the whole line again'
      : `this is not an invitation: "mobius federation invite" prints one, which begins with ${PREFIX} or ${SITE_PREFIX}`,
  );
}

function unpacked(text: string): Invitation | undefined {
  const all = Buffer.from(text, 'base64url');
  const body = all.subarray(0, -CHECKSUM_BYTES);
  const isWhole =
    all.toString('base64url') === text && checksumOf(body).equals(all.subarray(-CHECKSUM_BYTES));
  const read = isWhole ? tryDecode(Packed, body) : undefined;
  if (!read?.ok) return undefined;
  const { k, n: name, h: host, a: addresses, p, i, s } = read.value;
  const kind = INVITATION_KINDS.find((known) => known === k);
  const hex = (raw: Uint8Array | null): string => Buffer.from(raw ?? []).toString('hex');
  if (kind === undefined || addresses.length === 0) return undefined;
  return { kind, name, host, addresses, pin: hex(p), id: hex(i), secret: hex(s) };
}

function checksumOf(body: Uint8Array): Buffer {
  return createHash('sha256').update(body).digest().subarray(0, CHECKSUM_BYTES);
}

/** Why `name` cannot be a label in the names of certificates; `undefined` if it can. */
export function nameViolation(what: 'datacenter' | 'node', name: string): string | undefined {
  if (/^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/.test(name)) return undefined;
  return (
    `the name of a ${what} has up to 63 letters, digits and inner hyphens, ` +
    `got ${JSON.stringify(name)}`
  );
}
