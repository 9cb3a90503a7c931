// Hosts in network namespaces on one bridge. Each has the same private address behind a NAT of its
// own, and drops every packet that is no answer, unless it is given an open port.

import { execFileSync } from 'node:child_process';
import { readlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { until } from './program.ts';
import { type Host, Hosts, READY_MS } from './started-nodes.ts';

export interface Site {
  readonly host: Host;
  /** The address that other sites see. */
  readonly address: string;
  /** Runs a shell script in its namespace. */
  shell(script: string): string;
}

export interface SiteOptions {
  readonly openPort?: number;
  /** `NAME=VALUE`, for all its commands. */
  readonly environment?: readonly string[];
  /** Its address in the datacenter; other sites of `lan` reach it there. */
  readonly lan?: string;
}

const PRIVATE = '10.1.0.11';

export class WideNetwork {
  readonly #hosts = new Hosts();
  readonly #outside = this.#hosts.host('outside');
  readonly #names = join(this.#outside.folder, 'hosts');
  #bridge = 0;
  #sites = 0;

  /** The site is `NAME.example.com` for all others. */
  async site(name: string, options: SiteOptions = {}): Promise<Site> {
    const { openPort, environment = [], lan } = options;
    if (this.#bridge === 0) {
      this.#bridge = await this.#namespace();
      within(this.#bridge, 'ip link add wan type bridge; ip link set wan up');
    }
    this.#sites += 1;
    const [port, address] = [`port${this.#sites}`, `203.0.113.${this.#sites}`];
    const pid = await this.#namespace();
    writeFileSync(this.#names, `${address} ${name}.example.com\n`, { flag: 'a' });
    within(
      this.#bridge,
      `ip link add ${port} type veth peer name eth0 netns ${pid}; ip link set ${port} master wan up`,
    );
    const shell = (script: string): string => within(pid, script);
    shell(`ip link set lo up; ip link set eth0 up; mount --bind ${this.#names} /etc/hosts
      ip address add ${address}/24 dev eth0; ip address add ${lan ?? PRIVATE}/${lan ? 24 : 32} dev eth0
      nft -f - <<'END'
      table ip site {
        chain nat { type nat hook postrouting priority 100; ip daddr 203.0.113.0/24 oifname eth0 snat to ${address}; }
        chain cuts { type filter hook input priority -1; }
        chain out { type filter hook output priority 0; }
        chain in {
          type filter hook input priority 0; policy drop;
          iifname lo accept; ct state established,related accept; ip saddr 10.0.0.0/8 accept
          ${openPort ? `tcp dport ${openPort} accept` : ''}
        }
      }\nEND`);
    const { folder } = this.#hosts.host(name);
    const enter = ['nsenter', '-t', `${pid}`, '-n', '-m', `--wd=${folder}`, 'env', ...environment];
    return { host: this.#hosts.host(name, enter), address, shell };
  }

  close(): Promise<void> {
    return this.#hosts.close();
  }

  async #namespace(): Promise<number> {
    const pid = this.#outside.launch(['unshare', '-n', '-m', 'sleep', 'infinity']).child.pid ?? 0;
    // After the exec, the mounts are private too.
    await until('the namespace', READY_MS, () =>
      readlinkSync(`/proc/${pid}/exe`).endsWith('/sleep'),
    );
    return pid;
  }
}

/** Drops all packets between the two, without a word. Returns what ends that. */
export function cut(one: Site, other: Site): () => void {
  one.shell(`nft add rule ip site cuts ip saddr ${other.address} drop`);
  other.shell(`nft add rule ip site cuts ip saddr ${one.address} drop`);
  return () => {
    for (const site of [one, other]) site.shell('nft flush chain ip site cuts');
  };
}

/**
 * Drops all packets between the two. Returns what ends that: the NAT of `site` then has a new address,
 * which it returns, and nothing from the former one gets through any more.
 */
export function cutUntilNewAddress(site: Site, other: Site): () => string {
  cut(site, other);
  return () => {
    const address = site.address.replace(/\d+$/, (last) => `${100 + Number(last)}`);
    site.shell(`ip address add ${address}/24 dev eth0; nft flush chain ip site nat
      nft add rule ip site nat ip daddr 203.0.113.0/24 oifname eth0 snat to ${address}
      nft flush chain ip site cuts`);
    return address;
  };
}

function within(pid: number, script: string): string {
  return execFileSync('nsenter', ['-t', `${pid}`, '-n', '-m', 'sh', '-ec', script]).toString();
}
