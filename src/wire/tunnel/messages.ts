/**
 * Defines and decodes the messages that the two ends of a tunnel exchange. A tunnel is one TLS
 * connection between two gateways, or between a server and a gateway of its datacenter. Each
 * message is a JSON object in a data frame of stream 0, and they come in this order:
 *
 *     dialer                  acceptor
 *     hello            -->                      who the dialer is
 *                      <--    hello             the tunnel is admitted
 *                      <--    refused           in place of hello: why it is not
 *
 *     then, between two gateways, at any time:
 *     offers           <->    offers            the datacenters to which the sender has a path
 *     leaving          <->    leaving           the sender shuts down: open no new streams
 *     lanes            <->    lanes             the sender is overloaded: open lanes beside the tunnel
 *     subflows         <->    subflows          loss holds a transfer back: open subflows for it
 *
 *     or, from a gateway to a server, at any time:
 *                      <--    ways              the gateway's path to each datacenter
 *                      <--    copies            the hosts that it refuses as copies
 *
 * Types and fields of a later version are ignored. `session.ts` has the frames and streams, and
 * docs/internals/tunnel-protocol.md describes the whole protocol.
 */

import * as z from 'zod/mini';
import { HostGap, Stamp } from '../lineage-stamp.ts';
import {
  BATCH_MAX,
  COPIES_MAX,
  GONE_MAX,
  LANE_CORES_MAX,
  PATH_GATEWAYS_MAX,
  SERVERS_MAX,
  SUBFLOWS_MAX,
  structureViolation,
} from './limits.ts';

export const TUNNEL_ALPN = 'mobius/tunnel';
export const LANE_ALPN = 'mobius/lane';
/** Named after the protocol of a tunnel, it asks for a subflow of such a tunnel. */
export const SUBFLOW_ALPN = 'mobius/subflow';
/** A tunnel from a gateway of an untrusted site to one of its hub. */
export const SITE_TUNNEL_ALPN = 'mobius/site-tunnel';
/** A tunnel between two gateways of one datacenter that carries only the calls of sites. */
export const SIBLING_ALPN = 'mobius/site-sibling';

/**
 * A list whose length is checked before its items, because the validation builds an error object
 * for each wrong item.
 */
function listOf<Item extends z.ZodMiniType>(item: Item, max: number) {
  const isShort = (value: unknown): boolean => Array.isArray(value) && value.length <= max;
  const short = z.custom<z.input<Item>[]>(isShort, `expected a list of at most ${max} items`);
  return z.readonly(z.pipe(short, z.array(item)));
}

const NAME_PATTERN = /^[a-z0-9_-]{1,128}$/;
const NAME = z.string().check(z.regex(NAME_PATTERN));
/**
 * The datacenters that a message withdraws. The list may be long, so it gets one error, not one for
 * each wrong name.
 */
const GONE = z.custom<readonly string[]>(
  (value) =>
    Array.isArray(value) &&
    value.length <= GONE_MAX &&
    value.every((name) => typeof name === 'string' && NAME_PATTERN.test(name)),
  `expected a list of at most ${GONE_MAX} names`,
);
/** The ID of a gateway, `<datacenter>/<random>`. It is new with each start of the gateway. */
const GATEWAY = z.string().check(z.regex(/^[a-z0-9_-]{1,128}\/[a-z0-9]{1,32}$/));
const GATEWAYS = listOf(GATEWAY, PATH_GATEWAYS_MAX).check(z.minLength(1));
const TEXT = z.string().check(z.maxLength(2048));

/**
 * How a gateway reaches another datacenter: by dialing it (`direct`), through a `tunnel` between
 * the two, through other datacenters (`relayed`), or not at all, because no path works (`none`) or
 * the federation's rules forbid it (`apart`).
 */
const PATH_KINDS = ['direct', 'tunnel', 'relayed', 'none', 'apart'] as const;

const PathReport = z.object({
  to: NAME,
  kind: z.enum(PATH_KINDS),
  relays: listOf(NAME, PATH_GATEWAYS_MAX),
  /** Why there is no path, or no direct one; '' if nothing is wrong. */
  problem: TEXT,
  /** The datacenter in which the problem must be fixed. */
  problemAt: z.string().check(z.maxLength(128)),
  /** Set if a relay is reached, and the path fails beyond it. */
  endsAtRelay: z.optional(z.boolean()),
  /** Set if the gateway's host is refused as a second copy of its datacenter, or as an old image. */
  refusedAs: z.optional(z.enum(['copy', 'image'])),
});
export type PathReport = Readonly<z.infer<typeof PathReport>>;

const DIGEST = z.string().check(z.regex(/^[0-9a-f]{1,64}$/));
/** A time or a duration in milliseconds, up to the year 9999. */
const MS = z.number().check(z.gte(0), z.lte(253_402_300_799_000));

const INDEX = z.int().check(z.gte(0));

/** How far the Raft log of a spoke has come. */
const LogProgress = z.object({
  /** The last index of the log when the host's process started. */
  began: INDEX,
  /** The commit index, if the host is the only server of its datacenter; otherwise 0. */
  committed: INDEX,
  /** When the host was last started with `-take-over`; 0 if never. */
  tookOverAtMs: MS,
  /** The epochs of its datacenter, as far as this host has applied them. */
  stamp: z.optional(Stamp),
});
export type LogProgress = Readonly<z.infer<typeof LogProgress>>;

/**
 * What the gateway of `mobius start` says about its host in its greeting, so that the other end can
 * tell the host from a clone of it.
 */
const HostReport = z.object({
  /** A random ID of the host's process, which is new with each start. */
  run: DIGEST,
  /** The host's IP address in its own network. */
  address: z.string().check(z.regex(/^[\w.:%-]{0,64}$/)),
  startedAtMs: MS,
  uptimeMs: MS,
  /** When the host's datacenter was last restored from a backup; 0 if never. */
  restoredAtMs: MS,
  /** The keys of the servers in its datacenter's record of members. */
  servers: listOf(DIGEST, SERVERS_MAX),
  /** Set if this host was found to be a clone: the key digest of the gateway that found it. */
  refusedBy: z.optional(DIGEST),
  /** With `refusedBy`, if this host was refused as an old image, and not for a rival that runs. */
  gap: z.optional(HostGap),
  /** Only a spoke sends it. */
  progress: z.optional(LogProgress),
});
export type HostReport = Readonly<z.infer<typeof HostReport>>;

/**
 * Describes two hosts that both run as the datacenter `of`: the refused clone, and the admitted
 * original. `admitted` is '' while the original has no tunnel. An old image has a `gap`.
 */
const CopyReport = z.object({ of: NAME, refused: TEXT, admitted: TEXT, gap: z.optional(HostGap) });
export type CopyReport = Readonly<z.infer<typeof CopyReport>>;

const MESSAGES = {
  /** The first message of each side. With the role `server`, the sender only receives reports. */
  hello: z.object({
    type: z.literal('hello'),
    id: GATEWAY,
    role: z.enum(['gateway', 'server']),
    /** The number of `model/cluster/protocol.ts`. Read it with `protocolOfPeer`. */
    protocol: z.optional(z.int().check(z.gte(1))),
    host: z.optional(HostReport),
    /** Whether the sender refuses hosts that are clones of another. */
    refusesCopies: z.optional(z.boolean()),
    /** Whether the sender takes connections that outlive their tunnel. */
    resumes: z.optional(z.boolean()),
    /** Whether the sender dials and accepts lanes. */
    lanes: z.optional(z.boolean()),
    /** The longest pause between pings that the sender offers for an idle tunnel. The lower offer holds. */
    heartbeatMs: z.optional(z.int().check(z.gte(1_000))),
  }),
  /** The acceptor's answer in place of `hello`, if it does not admit the tunnel. */
  refused: z.object({
    type: z.literal('refused'),
    reason: TEXT,
    isCopy: z.optional(z.boolean()),
    gap: z.optional(HostGap),
  }),
  /** The sender is shutting down. Open streams continue, and new ones must take another path. */
  leaving: z.object({ type: z.literal('leaving') }),
  /** From a spoke: its log has grown since its greeting. */
  progress: z.object({ type: z.literal('progress'), progress: LogProgress }),
  /** The sender wants the traffic on so many cores: in the tunnel, and in one lane for each other. */
  lanes: z.object({
    type: z.literal('lanes'),
    cores: z.int().check(z.gte(2), z.lte(LANE_CORES_MAX)),
  }),
  /** The sender wants so many subflows to be open. The acceptor adds the ticket that each must show. */
  subflows: z.object({
    type: z.literal('subflows'),
    count: z.int().check(z.gte(1), z.lte(SUBFLOWS_MAX)),
    ticket: z.optional(z.string().check(z.regex(/^[0-9a-f]{32}$/))),
  }),
  /** The only message in a lane: the sender has accepted the other end. */
  ready: z.object({ type: z.literal('ready') }),
  /**
   * The datacenters to which the sender has a path, each with the gateways on that path. The sender
   * is the first of them.
   */
  offers: z.object({
    type: z.literal('offers'),
    set: listOf(z.tuple([NAME, GATEWAYS]), BATCH_MAX),
    gone: GONE,
  }),
  ways: z.object({
    type: z.literal('ways'),
    set: listOf(PathReport, BATCH_MAX),
    gone: GONE,
  }),
  /** All hosts that the gateway refuses now because another host runs as the same datacenter. */
  copies: z.object({ type: z.literal('copies'), all: listOf(CopyReport, COPIES_MAX) }),
} as const;

export type TunnelMessage = Readonly<z.infer<(typeof MESSAGES)[keyof typeof MESSAGES]>>;

const Typed = z.object({ type: z.string() });

/**
 * Decodes one message. Returns `undefined` for a type of a later version, and throws if the message
 * is malformed.
 */
export function decodeMessage(bytes: Buffer): TunnelMessage | undefined {
  const violation = structureViolation(bytes);
  if (violation !== undefined) throw new Error(violation);
  const value: unknown = JSON.parse(bytes.toString('utf8'));
  const { type } = Typed.parse(value);
  if (!Object.hasOwn(MESSAGES, type)) return undefined;
  return MESSAGES[type as keyof typeof MESSAGES].parse(value);
}

/**
 * Decodes the first frame of a stream: the IDs of the gateways that its connection has visited.
 * Throws if the text is malformed.
 */
export function decodeVisited(bytes: Buffer): readonly string[] {
  return GATEWAYS.parse(bytes.toString('latin1').split(' '));
}
