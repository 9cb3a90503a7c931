/**
 * Collects the past through an agent: flight recordings, status, explanations and history. A part
 * that cannot be had is noted as missing, and the others are collected all the same.
 */

import { filesSince } from '../../agent/recording/ring.ts';
import { withoutSecrets } from '../../agent/recording/scrub.ts';
import { inSentence, mobius } from '../../base/shell/command.ts';
import type { Recording } from '../../model/cluster/recording.ts';
import type { History } from '../../model/history/entry.ts';
import { isUnknownMethod } from '../../rpc/errors.ts';
import { UnexpectedStatusError } from '../../wire/http/client.ts';
import type { Clock } from '../../world/world.ts';
import type { AgentApi, Query } from '../agent-api.ts';
import { SITE_SERVERS_MAX } from '../in-site.ts';
import { untrustedSites } from '../untrusted-sites.ts';
import type { Past } from './past.ts';
import { SiteFiles } from './site-files.ts';

export const SCOPES = ['node', 'datacenter', 'federation'] as const;
export type Scope = (typeof SCOPES)[number];

const PATH = '/v1/agent/recording';
/** For one request. A file has at most a few hundred kilobytes. */
const ANSWER_MS = 30_000;
/** Datacenters that are asked at a time. */
const PARALLEL_MAX = 6;
/** The clock of a node is read this often. The quickest answer counts. */
const CLOCK_READINGS = 3;

/** The most that one request for the history returns. */
const HISTORY_LINES_MAX = 10_000;

const NO_RECORDER = 'it runs Consul, or a release of mobius without a flight recorder';

export interface Collection {
  readonly api: Pick<AgentApi, 'ask'>;
  readonly clock: Clock;
  readonly past: Past;
  readonly scope: Scope;
  /** How far back from now. */
  readonly spanMs: number;
  /** Of the agent. */
  readonly node: string;
  readonly datacenter: string;
  /** Whether that is a server of an untrusted site, which is asked through its hub. */
  readonly isSite?: boolean;
  readonly progress: (text: string) => void;
  /** Checks the recordings of a site. */
  readonly siteFiles?: SiteFiles;
}

export async function collectFromAgent(collection: Collection): Promise<void> {
  if (collection.isSite) return collectFromSite(collection);
  const { past, scope, node, datacenter } = collection;
  const known = await jsonAt<string[]>(collection, '/v1/catalog/datacenters').catch((error) => {
    past.lacks('The list of datacenters', error);
    return [];
  });
  const others = known.filter((name) => name !== datacenter);
  await addNode(collection, node, {});
  const asked = { node: [], datacenter: [datacenter], federation: [datacenter, ...others] }[scope];
  await Promise.all([
    inParallel(asked, (name) => addDatacenter(collection, name)),
    addStatus(collection, others),
    addHistory(collection),
    scope === 'federation' && noteSites(collection),
  ]);
}

/** A site is a federation of one datacenter. */
async function collectFromSite(given: Collection): Promise<void> {
  const { node, datacenter: dc } = given;
  const scope = given.scope === 'node' ? 'node' : 'datacenter';
  const collection = { ...given, scope, siteFiles: new SiteFiles(dc) } as const;
  await addNode(collection, node, { dc, node });
  if (scope === 'datacenter') await addDatacenter(collection, dc);
  await addStatus(collection, []);
  await addHistory(collection);
}

/** The words of an untrusted site do not belong among those of the servers that are trusted. */
async function noteSites({ api, past }: Collection): Promise<void> {
  const sites = await untrustedSites(api, ANSWER_MS);
  if ('failure' in sites) return past.lacks('The list of untrusted sites', sites.failure);
  for (const name of sites.names) {
    const own = inSentence(mobius('debug', { datacenter: name }));
    past.lacks(`The recordings of ${name}`, `it is an untrusted site, so run ${own}`);
  }
}

async function addDatacenter(collection: Collection, dc: string): Promise<void> {
  const listed = await jsonAt<Recording>(collection, PATH, { dc }).catch((error: unknown) =>
    collection.past.lacks(`The recordings of ${dc}`, reasonOf(error)),
  );
  const servers = listed?.Servers ?? [];
  if (collection.isSite && servers.length > SITE_SERVERS_MAX)
    return collection.past.lacks(`The recordings of ${dc}`, `it lists ${servers.length} servers`);
  for (const node of servers) {
    const isOwn = node === collection.node && dc === collection.datacenter;
    if (!isOwn) await addNode(collection, node, { dc, node });
  }
}

async function addNode(collection: Collection, node: string, query: Query): Promise<void> {
  const { past, spanMs, progress } = collection;
  progress(`Collecting the recording of ${node}`);
  const listed = await listWithClock(collection, query).catch((error: unknown) =>
    past.lacks(`The recording of ${node}`, reasonOf(error)),
  );
  if (listed === undefined) return;
  const { Node, Datacenter, Release, Commit, NowMs, Files, Problem } = listed.recording;
  if (Problem !== '') past.lacks(`The latest part of the recording of ${node}`, Problem);
  const files = Files.map((file) => ({ number: file.Number, beginMs: file.BeginMs }));
  await past.addNode({
    origin: {
      node: Node,
      datacenter: collection.isSite ? collection.datacenter : Datacenter,
      release: Release,
      commit: Commit,
    },
    clock: listed.clock,
    files: filesSince(files, NowMs - spanMs),
    async read(number) {
      const content = await bodyAt(collection, `${PATH}/${number}`, query);
      return collection.siteFiles?.check(content) ?? content;
    },
  });
}

/** The node has read its clock between the request and the answer, so the middle is the best guess. */
async function listWithClock(collection: Collection, query: Query) {
  const { clock } = collection;
  const read = async () => {
    const sentMs = clock.monotonic();
    const recording = await jsonAt<Recording>(collection, PATH, query);
    const ErrorMs = Math.ceil((clock.monotonic() - sentMs) / 2) + 1;
    const AheadMs = Math.round(recording.NowMs - (clock.now() - ErrorMs + 1));
    return { recording, clock: { AheadMs, ErrorMs } };
  };
  let best = await read();
  for (let count = 1; count < CLOCK_READINGS; count += 1) {
    const next = await read();
    best = { ...next, clock: next.clock.ErrorMs < best.clock.ErrorMs ? next.clock : best.clock };
  }
  return best;
}

async function addStatus(collection: Collection, others: readonly string[]): Promise<void> {
  const { past, datacenter, scope } = collection;
  const save = async (what: string, name: string, path: string, query: Query = {}) => {
    const answer = await jsonAt<unknown>(collection, path, query).catch((error: unknown) =>
      past.lacks(what, error),
    );
    if (answer === undefined) return;
    const hide = (field: string, value: unknown): unknown => {
      // The causes in the overview quote the output of checks, which may be anything.
      if (name === 'overview' && field === 'Cause') return '(left out)';
      return typeof value === 'string' ? withoutSecrets(value) : value;
    };
    const file = name.replace(/[^\w.-]/g, '_').slice(0, 90);
    await past.write(`status/${file}.json`, JSON.stringify(answer, hide, '\t'));
  };
  await save('The overview of "mobius status"', 'overview', '/v1/overview');
  await save('The status of the federation', 'federation', '/v1/federation/status');
  const pairs = others.flatMap((other) => [
    { from: datacenter, to: other },
    ...(scope === 'federation' ? [{ from: other, to: datacenter }] : []),
  ]);
  await inParallel(pairs, ({ from, to }) => {
    const what = `The explanation of the link from ${from} to ${to}`;
    return save(what, `explain.${from}.${to}`, '/v1/federation/explain', { from, to });
  });
}

/** Values are not asked for, and of each entry only its line for people is kept. */
async function addHistory(collection: Collection): Promise<void> {
  const { past, scope, datacenter, spanMs } = collection;
  const dc = scope !== 'federation' && { dc: datacenter };
  const query = { since: `${Math.ceil(spanMs / 1000)}s`, limit: HISTORY_LINES_MAX, ...dc };
  const history = await jsonAt<History>(collection, '/v1/history', query).catch((error: unknown) =>
    past.lacks('The history', error),
  );
  if (history?.Next)
    past.lacks('The older part of the history', `it has over ${HISTORY_LINES_MAX} lines`);
  for (const { Datacenter, Error: error } of history?.Datacenters ?? []) {
    if (error) past.lacks(`The history of ${Datacenter}`, error);
  }
  for (const { Time, Datacenter, Text, TokenName, From, ID } of (
    history?.Entries ?? []
  ).toReversed()) {
    const parts = [
      Text,
      TokenName && `token "${TokenName}"`,
      From && `from ${From}`,
      ID && `#${ID}`,
    ];
    const line = withoutSecrets(parts.filter(Boolean).join(', '));
    past.history.push({ AtMs: Date.parse(Time) || 0, Datacenter, Text: line });
  }
}

function reasonOf(error: unknown): unknown {
  const isUnknown =
    error instanceof UnexpectedStatusError &&
    (error.status === 404 || isUnknownMethod(error.message));
  return isUnknown ? NO_RECORDER : error;
}

async function bodyAt({ api }: Collection, path: string, query: Query = {}): Promise<Buffer> {
  const { status, body } = await api.ask({ method: 'GET', path, query, timeoutMs: ANSWER_MS });
  if (status !== 200) throw new UnexpectedStatusError(status, body.toString('utf8').trim());
  return body;
}

async function jsonAt<Answer>(collection: Collection, path: string, query?: Query) {
  return JSON.parse((await bodyAt(collection, path, query)).toString('utf8')) as Answer;
}

async function inParallel<Item>(items: readonly Item[], work: (item: Item) => Promise<void>) {
  const next = items.values();
  const worker = async (): Promise<void> => {
    for (const item of next) await work(item);
  };
  await Promise.all(Array.from({ length: PARALLEL_MAX }, worker));
}
