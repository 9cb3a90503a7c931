/** Faults that operators meet: how each is made, what is explained, and what its remedy says. */

import { expect } from 'vitest';
import { REPLICATION_RULES } from '../../../src/federation/problems/remedies.ts';
import type { Explanation } from '../../../src/model/federation/federation-explain.ts';
import { GOSSIP_KEY, type Lab, numbers, RULES, type Site, TOKENS, type Wall } from './lab.ts';

export interface Row {
  readonly name: string;
  /** Two rows that change the same thing cannot be in effect together. */
  readonly changes: readonly string[];
  /** It needs a firewall or a hosts file. */
  readonly needsNamespace?: true;
  /** Where the command is run, and its arguments if they are not this site and the other one. */
  readonly at: Site;
  readonly between?: readonly [string, string];
  readonly id: string;
  /** Where the remedy is to be applied. */
  readonly datacenter: string;
  readonly cause: RegExp;
  readonly remedy: RegExp;
  /** What it looks like where its datacenter cannot be asked, or has lost its data. */
  readonly fromOutside?: readonly string[];
  make(lab: Lab): Promise<void> | void;
  /** Does what the remedy says. */
  mend(lab: Lab, remedy: string): Promise<void> | void;
}

const KEYRINGS = ['serf/local.keyring', 'serf/remote.keyring'];
/** A datacenter without its data has never joined. */
const ALL_DATA = [''];
const HOST = 'gateway.west.example';
/** A wall that follows the row about HOST may keep east from learning that the name is given up. */
const GATEWAY = `([\\d.]+|${HOST}):8443`;

const CERTIFICATE = /"mobius tls cert create -server -dc west -node west-\d".*"mobius reload"/;

function lacking(rule: keyof typeof REPLICATION_RULES, instead: string, cause: RegExp): Row {
  const rules = RULES.replication.replace(REPLICATION_RULES[rule], '');
  return {
    name: `the replication token lacks ${REPLICATION_RULES[rule]}`,
    changes: ['replication token'],
    at: 'west',
    id: 'token.rules',
    datacenter: 'west',
    cause,
    remedy: /^In east, add to its policy/,
    make: (lab) => lab.grant('replication', `${rules}\n${instead}`),
    mend: async (lab, remedy) => {
      const all = `${rules}\n${rulesIn(remedy) || REPLICATION_RULES[rule]}`;
      const flags = ['-name=replication', `-rules=${all}`];
      await lab.follow({ remedy, command: 'acl policy update', site: 'east', flags }, () =>
        lab.grant('replication', all).then(String),
      );
    },
  };
}

function rulesIn(remedy: string): string {
  return remedy.slice(remedy.lastIndexOf(': ') + 2);
}

function walled(site: Site, wall: Wall, id: string, cause: string): Row {
  return {
    name: `a firewall before ${site} ${wall}`,
    changes: [`wall of ${site}`],
    needsNamespace: true,
    at: site === 'west' ? 'east' : 'west',
    id,
    datacenter: site,
    cause: new RegExp(cause),
    remedy: new RegExp(`allow TCP from \\w+ to ${GATEWAY}`),
    make: (lab) => lab.wall(site, wall),
    mend: (lab) => lab.wall(site, 'open'),
  };
}

function unexposed(site: Site): Row {
  return {
    name: `the gateway of ${site} lacks -expose-servers`,
    changes: [`gateway of ${site}`],
    at: site === 'west' ? 'east' : 'west',
    id: 'gateway.not-exposing',
    datacenter: site,
    cause: new RegExp(`^The gateway of ${site} forwards to no server`),
    remedy: /^Restart it with -expose-servers/,
    // Such a gateway is left out of its datacenter's federation state.
    fromOutside: ['route.unknown-datacenter'],
    make: (lab) => lab.restartGateways(site, { exposesServers: false }),
    mend: (lab) => lab.restartGateways(site, { exposesServers: true }),
  };
}

function invalid(
  certificate: 'expired' | 'not yet valid',
  at: Site,
  id: string,
  cause: RegExp,
): Row {
  return {
    name: `a certificate is ${certificate}`,
    changes: ['certificate'],
    at,
    id,
    datacenter: 'west',
    cause,
    remedy: CERTIFICATE,
    fromOutside: NO_GATEWAY_YET,
    make: (lab) => lab.reload('west', { certificate }),
    mend: (lab, remedy) => lab.reload('west', { certificate: 'valid' }, remedy),
  };
}

/** An empty datacenter that copies no tokens has none for its gateway, which then does not listen. */
const NO_GATEWAY_YET = ['tcp.refused', 'gateway.none'];

/** Those that write to the primary come first, so that any two can be made in this order. */
export const ROWS: readonly Row[] = [
  lacking('operator', '', /lacks operator = "write", so east never learns the gateways of west/),
  lacking('acl', 'acl = "read"', /lacks acl = "write", so tokens are not replicated/),
  lacking('services', '', /lacks service_prefix "" .*, so config entries are not replicated/),
  {
    name: 'the replication token is deleted',
    changes: ['replication token'],
    at: 'east',
    id: 'token.unknown',
    datacenter: 'west',
    cause: /^east does not know the replication token of west/,
    remedy: /^Create one in east with these rules: acl = "write" operator = "write" service_prefix/,
    fromOutside: NO_GATEWAY_YET,
    make: (lab) => lab.deleteToken('replication'),
    mend: async (lab, remedy) => {
      await lab.createToken('replication');
      const values = { RECOVERY_TOKEN: TOKENS.recovery, TOKEN: TOKENS.replication };
      // The new token has the old secret, so the servers can also do without this.
      const order = { remedy, command: 'acl set-agent-token', site: 'west', values } as const;
      await lab.follow(order, async () => '');
    },
  },
  {
    name: 'the token of a gateway is deleted',
    changes: ['gateway of west', 'tokens in west'],
    at: 'east',
    id: 'gateway.token-unknown',
    datacenter: 'west',
    cause: /^The token of the gateway of west is unknown, so its routes are frozen/,
    remedy: /^Restart it with -token and a new token with these rules/,
    // After a restart it neither listens nor registers.
    fromOutside: ['tcp.refused', 'gateway.none'],
    make: (lab) => lab.deleteToken('west'),
    mend: async (lab) => {
      await lab.createToken('west');
      await lab.restartGateways('west');
    },
  },
  {
    name: 'the token of a gateway cannot read nodes and services',
    changes: ['gateway of west', 'tokens in west'],
    at: 'west',
    id: 'gateway.token-rules',
    datacenter: 'west',
    cause: /^The gateway of west sees no servers/,
    remedy: /^Give its token these rules/,
    fromOutside: ['tcp.refused'],
    make: async (lab) => {
      await lab.grant(
        'west',
        'service "mesh-gateway" { policy = "write" } agent_prefix "" { policy = "read" }',
      );
      await lab
        .until(
          'the copy of the policy',
          async () => {
            const { body } = await lab.ask('west', '/v1/catalog/nodes', { token: TOKENS.west });
            return body.trim() === '[]';
          },
          3_000,
        )
        .catch(() => {});
      await lab.restartGateways('west');
    },
    mend: (lab, remedy) => lab.grant('west', rulesIn(remedy) || RULES.west),
  },
  invalid('expired', 'east', 'tls.expired', /^The certificate of west-\d in west expired at 20/),
  invalid(
    'not yet valid',
    'west',
    'tls.not-yet-valid',
    /is valid from 20.*, and the clock of west-1 in west says 20/,
  ),
  {
    name: 'a new datacenter has another CA',
    changes: ['certificate', 'data of west'],
    at: 'west',
    id: 'tls.other-ca',
    datacenter: 'west',
    cause: /^west has certificates from "Other CA", and does not trust "Example CA"/,
    remedy: /^Use the ca_file of east in west, .*"mobius reload"/,
    make: (lab) => lab.restart('west', { certificate: 'of another CA' }, ALL_DATA),
    mend: (lab, remedy) => lab.reload('west', { certificate: 'valid' }, remedy),
  },
  {
    name: 'a new datacenter has another gossip key',
    changes: ['data of west'],
    at: 'west',
    id: 'gossip.other-key',
    datacenter: 'west',
    cause: /^The gossip key of west is not that of east/,
    remedy: /^On each agent of west, set encrypt .*delete serf\/\*\.keyring .* restart it/,
    fromOutside: NO_GATEWAY_YET,
    make: (lab) => lab.restart('west', { encrypt: `${'A'.repeat(43)}=` }, ALL_DATA),
    mend: async (lab, remedy) => {
      const keys = await lab.follow(
        { remedy, command: 'keyring', site: 'east' },
        async () => GOSSIP_KEY,
      );
      await lab.restart('west', { encrypt: /\S{43}=/.exec(keys)?.[0] ?? '' }, KEYRINGS);
    },
  },
  {
    name: 'a new datacenter has no replication token',
    changes: ['replication token', 'data of west'],
    at: 'west',
    id: 'token.unset',
    datacenter: 'west',
    cause: /^west has no replication token/,
    remedy: /set acl.tokens.replication on each server of west and run "mobius reload"/,
    fromOutside: NO_GATEWAY_YET,
    make: (lab) => lab.restart('west', { replicationToken: '' }, ALL_DATA),
    mend: (lab, remedy) => lab.reload('west', { replicationToken: TOKENS.replication }, remedy),
  },
  {
    name: 'a new datacenter has misspelt primary_datacenter',
    changes: ['primary', 'data of west'],
    at: 'west',
    between: ['west', 'eats'],
    id: 'route.other-datacenter',
    datacenter: 'west',
    cause: /^[\d.]+:8443 is a gateway of east, not of eats/,
    remedy: /^In west, set primary_datacenter = "east"/,
    fromOutside: ['agreement.primary', ...NO_GATEWAY_YET],
    make: (lab) => lab.restart('west', { primary: 'eats' }, ALL_DATA),
    mend: (lab) => lab.restart('west', { primary: 'east' }),
  },
  {
    name: 'a new datacenter has another domain',
    changes: ['certificate', 'data of west'],
    at: 'west',
    id: 'agreement.domain',
    datacenter: 'west',
    cause: /^east has the domain "consul", and west has another/,
    remedy: /^Set domain = "consul" in west/,
    make: (lab) => lab.restart('west', { domain: 'corp' }, ALL_DATA),
    mend: (lab) => lab.restart('west', { domain: 'consul' }),
  },
  {
    name: 'ACLs are off in the secondary',
    changes: ['replication token', 'data of west', 'gateway of west'],
    at: 'west',
    id: 'agreement.acls',
    datacenter: 'west',
    cause: /^east has ACLs on, west has not/,
    remedy: /^In west, set acl.enabled = true and acl.tokens.replication/,
    make: (lab) => lab.restart('west', { acls: false }),
    mend: (lab) => lab.restart('west', { acls: true }),
  },
  {
    name: 'both are primary',
    // As a primary, west keeps its tokens, whatever other rows do to them in east.
    changes: ['primary', 'replication token', 'data of west', 'tokens in west'],
    at: 'west',
    id: 'agreement.two-primaries',
    datacenter: 'west',
    cause: /^east and west both call themselves primary/,
    remedy: /In the other, set primary_datacenter to it and primary_gateways/,
    make: (lab) => lab.restart('west', { primary: 'west' }),
    mend: (lab) => lab.restart('west', { primary: 'east' }),
  },
  {
    name: 'gateway federation is off in the primary',
    changes: ['servers of east'],
    at: 'west',
    id: 'settings.gateways-off',
    datacenter: 'east',
    cause: /^east lacks connect.enable_mesh_gateway_wan_federation/,
    remedy: /= true on the servers of east, and restart them/,
    make: (lab) => lab.restart('east', { throughGateways: false }),
    mend: (lab) => lab.restart('east', { throughGateways: true }),
  },
  unexposed('west'),
  unexposed('east'),
  {
    name: 'a gateway lacks -wan-address',
    changes: ['gateway of west'],
    needsNamespace: true,
    at: 'east',
    id: 'address.no-wan',
    datacenter: 'west',
    cause: /^The gateway of west publishes no address that east can use/,
    remedy: /^Restart it with -wan-address=/,
    make: (lab) => lab.restartGateways('west', { wan: 'none' }),
    mend: (lab) => lab.restartGateways('west', { wan: 'own' }),
  },
  {
    name: 'the gateway of the primary has a wrong -wan-address',
    changes: ['gateway of east', 'wall of east'],
    at: 'west',
    id: 'address.wrong-wan',
    datacenter: 'east',
    cause:
      /^east publishes [\d.]+\.250:8443, which does not answer. west uses .* from primary_gateways/,
    remedy: /^Restart the gateway of east with -wan-address=[\d.]+\.101:8443$/,
    make: (lab) => lab.restartGateways('east', { wan: `${lab.subnet('east', 'wan')}.250` }),
    mend: (lab) => lab.restartGateways('east', { wan: 'own' }),
  },
  {
    name: 'the host name of a gateway does not resolve',
    changes: ['gateway of west'],
    needsNamespace: true,
    at: 'east',
    id: 'name.unresolved',
    datacenter: 'east',
    cause: /^The name gateway.west.example does not resolve on the host of the gateway of east/,
    remedy: /^Make the name gateway.west.example resolve there/,
    make: (lab) => {
      lab.name(HOST, null);
      return lab.restartGateways('west', { wan: HOST });
    },
    mend: (lab) => lab.name(HOST, lab.gatewayAddress('west', 1, 'wan')),
  },
  {
    name: 'the gateway is killed',
    changes: ['gateway of west'],
    at: 'west',
    id: 'gateway.down',
    datacenter: 'west',
    cause: /^The gateway of west at [\d.]+:8443 refuses connections/,
    remedy: /^Start that gateway/,
    fromOutside: ['tcp.refused', 'gateway.none'],
    make: (lab) => lab.killGateways('west'),
    mend: (lab) => lab.restartGateways('west'),
  },
  walled(
    'west',
    'refuses',
    'tcp.refused',
    `^The gateway of east is refused at ${GATEWAY}.*, the gateways? of west`,
  ),
  walled('west', 'drops', 'tcp.silent', `^The gateway of east gets no answer from ${GATEWAY}`),
  walled('east', 'drops', 'tcp.silent', `^The gateway of west gets no answer from ${GATEWAY}`),
  {
    ...walled(
      'west',
      'drops large packets',
      'packet.lost',
      '^TCP connects from east to west .*, but large packets get lost',
    ),
    datacenter: 'east',
    remedy: /^Check the MTU between east and west/,
  },
  {
    name: 'a second group of servers calls itself west',
    changes: [
      'data of west',
      'replication token',
      'wall of east',
      'gateway of east',
      'servers of east',
    ],
    at: 'twin',
    between: ['west', 'east'],
    id: 'datacenter.name-taken',
    datacenter: 'west',
    cause: /^Two groups of servers call themselves west: twin-1.* and west-1/,
    remedy: /^Stop the new group/,
    make: (lab) => lab.start('twin'),
    mend: async (lab) => {
      await lab.stop('twin');
      await lab.until('the removal of the second group', async () => {
        let isKnown = false;
        for (const site of ['east', 'west'] as const) {
          const { body } = await lab.ask(site, '/v1/agent/members?wan=1');
          for (const [name] of body.matchAll(/twin-\d\.west/g)) {
            isKnown = true;
            await lab.ask(site, `/v1/agent/force-leave/${name}?wan&prune`, { method: 'PUT' });
          }
        }
        return !isKnown;
      });
    },
  },
  {
    name: 'the servers of the primary are down',
    changes: ['servers of east', 'gateway of east'],
    at: 'west',
    id: 'server.down',
    datacenter: 'east',
    cause: /^The gateway of east runs, but the server behind it refuses connections/,
    remedy: /^Start the servers of east/,
    make: async (lab) => {
      for (const number of numbers(lab.shape.servers)) await lab.stopServer('east', number);
    },
    mend: (lab) => lab.start('east'),
  },
];

/** It is played alone: a restart or a dead gateway would hide it. */
export const MAINTENANCE: Row = {
  name: 'the node of the gateway is in maintenance',
  changes: ['gateway of west'],
  at: 'west',
  id: 'gateway.critical',
  datacenter: 'west',
  cause: /^Every gateway of west has a critical check/,
  remedy: /"mobius maint -disable"/,
  make: async (lab) => {
    await lab.must('west', '/v1/agent/maintenance?enable=true', { method: 'PUT' });
  },
  mend: async (lab, remedy) => {
    await lab.follow({ remedy, command: 'maint', site: 'west' }, () =>
      lab.must('west', '/v1/agent/maintenance?enable=false', { method: 'PUT' }),
    );
  },
};

export function explainRow(lab: Lab, row: Row, at: Site = row.at): Promise<Explanation> {
  const usual = at === 'east' ? (['east', 'west'] as const) : (['west', 'east'] as const);
  const [from, to] = (at === row.at && row.between) || usual;
  return lab.explain(at, from, to, TOKENS.recovery);
}

/**
 * For a few seconds after a change, these are true as well: programs are still starting, and gossip
 * has yet to find the servers again that it lost while their gateway was away.
 */
const WHILE_STARTING = [
  '',
  'gateway.down',
  'gateway.none',
  'gateway.critical',
  'gateway.agent-away',
  'gossip.not-joined',
  'tcp.refused',
];

/**
 * Makes the fault, checks its explanation, does what the remedy says, and waits until it heals.
 * `meanwhile` makes further checks of the fault.
 */
export async function playRow(
  lab: Lab,
  row: Row,
  meanwhile?: () => Promise<void>,
): Promise<Explanation> {
  await row.make(lab);
  let found = await explainRow(lab, row);
  const isSettled = async (): Promise<boolean> => {
    if (found.id === row.id || !WHILE_STARTING.includes(found.id)) return true;
    await lab.pause(500);
    found = await explainRow(lab, row);
    return false;
  };
  try {
    await lab.until('the fault', isSettled, 60_000).catch(() => {});
    const { id, datacenter, cause, remedy } = row;
    expect(found, JSON.stringify(found, null, 1)).toMatchObject({ healthy: false, id, datacenter });
    expect(found.cause).toMatch(cause);
    expect(found.remedy).toMatch(remedy);
    for (const secret of [...Object.values(TOKENS), GOSSIP_KEY]) {
      expect(JSON.stringify(found)).not.toContain(secret);
    }
    await meanwhile?.();
  } catch (error) {
    // The next rows share the federation.
    await row.mend(lab, '');
    throw error;
  }
  await row.mend(lab, found.remedy);
  await lab.healed();
  return found;
}
