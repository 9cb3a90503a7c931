/**
 * A hub, a spoke and a client agent of `start`, whose data directories are prepared once and then
 * damaged. `simulated-lab.ts` runs them in the simulator, and `interop/damage-lab.ts` as processes.
 */

import { expect } from 'vitest';

export const NODES = {
  hub: { datacenter: 'hub', address: '127.0.1.1' },
  spoke: { datacenter: 'shop', address: '127.0.2.1' },
  client: { datacenter: 'hub', address: '127.0.1.2' },
  /** These two are only in the test of a datacenter with three servers. */
  second: { datacenter: 'hub', address: '127.0.1.3' },
  third: { datacenter: 'hub', address: '127.0.1.4' },
} as const;
export type NodeName = keyof typeof NODES;

/** The public half of a recovery key. No test here decrypts a copy. */
const RECIPIENT = 'age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p';

/** The files of a data directory, by their paths in it. */
export type Files = ReadonlyMap<string, Buffer>;

export interface Started {
  readonly isReady: boolean;
  /** All that the node has printed so far. */
  lines(): readonly string[];
}

export interface Asked {
  readonly method: 'GET' | 'PUT';
  readonly path: string;
  readonly body: string;
  readonly token: string;
}

/** What a node must have again after a repair. */
export interface Belongings {
  readonly id: string;
  readonly services: readonly string[];
  readonly checks: readonly string[];
}

export abstract class DamageLab {
  /** The management token. */
  token = '';
  /** The arguments of `federation invite` for the spoke. Earlier releases lack the flag. */
  spokeInvitation = '-trusted shop';

  /** Runs a line that begins with `mobius start`. Resolves when the node is ready, or has ended. */
  abstract launch(node: NodeName, line: string): Promise<Started>;
  /** As `kill -9`. */
  abstract kill(node: NodeName): Promise<void>;
  /** Runs any other line of shell on a host, and rejects if it fails. */
  abstract output(node: NodeName, line: string): Promise<string>;
  abstract files(node: NodeName): Promise<Files>;
  /** Stops the node. Its host then has only these files in `data`, and its configuration. */
  abstract reset(node: NodeName, files: Files): Promise<void>;
  /** `name` is beside the data directory. */
  abstract save(node: NodeName, name: string, text: string): Promise<void>;
  /** Repeats `look` until it does not throw. */
  abstract eventually<T>(look: () => Promise<T>): Promise<T>;
  abstract close(): Promise<void>;
  protected abstract request(
    node: NodeName,
    asked: Asked,
  ): Promise<{ status: number; text: string }>;

  addressOf(node: NodeName): string {
    return NODES[node].address;
  }

  /** Sets the three nodes up, so that they write each kind of file that they can. */
  async build(): Promise<void> {
    await this.ready('hub', `-datacenter=hub -node=hub -wan-address=${this.addressOf('hub')}:8443`);
    this.token = String((await this.files('hub')).get('management.token')).trim();
    await this.ready('spoke', `-node=spoke -join=${await this.invite(this.spokeInvitation)}`);
    await this.ready('client', `-join=${await this.invite('-client client')}`);
    await this.ask('client', 'PUT', '/v1/agent/expose/web', { Port: 8080 });
    const beat = { Name: 'job', Check: { CheckID: 'beat', TTL: '24h' } };
    await this.ask('client', 'PUT', '/v1/agent/service/register', beat);
    await this.ask('client', 'PUT', '/v1/agent/check/pass/beat');
    await this.ask('client', 'PUT', '/v1/agent/token/agent_recovery', { Token: 'recovery-secret' });
    for (const node of ['hub', 'spoke'] as const) {
      await this.eventually(() => this.ask(node, 'PUT', '/v1/kv/greeting', 'hello'));
    }
    await this.eventually(() => this.copyToHub(`?add-keeper=hub&recipients=${RECIPIENT}`));
    await this.backUp('hub');
    await this.backUp('hub');
  }

  /** Rejects unless the hub, as the keeper, has taken a copy of a new backup of the spoke. */
  async copyToHub(query = ''): Promise<void> {
    await this.backUp('spoke', query);
    const { Stores } = JSON.parse(await this.ask('spoke', 'GET', '/v1/operator/backups/status'));
    expect(Stores).toMatchObject([{ Error: '' }, { Error: '' }]);
  }

  async backUp(node: NodeName, query = ''): Promise<void> {
    const path = '/v1/operator/backups';
    const order = () => this.ask(node, 'PUT', path + query);
    const { Ordered } = JSON.parse(await this.eventually(order));
    await this.eventually(async () => {
      const { Served } = JSON.parse(await this.ask(node, 'GET', `${path}/status`));
      expect(Served).toBeGreaterThanOrEqual(Ordered);
    });
  }

  invite(words: string): Promise<string> {
    return this.output('hub', `mobius federation invite ${words}`);
  }

  start(node: NodeName, flags = ''): Promise<Started> {
    const usual = `-data-dir=data -config-file=more.json -address=${this.addressOf(node)}`;
    return this.launch(node, `mobius start ${usual} ${flags}`);
  }

  async ready(node: NodeName, flags = ''): Promise<Started> {
    const started = await this.start(node, flags);
    expect(started.isReady, started.lines().slice(-20).join('\n')).toBe(true);
    return started;
  }

  /** Rejects unless the answer is 200. */
  async ask(
    node: NodeName,
    method: Asked['method'],
    path: string,
    sent: unknown = '',
    token = this.token,
  ) {
    const body = typeof sent === 'string' ? sent : JSON.stringify(sent);
    const { status, text } = await this.request(node, { method, path, body, token });
    if (status !== 200) throw new Error(`${path} at ${node}: ${status} ${text}`);
    return text;
  }

  async belongings(node: NodeName): Promise<Belongings> {
    const read = async (what: string) =>
      JSON.parse(await this.ask(node, 'GET', `/v1/agent/${what}`));
    return {
      id: (await read('self')).Config.NodeID,
      services: Object.keys(await read('services')).sort(),
      checks: Object.keys(await read('checks')).sort(),
    };
  }

  /** The node has its data and access control, reaches the other datacenter, and is in the catalog. */
  async untilBack(node: NodeName): Promise<void> {
    const other = NODES[node].datacenter === 'hub' ? 'shop' : 'hub';
    for (const query of ['', `&dc=${other}`]) {
      const read = () => this.ask(node, 'GET', `/v1/kv/greeting?raw${query}`);
      expect(await this.eventually(read)).toBe('hello');
    }
    await expect(this.ask(node, 'PUT', '/v1/kv/greeting', '', '')).rejects.toThrow(': 403');
    await this.eventually(async () => {
      const { id, services } = await this.belongings(node);
      const listed = JSON.parse(await this.ask(node, 'GET', `/v1/catalog/node/${node}`));
      expect(listed.Node.ID).toBe(id);
      expect(Object.keys(listed.Services)).toEqual(expect.arrayContaining([...services]));
    });
  }
}
