/** One run of a check. Never rejects: a failure is a result. */

import { textOf } from '../../base/errors/text.ts';
import type { World } from '../../world/world.ts';
import type { ProbeRun } from '../local/definitions.ts';
import { dial, dialText, type ProbeWorld, splitAddress } from './probes/connect.ts';
import { probeHttpCheck } from './probes/http.ts';
import { probeGrpc, probePing } from './probes/http2.ts';
import type { ProbeResult } from './probes/result.ts';
import { probeScript } from './probes/script.ts';

/** `signal` ends the program of a script check that was removed. */
export function probe(
  deps: ProbeWorld,
  run: ProbeRun,
  outputBytesMax: number,
  signal: AbortSignal,
): Promise<ProbeResult> {
  switch (run.kind) {
    case 'tcp':
      return probeTcp(deps.world, run);
    case 'udp':
      return probeUdp(deps.world, run);
    case 'http':
      return probeHttpCheck(deps, run, outputBytesMax);
    case 'grpc':
      return probeGrpc(deps, run);
    case 'h2ping':
      return probePing(deps, run);
    case 'script':
      return probeScript(deps.world, run, outputBytesMax, signal);
  }
}

interface AddressRun {
  readonly address: string;
  readonly timeoutMs: number;
}

async function probeTcp(world: World, { address, timeoutMs }: AddressRun): Promise<ProbeResult> {
  try {
    const stream = await dial(world, address, timeoutMs);
    stream.listen({ data: () => {} });
    stream.destroy();
    return { status: 'passing', output: `TCP connect ${address}: Success` };
  } catch (error) {
    return { status: 'critical', output: textOf(error) };
  }
}

/** No response is a success: many services answer only valid requests. */
async function probeUdp(world: World, { address, timeoutMs }: AddressRun): Promise<ProbeResult> {
  const { host, port } = splitAddress(address);
  try {
    await world.network.askUdp({ host, port, timeoutMs }, new Uint8Array());
    return { status: 'passing', output: `UDP connect ${address}: Success` };
  } catch (error) {
    return { status: 'critical', output: dialText(address, error, 'udp') };
  }
}
