/**
 * Opens one new connection to another datacenter for `federation explain`, and records how far it
 * gets: name, TCP, gateways, TLS, a call, and a large request.
 */

import { textOf } from '../../base/errors/text.ts';
import { splitHostPort } from '../../base/text/host-port.ts';
import { DCSpecificRequest } from '../../model/blocks.ts';
import { PathProbe, SeenCertificate } from '../../model/federation/federation-explain.ts';
import { DIAL_KINDS } from '../../rpc/dialer.ts';
import { RpcError } from '../../rpc/method.ts';
import { FEDERATION_ECHO } from '../../rpc/methods/federation-explain.ts';
import { STATUS_LEADER } from '../../rpc/methods/status.ts';
import { encodeNote, type GatewayNote } from '../../wire/wanfed/inquiry.ts';
import { TlsError } from '../../world/errors.ts';
import type { ByteStream, CertificateSummary } from '../../world/world.ts';
import { connectResultOf } from '../gateway/connect-result.ts';
import { type Trace, tracePath } from './trace.ts';
import { OutOfTime, type Walk } from './walk.ts';

/**
 * The size of the request that tests large packets. It fills more than twenty packets of the usual
 * size, and three of the largest.
 */
export const LARGE_BYTES = 32 * 1024;

const ALPN = DIAL_KINDS['rpc-single'].alpn;

/** A server that has waited in vain for the rest of a handshake closes after 5 s. */
const SILENCE_MS = 3_500;

/** After this long without the end of a handshake, a second one is tried whose first message is small. */
const SMALL_HELLO_AFTER_MS = 1_500;

export interface PathToProbe {
  readonly from: string;
  readonly to: string;
  readonly via: string;
  readonly source: 'catalog' | 'federation state' | 'primary_gateways' | 'WAN pool';
  /** The node name of the server to reach; '' for any server. */
  readonly node: string;
  /** Opens the connection if it does not lead through a gateway. */
  readonly dial?: () => Promise<ByteStream>;
  /** For such a connection: whether the tags of the server show that it can explain. */
  readonly explains?: boolean;
}

/**
 * Probes one path, and never rejects. `answered` is called as soon as a server has answered a call.
 */
export async function probePath(
  walk: Walk,
  path: PathToProbe,
  answered: () => void,
): Promise<PathProbe> {
  const { network, clock } = walk.deps.world;
  const { from, to, via, node } = path;
  let seen = PathProbe.of({ Via: via, Source: path.source, Node: node, Failed: 'resolve' });
  const note = (more: Partial<PathProbe>): void => {
    seen = { ...seen, ...more };
  };
  let trace: Promise<Trace> | undefined;
  let startMs = Number.POSITIVE_INFINITY;
  let passesSmallHello = false;
  const throughGateway = async (): Promise<ByteStream> => {
    const stream = await walk.connect(via);
    note({ Failed: 'tls' });
    trace = traceOf(walk, path);
    const timer = clock.setTimeout(() => void trySmallHello(), SMALL_HELLO_AFTER_MS);
    return walk.secure(stream, to, node, ALPN).finally(() => clock.clearTimeout(timer));
  };
  const trySmallHello = async (): Promise<void> => {
    try {
      await walk.secure(await walk.connect(via), to, node, ALPN, { smallHello: true });
      passesSmallHello = true;
    } catch {
      // The failure of the first handshake is the one that is reported.
    }
  };
  try {
    note({ Resolved: await walk.within(network.resolve(splitHostPort(via).host)), Failed: 'tcp' });
    const stream = await (path.dial === undefined ? throughGateway() : walk.keep(path.dial()));
    note({ Certificate: seenCertificate(stream.tls?.peer), Failed: 'call' });
    const call = walk.callsOn(stream, path.explains);
    startMs = clock.monotonic();
    const leader = await call(STATUS_LEADER, DCSpecificRequest.of({ Datacenter: to }));
    note({ CallMs: clock.monotonic() - startMs, HasLeader: leader !== '', Failed: 'large-packet' });
    answered();
    const Padding = new Uint8Array(LARGE_BYTES);
    const echo = await call(FEDERATION_ECHO, { From: from, Padding }).catch(unlessRefused);
    // The request is padded in its token: any server reads a request of this size, and this method
    // ignores the token.
    const padded = DCSpecificRequest.of({ Datacenter: to, Token: 'x'.repeat(LARGE_BYTES) });
    if (echo === undefined) await call(STATUS_LEADER, padded).catch(unlessRefused);
    note({ Peer: echo?.Profile ?? null, Failed: '' });
  } catch (error) {
    const wasSilent = !(error instanceof RpcError) && clock.monotonic() - startMs > SILENCE_MS;
    note({ Failure: wasSilent ? 'timeout' : failureOf(error), Error: textOf(error) });
    if (error instanceof TlsError) {
      note({ Failed: 'tls', Certificate: seenCertificate(error.certificate) });
    }
    // The server answers, so the packet that was lost is the usual ClientHello.
    if (passesSmallHello && seen.Failed === 'tls' && seen.Failure === 'timeout')
      note({ Failed: 'call' });
  }
  const traced = await trace?.then((first) =>
    seen.Failed === 'tls' && first.notes.length === 0 ? first : confirmed(walk, path, first),
  );
  if (traced === undefined) return seen;
  return { ...seen, Notes: Buffer.concat(traced.notes.map(encodeNote)), NotesEnd: traced.end };
}

/** A server that refuses a call has still read the whole request. */
function unlessRefused(error: unknown): undefined {
  if (error instanceof RpcError) return undefined;
  throw error;
}

function failureOf(error: unknown): string {
  if (error instanceof OutOfTime) return 'timeout';
  if (error instanceof TlsError) return error.failure;
  if (error instanceof RpcError) return 'answered';
  return connectResultOf(error);
}

function traceOf(walk: Walk, { from, to, via, node }: PathToProbe): Promise<Trace> {
  const serverName = walk.deps.tls.serverName(to, node);
  const trace = tracePath(walk.deps.world, { from, via, serverName, timeoutMs: 3_500 });
  return walk.within(trace).catch(() => ({ notes: [], end: 'silent' }));
}

/**
 * Repeats the inquiry if a gateway has reported a timeout. A gateway waits only briefly, so one
 * timeout proves little.
 */
async function confirmed(walk: Walk, path: PathToProbe, first: Trace): Promise<Trace> {
  const timeouts = (notes: readonly GatewayNote[]): number =>
    notes.flatMap(({ attempts }) => attempts).filter(({ result }) => result === 'timeout').length;
  if (timeouts(first.notes) === 0) return first;
  const second = await traceOf(walk, path);
  return second.notes.length > 0 && timeouts(second.notes) < timeouts(first.notes) ? second : first;
}

export function seenCertificate(
  certificate: Partial<CertificateSummary> | undefined,
): SeenCertificate | null {
  if (certificate?.validToMs === undefined) return null;
  return SeenCertificate.of({
    Names: certificate.dnsNames ?? [],
    Issuer: certificate.issuer ?? '',
    ValidFromMs: certificate.validFromMs ?? 0,
    ValidToMs: certificate.validToMs,
  });
}
