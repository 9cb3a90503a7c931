/** Simulated servers with auth methods of type `oidc`, each of which has an issuer of its own. */

import { expect } from 'vitest';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { answerOf, type RequestOptions, ROOT } from '../../support/acl/acl-agent.ts';
import { startSimulatedAgent } from '../../support/agents/simulated-agent.ts';
import { Issuer, serveIssuers } from './issuer.ts';

export const REDIRECT = 'http://localhost:8550/oidc/callback';
export const ANN = { email: 'ann@example.com', email_verified: true, groups: ['it'] };
export const MINUTE_MS = 60_000;

export type LoginLab = Awaited<ReturnType<typeof startLoginLab>>;

export async function startLoginLab(seed: number, count: number) {
  const simulation = createSimulation({ seed });
  const log = createMemoryLog();
  const addresses = Array.from({ length: count }, (_, at) => `10.0.0.${at + 1}`);
  const issuers = new Map<string, Issuer>();
  const hosts = addresses.map((address, at) =>
    simulation.host({ name: `h${at}`, addresses: [address] }),
  );
  const worlds = hosts.map(({ world }) => world);
  const starting = worlds.map(async (world, at) => {
    await serveIssuers(world.network, issuers);
    const config = `
      server = true
      bootstrap_expect = ${count}
      retry_join = ${JSON.stringify(addresses)}
      retry_interval = "1s"
      node_name = "n${at}"
      data_dir = "/data"
      bind_addr = "${addresses[at]}"
      ports { http = -1, dns = -1, serf_wan = -1 }
      acl { enabled = true, default_policy = "deny", tokens { initial_management = "${ROOT}" } }`;
    return startSimulatedAgent(world, log, [config]);
  });
  const agents = await simulation.settle(Promise.all(starting));
  await simulation.run(20_000);

  const lab = {
    simulation,
    hosts,
    log,
    /** The server that gets the requests. */
    at: 0,
    /** Does not move the time. */
    begin(operation: string, options: RequestOptions = {}) {
      const [verb = '', path = ''] = operation.split(' ');
      return answerOf(agents[lab.at] ?? expect.fail(), verb, `/v1/${path}`, options);
    },
    ask: (operation: string, body?: unknown, token = '') =>
      simulation.settle(lab.begin(operation, { body, token })),
    async json(operation: string, body?: unknown, token = '') {
      const { status, text } = await lab.ask(operation, body, token);
      expect(status, text).toBe(200);
      return JSON.parse(text);
    },
    /** The method binds the members of `it` to the service `tools`. Its issuer knows `ann`. */
    async addMethod(name: string, more: object = {}, metadata?: Issuer['metadata']) {
      const issuer = new Issuer(name, () => worlds[0]?.clock.now() ?? 0);
      issuer.people.set('ann', ANN);
      issuer.metadata = metadata ?? issuer.metadata;
      issuers.set(name, issuer);
      await lab.json('PUT acl/auth-method', methodOf(name, issuer, more), ROOT);
      const rule = { Selector: 'it in list.groups', BindType: 'service', BindName: 'tools' };
      await lab.json('PUT acl/binding-rule', { AuthMethod: name, ...rule }, ROOT);
      return issuer;
    },
    /** Up to the point where the browser has come back. Resolves with the body of the callback. */
    async signIn(AuthMethod: string, sub = 'ann') {
      const common = { AuthMethod, ClientNonce: 'nonce' };
      const begun = await lab.json('POST acl/oidc/auth-url', { ...common, RedirectURI: REDIRECT });
      const State = new URL(begun.AuthURL).searchParams.get('state');
      return { ...common, State, Code: issuers.get(AuthMethod)?.signIn(begun.AuthURL, sub) };
    },
    tryLogin: async (method: string, sub?: string) =>
      lab.ask('POST acl/oidc/callback', await lab.signIn(method, sub)),
    logIn: async (method: string, sub?: string): Promise<string> =>
      (await lab.json('POST acl/oidc/callback', await lab.signIn(method, sub))).SecretID,
    isValid: async (secret: string) =>
      (await lab.ask('GET acl/token/self', undefined, secret)).status === 200,
    stop: () => simulation.settle(Promise.all(agents.map(({ root }) => root.shutdown()))),
  };
  return lab;
}

export function methodOf(Name: string, issuer: Issuer, more: object = {}) {
  const Config = {
    OIDCDiscoveryURL: issuer.url,
    OIDCClientID: 'web',
    OIDCClientSecret: 'secret',
    AllowedRedirectURIs: [REDIRECT],
    ListClaimMappings: { groups: 'groups' },
    ...more,
  };
  return { Name, Type: 'oidc', Config };
}
