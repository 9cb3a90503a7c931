/**
 * Places in network namespaces, each with a line of its own to a router beside the hub. A line is fast
 * at first, and can be replaced by one that delays and loses IP packets. No packet can leave the
 * namespaces. All of this needs root.
 */

import { execFileSync } from 'node:child_process';
import { readFileSync, readlinkSync } from 'node:fs';
import { goPeer, type Peer } from '../../interop/peers/find.ts';
import {
  hasEnded,
  killProgram,
  type Program,
  programEvents,
  until,
} from '../../interop/program.ts';
import type { Command } from '../../interop/real-agent.ts';
import { type Host, Hosts, READY_MS } from '../../interop/started-nodes.ts';
import { listFamily } from '../gossip/usage.ts';

export const HUB = 'hub' as const;
/** A proxy of this machine cannot be reached from the namespaces. */
const WITHOUT_PROXY = ['http_proxy', 'https_proxy', 'all_proxy']
  .flatMap((name) => [name, name.toUpperCase()])
  .map((name) => `--unset=${name}`);
/** Reno is the congestion control that every Linux has. Without IPv6, a line carries nothing unasked. */
const SETTINGS = `ip link set lo up; cd /proc/sys/net
  [ ! -d ipv6 ] || echo 1 >ipv6/conf/default/disable_ipv6; cd ipv4
  echo 0 >conf/all/rp_filter; echo 0 >conf/default/rp_filter; echo reno >tcp_congestion_control
  echo 1 >tcp_no_metrics_save; echo 1 >tcp_tw_reuse; echo 22000 65000 >ip_local_port_range`;

export interface Place {
  readonly name: string;
  readonly address: string;
  readonly host: Host;
}

export interface Line {
  readonly roundTripMs: number;
  /** The share of packets that are lost in each direction. */
  readonly loss?: number;
  /** The mean number of packets that are lost in a row. */
  readonly burst?: number;
  /** The rate in each direction, and the longest wait for it. Without one, it is as fast as the machine. */
  readonly kbits?: number;
  readonly queueMs?: number;
  readonly seed?: number;
}

export function requirePeer(peer: Peer): string {
  if ('missing' in peer) throw new Error(`This benchmark cannot run: ${peer.missing}`);
  return peer.path;
}

/** Resolves when the program has printed a line that contains `text`. */
export async function untilPrinted(program: Program, text: string): Promise<Program> {
  const hasPrinted = () => program.lines.some((line) => line.includes(text));
  const name = program.child.spawnargs.join(' ');
  await until(`"${text}" of ${name}`, READY_MS, () => hasPrinted() || !isRunning(program));
  if (!hasPrinted()) throw new Error(`${name} has ended: ${program.lines.join('\n')}`);
  return program;
}

/** The IDs of these programs, and of all processes that they have started. */
export function listProcesses(programs: Iterable<Program>): readonly number[] {
  return [...programs]
    .filter(isRunning)
    .flatMap(({ child }) => (child.pid === undefined ? [] : listFamily(child.pid)));
}

function isRunning({ child }: Program): boolean {
  return child.exitCode === null && child.signalCode === null;
}

/** Runs a benchmark, and then ends all processes: children of sshd would outlive their network. */
export async function withNetworks(
  run: (createNetwork: (mobius?: Command) => Network) => Promise<void>,
): Promise<void> {
  if (process.getuid?.() !== 0) throw new Error('This benchmark needs root, for its namespaces.');
  const [hosts, programs] = [new Hosts(), [] as Program[]];
  const lineProgram = requirePeer(goPeer('far-line'));
  programEvents.on('started', (program) => programs.push(program));
  const close = async (): Promise<void> => {
    const pids = listProcesses(programs);
    for (const pid of pids) {
      try {
        process.kill(pid, 'SIGKILL');
      } catch {
        // It has ended with its parent.
      }
    }
    await until('the end of all processes', READY_MS, () => pids.every(hasEnded));
    await hosts.close();
  };
  for (const signal of ['SIGINT', 'SIGTERM'])
    process.on(signal, () => void close().finally(() => process.exit(1)));
  let networks = 0;
  try {
    await run((mobius) => new Network(hosts, `network-${++networks}`, lineProgram, mobius));
  } finally {
    await close();
  }
}

export class Network {
  readonly #hosts: Hosts;
  readonly #name: string;
  readonly #lineProgram: string;
  readonly #mobius: Command | undefined;
  readonly #places = new Map<string, Place & { readonly pid: number }>();
  #router = 0;
  #line: { readonly program: Program; readonly device: string } | undefined;
  #lineCount = 0;
  #congestion = 'reno';

  constructor(hosts: Hosts, name: string, lineProgram: string, mobius?: Command) {
    this.#hosts = hosts;
    this.#name = name;
    this.#lineProgram = lineProgram;
    this.#mobius = mobius;
  }

  /**
   * Creates the hub and these places, with fast lines. Their routes choose the congestion control, since a
   * namespace may not have every one as its default.
   */
  async open(names: readonly string[], congestion = 'reno'): Promise<void> {
    this.#congestion = congestion;
    this.#router = await this.#createNamespace();
    runIn(this.#router, 'echo 1 >/proc/sys/net/ipv4/ip_forward');
    for (const name of new Set([HUB, ...names])) {
      const [pid, subnet] = [await this.#createNamespace(), `10.91.${this.#places.size + 1}`];
      runIn(
        this.#router,
        `ip link add ${name} type veth peer name fast netns ${pid}
        ip address add ${subnet}.254/24 dev ${name}; ip link set ${name} up`,
      );
      runIn(
        pid,
        `ip address add ${subnet}.1/24 dev fast; ip link set fast up
        ip route add 10.91.0.0/16 via ${subnet}.254 congctl ${congestion}`,
      );
      const host = this.#hosts.host(`${this.#name}/${name}`, enter(pid), this.#mobius);
      this.#places.set(name, { name, address: `${subnet}.1`, host, pid });
    }
  }

  place(name: string): Place & { readonly pid: number } {
    const place = this.#places.get(name);
    if (place === undefined) throw new Error(`The network has no place ${name}.`);
    return place;
  }

  /** Gives each place but the hub a new line. Open connections move to it. */
  async useLines(line: Line): Promise<void> {
    const { roundTripMs, loss = 0, burst = 1, kbits = 0, queueMs = 1_000, seed = 1 } = line;
    const device = `line${++this.#lineCount}`;
    const far = [...this.#places.values()].filter(({ name }) => name !== HUB);
    const program = this.#hosts.host(this.#name, enter(this.#router)).launch([
      // A line that waits for a core would add delays of its own.
      ...['nice', '-n', '-15'],
      ...[this.#lineProgram, `-delay=${roundTripMs / 2}ms`, `-loss=${loss}`, `-burst=${burst}`],
      ...[`-kbits=${kbits}`, `-queue=${queueMs}ms`, `-seed=${seed}`],
      ...far.flatMap((_, at) => [`${device}-${at}`, `far-${at}`]),
    ]);
    await untilPrinted(program, 'ready');
    for (const [at, { pid, address }] of far.entries()) {
      runIn(
        this.#router,
        `ip link set ${device}-${at} up txqueuelen 5000; ip link set far-${at} netns ${pid} name ${device}`,
      );
      runIn(
        pid,
        `ip link set ${device} up txqueuelen 5000
        ip route replace 10.91.0.0/16 dev ${device} src ${address} congctl ${this.#congestion}`,
      );
      runIn(this.#router, `ip route replace ${address}/32 dev ${device}-${at}`);
    }
    const former = this.#line;
    this.#line = { program, device };
    if (former) await killProgram(former.program);
  }

  /** The bytes of all IP packets that the place has sent and received on the line of `useLines`. */
  readLineBytes(name: string): number {
    const devices = readFileSync(`/proc/${this.place(name).pid}/net/dev`, 'utf8').split('\n');
    const row = devices.find((line) => line.trim().startsWith(`${this.#line?.device}:`));
    if (row === undefined) throw new Error(`${name} has no line that counts IP packets.`);
    const counters = (row.split(':')[1] ?? '').trim().split(/\s+/);
    return Number(counters[0]) + Number(counters[8]);
  }

  async #createNamespace(): Promise<number> {
    const holder = this.#hosts.host(this.#name).launch(['unshare', '--net', 'sleep', 'infinity']);
    const pid = holder.child.pid ?? 0;
    await until('the namespace', READY_MS, () =>
      readlinkSync(`/proc/${pid}/exe`).endsWith('/sleep'),
    );
    runIn(pid, SETTINGS);
    return pid;
  }
}

/** The words before a command that runs in a namespace. They start no further process. */
function enter(pid: number): readonly string[] {
  return ['nsenter', `--target=${pid}`, '--net', 'env', ...WITHOUT_PROXY];
}

function runIn(pid: number, script: string): void {
  execFileSync('nsenter', [`--target=${pid}`, '--net', 'sh', '-ec', script], { stdio: 'pipe' });
}
