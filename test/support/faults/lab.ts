/**
 * A federation of `east`, the primary, and `west`, with ACLs that deny by default, TLS and a gossip
 * key, in which an operator can change files and start and stop programs. The simulation and real
 * processes each fill in how.
 */

import { DAY_MS } from '../../../src/base/time.ts';
import { GATEWAY_RULES, REPLICATION_RULES } from '../../../src/federation/problems/remedies.ts';
import type { Explanation } from '../../../src/model/federation/federation-explain.ts';
import { createCa, createCertificate, type Issued } from '../../../src/wire/tls/pki/certificate.ts';
import type { Random } from '../../../src/world/world.ts';

/** `twin` is a second group of servers that calls itself west. */
export const SITES = ['east', 'west', 'twin'] as const;
export type Site = (typeof SITES)[number];

const uuid = (number: number): string => `00000000-0000-4000-8000-${`${number}`.padStart(12, '0')}`;

export const TOKENS = {
  management: uuid(901),
  recovery: uuid(902),
  replication: uuid(903),
  reader: uuid(904),
  east: uuid(905),
  west: uuid(906),
  twin: uuid(907),
} as const;
type TokenName = Exclude<keyof typeof TOKENS, 'management' | 'recovery'>;

export const RULES: Readonly<Record<TokenName, string>> = {
  replication: Object.values(REPLICATION_RULES).join('\n'),
  reader: 'operator = "read"',
  east: GATEWAY_RULES,
  west: GATEWAY_RULES,
  twin: GATEWAY_RULES,
};

export const GOSSIP_KEY = 'pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=';
export const PORT = 8443;

export interface ServerSettings {
  /** Absent: the name of the site, and `west` for the twin. */
  readonly datacenter?: string;
  readonly primary: string;
  readonly encrypt: string;
  readonly acls: boolean;
  readonly replicationToken: string;
  readonly throughGateways: boolean;
  readonly domain: string;
  readonly certificate: 'valid' | 'expired' | 'not yet valid' | 'ends soon' | 'of another CA';
}

export interface GatewaySettings {
  readonly exposesServers: boolean;
  /** A host; `own`: its real address for other datacenters; `none`: the flag is missing. */
  readonly wan: string;
}

export interface GatewayPlan extends GatewaySettings {
  readonly id: string;
  readonly token: string;
  readonly address: string;
  /** '' without `-wan-address`. */
  readonly wanAddress: string;
  readonly bind: readonly string[];
}

export interface ServerFiles {
  readonly config: Readonly<Record<string, unknown>>;
  readonly caPem: string;
  readonly identity: Issued;
}

/** What happens to connections from the other datacenter to the gateways of one. */
export type Wall = 'open' | 'refuses' | 'drops' | 'drops large packets';

export interface Shape {
  readonly servers: number;
  readonly gateways: number;
  /** First two bytes of all addresses. */
  readonly network: string;
  readonly pace: 'default' | 'quick';
}

export interface Answer {
  readonly status: number;
  readonly body: string;
}

export interface Ask {
  readonly method?: 'GET' | 'PUT' | 'DELETE';
  readonly token?: string;
  readonly body?: object;
  readonly server?: number;
}

/** A command that a remedy quotes, and what an operator adds to it. */
export interface Order {
  /** '' if there is none, as when a row is undone after a failure. */
  readonly remedy: string;
  /** The first words of the command, after `mobius`. */
  readonly command: string;
  readonly site: Site;
  readonly server?: number;
  readonly token?: string;
  /** Replacements of words, such as `TOKEN`. */
  readonly values?: Readonly<Record<string, string>>;
  readonly flags?: readonly string[];
}

/** How long a certificate that ends soon is valid. */
const ENDS_SOON_MS = 15_000;

const USUAL_SERVER: ServerSettings = {
  primary: 'east',
  encrypt: GOSSIP_KEY,
  acls: true,
  replicationToken: TOKENS.replication,
  throughGateways: true,
  domain: 'consul',
  certificate: 'valid',
};

const QUICK = { retry_interval: '1s' };
/** Several servers with these short timeouts lose their leader on a busy machine. */
const QUICK_ALONE = { performance: { raft_multiplier: 1 } };
const QUICK_SECONDARY = { primary_gateways_interval: '2s', retry_interval_wan: '2s' };

export function numbers(count: number): readonly number[] {
  return Array.from({ length: count }, (_, at) => at + 1);
}

export abstract class Lab {
  readonly shape: Shape;
  protected readonly walls = new Map<Site, Wall>();
  readonly #random: Random;
  readonly #authorities = new Map<string, Issued>();
  readonly #servers = new Map<Site, ServerSettings>();
  readonly #gateways = new Map<Site, GatewaySettings | 'stopped'>();
  readonly #policies = new Map<TokenName, string>();
  #writes = 0;

  constructor(shape: Shape, random: Random) {
    this.shape = shape;
    this.#random = random;
  }

  /** Unix milliseconds. */
  abstract now(): number;
  abstract pause(ms: number): Promise<void>;
  /** Resolves with status 0 if the agent cannot be reached. */
  abstract ask(site: Site, path: string, ask?: Ask): Promise<Answer>;
  abstract explain(site: Site, from: string, to: string, token: string): Promise<Explanation>;
  /** `null`: the name no longer resolves. */
  abstract name(host: string, address: string | null): void;
  abstract stopServer(site: Site, number: number): Promise<void>;
  abstract killGateway(site: Site, number: number): Promise<void>;
  abstract startServer(site: Site, number: number): Promise<void>;
  abstract startGateway(site: Site, number: number): Promise<void>;
  /** Deletes a path in the data folder; '' for all of it. */
  protected abstract forget(site: Site, number: number, path: string): Promise<void>;
  protected abstract writeFiles(site: Site, number: number): void;
  protected abstract wallsChanged(): void;

  /** Real processes run the command, and resolve with its output. Others do the same by `call`. */
  follow(_order: Order, call: () => Promise<string>): Promise<string> {
    return call();
  }

  /** Real processes replace the server's certificate with one from the command of the remedy. */
  protected async renewCertificate(_site: Site, _number: number, _remedy: string): Promise<void> {}

  /** The networks of the sites cannot reach each other, except for the WAN addresses. */
  subnet(site: Site, side: 'lan' | 'wan'): string {
    return `${this.shape.network}.${SITES.indexOf(site) + (side === 'lan' ? 1 : 11)}`;
  }

  serverAddress(site: Site, number: number): string {
    return `${this.subnet(site, 'lan')}.${number}`;
  }

  gatewayAddress(site: Site, number: number, side: 'lan' | 'wan'): string {
    return `${this.subnet(site, side)}.${100 + number}`;
  }

  async until(what: string, done: () => Promise<boolean>, limitMs = 90_000): Promise<void> {
    const endMs = this.now() + limitMs;
    while (!(await done())) {
      if (this.now() > endMs) throw new Error(`${what}: not within ${limitMs} ms`);
      await this.pause(200);
    }
  }

  /** The first setup, as the manual describes it. */
  async build(): Promise<void> {
    this.wallsChanged();
    await this.start('east');
    for (const name of Object.keys(RULES) as TokenName[]) await this.createToken(name);
    await this.restartGateways('east');
    await this.start('west');
    await this.restartGateways('west');
    await this.healed();
  }

  async start(site: Site): Promise<void> {
    for (const number of numbers(this.shape.servers)) await this.startServer(site, number);
    await this.until(`a leader in ${site}`, async () => {
      const { status, body } = await this.ask(site, '/v1/status/leader');
      return status === 200 && body.length > 3;
    });
  }

  async stop(site: Site): Promise<void> {
    for (const number of numbers(this.shape.gateways)) await this.killGateway(site, number);
    for (const number of numbers(this.shape.servers)) await this.stopServer(site, number);
  }

  /** Edits the files of the servers, deletes `paths` in their data, and restarts the site. */
  async restart(site: Site, change: Partial<ServerSettings>, paths: readonly string[] = []) {
    this.#servers.set(site, { ...this.#settingsOf(site), ...change });
    await this.stop(site);
    for (const number of numbers(this.shape.servers)) {
      for (const path of paths) await this.forget(site, number, path);
    }
    await this.start(site);
    if (this.#gateways.get(site) !== 'stopped') await this.restartGateways(site);
  }

  async reload(site: Site, change: Partial<ServerSettings>, remedy = ''): Promise<void> {
    this.#servers.set(site, { ...this.#settingsOf(site), ...change });
    for (const server of numbers(this.shape.servers)) {
      this.writeFiles(site, server);
      if (change.certificate === 'valid' && remedy)
        await this.renewCertificate(site, server, remedy);
      const token = TOKENS.recovery;
      await this.follow({ remedy, command: 'reload', site, server, token }, () =>
        this.must(site, '/v1/agent/reload', { method: 'PUT', token, server }),
      );
    }
  }

  async restartGateways(site: Site, change: Partial<GatewaySettings> = {}): Promise<void> {
    this.#gateways.set(site, { ...this.#gatewaySettingsOf(site), ...change });
    for (const number of numbers(this.shape.gateways)) {
      await this.killGateway(site, number);
      await this.startGateway(site, number);
    }
  }

  async killGateways(site: Site): Promise<void> {
    this.#gateways.set(site, 'stopped');
    for (const number of numbers(this.shape.gateways)) await this.killGateway(site, number);
  }

  wall(site: Site, wall: Wall): void {
    this.walls.set(site, wall);
    this.wallsChanged();
  }

  async must(site: Site, path: string, ask: Ask = {}): Promise<string> {
    let last: Answer = { status: 0, body: '' };
    await this.until(`${path} in ${site}`, async () => {
      last = await this.ask(site, path, ask);
      return last.status === 200;
    }).catch((cause: unknown) => {
      throw new Error(`${path} in ${site}: ${last.status} ${last.body}`, { cause });
    });
    return last.body;
  }

  /** Creates or changes the policy of a token. */
  async grant(name: TokenName, Rules: string): Promise<void> {
    const path = ['/v1/acl/policy', this.#policies.get(name) ?? []].flat().join('/');
    const answer = await this.must('east', path, { method: 'PUT', body: { Name: name, Rules } });
    this.#policies.set(name, (JSON.parse(answer) as { readonly ID: string }).ID);
  }

  async createToken(name: TokenName): Promise<void> {
    await this.grant(name, RULES[name]);
    const SecretID = TOKENS[name];
    const body = { SecretID, AccessorID: accessorOf(SecretID), Policies: [{ Name: name }] };
    await this.must('east', '/v1/acl/token', { method: 'PUT', body });
  }

  async deleteToken(name: TokenName): Promise<void> {
    await this.must('east', `/v1/acl/token/${accessorOf(TOKENS[name])}`, { method: 'DELETE' });
  }

  /** Waits until reads work in both directions, a write is copied, and nothing is to explain. */
  async healed(limitMs?: number): Promise<void> {
    this.#writes += 1;
    const Meta = { write: `${this.#writes}` };
    await this.must('east', '/v1/config', {
      method: 'PUT',
      body: { Kind: 'service-defaults', Name: 'web', Meta },
    });
    let state = '';
    const works = async (site: Site, path: string, part: string): Promise<boolean> => {
      const { status, body } = await this.ask(site, path);
      state = `${path} in ${site}: ${status} ${body}`;
      return status === 200 && body.includes(part);
    };
    const explained = async (): Promise<boolean> => {
      const { healthy, cause, hops } = await this.explain(
        this.observer,
        'east',
        'west',
        TOKENS.recovery,
      );
      state = cause || 'the copies are not current';
      return healthy && !hops.some(({ hop, status }) => hop === 'copy' && status === 'note');
    };
    const isHealed = async (): Promise<boolean> =>
      (await works('west', '/v1/config/service-defaults/web', `"write":"${Meta.write}"`)) &&
      (await works('east', '/v1/catalog/nodes?dc=west', 'west-1')) &&
      (await works('west', '/v1/catalog/nodes?dc=east', 'east-1')) &&
      explained();
    await this.until('healing', isHealed, limitMs).catch((cause: unknown) => {
      throw new Error(`the federation has not healed: ${state}`, { cause });
    });
  }

  /** A site whose servers can explain. */
  protected get observer(): Site {
    return 'east';
  }

  protected serverFiles(site: Site, number: number): ServerFiles {
    const { primary, encrypt, acls, replicationToken, throughGateways, domain, certificate } =
      this.#settingsOf(site);
    const { servers, gateways, pace } = this.shape;
    const datacenter = this.#settingsOf(site).datacenter ?? (site === 'twin' ? 'west' : site);
    const node = `${site}-${number}`;
    const isSecondary = primary !== datacenter;
    const tokens = {
      agent: TOKENS.management,
      agent_recovery: TOKENS.recovery,
      ...(site === 'east' && { initial_management: TOKENS.management }),
      ...(isSecondary && replicationToken !== '' && { replication: replicationToken }),
    };
    const primaryGateways = numbers(gateways).map(
      (at) => `${this.gatewayAddress('east', at, 'wan')}:${PORT}`,
    );
    const config = {
      server: true,
      bootstrap_expect: servers,
      datacenter,
      primary_datacenter: primary,
      domain,
      node_name: node,
      node_id: uuid(10 * SITES.indexOf(site) + number),
      bind_addr: this.serverAddress(site, number),
      client_addr: this.serverAddress(site, number),
      retry_join: numbers(servers)
        .filter((at) => at !== number)
        .map((at) => this.serverAddress(site, at)),
      encrypt,
      verify_incoming_rpc: true,
      verify_outgoing: true,
      verify_server_hostname: true,
      connect: { enabled: true, enable_mesh_gateway_wan_federation: throughGateways },
      ...(acls && {
        acl: {
          enabled: true,
          default_policy: 'deny',
          enable_token_replication: isSecondary,
          tokens,
        },
      }),
      ...(isSecondary && { primary_gateways: primaryGateways }),
      ...(pace === 'quick' && QUICK),
      ...(pace === 'quick' && servers === 1 && QUICK_ALONE),
      ...(pace === 'quick' && isSecondary && QUICK_SECONDARY),
    };
    const ca = this.authority(certificate === 'of another CA' ? 'Other CA' : 'Example CA');
    const days =
      { expired: -400, 'not yet valid': 2, 'ends soon': ENDS_SOON_MS / DAY_MS - 365 }[
        certificate as string
      ] ?? -1;
    const name = `server.${datacenter}.${domain}`;
    const identity = createCertificate(
      {
        commonName: name,
        days: 365,
        dnsNames: [`${node}.${name}`, name],
        ipAddresses: [],
        extendedUsage: ['serverAuth', 'clientAuth'],
      },
      ca,
      { random: this.#random, nowMs: this.now() + days * DAY_MS },
    );
    return { config, caPem: ca.certPem, identity };
  }

  protected gatewayPlan(site: Site, number: number): GatewayPlan {
    const settings = this.#gatewaySettingsOf(site);
    const lan = `${this.gatewayAddress(site, number, 'lan')}:${PORT}`;
    const wan = `${this.gatewayAddress(site, number, 'wan')}:${PORT}`;
    return {
      ...settings,
      id: 'mesh-gateway',
      token: TOKENS[site],
      address: lan,
      wanAddress: { own: wan, none: '' }[settings.wan] ?? `${settings.wan}:${PORT}`,
      bind: [`lan=${lan}`, `wan=${wan}`],
    };
  }

  #settingsOf(site: Site): ServerSettings {
    return this.#servers.get(site) ?? USUAL_SERVER;
  }

  #gatewaySettingsOf(site: Site): GatewaySettings {
    const settings = this.#gateways.get(site);
    return typeof settings === 'object' ? settings : { exposesServers: true, wan: 'own' };
  }

  protected authority(commonName: string): Issued {
    const making = { random: this.#random, nowMs: this.now() - 1_000 * DAY_MS };
    const ca = this.#authorities.get(commonName) ?? createCa({ days: 3_650, commonName }, making);
    this.#authorities.set(commonName, ca);
    return ca;
  }
}

function accessorOf(secret: string): string {
  return `a${secret.slice(1)}`;
}
