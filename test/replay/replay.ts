/**
 * Replays recorded exchanges with any running server: it needs only the address and the values of
 * the recordings' variables.
 */

import type { ExactJson } from '../../src/cli/exact-json.ts';
import { type Answer, sendRequest } from './client.ts';
import { differences } from './compare.ts';
import { withAclsOf19 } from './later-acls.ts';
import { isLaterInEntries } from './later-entries.ts';
import { withLaterIds } from './later-ids.ts';
import { parsePath, valueAt } from './paths.ts';
import type { RecordedExchange, RecordedRequest, Recording } from './recording.ts';

/** The server under test. */
export interface Target {
  /** `http://127.0.0.1:8500` */
  readonly baseUrl: string;
  /** A client agent of that server, which gets the reads of keys and health in its place. */
  readonly relayUrl?: string;
  /** `dc`, `node`, `node_id`, `http_port`, `rpc_port`, `serf_lan_port`, `serf_wan_port`, … */
  readonly variables: Readonly<Record<string, string>>;
}

export interface ExchangeResult {
  readonly name: string;
  /** Differences as texts; empty when the exchange matches. */
  readonly differences: readonly string[];
}

export interface FileResult {
  readonly group: string;
  readonly exchanges: readonly ExchangeResult[];
}

const RETRY_PAUSE_MS = 100;
/** The recordings are of an idle machine. On a busy one, an answer may take this much longer. */
const ANSWER_LATER_MS = 5_000;
/** The same for a change that the agent makes in the background. */
const CHANGE_LATER_MS = 30_000;
const KIB512 = 'a'.repeat(524_288);

/** Runs all exchanges of a file in order, then its teardown. */
export async function replay(recording: Recording, target: Target): Promise<FileResult> {
  const run = new Run(target);
  const exchanges: ExchangeResult[] = [];
  for (const exchange of recording.exchanges) {
    exchanges.push({ name: exchange.name, differences: await run.exchange(patient(exchange)) });
  }
  for (const request of recording.teardown) await run.send(request);
  return { group: recording.group, exchanges };
}

/** A query that must end before its wait is over gets more of both, so that this still shows. */
function patient(exchange: RecordedExchange): RecordedExchange {
  const { request, max_ms, retry_ms } = exchange;
  const path = request.path.replace(/\bwait=(\d+)s\b/, (recorded, seconds: string) =>
    max_ms !== undefined && max_ms < Number(seconds) * 1000
      ? `wait=${Number(seconds) + ANSWER_LATER_MS / 1000}s`
      : recorded,
  );
  return {
    ...exchange,
    request: { ...request, path },
    ...(max_ms !== undefined && { max_ms: max_ms + ANSWER_LATER_MS }),
    ...(retry_ms !== undefined && { retry_ms: retry_ms + CHANGE_LATER_MS }),
  };
}

/** Later versions also return the last error of a replication, if its first attempts failed. */
export function isOfLaterVersion(difference: string): boolean {
  return difference === '$.LastErrorMessage is not expected' || isLaterInEntries(difference);
}

export function passed(result: FileResult): number {
  return result.exchanges.filter((exchange) => exchange.differences.length === 0).length;
}

class Run {
  readonly #target: Target;
  readonly #texts: Map<string, string>;
  readonly #raw = new Map<string, Uint8Array>();

  constructor(target: Target) {
    this.#target = target;
    this.#texts = new Map(Object.entries({ kib512: KIB512, ...target.variables }));
  }

  async exchange(exchange: RecordedExchange): Promise<readonly string[]> {
    try {
      for (const request of exchange.setup) await this.#setUp(request);
      return await this.#attempt(withLaterIds(exchange));
    } catch (error) {
      return [error instanceof Error ? error.message : String(error)];
    }
  }

  async #setUp(request: RecordedRequest): Promise<void> {
    const answer = await this.send(request);
    const fine = answer.status >= 200 && answer.status < 300;
    if (!fine && request.any !== true) {
      throw new Error(`setup ${request.method} ${request.path}: ${answer.status} ${answer.body}`);
    }
    this.#capture(request.capture, answer);
    // The recording was made with this pause.
    if (request.sleep_ms !== undefined) await pause(request.sleep_ms);
  }

  async #attempt(exchange: RecordedExchange): Promise<readonly string[]> {
    const giveUpAt = performance.now() + (exchange.retry_ms ?? 0);
    for (;;) {
      const found = await this.#once(exchange);
      // No wait ends the differences of later versions.
      if (found.every(isOfLaterVersion) || performance.now() >= giveUpAt) return found;
      await pause(RETRY_PAUSE_MS);
    }
  }

  async #once(exchange: RecordedExchange): Promise<readonly string[]> {
    const pending = this.send(exchange.request);
    const beside = (exchange.during ?? []).map(async (request) => {
      // The recording was made with this delay, in which the main request blocks.
      await pause(request.after_ms ?? 0);
      const answer = await this.send(request);
      this.#capture(request.capture, answer);
    });
    const [answer] = await Promise.all([pending, ...beside]);
    this.#capture(exchange.capture, answer);
    return [
      ...differences(exchange, withAclsOf19(exchange.request.path, answer), (text) =>
        this.#expand(text),
      ),
      ...this.#relations(exchange, answer),
      ...timing(exchange, answer),
    ];
  }

  #relations(exchange: RecordedExchange, answer: Answer): string[] {
    const found: string[] = [];
    for (const [left, right] of exchange.equal ?? []) {
      const [a, b] = [this.#resolve(left, answer), this.#resolve(right, answer)];
      if (a !== b) found.push(`${left} = ${a}, ${right} = ${b}: expected to be equal`);
    }
    for (const [left, right] of exchange.greater ?? []) {
      const [a, b] = [this.#resolve(left, answer), this.#resolve(right, answer)];
      if (!(BigInt(a) > BigInt(b))) found.push(`${left} = ${a} is not greater than ${b}`);
    }
    return found;
  }

  send(request: RecordedRequest): Promise<Answer> {
    const headers = Object.entries(request.headers ?? {});
    const { baseUrl, relayUrl = baseUrl } = this.#target;
    const isRelayed = request.method === 'GET' && /^\/v1\/(kv|health)\//.test(request.path);
    return sendRequest(isRelayed ? relayUrl : baseUrl, {
      method: request.method,
      path: this.#expand(request.path),
      headers: Object.fromEntries(headers.map(([name, value]) => [name, this.#expand(value)])),
      body: this.#body(request),
      framing: request.chunked === true ? 'chunked' : 'length',
    });
  }

  #body(request: RecordedRequest): Uint8Array | null {
    if (request.bodyVar !== undefined) return this.#raw.get(request.bodyVar) ?? null;
    if (request.body === undefined) return null;
    if (typeof request.body === 'string') return Buffer.from(this.#expand(request.body));
    return Buffer.from(compact(request.body, (text) => this.#expand(text)));
  }

  #capture(captures: Readonly<Record<string, string>> | undefined, answer: Answer): void {
    for (const [name, from] of Object.entries(captures ?? {})) {
      if (from === 'raw') this.#raw.set(name, answer.body);
      else this.#texts.set(name, this.#resolve(from, answer));
    }
  }

  #resolve(source: string, answer: Answer): string {
    if (source.startsWith('header:')) {
      return answer.headers.get(source.slice('header:'.length).toLowerCase()) ?? '';
    }
    if (source.startsWith('$') && !source.startsWith('${')) {
      const value = answer.json === undefined ? undefined : valueAt(answer.json, parsePath(source));
      return typeof value === 'string' ? value : String(value);
    }
    return this.#expand(source);
  }

  #expand(text: string): string {
    return text.replace(/\$\{(\w+)\}/g, (whole, name: string) => this.#texts.get(name) ?? whole);
  }
}

function timing(exchange: RecordedExchange, answer: Answer): string[] {
  const took = Math.round(answer.tookMs);
  if (exchange.min_ms !== undefined && took < exchange.min_ms) {
    return [`answered after ${took} ms, expected at least ${exchange.min_ms}`];
  }
  if (exchange.max_ms !== undefined && took > exchange.max_ms) {
    return [`answered after ${took} ms, expected at most ${exchange.max_ms}`];
  }
  return [];
}

function compact(value: ExactJson, expand: (text: string) => string): string {
  if (typeof value === 'string') return JSON.stringify(expand(value));
  if (typeof value === 'bigint') return String(value);
  if (value === null || typeof value !== 'object') return JSON.stringify(value);
  if (Array.isArray(value)) return `[${value.map((one) => compact(one, expand)).join(',')}]`;
  const entries = Object.entries(value as Readonly<Record<string, ExactJson>>);
  return `{${entries.map(([key, one]) => `${JSON.stringify(expand(key))}:${compact(one, expand)}`).join(',')}}`;
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => {
    setTimeout(resolve, ms);
  });
}
