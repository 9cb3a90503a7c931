/** One whole server in a simulated world. It notes each step that takes too long or answers badly. */

import { setImmediate } from 'node:timers/promises';
import type { RunningAgent } from '../../../actors/assembly/start.ts';
import type { HttpContext } from '../../../src/api/http/context.ts';
import type { PlacedOperation } from '../../../src/api/http/operation.ts';
import { API_ROUTES } from '../../../src/api/http/routes.ts';
import type { History } from '../../../src/model/history/entry.ts';
import { PAGE_BYTES_MAX } from '../../../src/model/history/pages.ts';
import { lineText } from '../../../src/world/log/line.ts';
import { createLog } from '../../../src/world/log/log.ts';
import { createSimulation, type Simulation } from '../../../src/world/simulated/simulation.ts';
import { type Answered, answerOf, ROOT } from '../../support/acl/acl-agent.ts';
import { startSimulatedAgent } from '../../support/agents/simulated-agent.ts';
import { beyondLimits } from '../../support/beyond-limits.ts';

/** The CPU time of one request, or of one second of the server's own work. */
const STEP_MS_MAX = 1_000;
/** Servers look for changes, and write their history, once a second. */
const BEAT_MS = 1_100;

const CONFIG = `
  server = true
  bootstrap = true
  node_name = "one"
  data_dir = "/data"
  bind_addr = "10.0.0.1"
  ports { http = -1, dns = -1 }
  connect { enabled = true }
  enable_script_checks = true
  telemetry { prometheus_retention_time = "1m" }
  acl {
    enabled = true
    default_policy = "deny"
    tokens { initial_management = "${ROOT}", agent = "${ROOT}", default = "${ROOT}" }
  }
`;

/** The accessor ID of a token that every server has. */
const ANONYMOUS = '00000000-0000-0000-0000-000000000002';

const READS = API_ROUTES.flatMap(({ operations }) => operations).filter(
  ({ verb, lacking, template }) => verb === 'GET' && !lacking && template !== '/v1/openapi.json',
);

/** The answers that speak about records. They must shorten what they quote. */
const REPORTS = /^\/v1\/(overview|federation\/(?!all)|agent\/metrics|operator\/(load|usage))/;
/** The answers that still know a record after its removal. */
const MEMORIES = /^\/v1\/(history|federation\/changes)$/;
/** More characters of a worst value than a sentence needs. The longest quotation is an output of 4 KiB. */
const QUOTED_MAX = 5_000;
/** What V8 and Node say when a value is too large for them. */
const EXHAUSTED =
  /Invalid (string|array) length|Cannot create a|call stack|Cannot read prop|too large/;

/** The values for the parameters that a read needs, or with which it answers most. */
const PARAMETERS: Readonly<Record<string, string>> = {
  ...{ source: 'caller', destination: 'web', values: '', 'merge-central-config': '' },
};

/** What is put into the paths of reads: by a placeholder such as `{node}`, and for all others. */
export type Names = Readonly<Record<string, string>> & { readonly other: string };

export class Server {
  /** What has gone wrong since the list was last emptied. */
  readonly faults: string[] = [];
  slowest = { ms: 0, step: '' };
  steps = 0;
  writtenBytes = 0;
  readonly #simulation: Simulation = createSimulation({ seed: 1 });
  readonly #host = this.#simulation.host({ name: 'one', addresses: ['10.0.0.1'] });
  #agent: RunningAgent | undefined;
  /** The operations that answer an unknown name, or any request to this server, with an error of 5xx. */
  readonly #failing: Set<string>;

  private constructor(failing: Set<string>) {
    this.#failing = failing;
  }

  static async start(earlier?: Server): Promise<Server> {
    const server = new Server(earlier === undefined ? new Set() : earlier.#failing);
    const log = createLog((line) => {
      if (quotes(lineText(line, 0, 'json')))
        server.faults.push(`the log line "${line.text.slice(0, 80)}" quotes it whole`);
    });
    server.#agent = await server.#simulation.settle(
      startSimulatedAgent(server.#host.world, log, [CONFIG]),
    );
    await server.#simulation.run(5_000);
    if (earlier !== undefined) {
      earlier.#host.kill();
      return server;
    }
    for (const operation of READS) {
      for (const name of ['unknown', ANONYMOUS]) {
        const { status } = await server.#settled(server.#read(operation, name, ''));
        if (status >= 500) server.#failing.add(operation.template);
      }
    }
    return server;
  }

  get context(): HttpContext {
    if (this.#agent === undefined) throw new Error('the server has not started');
    return this.#agent.context;
  }

  get now(): string {
    return new Date(this.#host.world.clock.now()).toISOString();
  }

  /** `line` is such as `PUT /v1/kv/a`. */
  write(line: string, body?: unknown, way: 'limited' | 'beyond' = 'limited'): Promise<Answered> {
    const [verb = '', target = ''] = line.split(' ');
    const text = typeof body === 'string' ? body : JSON.stringify(body ?? {});
    const { rpc } = this.context;
    const context = { ...this.context, rpc: way === 'beyond' ? beyondLimits(rpc) : rpc };
    const token = target === '/v1/acl/login' ? {} : { token: ROOT };
    this.writtenBytes += text.length;
    return this.step(line, () => answerOf({ context }, verb, target, { ...token, body: text }));
  }

  async step<T>(name: string, work: () => Promise<T>): Promise<T> {
    return this.#timed(name, () => this.#settled(work()));
  }

  beat(): Promise<void> {
    return this.#timed('the work of the next second', () => this.#simulation.run(BEAT_MS));
  }

  async readAll(names: Names, since: string): Promise<void> {
    for (const operation of READS)
      await this.#judge(operation, nameFor(operation, names), `since=${since}`);
  }

  /** `query` is for the history. */
  async readMemories(query: string): Promise<void> {
    for (const operation of READS.filter(({ template }) => MEMORIES.test(template))) {
      await this.#judge(operation, '', query);
    }
  }

  /** Reads the answers that show the whole record with `?pretty`, which multiplies deep ones. */
  async readIndented(names: Names): Promise<void> {
    for (const operation of READS) {
      if (isJudged(operation.template)) continue;
      await this.#judge(operation, nameFor(operation, names), 'pretty');
    }
  }

  async #judge(operation: PlacedOperation, name: string, query: string): Promise<void> {
    const { template } = operation;
    const { status, text } = await this.step(template, () => this.#read(operation, name, query));
    const fail = (words: string) => this.faults.push(`${template} ${words}`);
    const isUsual = this.#failing.has(template) || status in (operation.statuses ?? {});
    const isExcused = isUsual && !EXHAUSTED.test(text.slice(0, 200));
    if (status >= 500 && !isExcused) fail(`answers ${status}: ${text.slice(0, 120)}`);
    if (status !== 200) return;
    if (REPORTS.test(template) && quotes(text))
      fail(`quotes it whole, after ${beforeQuotation(text)}`);
    if (template === '/v1/overview' && text.includes('does not report')) fail('lacks the status');
    if (template === '/v1/history') for (const words of historyFaults(text)) fail(words);
  }

  #read({ template, parameters = {} }: PlacedOperation, name: string, query: string) {
    const escaped = name.split('/').map(encodeURIComponent).join('/');
    const path = template.replace(/\{.*\}/, () => escaped);
    const given = Object.entries(PARAMETERS).filter(([key]) => key in parameters);
    const own = template === '/v1/history' ? `&all&${query}` : query === 'pretty' ? '&pretty' : '';
    const by = template.endsWith('/match') ? '&by=destination&name=web' : '';
    const format = template === '/v1/agent/metrics' ? '&format=prometheus' : '';
    const target = `${path}?${new URLSearchParams(given)}${own}${by}${format}`;
    return answerOf(this, 'GET', target, {
      token: ROOT,
      ...(!isJudged(template) && { keptBytes: 200 }),
    });
  }

  /** Signatures and compression work in other threads, so the real event loop also gets its turns. */
  async #settled<T>(work: Promise<T>): Promise<T> {
    let isDone = false;
    const done = (): void => {
      isDone = true;
    };
    work.then(done, done);
    for (await setImmediate(); !isDone; await setImmediate()) await this.#simulation.run(1);
    return work;
  }

  async #timed<T>(name: string, work: () => Promise<T>): Promise<T> {
    const before = process.cpuUsage();
    try {
      return await work();
    } finally {
      const { user, system } = process.cpuUsage(before);
      const [ms, step] = [Math.round((user + system) / 1_000), name.slice(0, 60)];
      this.steps += 1;
      if (ms > this.slowest.ms) this.slowest = { ms, step };
      if (ms >= STEP_MS_MAX) this.faults.push(`${step} takes ${ms} ms of CPU time`);
    }
  }
}

function nameFor({ template }: PlacedOperation, names: Names): string {
  const place = /\{.*\}/.exec(template)?.[0] ?? '';
  return names[place] ?? (place === '{state}' ? 'any' : names.other);
}

/** Whether the text of an answer is looked at, besides its status. */
function isJudged(template: string): boolean {
  return REPORTS.test(template) || MEMORIES.test(template);
}

function quotes(text: string): boolean {
  return beforeQuotation(text) !== undefined;
}

/** What precedes the first worst value that `json` does not shorten. */
function beforeQuotation(json: string): string | undefined {
  if (json.length <= QUOTED_MAX) return undefined;
  const text = json.split('\\u003c').join('<');
  for (const { 0: run, index } of text.matchAll(/w+|<+/g)) {
    if (run.length > QUOTED_MAX) return text.slice(Math.max(0, index - 60), index);
  }
  return undefined;
}

/** A page ends with the write that fills it. Names and values are whole, but sentences are short. */
function historyFaults(text: string): readonly string[] {
  const { Entries } = JSON.parse(text) as History;
  const writeOf = (id = '') => id.split('.')[0];
  const last = Entries.find(({ ID }) => writeOf(ID) === writeOf(Entries.at(-1)?.ID));
  const before = last?.ID ? text.lastIndexOf(`{"ID":"${last.ID}"`) : 0;
  return [
    ...(before > 1.01 * PAGE_BYTES_MAX ? [`has ${before} bytes before its last write`] : []),
    ...(Entries.some(({ Text }) => quotes(Text)) ? ['quotes it whole in a sentence'] : []),
  ];
}
