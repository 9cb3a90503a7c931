/**
 * Goal: the commands have the same output for agents of two datacenters as recorded from Consul
 * 1.9.1. Recordings that need no such agents are replayed in test/cli.
 */

import { afterAll, beforeAll, expect, it } from 'vitest';
import { CONSUL_VERSION } from '../../src/base/version.ts';
import { catalogCommands } from '../../src/cli/commands/catalog.ts';
import { clusterCommands } from '../../src/cli/commands/cluster.ts';
import { debugCommand } from '../../src/cli/commands/debug.ts';
import { execCommand } from '../../src/cli/commands/exec.ts';
import { keyringCommand } from '../../src/cli/commands/keyring.ts';
import { kvCommands } from '../../src/cli/commands/kv.ts';
import { rttCommand } from '../../src/cli/commands/rtt.ts';
import { serviceCommands } from '../../src/cli/commands/services.ts';
import { snapshotCommands } from '../../src/cli/commands/snapshot.ts';
import { watchCommand } from '../../src/cli/commands/watch.ts';
import { createNodeWorld } from '../../src/world/node/node-world.ts';
import { readRecordedRun, runLine, withoutAdvice } from '../support/agents/terminal.ts';
import { createFolderDisk, type FolderDisk } from '../support/world/folder-disk.ts';
import { buildProgram, type RunningAgents, startWanProfile, type WanAgents } from './agents.ts';
import { isLaterInEntries } from './later-entries.ts';
import { loadRecording } from './recording.ts';
import { replay } from './replay.ts';
import { replayFailures, replayTable } from './table.ts';

const START_TIMEOUT_MS = 600_000;
const RETRY_MS = 100;
/** Time until the members have exchanged their state. */
const SETTLE_MS = 60_000;

let servers: WanAgents;
let client: RunningAgents;
let disk: FolderDisk;
beforeAll(async () => {
  buildProgram();
  disk = await createFolderDisk();
  await disk.writeFileAtomic('bad.snap', Buffer.from('x\n'));
  servers = await startWanProfile();
}, START_TIMEOUT_MS);
afterAll(async () => {
  await client?.stop();
  await servers?.stop();
  await disk.destroy();
});

it(
  'replays 33-wan-federation',
  async () => {
    const result = await replay(loadRecording('33-wan-federation'), servers.target);
    process.stdout.write(`${replayTable([result])}\n`);
    const exchanges = result.exchanges.map((exchange) => ({
      ...exchange,
      differences: exchange.differences.filter((one) => !isLaterInEntries(one)),
    }));
    expect(replayFailures({ ...result, exchanges })).toBe('');
    client = await servers.startClient();
    await placeBoth();
    // The recording does not remove it.
    await put('catalog/deregister', { Datacenter: 'dc2', Node: 'fn' });
  },
  START_TIMEOUT_MS,
);

/** An agent's own coordinate is only registered after half a minute. */
async function placeBoth(): Promise<void> {
  const Coord = { Vec: Array(8).fill(0), Error: 1, Adjustment: 0, Height: 0.0003 };
  await Promise.all(
    ['golden1', 'client1'].map((Node) => put('coordinate/update', { Node, Coord })),
  );
}

async function put(path: string, body: unknown): Promise<void> {
  const request = { method: 'PUT', body: JSON.stringify(body) };
  await fetch(`${servers.target.baseUrl}/v1/${path}`, request);
}

/** Ports in the recording: http, dns, server, serf_lan, serf_wan and grpc of each agent. */
const RECORDED_PORTS: Readonly<Record<string, number>> = { '': 17400, '2': 17410, '3': 17460 };
const PORT_NAMES = ['http', 'dns', 'rpc', 'serf_lan', 'serf_wan', 'grpc'];

function ports(): readonly (readonly [string, string])[] {
  const variables = { ...servers.target.variables, ...client.target.variables };
  return Object.entries(RECORDED_PORTS).flatMap(([agent, first]) =>
    PORT_NAMES.map(
      (name, at) => [String(first + at), variables[`${name}_port${agent}`] as string] as const,
    ),
  );
}

/** Replaces values that differ in each run. */
function shape(text: string): string {
  const recorded = ports().reduce(
    (shown, [before, now]) =>
      shown.replaceAll(`:${now}`, `:${before}`).replaceAll(`=${now}`, `=${before}`),
    text,
  );
  return (
    recorded
      .replace(/(?!\d{8}-2222-4333)[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/g, '<id>')
      .replace(/((?:Index|LTime)"?:? +)\d+/g, '$1<n>')
      .replace(/(rtt: |to index |Completed in )[\d.]+/g, '$1<n>')
      // Each line of `info` has a name and a value that differs from run to run.
      .replace(/^(\t\w+ =).*$/gm, '$1')
      // Among Consul's tags, nodes announce their release and features of their own.
      .replace(
        /ft_(bak|cmp|lin|mesh|peer|read|relay|restart|status|survey|v)=\d+,|mobius=[^,\s]+,/g,
        '',
      )
      // `debug` also says what its archive lacks.
      .replace(/^ +It has no token, key or stored value\..*\n/m, '')
      // Later versions of Consul add the version to the metadata of a node.
      .replace(/, consul-version=[\d.]+|,\n +"consul-version": "[\d.]+"/g, '')
      .replace(/ +$/gm, '')
      .replace(/\[usage text of the command follows here\][\s\S]*|Usage: [\s\S]*/, '<usage>')
      .trimEnd()
  );
}

async function run(line: string, input: string, recorded = '') {
  const world = { ...createNodeWorld(), disk };
  const ignore = (): void => {};
  const commands = [
    ...clusterCommands(disk),
    ...catalogCommands(disk),
    ...kvCommands(disk),
    ...snapshotCommands(world),
    ...serviceCommands(world, 'host1'),
    keyringCommand(disk),
    rttCommand(disk),
    watchCommand(world, ignore),
    execCommand(world, ignore),
    debugCommand(world, ignore),
  ];
  const current = ports().reduce((text, [before, now]) => text.replaceAll(before, now), line);
  const seen = await runLine(
    commands,
    current,
    { CONSUL_HTTP_ADDR: servers.target.baseUrl },
    input,
  );
  return {
    exit: seen.exit,
    stdout: shape(seen.stdout),
    stderr: shape(withoutAdvice(seen.stderr, recorded)),
  };
}

/** In this order, because some depend on earlier ones. */
const STEPS: readonly string[] = [
  ...['join', 'join-two', 'join-wan', 'join-no-args'],
  ...['members', 'members-detailed', 'members-wan', 'members-segment', 'members-status-none'],
  ...['members-connection-refused', 'force-leave-missing', 'force-leave-no-args'],
  ...['info', 'info-client'],
  ...['catalog-datacenters', 'catalog-nodes', 'catalog-nodes-near'],
  ...['catalog-nodes-detailed', 'catalog-nodes-dc2'],
  ...['catalog-nodes-service', 'catalog-nodes-service-missing', 'catalog-services'],
  ...['catalog-services-tags', 'catalog-services-node', 'catalog-services-node-missing'],
  ...['event', 'event-no-name', 'watch-event', 'watch-no-type', 'watch-nodes', 'reload'],
  ...['kv-put', 'kv-put-flags', 'kv-put-empty', 'kv-put-base64', 'kv-put-stdin'],
  ...['kv-put-no-args', 'kv-put-cas-fail', 'kv-get', 'kv-get-no-args', 'kv-get-missing'],
  ...['kv-get-base64', 'kv-get-detailed', 'kv-get-keys', 'kv-get-keys-prefix'],
  ...['kv-get-keys-separator', 'kv-get-recurse', 'kv-get-recurse-detailed'],
  ...['kv-get-recurse-none', 'kv-export', 'watch-key', 'watch-keyprefix'],
  ...['kv-delete', 'kv-delete-missing', 'kv-delete-no-args', 'kv-delete-cas-fail'],
  ...['kv-import', 'kv-delete-recurse', 'kv-after-lock', 'services-register'],
  ...['snapshot-save-no-args', 'snapshot-save', 'snapshot-restore', 'snapshot-restore-bad'],
  ...['snapshot-restore-missing', 'debug', 'exec-verbose'],
  ...['keyring-list', 'keyring-list-local', 'keyring-install-bad'],
  ...['keyring-install', 'keyring-list-two', 'keyring-use', 'keyring-use-back', 'keyring-remove'],
  ...['rtt', 'rtt-wan', 'rtt-missing', 'rtt-no-args'],
  ...['members-failed', 'members-status-failed', 'force-leave', 'members-after-force-leave'],
  ...['force-leave-prune', 'members-after-prune', 'leave-dc2', 'members-wan-after-leave'],
];

/** Repeated until the output is right: these only read what arrives by gossip, or in batches. */
const SETTLED = /^(members|catalog|rtt|keyring-list|watch-event|watch-nodes)/;
/**
 * The order of the first is that of equal distances, which an agent's own coordinate ends. The
 * second follows the restore of a snapshot, which may be older than the batch of coordinates.
 */
const PLACED = ['catalog-nodes-near', 'rtt'];
/** Lines in any order. */
const UNORDERED = ['keyring-list-two'];

it.each(STEPS)(
  '%s',
  async (name) => {
    if (name === 'members-failed') await client.stop();
    const recorded = readRecordedRun(name);
    const [input = '', line = ''] = /^echo (.*) \| (.*)$/.exec(recorded.command)?.slice(1) ?? [
      '',
      recorded.command.split('; ').at(-1),
    ];
    const inOrder = (text: string): string =>
      UNORDERED.includes(name) ? text.split('\n').sort().join('\n') : text;
    const wanted = {
      exit: recorded.exit,
      stdout: inOrder(shape(recorded.stdout.replaceAll('1.9.1', CONSUL_VERSION))),
      stderr: shape(recorded.stderr),
    };
    const giveUpAt = performance.now() + (SETTLED.test(name) ? SETTLE_MS : 0);
    for (;;) {
      // By default, a job that takes two seconds sends a heartbeat, or is given up.
      const patient = line.replace(' exec ', ' exec -wait=6s ');
      const seen = await run(patient, input === '' ? '' : `${input}\n`, recorded.stderr);
      const ours = { ...seen, stdout: inOrder(seen.stdout) };
      const same = JSON.stringify(ours) === JSON.stringify(wanted);
      if (!same && performance.now() < giveUpAt) {
        if (PLACED.includes(name)) await placeBoth();
        await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
        continue;
      }
      expect(ours).toEqual(wanted);
      return;
    }
  },
  2 * SETTLE_MS,
);
