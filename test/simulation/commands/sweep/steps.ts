/**
 * Records the steps that hosts take while a command runs, and fails one of them. A step is a change of
 * a disk, a call between two agents, or a request of the command to its agent.
 */

import { CallStream } from '../../../../src/rpc/client/call-stream.ts';
import { RpcPool } from '../../../../src/rpc/client/pool.ts';
import { MAKING_CALL, RpcError, STREAM_EOF } from '../../../../src/rpc/errors.ts';
import { routeOf } from '../../../../src/rpc/method.ts';
import type { DiskOperation } from '../../../../src/world/simulated/disk.ts';
import type { AgentClient } from '../../../support/whole/agent-client.ts';
import type { Stage } from './stages.ts';

/**
 * How each kind of step fails. After a `lasting error`, that disk or that method fails until the command
 * has ended. A disk crashes before its step, and a called server after it.
 */
export const FAILURES = {
  disk: ['lasting error', 'error', 'crash'],
  rpc: ['lasting error', 'error', 'lost answer', 'crash'],
  request: ['error', 'lost answer'],
} as const;

export type Failure = (typeof FAILURES)[keyof typeof FAILURES][number];

export interface Step {
  readonly kind: keyof typeof FAILURES;
  readonly host: string;
  /** Without IDs and numbers, so that steps of one kind have one name. */
  readonly name: string;
  /** How many steps of this host and name came before it. */
  readonly earlier: number;
  /** How many lines the command had printed. A procedure prints one for each of its phases. */
  readonly phase: number;
  readonly onlyReads?: boolean;
}

export interface Fault {
  readonly step: Step;
  readonly failure: Failure;
}

const INJECTED = 'the sweep has failed this step';
const ONLY_READING: readonly DiskOperation['kind'][] = ['open', 'read', 'list'];

export function describeFault({ step, failure }: Fault): string {
  return `${step.kind} ${step.host} ${step.name} #${step.earlier + 1}: ${failure}`;
}

export class StepWatch {
  readonly steps: Step[] = [];
  failedSteps = 0;
  phase = (): number => 0;
  readonly #stage: Stage;
  readonly #fault: Fault | undefined;
  readonly #counts = new Map<string, number>();

  constructor(stage: Stage, fault?: Fault) {
    this.#stage = stage;
    this.#fault = fault;
  }

  /** Watches the disks and the calls while `work` runs, and heals them afterwards. */
  async during<Result>(work: () => Promise<Result>): Promise<Result> {
    const hosts = [this.#stage.desk, ...this.#stage.nodes.map(({ host }) => host)];
    for (const { name, disk } of hosts) disk.fault = (operation) => this.#failDisk(name, operation);
    const healCalls = this.#watchCalls();
    try {
      return await work();
    } finally {
      healCalls();
      for (const { disk } of hosts) disk.fault = undefined;
    }
  }

  watchRequests(client: AgentClient): AgentClient {
    const request: AgentClient['request'] = async (asked) => {
      const name = `${asked.method} ${asked.path.split('?')[0]}`;
      const onlyReads = asked.method === 'GET';
      const failure = this.#take({ kind: 'request', host: 'desk', name, onlyReads });
      if (failure === 'error') return { status: 500, headers: {}, body: Buffer.from(INJECTED) };
      const answer = await client.request(asked);
      if (failure === undefined) return answer;
      throw Object.assign(new Error('socket hang up'), { code: 'ECONNRESET' });
    };
    return { ...client, request };
  }

  #failDisk(host: string, { kind, path }: DiskOperation): string | undefined {
    if (ONLY_READING.includes(kind)) return undefined;
    const failure = this.#take({ kind: 'disk', host, name: `${kind} ${path}` });
    if (failure === 'crash') this.#stage.crash(host);
    return failure && 'ENOSPC';
  }

  /** An answer is lost in the stream, below the pool, so that the pool's own handling is tested. */
  #watchCalls(): () => void {
    const { call } = RpcPool.prototype;
    const { exchange } = CallStream.prototype;
    const take = this.#take.bind(this);
    const stage = this.#stage;
    let doomed: { method: string; node: string; failure: Failure } | undefined;
    RpcPool.prototype.call = function (this: RpcPool, server, method, request, options) {
      const isWatch = routeOf(method, request).blockingMs !== undefined;
      const onlyReads = method.effect.does !== 'change';
      const step = { kind: 'rpc', host: server.node, name: method.name, onlyReads } as const;
      const failure = isWatch ? undefined : take(step);
      if (failure === 'error' || failure === 'lasting error') {
        return Promise.reject(new RpcError(`${MAKING_CALL}${INJECTED}`));
      }
      if (failure !== undefined) doomed = { method: method.name, node: server.node, failure };
      return call.bind(this)(server, method, request, options);
    };
    CallStream.prototype.exchange = function (this: CallStream, request) {
      const answer = exchange.call(this, request);
      if (doomed === undefined || !Buffer.from(request).includes(doomed.method)) return answer;
      const { node, failure } = doomed;
      doomed = undefined;
      return answer.then(() => {
        if (failure === 'crash') stage.crash(node);
        throw new Error(STREAM_EOF);
      });
    };
    return () => {
      RpcPool.prototype.call = call;
      CallStream.prototype.exchange = exchange;
    };
  }

  /** Records a step, and returns how it fails. */
  #take(taken: Omit<Step, 'earlier' | 'phase'>): Failure | undefined {
    const { kind, host } = taken;
    const name = taken.name.replace(/[0-9a-f-]{16,}|\d{2,}/g, '*');
    const earlier = this.#counts.get(`${host} ${name}`) ?? 0;
    this.#counts.set(`${host} ${name}`, earlier + 1);
    this.steps.push({ ...taken, name, earlier, phase: this.phase() });
    if (this.#fault === undefined) return undefined;
    const { step, failure } = this.#fault;
    if (step.kind !== kind || step.host !== host) return undefined;
    const fails =
      this.failedSteps === 0
        ? step.name === name && step.earlier === earlier
        : failure === 'lasting error' && (kind === 'disk' || step.name === name);
    if (!fails) return undefined;
    this.failedSteps += 1;
    return failure;
  }
}
