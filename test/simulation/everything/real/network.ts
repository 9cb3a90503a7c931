/**
 * The network of a seed: a bridge with a firewall, and a DNS server. It lies in a namespace without
 * any other interface, so no packet can leave it.
 */

import { execFileSync } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { FLAG, HEADER_BYTES, RCODE, TYPE } from '../../../../src/wire/dns/constants.ts';
import { readName } from '../../../../src/wire/dns/name.ts';
import type { Undo } from '../stage.ts';
import type { Namespaces } from './namespaces.ts';

export const RESOLVER = '10.1.0.1';
export const ALL_HOSTS = '10.1.0.0/24';

type Cut = readonly [from: readonly string[], to: readonly string[]];

const shell = (script: string, input = ''): void =>
  void execFileSync('sh', ['-ec', script], { input, stdio: 'pipe' });

export class Network {
  /** The address of each DNS name. */
  readonly names = new Map<string, string>();
  /** The addresses whose queries get no answer. */
  readonly unanswered = new Set<string>();
  readonly #cuts = new Set<Cut>();

  constructor() {
    // A bridge without an address of its own takes that of a port, and changes it with each new one.
    shell(`ip link set lo up; ip link add wan address 02:00:00:00:00:01 type bridge
      ip address add ${RESOLVER}/24 dev wan; ip link set wan up
      nft add table bridge wan; nft add chain bridge wan cuts '{ type filter hook forward priority 0; }'`);
    const dns = createSocket('udp4').on('message', (query, { address, port }) => {
      if (!this.unanswered.has(address)) dns.send(this.#answer(query), port, address);
    });
    dns.bind(53, RESOLVER);
  }

  async plugIn(host: Namespaces, address: string): Promise<void> {
    const port = `port${host.pid}`;
    shell(`ip link add ${port} type veth peer name eth0 netns ${host.pid}
      ip link set ${port} master wan up`);
    await host.shell(
      `ip link set lo up; ip address add ${address}/24 dev eth0; ip link set eth0 up`,
    );
  }

  /** Drops all packets from the first addresses to the second ones. */
  cut(...cut: Cut): Undo {
    if (cut.every(({ length }) => length > 0)) this.#cuts.add(cut);
    this.#applyCuts();
    return () => {
      this.#cuts.delete(cut);
      this.#applyCuts();
    };
  }

  #applyCuts(): void {
    const rules = [...this.#cuts].map(
      ([from, to]) => `add rule bridge wan cuts ip saddr { ${from} } ip daddr { ${to} } drop\n`,
    );
    shell('cat | nft -f -', `flush chain bridge wan cuts\n${rules.join('')}`);
  }

  #answer(query: Buffer): Buffer {
    const name = readName(query, HEADER_BYTES)?.name;
    const typeAt = HEADER_BYTES + (name?.wire.length ?? 0);
    const address = this.names.get(name?.text.slice(0, -1) ?? '');
    const has = address !== undefined && query.readUInt16BE(typeAt) === TYPE.A;
    const flags = FLAG.response | FLAG.recursionDesired | FLAG.recursionAvailable;
    const code = address === undefined ? RCODE.noSuchName : RCODE.ok;
    const words = (...all: number[]) => Buffer.from(Uint16Array.from(all).buffer).swap16();
    // The name of the question, class IN, no time to live, and four bytes.
    const record = has
      ? [words(0xc00c, TYPE.A, 1, 0, 0, 4), Buffer.from(address.split('.').map(Number))]
      : [];
    const header = words(query.readUInt16BE(0), flags | code, 1, Number(has), 0, 0);
    return Buffer.concat([header, query.subarray(HEADER_BYTES, typeAt + 4), ...record]);
  }
}
