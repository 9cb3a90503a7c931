/** A whole agent in a simulated world whose configuration can change, and a web server beside it. */

import type { RunningAgent, StartRequest } from '../../../actors/assembly/start.ts';
import { createMemoryLog, type MemoryLog } from '../../../src/world/log/log.ts';
import { createSimulation, type Simulation } from '../../../src/world/simulated/simulation.ts';
import type { World } from '../../../src/world/world.ts';
import { type Answered, answerOf } from '../acl/acl-agent.ts';
import { type Asking, questionBytes, toldBy } from '../protocols/dns-messages.ts';
import { startSimulatedAgent } from './simulated-agent.ts';

const AGENT_ADDRESS = '10.0.0.1';
export const WEB = `${AGENT_ADDRESS}:80`;

const COMMON = `
  node_name = "one"
  node_id = "11111111-2222-3333-4444-555555555555"
  data_dir = "/data"
  bind_addr = "${AGENT_ADDRESS}"
  client_addr = "${AGENT_ADDRESS}"
  ports { http = -1, serf_wan = -1 }
  performance { raft_multiplier = 1 }
`;

/** The settings of a server that leads alone. */
export const LONE_SERVER = { server: true, bootstrap: true } as const;

export interface ReloadingAgent {
  readonly simulation: Simulation;
  readonly world: World;
  readonly log: MemoryLog;
  readonly running: RunningAgent;
  /** Answers each request that reaches `WEB`, given as text, with a status. */
  serve: (request: string) => number;
  ask(method: string, target: string, body?: unknown): Promise<Answered>;
  json<T>(target: string): Promise<T>;
  /** The answer section of the agent's DNS response, line by line. */
  dig(asking: Asking): Promise<readonly string[]>;
  /** Replaces the settings, or the text of their file, and requests a reload by the API. */
  reload(settings: object | string): Promise<Answered>;
  stop(): Promise<void>;
}

export async function startReloadingAgent(
  seed: number,
  first: object,
  more: Pick<StartRequest, 'inspectAt'> = {},
): Promise<ReloadingAgent> {
  const simulation = createSimulation({ seed });
  const { world } = simulation.host({ name: 'one', addresses: [AGENT_ADDRESS] });
  const write = (settings: object | string): Promise<void> =>
    simulation.settle(
      world.disk.writeFileAtomic(
        '/conf/a.json',
        Buffer.from(typeof settings === 'string' ? settings : JSON.stringify(settings)),
      ),
    );
  await simulation.settle(world.disk.makeDirectory('/conf'));
  await write(first);
  let agent: ReloadingAgent | undefined;
  await simulation.settle(listenWeb(world, (request) => agent?.serve(request) ?? 200));
  const log = createMemoryLog();
  const starting = startSimulatedAgent(world, log, [COMMON], { directory: '/conf', ...more });
  const running = await (more.inspectAt ? withRealWork : settled)(simulation, starting);
  const ask: ReloadingAgent['ask'] = (method, target, body) =>
    simulation.settle(answerOf(running, method, target, { body }));
  agent = {
    ...{ simulation, world, log, running, ask },
    serve: () => 200,
    json: async (target) => JSON.parse((await ask('GET', target)).text),
    dig: (asking) => simulation.settle(dig(world, asking)),
    reload: async (settings) => {
      await write(settings);
      return ask('PUT', '/v1/agent/reload');
    },
    stop: () => simulation.settle(running.root.shutdown()),
  };
  return agent;
}

const settled = <T>(simulation: Simulation, work: Promise<T>): Promise<T> =>
  simulation.settle(work);

/** Lets simulated and real time pass until `work` has ended: the inspector has real sockets. */
export async function withRealWork<T>(simulation: Simulation, work: Promise<T>): Promise<T> {
  let isSettled = false;
  const settle = (): void => {
    isSettled = true;
  };
  work.then(settle, settle);
  while (!isSettled) {
    await simulation.run(20);
    // The pace of the poll.
    await new Promise((resolve) => setTimeout(resolve, 1));
  }
  return work;
}

async function dig({ network }: World, asking: Asking): Promise<readonly string[]> {
  let received: (bytes: Uint8Array) => void = () => {};
  const answer = new Promise<Uint8Array>((resolve) => {
    received = resolve;
  });
  const socket = await network.bindUdp(
    { address: AGENT_ADDRESS, port: 0 },
    { received: (bytes) => received(bytes), failed: () => {} },
  );
  socket.send(questionBytes(asking), { address: AGENT_ADDRESS, port: 8600 });
  const { answers } = toldBy(await answer);
  await socket.close();
  return answers;
}

function listenWeb({ network }: World, serve: (request: string) => number): Promise<unknown> {
  return network.listenTcp({ address: AGENT_ADDRESS, port: 80 }, (stream) => {
    let request = '';
    stream.listen({
      data(chunk) {
        if (request.includes('\r\n\r\n')) return;
        request += Buffer.from(chunk).toString();
        if (!request.includes('\r\n\r\n')) return;
        stream.write(Buffer.from(`HTTP/1.1 ${serve(request)} X\r\nContent-Length: 0\r\n\r\n`));
        stream.end();
      },
    });
  });
}
