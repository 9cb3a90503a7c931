// Sites and hubs of release 1.0.0 work with those of this one, and a call in a tunnel outlives an election.

import { connect, createServer } from 'node:net';
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import { earlierMobiusPeer, RELEASE_1_0_0 } from '../earlier-builds.ts';
import { pathOr } from '../peers/find.ts';
import { killProgram, NETWORK, type Program, pause, until } from '../program.ts';
import { type Host, Hosts, READY_MS } from '../started-nodes.ts';

const EARLIER = pathOr('sites of release 1.0.0', earlierMobiusPeer(RELEASE_1_0_0));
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

test.skipIf(!EARLIER)(
  'sites and servers of release 1.0.0 work with those of this one',
  LONG,
  async () => {
    const echo = createServer((socket) => socket.on('error', () => {}).pipe(socket)).listen(
      15_490,
      '127.0.0.1',
    );
    onTestFinished(() => void echo.close());
    const old = await start('hub-1', '-datacenter=hub -wan-address=@:8443', EARLIER ?? '');
    const places = {
      hub: old,
      shop: await invite(old, '-untrusted shop', 'shop-1'),
      kiosk: await invite(old, '-untrusted kiosk', 'kiosk-1', '', EARLIER ?? ''),
    };
    const ports = new Map<string, number>();
    for (const [to, { host }] of Object.entries(places)) {
      const callers = Object.entries(places).filter(([from]) => from !== to);
      await host.output(
        `expose -allow=${callers.map(([from]) => `till@${from}`)} echo-${to} 15490`,
      );
      for (const [from, caller] of callers) {
        const port = 15_491 + ports.size;
        ports.set(`${from} to ${to}`, port);
        await caller.host.output(`reach -as=till echo-${to}.${to} ${port}`);
      }
    }
    const openAll = async () => {
      const sessions = new Map<string, () => Promise<boolean>>();
      for (const [route, port] of ports) {
        const open = () => {
          const socket = connect(port, '127.0.0.1');
          onTestFinished(() => void socket.destroy());
          return sessionOver(socket, socket, (text) => text);
        };
        sessions.set(route, await firstThatWorks(open));
      }
      return sessions;
    };
    await openAll();

    // A server of this release leads, while one of the two gateways is still of the earlier one.
    const present = await invite(old, '-server hub-2', 'hub-2', '-wan-address=@:8443');
    const hub = new Servers(old, present);
    await hub.lead(present);
    await until('a tunnel', READY_MS, () =>
      places.shop.program.lines.some((line) => line.includes('reaches a gateway')),
    );
    const ofShop = (await openAll()).get('shop to hub');
    await hub.lead(old);
    await openAll();
    expect(await ofShop?.()).toBe(true);

    // The earlier leader admits no gateway, so the calls of a restarted site take the link again.
    await killProgram(places.shop.program);
    await places.shop.host.start('');
    await openAll();
    expect(await old.host.output('federation sites')).toMatch(
      /kiosk +hub +online[^$]*shop +hub +online/,
    );
  },
);
