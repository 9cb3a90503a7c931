/** A hub with shops that follow its fleet's file. */

import { expect } from 'vitest';
import { parseHcl } from '../../../src/base/text/hcl.ts';
import { MINUTE_MS } from '../../../src/base/time.ts';
import type { CommandClient } from '../../../src/cli/command.ts';
import { runCommandLine } from '../../../src/cli/run.ts';
import type { Overview } from '../../../src/model/federation/overview.ts';
import { createMemoryTerminal } from '../../support/agents/terminal.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { commandClient, commandsIn } from '../everything/simulated/commands.ts';
import { SiteScene } from './scene.ts';

export const FOLLOW = 'follow "shops" { ports = "15000-15999" }';

/** Replaces the port blocks in the configuration of a host, for its next start or reload. */
export function declarePorts(host: InvitedHost, text: string): InvitedHost {
  const blocks = parseHcl(text);
  for (const key of ['expose', 'reach', 'follow'])
    host.settings.set(key, [blocks[key] ?? []].flat());
  host.reloads = true;
  return host;
}

/** A file in which the tills of the shops call `db` at port 15432. `more` goes into their group. */
export function shopsFile(sites: readonly string[], more = ''): string {
  return `hub = "hub"
group "shops" {
  sites = ${JSON.stringify(sites)}
  reach "db.hub" { as = "till", port = 15432 }
  ${more}
}
service "db" { allow = ["till@shop-*"] }
`;
}

export class FleetScene {
  readonly scene: SiteScene;
  readonly hub: InvitedHost;

  private constructor(scene: SiteScene) {
    this.scene = scene;
    this.hub = scene.hub;
  }

  /** The hub's configuration exposes each of the services. */
  static async start(seed: number, services = ['db']): Promise<FleetScene> {
    const expose = services.map((name, index) => ({ [name]: { to: 5432 + index } }));
    const scene = await SiteScene.of(seed, { expose });
    for (const index of services.keys()) await scene.serve(scene.hub, 5432 + index);
    return new FleetScene(scene);
  }

  openShop(name: string, configuration = FOLLOW): Promise<InvitedHost> {
    const host = this.scene.host(`${name}-box`, 'dials out');
    return this.scene.site(name, declarePorts(host, configuration));
  }

  /** Runs `mobius apply`. `beforeWrite` comes before each write, and can end the run by throwing. */
  async attempt(file: string, flags: string, beforeWrite = async (_path: string) => {}) {
    const { world } = this.hub.host;
    const client = commandClient(this.hub.client(this.scene.token));
    const request: CommandClient['request'] = async (asked) => {
      if (['PUT', 'DELETE'].includes(asked.method)) await beforeWrite(asked.path);
      return client.request(asked);
    };
    const terminal = {
      ...createMemoryTerminal(),
      connect: () => ({ ...client, request }),
      readInput: async () => Buffer.from(file),
    };
    const words = ['apply', ...flags.split(' '), '-'];
    const running = runCommandLine('mobius', commandsIn(world), words, terminal);
    const exit = await this.scene.simulation.settle(running, 5 * MINUTE_MS);
    return { exit, stdout: terminal.stdout(), text: terminal.stdout() + terminal.stderr() };
  }

  /** Expects success, and resolves with all that was printed. */
  async apply(file: string, flags = '-yes'): Promise<string> {
    const { exit, text } = await this.attempt(file, flags);
    expect(exit, text).toBe(0);
    return text;
  }

  /** The same for any other command at the hub. */
  async succeed(line: string): Promise<string> {
    const { exit, text } = await this.scene.run(this.hub, line);
    expect(exit, text).toBe(0);
    return text;
  }

  async listPorts(host: InvitedHost): Promise<readonly number[]> {
    const all = await this.scene.own<{ Port: number }[]>(host, 'GET', '/v1/agent/sidecars');
    return all.map(({ Port }) => Port).sort((a, b) => a - b);
  }

  awaitPorts(host: InvitedHost, ports: readonly number[]): Promise<void> {
    return this.scene.eventually(async () => expect(await this.listPorts(host)).toEqual(ports));
  }

  awaitProblem(kind: string, words: string): Promise<void> {
    return this.scene.eventually(async () => {
      await this.scene.simulation.run(2_000);
      const { Problems } = await this.scene.json<Overview>(this.hub, 'GET', '/v1/overview');
      const causes = Problems.filter(({ Kind }) => Kind === kind).map(({ Cause }) => Cause);
      expect(causes.join('\n')).toContain(words);
    });
  }
}
