/** Forwards a TLS connection on a server to the first of several addresses through which it arrives. */

import { splitHostPort } from '../../base/text/host-port.ts';
import { SECOND_MS } from '../../base/time.ts';
import { type ClientHello, ClientHelloReader } from '../../federation/gateway/client-hello.ts';
import type { FailingHops } from '../../federation/gateway/failing-hops.ts';
import { raceHello } from '../../federation/gateway/hello-race.ts';
import { turnAway } from '../../world/join.ts';
import { RACE_IS_OVER } from '../../world/race-hops.ts';
import { WaitController } from '../../world/signals.ts';
import type { ByteStream, Clock, Network } from '../../world/world.ts';
import type { Needs } from '../endpoints/deps.ts';

const HELLO_MS = 10 * SECOND_MS;
const CONNECT_MS = 3 * SECOND_MS;

export interface ForwardingDeps {
  readonly clock: Clock;
  readonly network: Pick<Network, 'connectTcp' | 'join'>;
  /** Logs why a connection was not forwarded. */
  readonly logRefusal: (reason: string) => void;
}

export interface MeshDeps extends ForwardingDeps, Needs<'store'> {
  readonly node: string;
  /** The server ports of the other servers that can relay for this one. */
  readonly relays: () => readonly string[];
  readonly failing: FailingHops<string>;
}

/** Where one connection may go, as `host:port`. */
export interface NextHops {
  readonly direct: readonly string[];
  /** Servers that dial the same addresses. They are skipped once this server has connected to all. */
  readonly relays: readonly string[];
}

const UNCOUNTED = { forward: () => {}, backward: () => {}, closed: () => {} };

/** Joins two streams. If the second could not be opened, the first is reset. */
export function splice(
  { network, logRefusal }: ForwardingDeps,
  near: ByteStream,
  far: ByteStream | Error,
): void {
  if (far instanceof Error) {
    logRefusal(far.message);
    turnAway(near);
  } else network.join(near, far, UNCOUNTED);
}

export function connectTo(
  network: ForwardingDeps['network'],
  address: string,
): Promise<ByteStream | Error> {
  return network
    .connectTcp({ ...splitHostPort(address), timeoutMs: CONNECT_MS, use: 'join' })
    .catch((cause: unknown) => new Error(`cannot connect to ${address}`, { cause }));
}

/**
 * Reads the ClientHello of `stream`, and joins the stream with a hop. It is reset if `hopsFor` returns
 * `undefined`, or if no hop answers.
 */
export async function forwardByHello(
  deps: ForwardingDeps,
  stream: ByteStream,
  failing: FailingHops<string>,
  hopsFor: (hello: ClientHello) => NextHops | undefined,
): Promise<void> {
  const { clock, network, logRefusal } = deps;
  const left = new WaitController();
  const refuse = (reason: string): void => {
    if (!left.signal.aborted) logRefusal(reason);
    stream.reset();
  };
  const reader = new ClientHelloReader();
  const hello = await readHello(clock, stream, reader, left);
  if (hello === undefined) return refuse('it has not begun with a TLS handshake');
  const hops = hopsFor(hello);
  if (hops === undefined) return refuse('it asks for something that is not exported to its caller');
  const serverName = hello.serverName ?? '';
  const unreached = new Set(hops.direct);
  const errors = await raceHello({
    clock,
    failing,
    serverName,
    hello: reader.bytes.subarray(0, reader.helloLength),
    hops: whileUnreached(failing.order(serverName, [...hops.direct, ...hops.relays]), unreached),
    signal: left.signal,
    open: async (address) => {
      const far = await connectTo(network, address);
      if (!(far instanceof Error)) unreached.delete(address);
      return far;
    },
    join: (winner) => {
      const unsent = reader.bytes.subarray(reader.helloLength);
      if (unsent.length > 0) stream.unshift(unsent);
      splice(deps, stream, winner.stream);
    },
  });
  if (errors !== undefined) refuse(errors[0]?.message ?? 'no gateway is known');
}

function* whileUnreached(
  hops: readonly string[],
  unreached: ReadonlySet<string>,
): Iterable<string> {
  for (const hop of hops) if (unreached.size > 0) yield hop;
}

/** Leaves the stream paused, and its bytes in `reader`. `left` aborts when the stream ends, also later. */
function readHello(
  clock: Clock,
  stream: ByteStream,
  reader: ClientHelloReader,
  left: AbortController,
): Promise<ClientHello | undefined> {
  return new Promise((resolve) => {
    const timer = clock.setTimeout(() => resolve(undefined), HELLO_MS);
    const data = (chunk: Uint8Array): void => {
      const outcome = reader.push(chunk);
      if (outcome.state === 'incomplete') return;
      stream.pause();
      clock.clearTimeout(timer);
      resolve(outcome.state === 'complete' ? outcome.hello : undefined);
    };
    const closed = (): void => {
      clock.clearTimeout(timer);
      left.abort(RACE_IS_OVER);
      resolve(undefined);
    };
    stream.listen({ data, end: closed, closed });
  });
}
