/** A whole server with ACLs in a simulated world; its HTTP API is called without sockets. */

import type { RunningAgent } from '../../../actors/assembly/start.ts';
import { HTTP_ROUTE_TABLE } from '../../../src/api/http/routes.ts';
import { serveRequest } from '../../../src/api/http/serve.ts';
import { createMemoryLog, type MemoryLog } from '../../../src/world/log/log.ts';
import { createSimulation, type Simulation } from '../../../src/world/simulated/simulation.ts';
import { startSimulatedAgent } from '../agents/simulated-agent.ts';
import { once } from '../store/store-harness.ts';

/** Has all rights. */
export const ROOT = '5ec2e700-0000-4000-8000-00000000000a';

const CONFIG = `
  server = true
  bootstrap = true
  node_name = "one"
  data_dir = "/data"
  bind_addr = "10.0.0.1"
  ports { http = -1, dns = -1 }
  acl { enabled = true, default_policy = "deny", tokens { initial_management = "${ROOT}" } }
`;

export interface RequestOptions {
  readonly token?: string;
  readonly body?: unknown;
  /** The address of the client; 127.0.0.1 unless given. */
  readonly from?: string;
  /** Gets the pieces of a stream. The answer comes when the stream has ended. */
  readonly heard?: (text: string) => void;
  /** Only so much of the body becomes the `text`. The rest is made, and dropped. */
  readonly keptBytes?: number;
}

export interface Answered {
  readonly status: number;
  readonly text: string;
  readonly headers: Readonly<Record<string, string>>;
}

export interface AclAgent {
  readonly simulation: Simulation;
  readonly log: MemoryLog;
  readonly running: RunningAgent;
  ask(method: string, target: string, asked?: RequestOptions): Promise<Answered>;
  /** Stops it and starts it again with the same disk. `changes` is configuration for this start. */
  restart(changes?: string): Promise<void>;
  stop(): Promise<void>;
}

/** `more` is additional configuration. Resolves when the server leads. */
export async function startAclAgent(more = ''): Promise<AclAgent> {
  const simulation = createSimulation({ seed: 1 });
  const { world } = simulation.host({ name: 'one', addresses: ['10.0.0.1'] });
  const log = createMemoryLog();
  const start = async (...changes: readonly string[]): Promise<RunningAgent> => {
    const agent = await simulation.settle(
      startSimulatedAgent(world, log, [CONFIG, more, ...changes]),
    );
    await simulation.run(5_000);
    return agent;
  };
  let running = await start();
  const stop = async (): Promise<void> => {
    await simulation.settle(running.root.shutdown());
  };
  return {
    simulation,
    log,
    get running() {
      return running;
    },
    ask: (method, target, asked = {}) =>
      simulation.settle(answerOf(running, method, target, asked)),
    async restart(changes = '') {
      await stop();
      running = await start(changes);
    },
    stop,
  };
}

/** Calls an agent's HTTP API. */
export async function answerOf(
  { context }: Pick<RunningAgent, 'context'>,
  method: string,
  target: string,
  { token, body: given, heard, keptBytes, from = '127.0.0.1' }: RequestOptions,
): Promise<Answered> {
  const text = given === undefined || typeof given === 'string' ? given : JSON.stringify(given);
  const body = Buffer.from(text ?? '');
  const { signal } = new AbortController();
  const raw = {
    ...{ method, target, signal, closing: signal, remoteAddress: from },
    headers: token === undefined ? {} : { 'x-consul-token': token },
    contentLength: body.length,
    body: async () => body,
    chunks: () => once(body),
  };
  const options = { aclDefaultPolicy: 'deny' } as const;
  const answer = await serveRequest(raw, HTTP_ROUTE_TABLE, context, options);
  const { stream } = answer;
  if (stream !== undefined && heard !== undefined) {
    let end = (): void => {};
    await new Promise<void>((finish) => {
      end = stream(heard, finish);
    });
    end();
  }
  const chunks: Uint8Array[] = [];
  for await (const chunk of answer.chunks ?? [Buffer.from(answer.body ?? '')]) chunks.push(chunk);
  const { status, headers } = answer;
  return {
    status,
    headers,
    text: Buffer.concat(keptBytes === undefined ? chunks : chunks.slice(0, 1)).toString(
      'utf8',
      0,
      keptBytes,
    ),
  };
}
