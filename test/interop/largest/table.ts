// The largest and the most deeply nested messages of each protocol, and the ports that take them.
// A protocol is added with one entry: its messages, and for each listener how a caller gets there.

import { randomBytes } from 'node:crypto';
import type { Socket } from 'node:net';
import { BODY_ENTRIES_MAX } from '../../../src/model/json/entries.ts';
import { MESSAGE_TYPE } from '../../../src/wire/gossip/messages.ts';
import { compress } from '../../../src/wire/gossip/packet.ts';
import { NONCE_BYTES, seal } from '../../../src/wire/gossip/seal.ts';
import { SERF_TYPE } from '../../../src/wire/gossip/serf.ts';
import { wrapStream } from '../../../src/wire/gossip/stream.ts';
import { encodeRequest } from '../../../src/wire/rpc/headers.ts';
import { encodePacketFrame } from '../../../src/wire/wanfed/packets.ts';
import { send, sendByGrpc, sendByYamux, sendDatagram, tcp, tls, typed } from './senders.ts';
import * as s from './shapes.ts';
import { KIB, MIB } from './shapes.ts';
import { type Caller, type CallerName, DATACENTER, type Lab, PROXY } from './targets.ts';

interface Listener<Message> {
  /** Default: the server of `start`. */
  readonly at?: 'plain';
  readonly callers: readonly CallerName[];
  /** The messages that are tried here; default: all. Others of the same decoder add only time. */
  readonly only?: RegExp;
  /** Resolves with the beginning of the answer. */
  send(lab: Lab, caller: Caller, message: Message): Promise<string>;
}

export interface Protocol<Message = unknown> {
  readonly messages: Readonly<Record<string, () => Message>>;
  readonly listeners: Readonly<Record<string, Listener<Message>>>;
  /**
   * What the first listener answers to its last caller, by message. It shows that the message has
   * reached its decoder, and that the refusal names the limit.
   */
  readonly answers?: Readonly<Record<string, RegExp>>;
}

const protocol = <Message>(described: Protocol<Message>): Protocol => described;

const ANYBODY = ['no certificate'] as const;
const OUTSIDERS = ['no certificate', 'an expelled certificate'] as const;
const ALL = [...OUTSIDERS, 'a client agent'] as const;
/** Just below the 64 MiB of one value. */
const VALUE = 63 * MIB;
const TYPE = { rpc: 0, raft: 1, tls: 3, yamux: 4, snapshot: 5, insecure: 7, grpc: 8 } as const;

const byAlpn = (lab: Lab, caller: Caller, alpn: string, port = 8300): Socket =>
  tls(tcp(lab.start, port), caller, alpn);
const inTls = async (lab: Lab, caller: Caller, byte: number): Promise<Socket> =>
  typed(tls(await typed(tcp(lab.start, 8300), TYPE.tls), caller), byte);
const inPlain = (lab: Lab, byte: number): Promise<Socket> => typed(tcp(lab.plain, 8300), byte);

/** The ways to a protocol of the server port whose caller just writes bytes. */
function serverPort(alpn: string, byte: number, only = /./) {
  type Plain = Listener<Buffer>;
  return {
    [`ALPN ${alpn}`]: {
      callers: ALL,
      send: (lab, caller, bytes) => send(byAlpn(lab, caller, alpn), bytes),
    } satisfies Plain,
    [`type byte ${byte} in TLS`]: {
      callers: ALL,
      only,
      send: async (lab, caller, bytes) => send(await inTls(lab, caller, byte), bytes),
    } satisfies Plain,
    [`type byte ${byte} without TLS`]: {
      at: 'plain',
      callers: ANYBODY,
      only,
      send: async (lab, _, bytes) => send(await inPlain(lab, byte), bytes),
    } satisfies Plain,
  };
}

export const call = (ServiceMethod: string, body: Buffer): Buffer =>
  encodeRequest({ ServiceMethod, Seq: 1 }, body);
const HERE = { Datacenter: s.text(DATACENTER) };
const register = (fields: Readonly<Record<string, s.Bytes>>): Buffer =>
  call('Catalog.Register', s.struct({ ...HERE, Node: s.text('n'), ...fields }));
const proxyConfig = (Config: Buffer) =>
  register({ Service: s.struct({ Proxy: s.struct({ Config }) }) });

function router(Routes: Buffer): Buffer {
  const kind = s.text('service-router');
  const Entry = s.struct({ Kind: kind, Name: s.text('web'), Routes });
  return call('ConfigEntry.Apply', s.raw(s.joined(kind, s.struct({ ...HERE, Entry }))));
}

const signing = (method: string, bytes: number): Buffer =>
  call(method, s.struct({ ...HERE, CSR: s.text(s.pemOfNulls('CERTIFICATE REQUEST', bytes)) }));

const rpc = protocol<Buffer>({
  messages: {
    'a header of many fields': () => s.wideMap(VALUE / 8, s.NIL),
    'empty structs': () => register({ Checks: s.list(s.EMPTY_MAP, VALUE) }),
    'a map just within the limits': () => register({ NodeMeta: s.wideMap(65_535, s.NIL) }),
    'a free-form list of empty maps': () =>
      proxyConfig(s.struct({ a: s.list(s.EMPTY_MAP, 8 * MIB) })),
    'nested lists': () => proxyConfig(s.struct({ a: s.nested(8 * MIB) })),
    'an unknown field of empty values': () => register({ Later: s.wideMap(VALUE / 8, s.NIL) }),
    'the longest text': () => register({ Address: s.raw(s.repeated([0xff], VALUE)) }),
    'a config entry of empty routes': () => router(s.list(s.NIL, 8 * MIB)),
    'a config entry just within the limits': () => router(s.list(s.NIL, 32_000)),
    'a certificate request of empty values': () => signing('ConnectCA.Sign', 3_000_000),
  },
  answers: {
    'empty structs': /memory limit|more than 600000 values/,
    'a map just within the limits': /Permission denied|Must provide address/,
    'nested lists': /nested deeper than 512/,
    'the longest text': /at most 4194304 are allowed/,
    'a config entry just within the limits': /Permission denied/,
  },
  listeners: {
    ...serverPort('consul/rpc-single', TYPE.rpc, /empty routes/),
    'ALPN mobius/rpc-single, through the gateway': {
      callers: ALL,
      only: /empty routes/,
      send: (lab, caller, bytes) => send(byAlpn(lab, caller, 'mobius/rpc-single', 8443), bytes),
    },
    'ALPN consul/rpc-multi': {
      callers: ALL,
      only: /empty routes/,
      send: (lab, caller, bytes) => sendByYamux(byAlpn(lab, caller, 'consul/rpc-multi'), bytes),
    },
    'type byte 4 without TLS': {
      at: 'plain',
      callers: ANYBODY,
      only: /empty routes/,
      send: async (lab, _, bytes) => sendByYamux(await inPlain(lab, TYPE.yamux), bytes),
    },
  },
});

const autoConfig = (bytes: number): Buffer =>
  call('AutoConfig.InitialConfiguration', s.raw(s.repeated(s.field(9), bytes / 2)));

const renewal = protocol<Buffer>({
  messages: {
    'empty fields': () => autoConfig(VALUE),
    'empty fields within the limit': () => autoConfig(63 * KIB),
    'a certificate request of empty values': () => signing('AutoEncrypt.Sign', 3_000_000),
    'a certificate request within the limit': () => signing('AutoEncrypt.Sign', 47 * KIB),
  },
  answers: { 'empty fields within the limit': /auto.?config/i },
  listeners: {
    'type byte 7': {
      callers: ANYBODY,
      send: async (lab, caller, bytes) =>
        send(tls(await typed(tcp(lab.start, 8300), TYPE.insecure), caller), bytes),
    },
  },
});

const joining = protocol<Buffer>({
  messages: {
    'the longest question': () => s.struct({ Redeem: s.nested(VALUE) }),
    'an invitation of nested lists': () =>
      s.struct({ Redeem: s.struct({ Later: s.nested(8_000) }) }),
    'a ticket of many fields': () => s.struct({ Backups: s.wideMap(1_100, s.NIL) }),
  },
  listeners: {
    'ALPN mobius/join, through the gateway': {
      callers: OUTSIDERS,
      send: (lab, caller, bytes) =>
        send(byAlpn(lab, caller, 'mobius/join', 8443), s.joined(s.length32(bytes.length), bytes)),
    },
  },
});

const raft = protocol<Buffer>({
  messages: {
    'empty entries': () => s.joined([0], s.struct({ Entries: s.list(s.EMPTY_MAP, VALUE) })),
    'nested lists': () => s.joined([0], s.struct({ Later: s.nested(VALUE) })),
  },
  listeners: serverPort('consul/raft', TYPE.raft),
});

const snapshot = protocol<Buffer>({
  messages: {
    'a request of nested lists': () => s.struct({ Later: s.nested(VALUE) }),
    'an archive without a token': () =>
      s.joined(s.struct({ ...HERE, Op: [1] }), Buffer.alloc(8 * MIB)),
  },
  listeners: serverPort('consul/rpc-snapshot', TYPE.snapshot),
});

/** A compound of as many copies of `part` as fit. */
function compound(part: Buffer, bytesMax: number): Buffer {
  const count = Math.min(255, Math.floor((bytesMax - 2) / (part.length + 2)));
  const lengths = s.repeated([part.length >> 8, part.length & 0xff], count);
  return s.joined([MESSAGE_TYPE.compound, count], lengths, s.repeated(part, count));
}

/** A datagram of 21,000 invalid messages of one byte. */
const compounds = (): Buffer => compound(compound(Buffer.of(MESSAGE_TYPE.alive), KIB), 65_000);

const sealed = ({ gossipKey }: Caller, packet: Buffer): Buffer =>
  gossipKey ? seal(gossipKey, randomBytes(NONCE_BYTES), packet, Buffer.alloc(0), 1) : packet;

const gossipPackets = protocol<Buffer>({
  messages: {
    'nested compounds in a datagram': () => compounds(),
    'compressed compounds in a datagram': () => compress(compound(compounds(), 256 * KIB)),
    'the most compounds': () => compound(compounds(), 4 * MIB - KIB),
  },
  listeners: {
    'ALPN consul/wan-gossip/packet': {
      callers: [...ALL, 'a server'],
      send: (lab, caller, packet) =>
        send(
          byAlpn(lab, caller, 'consul/wan-gossip/packet'),
          encodePacketFrame(sealed(caller, packet)),
        ),
    },
    'UDP 8301': {
      callers: ALL,
      only: /datagram/,
      send: (lab, caller, packet) => sendDatagram(lab.start, 8301, sealed(caller, packet)),
    },
    'UDP 8302 without a key': {
      at: 'plain',
      callers: ANYBODY,
      only: /datagram/,
      send: (lab, _, packet) => sendDatagram(lab.plain, 8302, packet),
    },
  },
});

const STATE = 19 * MIB;

function pushPull(node: Buffer | null, serf?: Readonly<Record<string, s.Bytes>>): Buffer {
  const state = serf ? s.joined([SERF_TYPE.pushPull], s.struct(serf)) : Buffer.alloc(0);
  const header = {
    Nodes: [node ? 1 : 0],
    UserStateLen: s.joined([0xce], s.length32(state.length)),
  };
  return s.joined([MESSAGE_TYPE.pushPull], s.struct(header), node ?? [], state);
}

function sealedStream({ gossipKey: key }: Caller, plain: Buffer): Buffer {
  const seal = key ? { key, nonce: randomBytes(NONCE_BYTES) } : null;
  return wrapStream(plain, { label: '', side: 'dialer', compression: 'never', seal });
}

const gossipStreams = protocol<Buffer>({
  messages: {
    'a member whose tags are a list': () => pushPull(s.struct({ Meta: s.list([0], STATE) })),
    'a member of nested lists': () => pushPull(s.struct({ Later: s.nested(STATE) })),
    'the most clocks': () => pushPull(null, { StatusLTimes: s.wideMap(STATE / 8, [1]) }),
    'clocks just within the limits': () =>
      pushPull(null, { StatusLTimes: s.wideMap(131_072, [1]) }),
    'compressed empty events': () =>
      compress(pushPull(null, { Events: s.list(s.EMPTY_MAP, STATE) })),
  },
  listeners: {
    'TCP 8301': {
      callers: ['no certificate', 'a client agent'],
      send: (lab, caller, plain) => send(tcp(lab.start, 8301), sealedStream(caller, plain)),
    },
    'ALPN consul/wan-gossip/stream': {
      callers: [...ALL, 'a server'],
      only: /the most clocks/,
      send: (lab, caller, plain) =>
        send(byAlpn(lab, caller, 'consul/wan-gossip/stream'), sealedStream(caller, plain)),
    },
    'TCP 8302 without a key': {
      at: 'plain',
      callers: ANYBODY,
      only: /events|tags/,
      send: (lab, _, plain) => send(tcp(lab.plain, 8302), plain),
    },
  },
});

const SUBSCRIBE = '/subscribe.StateChangeSubscription/Subscribe';

const subscriptions = protocol<Buffer>({
  messages: {
    'empty fields': () => s.repeated(s.field(15), 8 * MIB),
    'a subject of empty fields': () => s.field(10, s.repeated(s.field(15), 31 * KIB)),
  },
  answers: { 'a subject of empty fields': /NamedSubject.Key is required/ },
  listeners: {
    'ALPN consul/rpc-grpc': {
      callers: ALL,
      send: (lab, caller, bytes) =>
        sendByGrpc(byAlpn(lab, caller, 'consul/rpc-grpc'), SUBSCRIBE, caller, [bytes]),
    },
    'type byte 8 without TLS': {
      at: 'plain',
      callers: ANYBODY,
      send: async (lab, caller, bytes) =>
        sendByGrpc(await inPlain(lab, TYPE.grpc), SUBSCRIBE, caller, [bytes]),
    },
  },
});

const DELTA = '/envoy.service.discovery.v3.AggregatedDiscoveryService/DeltaAggregatedResources';
/** Just below the 50 MiB of one message. */
const MESSAGE = 49 * MIB;
const asProxy = (id: string, type: string, ...rest: readonly s.Bytes[]): Buffer =>
  s.joined(s.field(1, s.field(1, id)), s.field(2, type), ...rest);
const names = (count: number, length: number, first = 0): Buffer =>
  Buffer.concat(
    Array.from({ length: count }, (_, at) => s.field(3, `${first + at}`.padEnd(length, 'n'))),
  );
const times = <T>(count: number, make: (at: number) => T): readonly T[] =>
  Array.from({ length: count }, (_, at) => make(at));

const proxies = protocol<readonly [path: string, messages: readonly Buffer[]]>({
  messages: {
    'empty names': () => [DELTA, [asProxy(PROXY, 't', s.repeated(s.field(3), MESSAGE / 2))]],
    'a node of empty extensions': () => [DELTA, [s.field(1, s.repeated(s.field(9), MESSAGE / 2))]],
    'a node of many IDs': () => [
      DELTA,
      [s.field(1, s.repeated(s.field(1, Buffer.alloc(80, 0xff)), 590_000))],
    ],
    'a node of nested structs': () => [DELTA, [s.field(1, s.field(3, s.nestedStructs(100_000)))]],
    'the most names of every type': () => {
      const some = names(100_000, 80);
      return [DELTA, times(16, (at) => asProxy(PROXY, `t${at}`, some))];
    },
    'small changes of many names': () => [
      DELTA,
      [
        ...times(5, (at) => asProxy('unregistered', 't', names(19_800, 6, at * 19_800))),
        ...times(25, (at) => s.joined(s.field(2, 't'), s.field(3, `more${at}`))),
      ],
    ],
    'a login of empty fields': () => [
      '/hashicorp.consul.acl.ACLService/Login',
      [s.repeated(s.field(3), MESSAGE / 2)],
    ],
  },
  answers: {
    'empty names': /at most 100000 resources/,
    'the most names of every type': /memory limit|is the largest/,
    'a login of empty fields': /larger than max/,
  },
  listeners: {
    'gRPC 8502': {
      callers: ['no certificate', 'a client agent'],
      send: (lab, caller, [path, messages]) =>
        sendByGrpc(tcp(lab.start, 8502), path, caller, messages),
    },
  },
});

const BODY = 4 * MIB - KIB;
const http = (line: string, body = ''): string =>
  `${line} HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
const registration = (fields: string): string =>
  http('PUT /v1/catalog/register', `{"Node":"outside","Address":"127.0.0.1",${fields}}`);
const routes = (bytes: number): string =>
  http(
    'PUT /v1/config',
    s.jsonList('{"Kind":"service-router","Name":"web","Routes":[', '{}', ']}', bytes),
  );
const filtered = (filter: string) => http(`GET /v1/catalog/nodes?filter=${filter}`);

const TOO_MANY_OBJECTS = /^HTTP\/1.1 400.*may have at most 32768 objects in lists/s;

const api = protocol<string>({
  messages: {
    'JSON of empty objects': () =>
      http('PUT /v1/catalog/register', s.jsonList('{"Checks":[', '{}', ']}', BODY)),
    'the most checks': () => registration(s.jsonList('"Checks":[', '{}', ']', 780_000)),
    'the most checks of a service': () =>
      http(
        'PUT /v1/agent/service/register',
        `{"Name":"web",${s.jsonList('"Checks":[', '{}', ']', 780_000)}}`,
      ),
    'the most upstreams': () =>
      registration(s.jsonList('"Service":{"Proxy":{"Upstreams":[', '{}', ']}}', 780_000)),
    'the most checks that are read': () =>
      registration(`"Checks":${JSON.stringify(times(BODY_ENTRIES_MAX, () => ({})))}`),
    'checks just within the limits': () =>
      registration(`"Checks":${JSON.stringify(times(8_192, (at) => ({ Name: `c${at}` })))}`),
    'the most tags': () =>
      registration(s.jsonList('"Service":{"Service":"web","Tags":[', '"a"', ']}', 1_040_000)),
    'the most routes': () => routes(780_000),
    'routes just within the limits': () => routes(98_000),
    'nested JSON': () => http('PUT /v1/agent/service/register', '['.repeat(BODY)),
    'HCL of empty blocks': () => http('PUT /v1/config', 'a={}\n'.repeat(Math.floor(BODY / 5))),
    'nested HCL': () => http('PUT /v1/config', 'a={'.repeat(BODY / 3)),
    'rules of empty blocks': () =>
      http('PUT /v1/acl/policy', JSON.stringify({ Name: 'a', Rules: 'a{} '.repeat(BODY / 4 - 9) })),
    'the longest name of a prepared query': () =>
      http(`GET /v1/query/${'a'.repeat(1_000_000)}/execute`),
    'a nested filter': () => filtered('('.repeat(131_000)),
    'a filter of many terms': () => filtered(`${'Node==a+or+'.repeat(11_000)}Node==a`),
    'a head of many lines': () => `GET / HTTP/1.1\r\n${'a:b\r\n'.repeat(200_000)}\r\n`,
  },
  answers: {
    'JSON of empty objects': /^HTTP\/1.1 400/,
    'the most checks': TOO_MANY_OBJECTS,
    'the most checks of a service': TOO_MANY_OBJECTS,
    'the most upstreams': TOO_MANY_OBJECTS,
    'the most checks that are read': /at most 8192 checks/,
    'checks just within the limits': /^HTTP\/1.1 200/,
  },
  listeners: {
    'HTTP 8500': {
      callers: ['no certificate', 'a client agent'],
      send: (lab, { token }, text) =>
        send(tcp(lab.start, 8500), text.replace('\r\n', `\r\nX-Consul-Token: ${token}\r\n`)),
    },
    'the inspector': {
      at: 'plain',
      callers: ANYBODY,
      only: /head|nested JSON/,
      send: (lab, _, text) => send(tcp(lab.plain, 8599), text),
    },
  },
});

/** So many questions, of which the first has the longest name, and all others point to it. */
function questions(count: number): Buffer {
  const header = [0, 1, 0, 0, count >> 8, count & 0xff, 0, 0, 0, 0, 0, 0];
  const first = s.joined(s.repeated([1, 0x61], 127), [0, 0, 1, 0, 1]);
  return s.joined(header, first, s.repeated([0xc0, 12, 0, 1, 0, 1], count - 1));
}

const dns = protocol<Buffer>({
  messages: { 'the most questions': () => questions(10_800) },
  listeners: {
    'TCP 8600': {
      callers: ANYBODY,
      send: (lab, _, bytes) =>
        send(tcp(lab.start, 8600), s.joined(s.length32(bytes.length).subarray(2), bytes)),
    },
    'UDP 8600': { callers: ANYBODY, send: (lab, _, bytes) => sendDatagram(lab.start, 8600, bytes) },
  },
});

/** A ClientHello of 16 MiB, in records of so many bytes. */
function endlessHello(recordBytes: number): Buffer {
  const record = (body: s.Bytes) =>
    s.joined([22, 3, 1, body.length >> 8, body.length & 0xff], body);
  const rest = record(Buffer.alloc(recordBytes));
  return s.joined(
    record([1, 0xff, 0xff, 0xff]),
    s.repeated(rest, Math.floor((8 * MIB) / rest.length)),
  );
}

const handshakes = protocol<Buffer>({
  messages: {
    'a ClientHello in the largest records': () => endlessHello(16 * KIB),
    'a ClientHello in the smallest records': () => endlessHello(1),
    'a PROXY line without an end': () => Buffer.from(`PROXY ${'a'.repeat(MIB)}`),
    'the longest binary PROXY header': () =>
      s.joined(Buffer.from('\r\n\r\n\0\r\nQUIT\n'), [0x21, 0x11, 0xff, 0xff], Buffer.alloc(MIB)),
  },
  listeners: {
    'the gateway': { callers: ANYBODY, send: (lab, _, bytes) => send(tcp(lab.start, 8443), bytes) },
    'the gateway, from its load balancer': {
      callers: ANYBODY,
      send: (lab, _, bytes) => send(tcp(lab.start, 8443, '127.0.0.2'), bytes),
    },
    'the server port': {
      callers: ANYBODY,
      send: (lab, _, bytes) => send(tcp(lab.start, 8300), bytes),
    },
    'the public port of a sidecar': {
      callers: ANYBODY,
      send: (lab, _, bytes) => send(tcp(lab.start, lab.sidecarPort), bytes),
    },
    'the public port of a sidecar, in TLS': {
      callers: ALL,
      only: /largest/,
      send: (lab, caller, bytes) => send(tls(tcp(lab.start, lab.sidecarPort), caller), bytes),
    },
  },
});

export const PROTOCOLS: Readonly<Record<string, Protocol>> = {
  RPC: rpc,
  'RPC without a certificate': renewal,
  'joining and restore tickets': joining,
  raft,
  snapshots: snapshot,
  'gossip packets': gossipPackets,
  'gossip streams': gossipStreams,
  subscriptions,
  'xDS and dataplanes': proxies,
  HTTP: api,
  DNS: dns,
  handshakes,
};
