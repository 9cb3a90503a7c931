/** A server of Consul and one of mobius, each alone in its datacenter. */

import { join } from 'node:path';
import { killProgram, type Program, temporaryFolder, until } from '../program.ts';
import { LONE_SERVER, realAgent } from '../real-agent.ts';

export type Json =
  null | boolean | number | string | readonly Json[] | { readonly [key: string]: Json };
export type Entry = Readonly<Record<string, Json>>;

export const READY_MS = 60_000;

export async function ask(
  address: string,
  method: string,
  path: string,
  body?: Json,
): Promise<{ readonly status: number; readonly text: string }> {
  const init = { method, ...(body === undefined ? {} : { body: JSON.stringify(body) }) };
  const response = await fetch(`http://${address}:8500${path}`, init);
  return { status: response.status, text: (await response.text()).trim() };
}

export class Servers {
  readonly #folder = temporaryFolder();
  readonly #programs: Program[] = [];

  /** `consul`: its path, or `null` for mobius. Resolves to the trust domain. */
  async start(address: string, consul: string | null, more: object = {}): Promise<string> {
    const settings = {
      ...LONE_SERVER,
      connect: { enabled: true },
      performance: { raft_multiplier: 1 },
      ...more,
    };
    const dataDir = join(this.#folder.path, address);
    this.#programs.push(realAgent({ consul, node: 'n1', address, dataDir, settings }));
    let domain = '';
    await until(`${address} has an authority`, READY_MS, async () => {
      const roots = await ask(address, 'GET', '/v1/connect/ca/roots').catch(() => null);
      if (roots?.status === 200) domain = JSON.parse(roots.text).TrustDomain ?? '';
      return domain !== '';
    });
    return domain;
  }

  async close(): Promise<void> {
    await Promise.all(this.#programs.map(killProgram));
    this.#folder.remove();
  }
}
