/**
 * One connection to the server port, from accept until its protocol is known.
 *
 * Consul servers use one port for everything. The first byte selects the protocol; 3 is TLS with
 * the real type byte inside; anything above 8 is the first byte of a ClientHello, where ALPN
 * selects the protocol. The connection is then handed over and this machine ends, or it is refused
 * with a reason. The machine only decides; reading, handshakes and handing over are effects.
 */

import { setup } from 'xstate';
import type { FastPath, FastStart } from '../fast-path.ts';
import type {
  ConnectionContext,
  ConnectionEvent,
  ConnectionInput,
  PortProtocol,
  PortRules,
  TlsMode,
} from './connection.types.ts';

/** The highest byte that is a type byte (Consul up to 1.15); above it a TLS record begins. */
const TYPE_BYTE_MAX = 8;
const TLS_BYTE = 3;
const INSECURE_TLS_BYTE = 7;

/** Type bytes that are served. 2 is an old multiplexer, 6 was never used. */
const BY_BYTE: ReadonlyMap<number, PortProtocol> = new Map([
  [0, 'rpc-single'],
  [1, 'raft'],
  [4, 'rpc-multi'],
  [5, 'snapshot'],
  [8, 'grpc'],
]);

/** ALPN protocols that are served. `consul/rpc-gossip` is offered, as in Consul, and discarded. */
const BY_ALPN: ReadonlyMap<string, PortProtocol> = new Map([
  ['mobius/rpc-single', 'rpc-single'],
  ['consul/rpc-single', 'rpc-single'],
  ['consul/raft', 'raft'],
  ['consul/rpc-multi', 'rpc-multi'],
  ['consul/rpc-snapshot', 'snapshot'],
  ['consul/rpc-grpc', 'grpc'],
  ['consul/wan-gossip/packet', 'gossip-packet'],
  ['consul/wan-gossip/stream', 'gossip-stream'],
  ['mobius/join', 'join'],
]);

/** Reasons of refusal, in Consul's words where Consul has a text. */
export const REFUSALS = {
  plaintext: 'Non-TLS connection attempted with VerifyIncoming set',
  noTls: 'TLS connection attempted, server not configured for TLS',
  innerTls: 'TLS connection attempting to establish inner TLS connection',
  protocol: 'discarding RPC for unknown negotiated protocol',
  tooMany: 'rejecting RPC conn from because rpc_max_conns_per_client exceeded',
  gossip: 'WAN federation via mesh gateways is disabled',
  noFirstByte: 'failed to read first byte',
} as const;

type Verdict =
  | { readonly do: 'hand over'; readonly protocol: PortProtocol }
  | { readonly do: 'native tls' }
  | { readonly do: 'inner tls' }
  | { readonly do: 'insecure tls' }
  | { readonly do: 'refuse'; readonly reason: string };

const refuse = (reason: string): Verdict => ({ do: 'refuse', reason });

/**
 * Gossip does not count toward the limit: all peers behind one gateway have the same address.
 * Invited hosts cannot be told apart at all, and have a limit of their own.
 */
function handOver(
  protocol: PortProtocol,
  rules: PortRules,
  client: {
    readonly fromSameClient: number;
    readonly raftRefusal?: string;
    readonly gossipRefusal?: string;
  },
): Verdict {
  if (protocol === 'raft' && client.raftRefusal !== undefined) return refuse(client.raftRefusal);
  const gossip = protocol === 'gossip-packet' || protocol === 'gossip-stream';
  if (gossip && !rules.takesGossip) return refuse(REFUSALS.gossip);
  if (gossip && client.gossipRefusal !== undefined) return refuse(client.gossipRefusal);
  const isCounted = !gossip && protocol !== 'join';
  if (isCounted && rules.perClientMax > 0 && client.fromSameClient >= rules.perClientMax) {
    return refuse(REFUSALS.tooMany);
  }
  return { do: 'hand over', protocol };
}

type ByteSeen = Extract<ConnectionEvent, { type: 'byte.seen' }>;

/** Interprets the first byte of the connection. */
function judgeFirstByte(event: ByteSeen, rules: PortRules): Verdict {
  const { byte } = event;
  if (byte > TYPE_BYTE_MAX && rules.nativeTls) return { do: 'native tls' };
  if (byte === TLS_BYTE) return rules.typeByteTls ? { do: 'inner tls' } : refuse(REFUSALS.noTls);
  if (byte === INSECURE_TLS_BYTE) {
    return rules.typeByteTls ? { do: 'insecure tls' } : refuse(REFUSALS.noTls);
  }
  if (rules.refusesPlaintext) return refuse(REFUSALS.plaintext);
  return judgeTypeByte(event, rules);
}

/** There is no type byte and no ALPN inside insecure TLS: only one protocol is possible. */
function judgeInsecure(
  event: Extract<ConnectionEvent, { type: 'tls.established' }>,
  rules: PortRules,
): Verdict {
  return handOver('rpc-insecure', rules, event);
}

/** Interprets the type byte inside TLS. */
function judgeInnerByte(event: ByteSeen, rules: PortRules): Verdict {
  if (event.byte === TLS_BYTE || event.byte === INSECURE_TLS_BYTE) return refuse(REFUSALS.innerTls);
  return judgeTypeByte(event, rules);
}

function judgeTypeByte(event: ByteSeen, rules: PortRules): Verdict {
  const protocol = BY_BYTE.get(event.byte);
  if (protocol === undefined) return refuse(`unrecognized RPC byte: byte=${event.byte}`);
  return handOver(protocol, rules, event);
}

function judgeAlpn(
  event: Extract<ConnectionEvent, { type: 'tls.established' }>,
  rules: PortRules,
): Verdict {
  const protocol = event.alpn === null ? undefined : BY_ALPN.get(event.alpn);
  return protocol === undefined ? refuse(REFUSALS.protocol) : handOver(protocol, rules, event);
}

type Judge = 'first byte' | 'inner byte' | 'alpn' | 'insecure';

/** Guards and actions use the same verdict, so that they cannot differ. */
function verdict(judge: Judge, context: ConnectionContext, event: ConnectionEvent): Verdict {
  if (event.type === 'peering.asked') return handOver('peering', context.rules, event);
  // These all come through a gateway, from one address, and have limits of their own.
  if (event.type === 'site.asked') return { do: 'hand over', protocol: 'site' };
  if (event.type === 'tls.established') {
    return judge === 'insecure'
      ? judgeInsecure(event, context.rules)
      : judgeAlpn(event, context.rules);
  }
  if (event.type !== 'byte.seen') throw new Error(`${judge} cannot be judged by ${event.type}`);
  return judge === 'first byte'
    ? judgeFirstByte(event, context.rules)
    : judgeInnerByte(event, context.rules);
}

const s = setup({
  types: {
    context: {} as ConnectionContext,
    events: {} as ConnectionEvent,
    input: {} as ConnectionInput,
  },
  actions: {
    /** Read one byte; inside TLS it is consumed like every type byte. */
    sniff: (_, _params: { readonly id: number }) => {},
    startTls: (_, _params: { readonly id: number; readonly mode: TlsMode }) => {},
    handOver: (_, _params: { readonly id: number; readonly protocol: PortProtocol | null }) => {},
    refuse: (_, _params: { readonly id: number; readonly reason: string }) => {},
    forget: (_, _params: { readonly id: number }) => {},
  },
  guards: {
    says: (
      { context, event },
      params: { readonly judge: Judge; readonly verdict: Verdict['do'] },
    ) => verdict(params.judge, context, event).do === params.verdict,
  },
});

const judged = (judge: Judge) =>
  s.assign(({ context, event }) => {
    const result = verdict(judge, context, event);
    if (result.do === 'hand over') return { protocol: result.protocol };
    return result.do === 'refuse' ? { reason: result.reason } : {};
  });

const because = (text: string) =>
  s.assign(({ event }) => ({
    reason: event.type === 'tls.failed' ? `${text}: ${event.text}` : text,
  }));

const idOf = ({ context }: { readonly context: ConnectionContext }) => ({ id: context.id });

/** The verdicts in the words that the inspector prints on the arrows. */
const CONDITIONS = {
  'native tls': 'if it begins TLS',
  'inner tls': 'if it announces TLS',
  'insecure tls': 'if it has no certificate',
  'hand over': 'if allowed',
} as const;

const when = (judge: Judge, verdict: keyof typeof CONDITIONS) =>
  ({
    guard: { type: 'says', params: { judge, verdict } },
    meta: { condition: CONDITIONS[verdict] },
  }) as const;

const byHello = [
  { ...when('alpn', 'hand over'), target: '#connection.handedOver', actions: judged('alpn') },
  { target: '#connection.refused', actions: judged('alpn') },
] as const;

export const connectionMachine = s.createMachine({
  id: 'connection',
  description:
    'Finds the protocol of one connection to the server port, and whether the peer may use it.',
  options: { maxIterations: 1000 },
  context: ({ input }) => ({ ...input, protocol: null, reason: '' }),
  initial: 'sniffing',
  on: { 'peer.left': '.left' },
  states: {
    sniffing: {
      description: 'It waits for the first byte, which names a protocol or begins TLS.',
      entry: { type: 'sniff', params: idOf },
      on: {
        'byte.seen': [
          { ...when('first byte', 'native tls'), target: 'securing.natively' },
          { ...when('first byte', 'inner tls'), target: 'securing.byTypeByte' },
          { ...when('first byte', 'insecure tls'), target: 'securing.insecurely' },
          {
            ...when('first byte', 'hand over'),
            target: 'handedOver',
            actions: judged('first byte'),
          },
          { target: 'refused', actions: judged('first byte') },
        ],
        'deadline.passed': { target: 'refused', actions: because(REFUSALS.noFirstByte) },
      },
    },
    securing: {
      description: 'It waits for the end of the TLS handshake.',
      on: {
        'tls.failed': { target: 'refused', actions: because('TLS handshake failed') },
        'deadline.passed': { target: 'refused', actions: because('TLS handshake took too long') },
      },
      initial: 'natively',
      states: {
        natively: {
          description: 'The peer began with TLS, and names its protocol in the handshake.',
          entry: {
            type: 'startTls',
            params: ({ context }) => ({ id: context.id, mode: 'native' as const }),
          },
          on: {
            'tls.established': byHello,
            'peering.asked': byHello,
            'site.asked': byHello[0],
          },
        },
        byTypeByte: {
          description:
            'The peer announced TLS with its first byte, and will name its protocol inside.',
          entry: {
            type: 'startTls',
            params: ({ context }) => ({ id: context.id, mode: 'type byte' as const }),
          },
          on: { 'tls.established': '#connection.sniffingInside' },
        },
        insecurely: {
          description: 'The peer has no certificate yet, and may only ask for one.',
          entry: {
            type: 'startTls',
            params: ({ context }) => ({ id: context.id, mode: 'insecure' as const }),
          },
          on: {
            'tls.established': [
              {
                ...when('insecure', 'hand over'),
                target: '#connection.handedOver',
                actions: judged('insecure'),
              },
              { target: '#connection.refused', actions: judged('insecure') },
            ],
          },
        },
      },
    },
    sniffingInside: {
      description: 'It waits for the byte that names the protocol inside TLS.',
      entry: { type: 'sniff', params: idOf },
      on: {
        'byte.seen': [
          {
            ...when('inner byte', 'hand over'),
            target: 'handedOver',
            actions: judged('inner byte'),
          },
          { target: 'refused', actions: judged('inner byte') },
        ],
        'deadline.passed': { target: 'refused', actions: because(REFUSALS.noFirstByte) },
      },
    },
    handedOver: {
      description: 'The actor for its protocol has taken the connection.',
      type: 'final',
      entry: {
        type: 'handOver',
        params: ({ context }) => ({ id: context.id, protocol: context.protocol }),
      },
    },
    refused: {
      description: 'The connection was closed, for the reason that the context gives.',
      type: 'final',
      entry: {
        type: 'refuse',
        params: ({ context }) => ({ id: context.id, reason: context.reason }),
      },
    },
    left: {
      description: 'The peer closed the connection before its protocol was known.',
      type: 'final',
      entry: { type: 'forget', params: idOf },
    },
  },
});

export const connectionFastStart: FastStart<typeof connectionMachine> = ({ id, rules }) => ({
  context: { id, rules, protocol: null, reason: '' },
  orders: [{ type: 'sniff', params: { id } }],
  target: 'sniffing',
});

const BY_TYPE_BYTE = { securing: 'byTypeByte' } as const;

/** The steps of an agent's connection, of which thousands may arrive at once. */
export const connectionFastPath: FastPath<typeof connectionMachine> = (snapshot, event) => {
  const { context } = snapshot;
  const { id, rules } = context;
  if (event.type === 'tls.established' && snapshot.matches(BY_TYPE_BYTE)) {
    return { context, orders: [{ type: 'sniff', params: { id } }], target: 'sniffingInside' };
  }
  const isFirstByte = event.type === 'byte.seen' && snapshot.value === 'sniffing';
  if (!isFirstByte || judgeFirstByte(event, rules).do !== 'inner tls') return undefined;
  const orders = [{ type: 'startTls', params: { id, mode: 'type byte' } }];
  return { context, orders, target: BY_TYPE_BYTE };
};
