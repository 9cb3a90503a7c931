// The calls of untrusted sites with real processes: sessions of PostgreSQL outlive elections in the hub and
// in a site.

import { execFileSync, spawn } from 'node:child_process';
import { appendFileSync, readdirSync, readFileSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import { pathOr, presentPeer } from '../peers/find.ts';
import { figure, killProgram, NETWORK, type Program, pause, until } from '../program.ts';
import { type Host, Hosts, READY_MS } from '../started-nodes.ts';

const POSTGRES = pathOr('sessions of PostgreSQL across elections', presentPeer('postgres'));
/** PostgreSQL does not run as root. */
const AS_NOBODY = ['unshare', '--map-user=nobody', '--map-group=nogroup'];
const SESSIONS = 50;
const LONG = { timeout: 1_200_000 };

interface Node {
  readonly host: Host;
  readonly address: string;
  program: Program;
}

let hosts: Hosts;
let count = 0;
beforeEach(() => {
  hosts = new Hosts();
});
afterEach(() => hosts.close());

/** `@` in the flags stands for the address of the node. */
async function start(name: string, flags: string, bundle?: string): Promise<Node> {
  count += 1;
  const address = `${NETWORK}.${100 + count}.1`;
  const host = bundle ? hosts.host(name, [], [process.execPath, bundle]) : hosts.host(name);
  const all = `-node=${name} -address=${address} ${flags.replace('=@:', `=${address}:`)}`;
  return { host, address, program: await host.start(all.trim()) };
}

async function invite(from: Node, what: string, name: string, flags = '', bundle?: string) {
  const invitation = await from.host.output(`federation invite ${what}`);
  return start(name, `-join=${invitation} ${flags}`, bundle);
}

/** The servers of one datacenter. The first one has its token. */
class Servers {
  readonly nodes: readonly Node[];
  readonly token: string;

  constructor(...nodes: readonly [Node, ...Node[]]) {
    this.nodes = nodes;
    this.token = nodes[0].host.managementToken();
  }

  // biome-ignore lint/suspicious/noExplicitAny: each route has its own JSON
  async ask(method: string, path: string, body?: unknown, at = this.nodes[0]): Promise<any> {
    const sent = { method, headers: { 'X-Consul-Token': this.token }, body: JSON.stringify(body) };
    const answer = await fetch(`http://${at?.address}:8500/v1/${path}`, sent);
    if (!answer.ok) throw new Error(`${path}: ${await answer.text()}`);
    return JSON.parse((await answer.text()) || 'null');
  }

  /** Resolves when all servers vote, and `wanted` leads them. */
  lead(wanted: Node | undefined): Promise<void> {
    return until(`the lead of ${wanted?.address}`, READY_MS, async () => {
      const { Servers: all = [] } = await this.ask('GET', 'operator/raft/configuration').catch(
        () => ({}),
      );
      const voters = (
        all as { ID: string; Address: string; Voter: boolean; Leader: boolean }[]
      ).filter(({ Voter }) => Voter);
      const own = voters.find(({ Address }) => Address === `${wanted?.address}:8300`);
      if (voters.length < this.nodes.length || own === undefined) return false;
      if (own.Leader) return true;
      await this.ask('POST', `operator/raft/transfer-leader?id=${own.ID}`).catch(() => {});
      await pause(1_000);
      return false;
    });
  }
}

/** A client that stays connected. `echoes` resolves with whether the other end still answers. */
function sessionOver(
  input: NodeJS.WritableStream,
  output: NodeJS.ReadableStream,
  ask: (text: string) => string,
) {
  let [received, isOver, asked] = ['', false, 0];
  input.on('error', () => {});
  output
    .on('data', (chunk) => {
      received += chunk;
    })
    .on('close', () => {
      isOver = true;
    });
  return async function echoes(): Promise<boolean> {
    const text = `answer-${++asked}.`;
    input.write(ask(text));
    await until('an answer or the end', READY_MS, () => isOver || received.includes(text));
    return !isOver;
  };
}

async function firstThatWorks(open: () => () => Promise<boolean>) {
  let echoes = async () => false;
  await until('a call', READY_MS, () => {
    echoes = open();
    return echoes();
  });
  return echoes;
}

function listFamily(pid: number): readonly number[] {
  const children = readdirSync(`/proc/${pid}/task`).flatMap(
    (task) => readFileSync(`/proc/${pid}/task/${task}/children`, 'utf8').match(/\d+/g) ?? [],
  );
  return [pid, ...children.flatMap((child) => listFamily(Number(child)))];
}

/** The connections that the processes of `node` have open to this address. */
function countConnections({ program }: Node, to: string): number {
  const own = listFamily(program.child.pid ?? 0);
  const lines = execFileSync('ss', ['-Htnp', 'state', 'established', 'dst', to])
    .toString()
    .split('\n');
  return lines.filter((line) => own.some((pid) => line.includes(`pid=${pid},`))).length;
}

test.skipIf(!POSTGRES)(
  `${SESSIONS} sessions of PostgreSQL outlive ten elections`,
  LONG,
  async () => {
    const first = await start('hub-1', '-datacenter=hub -wan-address=@:8443');
    const hub = new Servers(
      first,
      await invite(first, '-server hub-2', 'hub-2', '-wan-address=@:8443'),
      await invite(first, '-server hub-3', 'hub-3'),
    );
    const database = await invite(first, '-client database', 'database');
    const own = await invite(first, '-untrusted shop', 'shop-1');
    const shop = new Servers(
      own,
      await invite(own, '-server shop-2', 'shop-2', '-dial-out'),
      await invite(own, '-server shop-3', 'shop-3', '-dial-out'),
    );
    const till = await invite(own, '-client till', 'till');
    const programs = dirname(realpathSync(POSTGRES ?? ''));
    const { host } = database;
    const data = join(host.folder, 'postgres');
    await host.launch([...AS_NOBODY, `${programs}/initdb`, '-N', '-Upostgres', '-Atrust', data])
      .ended;
    appendFileSync(join(data, 'pg_hba.conf'), 'host all all 127.64.0.0/10 trust\n');
    host.launch([
      ...AS_NOBODY,
      `${programs}/postgres`,
      '-D',
      data,
      '-k',
      host.folder,
      '-p',
      '15480',
      '-clisten_addresses=127.0.0.1',
    ]);
    const Allow = ['shop', 'kiosk', 'plant'].map((site) => `till@${site}`);
    const small = [
      await invite(first, '-untrusted kiosk', 'kiosk-1'),
      await invite(first, '-untrusted plant', 'plant-1'),
    ];
    await hub.ask('PUT', 'agent/expose/stock', { Port: 15_480, Allow }, database);
    const reach = { As: 'till', Service: 'stock', Datacenter: 'hub' };
    await shop.ask('PUT', 'agent/reach/15481', reach, till);
    for (const [at, site] of small.entries())
      await new Servers(site).ask('PUT', `agent/reach/${15_482 + at}`, reach);

    const open = (number: number) =>
      firstThatWorks(() => {
        const words = [
          '-XAtq',
          '-vON_ERROR_STOP=1',
          '-Upostgres',
          '-h127.0.0.1',
          `-p${15_481 + (number % 3)}`,
        ];
        const client = spawn(`${programs}/psql`, words, { stdio: ['pipe', 'pipe', 'ignore'] });
        onTestFinished(() => void client.kill());
        return sessionOver(client.stdin, client.stdout, (text) => `select '${text}';\n`);
      });
    const sessions: (() => Promise<boolean>)[] = [];
    while (sessions.length < SESSIONS) sessions.push(await open(sessions.length));
    const judge = async (election: string, mayEnd: number): Promise<void> => {
      await pause(3_000);
      const answers = await Promise.all(sessions.map((echoes) => echoes()));
      const ended = [...answers.keys()].filter((at) => !answers[at]);
      // The sessions of one site share a connection, and end only if that has passed the ended gateway.
      const sites = new Set(ended.map((at) => at % 3)).size;
      figure(
        `${election}: sessions of ${sites} sites have ended, and ${mayEnd} connections passed an ended gateway`,
      );
      expect(sites, election).toBeLessThanOrEqual(mayEnd);
      for (const at of ended) sessions[at] = await open(at);
    };
    const [sidecar] = await hub.ask('GET', 'catalog/connect/stock');
    for (const [name, servers] of Object.entries({ hub, shop })) {
      const [one, two, three] = servers.nodes as [Node, Node, Node];
      await servers.lead(one);
      for (const [leader, isKilled] of [
        [three, true],
        [two, true],
        [three, false],
      ] as const) {
        // After a kill, the wanted server may have been elected already.
        if (leader !== three || !isKilled) await servers.lead(one);
        await servers.lead(leader);
        await judge(`${name}: the leader hands over`, 0);
        if (!isKilled) continue;
        const passing =
          servers === hub
            ? countConnections(leader, `${database.address}:${sidecar.ServicePort}`)
            : countConnections(till, `${leader.address}:8443`);
        await killProgram(leader.program);
        await until(
          'a new leader',
          READY_MS,
          async () =>
            !['', `${leader.address}:8300`].includes(await servers.ask('GET', 'status/leader')),
        );
        await judge(`${name}: the leader is killed`, passing);
        leader.program = await leader.host.start('');
      }
    }
  },
);
