/** What the two ends of a tunnel tell each other, as JSON. */

import * as z from 'zod/mini';

export const TUNNEL_ALPN = 'mobius/tunnel';

/** Gateways on one way, the first included. It bounds the search after a loss. */
export const TRAIL_MAX = 16;

const NAME = z.string().check(z.regex(/^[a-z0-9_-]{1,128}$/));
/** `<datacenter>/<random>`: one run of one gateway. */
const GATEWAY = z.string().check(z.regex(/^[a-z0-9_-]{1,128}\/[a-z0-9]{1,32}$/));
const TRAIL = z.array(GATEWAY).check(z.minLength(1), z.maxLength(TRAIL_MAX));
const TEXT = z.string().check(z.maxLength(2048));

/**
 * - `direct`: the gateway dials the other datacenter
 * - `tunnel`: through a tunnel between the two
 * - `relayed`: through the datacenters of `relays`
 * - `apart`: the shape forbids it
 */
const WAY_KINDS = ['direct', 'tunnel', 'relayed', 'none', 'apart'] as const;

const WayReport = z.object({
  to: NAME,
  kind: z.enum(WAY_KINDS),
  relays: z.readonly(z.array(NAME)),
  /** The hop that fails: why there is no way, or no direct one. '' if all is as it should be. */
  problem: TEXT,
  /** The datacenter in which it is mended. */
  problemAt: z.string().check(z.maxLength(128)),
});
export type WayReport = Readonly<z.infer<typeof WayReport>>;

const MESSAGES = {
  /** The first of each side. A server only listens to the ways of its own gateway. */
  hello: z.object({ type: z.literal('hello'), id: GATEWAY, role: z.enum(['gateway', 'server']) }),
  /** In place of `hello`. */
  refused: z.object({ type: z.literal('refused'), reason: TEXT }),
  /** The sender stops: open streams go on, and new ones must take another way. */
  leaving: z.object({ type: z.literal('leaving') }),
  /** The datacenters to which the sender leads, each with the gateways before it, itself first. */
  offers: z.object({
    type: z.literal('offers'),
    set: z.readonly(z.array(z.tuple([NAME, z.readonly(TRAIL)]))),
    gone: z.readonly(z.array(NAME)),
  }),
  ways: z.object({
    type: z.literal('ways'),
    set: z.readonly(z.array(WayReport)),
    gone: z.readonly(z.array(NAME)),
  }),
} as const;

export type TunnelMessage = Readonly<z.infer<(typeof MESSAGES)[keyof typeof MESSAGES]>>;

const Typed = z.object({ type: z.string() });

/** `undefined` for a type of a later version. Throws if the message is malformed. */
export function decodeMessage(bytes: Buffer): TunnelMessage | undefined {
  const value: unknown = JSON.parse(bytes.toString('utf8'));
  const { type } = Typed.parse(value);
  if (!Object.hasOwn(MESSAGES, type)) return undefined;
  return MESSAGES[type as keyof typeof MESSAGES].parse(value);
}

/** The gateways that a stream has passed. Throws if the text is malformed. */
export function decodeTrail(bytes: Buffer): readonly string[] {
  return TRAIL.parse(bytes.toString('latin1').split(' '));
}

export function datacenterOf(gateway: string): string {
  return gateway.slice(0, gateway.indexOf('/'));
}
