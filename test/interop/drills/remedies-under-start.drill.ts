// Each fault of the fault table on nodes of `mobius start`. Either `start` refuses the mistake, or
// the nodes mend it by themselves, or `explain` names it and its remedy heals the federation.

import { readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { DAY_MS } from '../../../src/base/time.ts';
import { REPLICATION_RULES } from '../../../src/federation/problems/remedies.ts';
import { createCertificate } from '../../../src/wire/tls/pki/certificate.ts';
import { createNodeRandom } from '../../../src/world/node/random.ts';
import { MAINTENANCE, ROWS } from '../../support/faults/table.ts';
import { LIMIT_MS, StartLab } from '../start-lab.ts';

const lab = new StartLab();
beforeAll(() => lab.build(), 3 * LIMIT_MS);
afterAll(() => lab.close());

type Play = () => Promise<void>;

const westFile = (name: string): string => lab.path('west-1', 'data', 'federation', name);

async function setRules(policy: string, rules: string): Promise<void> {
  await lab.output('east-1', `mobius acl policy update -name=${policy} -rules='${rules}'`);
}

function lacking(rule: keyof typeof REPLICATION_RULES): Play {
  return async () => {
    const others = Object.entries(REPLICATION_RULES).filter(([name]) => name !== rule);
    const instead = rule === 'acl' ? ['acl = "read"'] : [];
    await setRules(
      'federation-replication',
      [...others.map(([, text]) => text), ...instead].join(' '),
    );
    await lab.follow(await lab.explained('west-1', 'token.rules'));
  };
}

/** The remedy is to wait. */
function deleted(use: string): Play {
  return async () => {
    const all = await lab.ask<{ AccessorID: string; Description: string }[]>(
      'east-1',
      '/v1/acl/tokens',
    );
    const token = all.find(({ Description }) => Description === `Datacenter west: ${use}`);
    await lab.ask('east-1', `/v1/acl/token/${token?.AccessorID}`, 'DELETE');
    await lab.whole();
    await lab.start('west-1');
  };
}

/** The server signs a new one when it starts. */
function certificateFrom(days: number): Play {
  return async () => {
    await lab.kill('west-1');
    const read = (name: string): string => readFileSync(westFile(name), 'utf8');
    const name = 'server.west.consul';
    const { certPem, keyPem } = createCertificate(
      {
        ...{ commonName: name, days: 30, dnsNames: [`west-1.${name}`, name], ipAddresses: [] },
        extendedUsage: ['serverAuth', 'clientAuth'],
      },
      { certPem: read('ca.pem'), keyPem: read('ca-key.pem') },
      { random: createNodeRandom(), nowMs: Date.now() + days * DAY_MS },
    );
    writeFileSync(westFile('agent.pem'), certPem);
    writeFileSync(westFile('agent-key.pem'), keyPem);
    await lab.start('west-1');
  };
}

function refused(flags: string, settings: object, text: string): Play {
  return async () => {
    const { ended, lines } = await lab.launch('west-1', flags, settings);
    expect((await ended).code).toBe(1);
    expect(lines.join('\n')).toContain(text);
    await lab.start('west-1');
  };
}

const fixed = (key: string, settings: object): Play => refused('', settings, key);

/** The remedy names a setting of -config-file, and the node starts again without it. */
function misconfigured(settings: object, id: string, to: string, remedy: RegExp): Play {
  return async () => {
    await lab.launch('west-1', '', settings);
    expect((await lab.explained('west-1', id, to)).Remedy).toMatch(remedy);
    await lab.start('west-1');
  };
}

async function firewall(rule: string): Promise<void> {
  const chain = `chain input { type filter hook input priority 0; ${rule}\n}`;
  writeFileSync(lab.path('rules'), `flush ruleset\ntable ip walls {\n${chain}\n}\n`);
  await lab.output('east-1', `nft -f ${lab.path('rules')}`);
}

function walled(host: string, action: string, id: string, remedy = /allow TCP from/): Play {
  return async () => {
    await firewall(`ip daddr ${lab.wanAddress(host).split(':')[0]} ${action}`);
    try {
      const fault = await lab.explained(host === 'west-1' ? 'east-1' : 'west-1', id);
      expect(fault.Remedy).toMatch(remedy);
    } finally {
      await firewall('');
    }
  };
}

/** The gateway ends with its server. */
function killed(host: string): Play {
  return async () => {
    await lab.kill(host);
    const fault = await lab.explained(host === 'west-1' ? 'east-1' : 'west-1', 'tcp.refused');
    expect(fault.Remedy).toMatch(/^Check that the gateway of \w+ runs/);
    await lab.start(host);
  };
}

const NO_FLAG = refused('-expose-servers=false', {}, 'expose-servers');

const PLAYS: Readonly<Record<string, Play>> = {
  [`the replication token lacks ${REPLICATION_RULES.operator}`]: lacking('operator'),
  [`the replication token lacks ${REPLICATION_RULES.acl}`]: lacking('acl'),
  [`the replication token lacks ${REPLICATION_RULES.services}`]: lacking('services'),
  'the replication token is deleted': deleted('replication'),
  'the token of a gateway is deleted': deleted('gateway'),
  'the token of a gateway cannot read nodes and services': async () => {
    await setRules('federation-discovery', 'key "none" { policy = "read" }');
    await lab.follow(await lab.explained('west-1', 'gateway.token-rules'));
  },
  'a certificate is expired': certificateFrom(-40),
  'a certificate is not yet valid': certificateFrom(2),
  'a new datacenter has another CA': fixed('ca_file', { ca_file: 'data/federation/ca.pem' }),
  'a new datacenter has another gossip key': fixed('encrypt', { encrypt: `${'A'.repeat(43)}=` }),
  'a new datacenter has no replication token': async () => {
    await lab.start('west-1', '', { acl: { tokens: { replication: '' } } });
    await lab.start('west-1');
  },
  'a new datacenter has misspelt primary_datacenter': misconfigured(
    { primary_datacenter: 'eats' },
    'agreement.primary',
    'east',
    /^Take primary_datacenter out of every -config-file/,
  ),
  'a new datacenter has another domain': fixed('domain', { domain: 'corp' }),
  'ACLs are off in the secondary': fixed('acl.enabled', { acl: { enabled: false } }),
  'both are primary': refused('', { primary_datacenter: 'west' }, 'primary_gateways'),
  'gateway federation is off in the primary': fixed('enable_mesh_gateway_wan_federation', {
    connect: { enable_mesh_gateway_wan_federation: false },
  }),
  'the gateway of west lacks -expose-servers': NO_FLAG,
  'the gateway of east lacks -expose-servers': NO_FLAG,
  'a gateway lacks -wan-address': refused('-wan-address=0.0.0.0', {}, '-wan-address must be'),
  'the gateway of the primary has a wrong -wan-address': async () => {
    const own = lab.wanAddress('east-1');
    await lab.start(
      'east-1',
      `-wan-address=${lab.wanAddress('east-1', 9)} -gateway-address=${own}`,
    );
    await lab.follow(await lab.explained('west-1', 'address.wrong-wan'));
  },
  'the host name of a gateway does not resolve': async () => {
    const own = lab.wanAddress('west-1');
    await lab.start('west-1', `-wan-address=gateway.west.example:8443 -gateway-address=${own}`);
    const fault = await lab.explained('east-1', 'name.unresolved');
    const name = /^Make the name (\S+) resolve there/.exec(fault.Remedy)?.[1];
    writeFileSync(lab.path('hosts'), `${own.split(':')[0]} ${name}\n`);
    await lab.whole();
    await lab.start('west-1', `-wan-address=${own}`);
  },
  'the gateway is killed': killed('west-1'),
  'a firewall before west refuses': walled(
    'west-1',
    'tcp flags syn reject with tcp reset',
    'tcp.refused',
  ),
  'a firewall before west drops': walled('west-1', 'drop', 'tcp.silent'),
  'a firewall before east drops': walled('east-1', 'drop', 'tcp.silent'),
  'a firewall before west drops large packets': walled(
    'west-1',
    'meta length gt 1400 drop',
    'packet.lost',
    /^Check the MTU/,
  ),
  'a second group of servers calls itself west': async () => {
    const { code, text } = await lab.run('east-1', 'mobius federation invite -trusted west');
    expect([code, text]).toEqual([1, expect.stringContaining('has a datacenter named')]);
  },
  'the servers of the primary are down': killed('east-1'),
  [MAINTENANCE.name]: async () => {
    await lab.output('west-1', 'mobius maint -enable');
    await lab.follow(await lab.explained('west-1', 'gateway.critical'));
  },
};

test.each([...ROWS, MAINTENANCE].map(({ name }) => name))('%s', async (name) => {
  const play = PLAYS[name];
  if (play === undefined) throw new Error('this fault is not played under start');
  await play();
  await lab.whole();
});
