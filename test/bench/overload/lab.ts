/** A datacenter of one program, a noisy caller, and a bystander with a token of its own. */

import { fork } from 'node:child_process';
import { once } from 'node:events';
import { Agent, request } from 'node:http';
import { until } from '../../interop/program.ts';
import { Datacenter } from '../everyday/datacenter.ts';
import { MANAGEMENT_TOKEN } from '../everyday/mix.ts';
import { cpuNs } from '../gossip/usage.ts';

const QUIET_TOKEN = '00000000-1111-4000-8000-000000000003';
const LIMIT_MS = 120_000;
const SETTINGS = { connect: { enabled: true }, limits: { http_max_conns_per_client: 5_000 } };

export interface Outcome {
  readonly waitMs: number;
  readonly failedReads: number;
  readonly elections: number;
  /** The requests of the load that have succeeded. */
  readonly answered: number;
}

export interface Call {
  readonly path: string;
  /** With it, the request is a PUT. */
  readonly body?: object | string;
  readonly token?: string;
  readonly patienceMs?: number;
  /** The body of the answer is left unread. */
  readonly stalls?: true;
}

interface Answer {
  /** 0 if the caller has given up, or the connection broke. */
  readonly status: number;
  readonly index: string;
  /** The beginning of the body. */
  readonly text: string;
}

export function times<T>(length: number, make: (at: number) => T): T[] {
  return Array.from({ length }, (_, at) => make(at));
}

export class Lab {
  readonly datacenter: Datacenter;
  /** The agent that is loaded. */
  host = '';
  readonly #connections = new Agent({ keepAlive: true });
  readonly #filled = new Set<unknown>();

  constructor(title: string, command: readonly [string, ...string[]], subnet: number) {
    this.datacenter = new Datacenter(title, command, subnet, SETTINGS);
  }

  async start(): Promise<void> {
    // Each load writes its own data.
    await this.datacenter.start(async () => {});
    await this.#findLeader();
    await this.put('acl/token', [
      { SecretID: QUIET_TOKEN, Policies: [{ Name: 'global-management' }] },
    ]);
    await this.put('kv/quiet', ['1']);
  }

  /** Writes data that several loads share, unless it is there. */
  async fillOnce(fill: (lab: Lab) => Promise<void>): Promise<void> {
    if (!this.#filled.has(fill)) await fill(this);
    this.#filled.add(fill);
  }

  call({
    path,
    body,
    token = MANAGEMENT_TOKEN,
    patienceMs = LIMIT_MS,
    stalls,
  }: Call): Promise<Answer> {
    const options = {
      method: body === undefined ? 'GET' : 'PUT',
      headers: { 'X-Consul-Token': token },
      agent: this.#connections,
      signal: AbortSignal.timeout(patienceMs),
    };
    return new Promise((resolve) => {
      const fail = (error: Error): void => resolve({ status: 0, index: '', text: error.message });
      const sent = request(`http://${this.host}:8500/v1/${path}`, options, (answer) => {
        const seen = {
          status: answer.statusCode ?? 0,
          index: `${answer.headers['x-consul-index']}`,
          text: '',
        };
        answer.on('error', fail).on('end', () => resolve(seen));
        if (stalls) resolve(seen);
        else {
          answer.on('data', (chunk) => {
            if (seen.text.length < 65_536) seen.text += chunk;
          });
        }
      });
      sent.on('error', fail).end(typeof body === 'object' ? JSON.stringify(body) : body);
    });
  }

  /** Writes the bodies, 16 at a time. Rejects if one is refused. */
  async put(path: string, bodies: readonly (object | string)[]): Promise<void> {
    const left = bodies.values();
    const write = async (): Promise<void> => {
      for (const body of left) {
        const { status, text } = await this.call({ path, body });
        if (status !== 200)
          throw new Error(`${this.datacenter.title} has answered ${path} with ${text}`);
      }
    };
    await Promise.all(times(16, write));
  }

  /** Repeats calls on so many connections for this time, and at least once. Returns how many succeeded. */
  async loop(connections: number, ms: number, makeCall: (at: number) => Call): Promise<number> {
    await Promise.all(times(connections, () => this.call({ path: 'status/leader' })));
    const endMs = performance.now() + ms;
    let sent = 0;
    let answered = 0;
    const repeat = async (): Promise<void> => {
      do if ((await this.call(makeCall(sent++))).status === 200) answered += 1;
      while (performance.now() < endMs);
    };
    await Promise.all(times(connections, repeat));
    return answered;
  }

  /** Waits until the agent takes less than a tenth of a core, as when all its queries are waiting. */
  async awaitIdle(): Promise<void> {
    const pid = this.datacenter.pidOf(this.host);
    await until('an idle agent', LIMIT_MS, async () => {
      const beforeNs = cpuNs(pid);
      await new Promise((resolve) => setTimeout(resolve, 500));
      return cpuNs(pid) - beforeNs < 50e6;
    });
  }

  /** Runs a load beside the bystander. The next load goes to the leader again. */
  async measure(load: () => Promise<number>): Promise<Outcome> {
    const term = await this.#readTerm();
    const words = [this.host, `${this.datacenter.pidOf(this.host)}`, QUIET_TOKEN];
    const bystander = fork(new URL('bystander.cjs', import.meta.url), words, { execArgv: [] });
    await once(bystander, 'message');
    const answered = await load();
    bystander.send('stop');
    const [seen] = await once(bystander, 'message');
    bystander.disconnect();
    this.#connections.destroy();
    await this.#findLeader();
    return { ...seen, answered, elections: (await this.#readTerm()) - term };
  }

  async #findLeader(): Promise<void> {
    await until('a leader', LIMIT_MS, async () => {
      this.host = await this.datacenter.leader();
      return this.host !== '';
    });
  }

  async #readTerm(): Promise<number> {
    const headers = { 'X-Consul-Token': MANAGEMENT_TOKEN };
    const answer = await fetch(`http://${await this.datacenter.leader()}:8500/v1/agent/self`, {
      headers,
    });
    return Number(/"term":\s*"(\d+)"/.exec(await answer.text())?.[1]);
  }
}
