/** Connections through the gateways of a `PathLab` that check every byte which comes back. */

import { SECOND_MS } from '../../../src/base/time.ts';
import { encodeClientHello } from '../../../src/world/simulated/client-hello.ts';
import { type GatewayKind, PathLab } from './path-lab.ts';

/** The server of the lab sends its name first. */
const NAME_BYTES = 16;

export async function labOf(seed: number, sites: Readonly<Record<string, readonly GatewayKind[]>>) {
  const lab = new PathLab(seed);
  for (const [name, kinds] of Object.entries(sites)) lab.add(name, ...kinds);
  await lab.simulation.run(2 * SECOND_MS);
  return lab;
}

/** A pattern whose period is a prime, so that any lost or repeated piece shows. */
export const PERIOD = 65_521;
const PATTERN = Buffer.from(
  Array.from({ length: 3 * PERIOD }, (_, at) => ((at % PERIOD) * 7) >>> 3),
);

/** A connection to the echoing server of another datacenter, which checks what comes back. */
export async function echoing(
  lab: PathLab,
  from: string,
  to: string,
  alpn: readonly string[] = [],
) {
  const { simulation } = lab;
  const stream = await simulation.settle(lab.connect(from));
  const named = { servername: `server.${to}.consul`, alpn, versions: ['TLSv1.3'] as const };
  const hello = encodeClientHello(named, new Uint8Array(32));
  const call = { stream, sent: 0, echoed: -NAME_BYTES - hello.length, wrong: 0, end: '' };
  const data = (chunk: Uint8Array): void => {
    for (const byte of chunk) {
      if (call.echoed >= 0 && byte !== PATTERN[call.echoed % PERIOD]) call.wrong += 1;
      call.echoed += 1;
    }
  };
  stream.listen({
    data,
    end: () => {
      call.end ||= 'ended';
    },
    closed: () => {
      call.end ||= 'reset';
    },
  });
  stream.write(hello);
  await simulation.runUntil(() => call.echoed === 0, 5 * SECOND_MS);
  const send = (bytes: number): void => {
    if (stream.bufferedBytes > 2 * PERIOD) return;
    stream.write(PATTERN.subarray(call.sent % PERIOD, (call.sent % PERIOD) + bytes));
    call.sent += bytes;
  };
  return Object.assign(call, { send });
}
