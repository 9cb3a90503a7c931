/**
 * Goal: the whole program, as a separate process, answers like the recorded Consul 1.9.1. Starting
 * an agent takes longer than most recordings, so that a few agents play one recording after the
 * other, all of them in parallel.
 */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  buildProgram,
  type RunningAgents,
  startAclFederationProfile,
  startAclProfile,
  startBaseProfile,
  startHttpProfile,
  startKeyringProfile,
  startRelayProfile,
} from './agents.ts';
import { loadRecording, type Recording } from './recording.ts';
import { type FileResult, isOfLaterVersion, replay } from './replay.ts';
import { replayFailures, replayTable } from './table.ts';

const FILE_TIMEOUT_MS = 600_000;

interface AgentRun {
  readonly start: () => Promise<RunningAgents>;
  readonly recordings: readonly string[];
}

/**
 * The recordings that each agent plays. A recording restores the state of its agent. Agents with the
 * same profile take equally long.
 */
const AGENT_RUNS: readonly AgentRun[] = [
  {
    start: startBaseProfile,
    recordings: ['01-common', '02-status', '03-catalog', '04-health', '05-agent', '11-coordinate'],
  },
  {
    start: startBaseProfile,
    recordings: ['07-kv', '08-session', '09-txn', '10-event', '12-operator', '13-config'],
  },
  {
    start: startBaseProfile,
    recordings: [
      '06-agent-services-checks',
      '14-connect-ca',
      '15-intentions',
      '16-federation-states',
      '17-discovery-chain',
      '18-query',
      '19-internal-ui',
      '20-snapshot',
      '21-acl-disabled',
      '22-edges',
    ],
  },
  { start: startAclProfile, recordings: ['30-acl'] },
  { start: startAclFederationProfile, recordings: ['34-acl-permissions'] },
  { start: startHttpProfile, recordings: ['31-http-config'] },
  { start: startKeyringProfile, recordings: ['32-keyring'] },
];

/** Exchanges that need missing features; each is expected to differ until these exist. */
const OPEN: Readonly<Record<string, readonly string[]>> = {
  // Consul accepts 128 operations since 1.14, for Vault.
  '09-txn': ['65 operations'],
  // Consul drops unknown fields and chunked bodies here without a word; the list lacks that session.
  '08-session': ['create unknown field is ignored', 'info after chunked body', 'list'],
  '10-event': ['fire with a chunked body loses the payload'],
  // Consul 1.16 skips the write of an unchanged entry too.
  '13-config': ['put same again moves the index'],
  // Later versions expose one path at several ports, as the checks of two instances need it.
  '22-edges': ['proxy with bad exposed paths', 'overrides that nobody knows'],
  // Consul has removed the ACL API from before 1.4.
  '21-acl-disabled': ['PUT create', 'GET list', 'POST rules/translate'],
  '34-acl-permissions': [
    ...['rules translate', 'rules translate without a right'],
    // Consul reports index 1 and no known leader, at once, also to a client that waits for a
    // change. Such a client would repeat its request without a pause.
    'catalog connect without service:read on the destination is empty',
    'health connect without service:read on the destination',
    // This shows the command line of the agent, which may contain secrets. The other routes of this
    // kind return profiles of Go programs.
    'pprof with operator:read',
    // Consul applies rules to the ID of a service here, which shows services of other names.
    'catalog node map form, service:read on the name web',
    'catalog node map form, service:read on the id web-1',
  ],
  // There is no proxy for metrics, so its refusal has one text with and without the web page.
  '31-http-config': ['ui metrics proxy off'],
};

/**
 * The recorded datacenter had no client agent. Lists of all checks have that of its node, and like
 * Consul's it puts `rpc error making call` before the errors of servers.
 */
const OTHER_AT_A_CLIENT: Readonly<Record<string, readonly string[]>> = {
  '04-health': ['state passing', 'state any', 'service filter bad'],
};

/** Consul 1.9.1 guessed the type of raw values, and answered refused keyring calls with 500. */
function isMended(exchange: string, difference: string): boolean {
  if (isOfLaterVersion(difference)) return true;
  if (exchange.startsWith('keyring ')) return difference === 'status 403, expected 500';
  // Consul has stored this default since 1.11.
  if (exchange === 'configuration') return difference === '$.Config.RootCertTTL is not expected';
  const isRaw = /^get (raw|empty value raw|chunked)|^sound/.test(exchange);
  return isRaw && /^header content-type: text\/plain(,| is not)/.test(difference);
}

/**
 * Exchanges that read the catalog right after a change of the agent's checks: the change arrives
 * there soon, and clients poll (http-api.md 5.2). They may be repeated for this time.
 */
const SYNCED: Readonly<Record<string, readonly string[]>> = {
  '06-agent-services-checks': ['ttl state in catalog'],
  // The CA is created after the election.
  '14-connect-ca': ['roots'],
  // The leader copies its gateways into the state; the recording only pauses for that.
  '16-federation-states': [
    'mesh gateway without the wan federation mark is listed too',
    'blocking get wakes up when a gateway appears',
  ],
  '05-agent': ['maintenance check in catalog', 'maintenance check gone'],
  '08-session': ['check going critical destroys the session'],
  // The anonymous token has had the right to that key, and dc2 learns of its loss by replication.
  '34-acl-permissions': ['dc2 a local token of dc1 becomes anonymous there'],
};
const SYNC_MS = 2_000;

function polled(name: string): Recording {
  const recording = loadRecording(name);
  const exchanges = recording.exchanges.map((exchange) =>
    SYNCED[name]?.includes(exchange.name) ? { ...exchange, retry_ms: SYNC_MS } : exchange,
  );
  return { ...recording, exchanges };
}

const results = new Map<string, Promise<FileResult>>();
const running: Promise<void>[] = [];
beforeAll(() => {
  buildProgram();
  for (const { start, recordings } of AGENT_RUNS) {
    let before: Promise<unknown> = Promise.resolve();
    const agents = start();
    for (const name of recordings) {
      const result = Promise.all([agents, before]).then(([{ target }]) =>
        replay(polled(name), target),
      );
      results.set(name, result);
      before = result;
    }
    running.push(
      Promise.allSettled([before]).then(async () => {
        await (await agents).stop();
      }),
    );
  }
}, FILE_TIMEOUT_MS);

afterAll(async () => {
  await Promise.allSettled(running);
  const done = await Promise.allSettled(results.values());
  const shown = done.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
  process.stdout.write(`${replayTable(shown)}\n`);
});

function expectAsRecorded(name: string, result: FileResult, open = OPEN[name] ?? []): void {
  const rest = result.exchanges
    .filter((exchange) => !open.includes(exchange.name))
    .map((exchange) => ({
      ...exchange,
      differences: exchange.differences.filter((one) => !isMended(exchange.name, one)),
    }));
  expect(replayFailures({ ...result, exchanges: rest })).toBe('');
  const met = result.exchanges.filter(
    ({ name: exchange, differences }) => open.includes(exchange) && differences.length === 0,
  );
  expect(met.map((exchange) => exchange.name)).toEqual([]);
}

describe('a real agent', () => {
  it.each([...AGENT_RUNS.flatMap(({ recordings }) => recordings)].sort())(
    'replays %s',
    async (name) => expectAsRecorded(name, (await results.get(name)) as FileResult),
    FILE_TIMEOUT_MS,
  );

  it(
    'replays the reads of keys and health through a client agent',
    async () => {
      const { target, stop } = await startRelayProfile();
      try {
        for (const name of ['04-health', '07-kv']) {
          expectAsRecorded(name, await replay(polled(name), target), OTHER_AT_A_CLIENT[name]);
        }
      } finally {
        await stop();
      }
    },
    FILE_TIMEOUT_MS,
  );
});
