/** All watches of the page, and the stream of `/v1/watch` that feeds them. */

import { batch, effect, type Signal, signal } from '@preact/signals';
import { createActor, fromCallback } from 'xstate';
import { api } from '../../../../wire/http/api.ts';
import type { FailureLine, RightsLine, RowsLine, ValueLine } from '../../../http/watch/protocol.ts';
import { connectionMachine } from '../charts/connection.ts';
import { ApiError, messageOf, request, rightsVersion, token } from './client.ts';
import { sendLogin } from './login.ts';
import { isVisible, mayStream } from './windows.ts';

/** Watches that no view uses any more keep their data, so that going back is instant. */
const UNUSED_MAX = 24;

/** The agent's limit. A view of many datacenters needs a further stream. */
const STREAM_WATCHES_MAX = 256;

/** A window that may keep no stream open reads all its watches at this interval. */
const POLL_MS = 2_000;

export interface Live<Value> {
  /** The last answer; it stays while `error` is set, unless that is a refusal or a 404. */
  readonly value: Value | undefined;
  readonly error: ApiError | undefined;
  /** When `error` began, in Unix milliseconds. */
  readonly failedAt: number | undefined;
}

export const LOADING: Live<never> = { value: undefined, error: undefined, failedAt: undefined };

interface Watch {
  readonly id: string;
  readonly path: string;
  readonly state: Signal<Live<unknown>>;
  readonly rows: Map<string, unknown>;
  index: number | undefined;
  users: number;
}

type Line = RowsLine | ValueLine | FailureLine;

/** By path, the least recently used first. */
const watches = new Map<string, Watch>();
let made = 0;

/** Set while the agent does not answer: when it last did, and what failed. */
export const lost = signal<{ readonly heardAt: number; readonly why: string } | undefined>();
let heardAt = Date.now();
let why = '';

function watchOf(path: string): Watch {
  const known = watches.get(path);
  if (known !== undefined) return known;
  const state = signal<Live<unknown>>(LOADING);
  const watch = { id: `${++made}`, path, state, rows: new Map(), index: undefined, users: 0 };
  watches.set(path, watch);
  return watch;
}

export function stateOf(path: string): Live<unknown> {
  return watchOf(path).state.value;
}

/** Keeps `path` up to date until the returned function is called. */
export function follow(path: string): () => void {
  const watch = watchOf(path);
  if (watch.users++ === 0) connection.send({ type: 'watches.changed' });
  return () => {
    if (--watch.users > 0) return;
    watches.delete(path);
    watches.set(path, watch);
    const unused = [...watches.values()].filter(({ users }) => users === 0);
    for (const old of unused.slice(0, -UNUSED_MAX)) watches.delete(old.path);
    connection.send({ type: 'watches.changed' });
  };
}

/** Consul's text is all that tells an unknown token from one that lacks a right. */
function doubtToken(refusal: string): void {
  if (refusal.includes('ACL not found')) sendLogin({ type: 'token.doubted' });
}

/** The agent's number for the rights of the token; `undefined` until it has named one. */
let rights: number | undefined;

function noteRights(number: number): void {
  if (rights !== undefined && rights !== number) rightsVersion.value += 1;
  rights = number;
}

function apply(watch: Watch, line: Line): void {
  const before = watch.state.peek();
  if ('Error' in line) {
    const { Status, Message } = line.Error;
    const isGone = Status === 403 || Status === 404;
    doubtToken(Message);
    watch.index = undefined;
    watch.state.value = {
      value: isGone ? undefined : before.value,
      error: new ApiError(Status, Message, { method: 'GET', path: watch.path }),
      failedAt: before.failedAt ?? Date.now(),
    };
    return;
  }
  watch.index = line.Index;
  watch.state.value = { ...LOADING, value: 'Value' in line ? line.Value : rowsAfter(watch, line) };
}

function rowsAfter({ rows }: Watch, line: RowsLine): readonly unknown[] {
  if (line.Reset) rows.clear();
  for (const key of line.Removed) rows.delete(key);
  for (const [key, row] of Object.entries(line.Set)) rows.set(key, row);
  return [...rows.values()];
}

/** Resolves when the stream has ended, or for `once` when each watch has had a line. */
async function read(
  used: readonly Watch[],
  signal: AbortSignal,
  spoke: () => void,
  how: 'once' | 'lasting',
): Promise<'ended' | 'complete'> {
  const byId = new Map(used.map((watch) => [watch.id, watch]));
  const Watches = used.map(({ id, path, index }) => ({ ID: id, Path: path, Index: index }));
  const { body } = await request('POST', api('POST /v1/watch'), {
    json: { Watches, Rights: true },
    signal,
  });
  const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
  const unheard = new Set(byId.keys());
  let begun = '';
  for (;;) {
    spoke();
    const piece = await reader?.read();
    if (piece?.value === undefined || signal.aborted) return 'ended';
    const end = piece.value.lastIndexOf('\n') + 1;
    const lines = end === 0 ? [] : (begun + piece.value.slice(0, end)).split('\n');
    begun = (end === 0 ? begun : '') + piece.value.slice(end);
    batch(() => {
      for (const text of lines) {
        const line: Line | RightsLine = JSON.parse(text || '{}');
        if ('Rights' in line) {
          noteRights(line.Rights);
          continue;
        }
        // A heartbeat has no ID.
        const watch = byId.get(line.ID);
        if (watch !== undefined) apply(watch, line);
        unheard.delete(line.ID);
      }
    });
    if (how === 'once' && unheard.size === 0) {
      await reader?.cancel();
      return 'complete';
    }
  }
}

async function readOn(signal: AbortSignal, spoke: () => void): Promise<void> {
  const how = mayStream.peek() ? 'lasting' : 'once';
  const used = [...watches.values()].filter(({ users }) => users > 0);
  const streams = Math.max(1, Math.ceil(used.length / STREAM_WATCHES_MAX));
  await Promise.race(
    Array.from({ length: streams }, async (_, at) => {
      const own = used.slice(at * STREAM_WATCHES_MAX, (at + 1) * STREAM_WATCHES_MAX);
      while ((await read(own, signal, spoke, how)) === 'complete') {
        await new Promise((resolve) => setTimeout(resolve, POLL_MS));
      }
    }),
  );
}

const stream = fromCallback(({ sendBack }) => {
  const stop = new AbortController();
  const spoke = (): void => {
    heardAt = Date.now();
    why = '';
    sendBack({ type: 'stream.spoke' });
  };
  readOn(stop.signal, spoke)
    .catch((error: unknown) => {
      if (error instanceof ApiError && error.status !== 0) why = messageOf(error);
      doubtToken(why);
    })
    .finally(() => sendBack({ type: 'stream.ended' }));
  return () => stop.abort();
});

const connection = createActor(connectionMachine.provide({ actors: { stream } }));

export function retryNow(): void {
  connection.send({ type: 'retry.asked' });
}

export function startStream(): void {
  connection.subscribe(({ context }) => {
    lost.value = context.failures === 0 ? undefined : { heardAt, why };
  });
  connection.start();
  // What one token has read is not shown to another.
  effect(() => {
    void token.value;
    rights = undefined;
    for (const watch of watches.values()) {
      watch.index = undefined;
      watch.rows.clear();
      watch.state.value = LOADING;
    }
    connection.send({ type: 'watches.changed' });
  });
  isVisible.subscribe((is) => connection.send({ type: is ? 'page.shown' : 'page.hidden' }));
  mayStream.subscribe(() => connection.send({ type: 'watches.changed' }));
}
