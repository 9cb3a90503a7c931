/** The problems with what datacenters must have in common: settings, gossip, tokens and replicated data. */

import { apart, blank, mobius, runAt } from '../../../base/shell/command.ts';
import { advice, type Remedy } from '../../../base/shell/remedy.ts';
import { quotedInSentence } from '../../../base/shell/words.ts';
import { afterOffline, problem } from '../declaration.ts';
import {
  explainRemedy,
  fetchedByItself,
  newGatewayToken,
  REPLICATION_RULES,
  reloadAt,
  removalRemedy,
  wanLeave,
} from '../remedies.ts';
import { sentence } from '../words.ts';
import { ENDS, ON_PATH } from './paths.ts';

const GATEWAY_SETTING = 'connect.enable_mesh_gateway_wan_federation';
export const OF_AGREEMENT = { ...ON_PATH, hop: 'agreement' } as const;
const OF_GOSSIP = { ...ON_PATH, hop: 'gossip' } as const;
const OF_TOKEN = { ...ON_PATH, hop: 'token', underStart: fetchedByItself('a new token') } as const;
/** `source` is the datacenter from which `datacenter` replicates. */
export const OF_COPY = { ...ON_PATH, hop: 'copy', follows: [afterOffline('source')] } as const;
export const COPY = { datacenter: 'name', source: 'name' } as const;

const EFFECTS: Readonly<Record<string, (secondary: string, primary: string) => string>> = {
  [REPLICATION_RULES.acl]: () => 'tokens are not replicated',
  [REPLICATION_RULES.operator]: (secondary, primary) =>
    `${primary} never learns the gateways of ${secondary}`,
  [REPLICATION_RULES.services]: () => 'config entries are not replicated',
};

function onlyPromote(): Remedy {
  return advice`Take primary_datacenter out of every -config-file, and restart those servers. Only ${mobius('federation promote', {}, blank('NAME'))} moves the primary.`;
}

function newReplicationToken({ datacenter, primary }: Record<'datacenter' | 'primary', string>) {
  const token = apart(blank('RECOVERY_TOKEN'));
  const set = mobius('acl set-agent-token', { token }, 'replication', blank('TOKEN'));
  return advice`Create one in ${primary} with these rules: ${Object.values(REPLICATION_RULES).join(' ')}. Then set acl.tokens.replication on each server of ${datacenter} and run ${reloadAt(datacenter)}, or run ${runAt({ datacenter }, set)} there.`;
}

function newAgentToken(datacenter: string, node: string): Remedy {
  const create = mobius('acl token create', { 'node-identity': apart(`${node}:${datacenter}`) });
  const set = mobius('acl set-agent-token', {}, 'agent', blank('SECRET_ID'));
  return advice`Run ${runAt({ datacenter }, create)}, and then ${runAt({ datacenter, node }, set)} on ${node}.`;
}

function explainCopy({ datacenter, source }: Record<'datacenter' | 'source', string>): Remedy {
  return explainRemedy({ from: datacenter, to: source });
}

function sharedKeys(means: string) {
  return problem({
    ...OF_COPY,
    means,
    fields: { ...COPY, error: 'text' },
    cause: ({ datacenter, source, error }) =>
      sentence(
        `${datacenter} does not get the shared keys of ${source}: ${error || 'their transfer has not ended'}`,
      ),
    remedy: ({ datacenter }) =>
      advice`${runAt({ datacenter }, mobius('kv shares'))} in ${datacenter} shows the state of each prefix.`,
  });
}

export const AGREEMENT_PROBLEMS = {
  'settings.gateways-off': problem({
    ...ON_PATH,
    means: 'the servers of a datacenter are not set up to federate through gateways',
    hop: 'settings',
    fields: { datacenter: 'name' },
    cause: ({ datacenter }) =>
      `${datacenter} lacks ${GATEWAY_SETTING}, so it takes no gossip through gateways.`,
    remedy: ({ datacenter }) =>
      advice`Set ${GATEWAY_SETTING} = true on the servers of ${datacenter}, and restart them.`,
  }),
  'datacenter.unknown': problem({
    ...ON_PATH,
    means: 'the datacenter that `federation explain` was asked for has never joined',
    hop: 'address',
    fields: { datacenter: 'name', from: 'name', primary: 'name', known: 'texts' },
    cause: ({ datacenter, from, known }) =>
      `${from} has never heard of a datacenter ${datacenter}. It knows ${known.join(', ')}.`,
    remedy: ({ datacenter, primary }) =>
      advice`If the name is right, it has not joined: run ${runAt({ datacenter }, mobius('federation explain', {}, datacenter, primary))} on one of its servers.`,
  }),
  'datacenter.name-taken': problem({
    ...OF_AGREEMENT,
    means: 'two groups of servers have the name of one datacenter',
    /** `first` has the name, and `second` uses it too. `hasJoined`: both are in the WAN pool. */
    fields: { datacenter: 'name', first: 'nodes', second: 'nodes', hasJoined: 'flag' },
    mutual: ['datacenter', 'first', 'second'],
    cause: ({ datacenter, first, second }) =>
      `Two groups of servers call themselves ${datacenter}: ${first.join(', ')} and ${second.join(', ')}.`,
    remedy: ({ datacenter, hasJoined }) =>
      advice`${hasJoined ? 'Stop the new group, and start it with another "datacenter" and empty data directories' : 'Give the new group another "datacenter" and an empty data directory'}. If its servers belong to ${datacenter}, join them to it with retry_join.`,
    underStart: () =>
      advice`Stop the new group, unless it was restored from a backup: then stop the servers that were taken for lost. To make the new group a datacenter of its own, run ${mobius('federation invite', { trusted: true }, blank('NAME'))}, and start it with that invitation and an empty -data-dir.`,
  }),
  'datacenter.name-claimed': problem({
    ...ON_PATH,
    means:
      'in the last 70 s, a second group of servers has asked to join under the name of this datacenter, and was refused',
    health: 'warning',
    fields: { datacenter: 'name', first: 'nodes', second: 'texts' },
    cause: ({ datacenter, first, second }) =>
      `Two groups of servers call themselves ${datacenter}: ${first.join(', ')} and ${second.join(', ')}. The second is refused.`,
    remedy: ({ datacenter }) =>
      advice`Give the new group another "datacenter" and an empty data directory. If its servers belong to ${datacenter}, join them to it with retry_join.`,
  }),
  'agreement.removed': problem({
    ...OF_AGREEMENT,
    means: 'this datacenter was removed from the federation',
    fields: { datacenter: 'name' },
    cause: ({ datacenter }) => `${datacenter} was removed from the federation.`,
    remedy: ({ datacenter }) => advice`${removalRemedy(datacenter)}.`,
  }),
  'agreement.domain': problem({
    ...OF_AGREEMENT,
    means: 'two datacenters have different domains',
    hop: 'route',
    fields: { ...ENDS, domain: 'name' },
    cause: ({ from, to, domain }) => `${to} has the domain "${domain}", and ${from} has another.`,
    remedy: ({ from, domain }) =>
      advice`Set domain = "${domain}" in ${from}, create its certificates with -domain ${quotedInSentence(domain)}, and restart its agents.`,
  }),
  'agreement.acls': problem({
    ...OF_AGREEMENT,
    means: 'one datacenter has ACLs on, and the other has not',
    fields: { datacenter: 'name', other: 'name', isPrimary: 'flag' },
    cause: ({ datacenter, other }) => `${other} has ACLs on, ${datacenter} has not.`,
    remedy: ({ datacenter, other, isPrimary }) =>
      isPrimary
        ? advice`Set acl.enabled = true in ${datacenter} first, or false in ${other}, and restart those servers.`
        : advice`In ${datacenter}, set acl.enabled = true and acl.tokens.replication, and restart its servers.`,
  }),
  'agreement.two-primaries': problem({
    ...OF_AGREEMENT,
    means: '`federation explain` finds that both datacenters call themselves primary',
    fields: { datacenter: 'name', other: 'name' },
    mutual: ['datacenter', 'other'],
    cause: ({ datacenter, other }) =>
      `${[datacenter, other].sort().join(' and ')} both call themselves primary, so nothing is replicated.`,
    remedy: () =>
      advice`Choose one. In the other, set primary_datacenter to it and primary_gateways to its gateways, and restart the servers.`,
    underStart: onlyPromote,
  }),
  'agreement.primary': problem({
    ...OF_AGREEMENT,
    means: '`federation explain` finds that the datacenters name different primaries',
    fields: { datacenter: 'name', wrong: 'name', other: 'name', right: 'name' },
    cause: ({ datacenter, wrong, other, right }) =>
      `${datacenter} has primary_datacenter = "${wrong}", and ${other} has "${right}".`,
    remedy: ({ datacenter, right }) =>
      advice`If ${right} is the primary, set primary_datacenter = "${right}" in ${datacenter}, and restart its servers.`,
    underStart: onlyPromote,
  }),
  'gossip.other-key': problem({
    ...OF_GOSSIP,
    means: 'two datacenters have different gossip keys',
    fields: { datacenter: 'name', other: 'name' },
    cause: ({ datacenter, other }) => `The gossip key of ${datacenter} is not that of ${other}.`,
    remedy: ({ datacenter, other }) =>
      advice`On each agent of ${datacenter}, set encrypt to the key that ${runAt({ datacenter: other }, mobius('keyring', { list: true, 'local-only': true }))} shows in ${other}, delete serf/*.keyring in its data directory, and restart it.`,
    underStart: fetchedByItself('the present key'),
  }),
  'gossip.not-joined': problem({
    ...OF_GOSSIP,
    means: 'a datacenter answers calls, but none of its servers is in the WAN pool',
    fields: { ...ENDS, isKeyTried: 'flag' },
    cause: ({ from, to, isKeyTried }) =>
      isKeyTried
        ? `${from} reaches ${to}, but no server of ${to} is alive in its WAN pool yet.`
        : `${to} answers calls, but none of its servers is in the WAN pool of ${from}.`,
    remedy: (one) =>
      one.isKeyTried
        ? advice`Servers join again by themselves: wait a minute, then repeat this command.`
        : advice`Use the same gossip key in both. ${explainRemedy(one)}`,
    underStart: ({ datacenter }) =>
      advice`Wait a minute: servers join again, and fetch the gossip key, by themselves. If this stays, the logs of the servers of ${datacenter} say why.`,
  }),
  'gossip.servers-lost': problem({
    ...OF_GOSSIP,
    means: 'a datacenter answers calls, but gossip has lost some of its servers',
    fields: { ...ENDS, lost: 'nodes' },
    cause: ({ to, lost }) =>
      `${to} answers calls, but gossip has lost its servers ${lost.join(', ')}.`,
    remedy: (ends) =>
      advice`${explainRemedy(ends)} Remove a server that is gone with ${wanLeave(ends.to)}.`,
    // A server of `start` that has only left the WAN pool keeps its vote and its certificate.
    underStart: ({ datacenter }) =>
      advice`If one is off, start it, unless a recovery with peers.json has left it out; if it runs, check its network. If it is gone for good, run ${mobius('federation expel', { datacenter }, blank('NODE'))}.`,
  }),
  'gossip.no-servers': problem({
    ...OF_GOSSIP,
    means: 'without gateways: no server of another datacenter is known',
    hop: 'address',
    fields: ENDS,
    cause: ({ from, to }) => `${from} knows no server of ${to}.`,
    remedy: ({ from, to }) =>
      advice`Run ${runAt({ datacenter: from }, mobius('join', { wan: true }, blank('ADDRESS')))} with a server of ${to}, and add it to retry_join_wan.`,
  }),
  'token.unset': problem({
    ...OF_TOKEN,
    means: 'a secondary has no replication token',
    fields: { datacenter: 'name', primary: 'name' },
    cause: ({ datacenter }) => `${datacenter} has no replication token.`,
    remedy: newReplicationToken,
  }),
  'token.unknown': problem({
    ...OF_TOKEN,
    means: 'the primary does not know the replication token of a secondary',
    fields: { datacenter: 'name', primary: 'name' },
    cause: ({ datacenter, primary }) =>
      `${primary} does not know the replication token of ${datacenter}.`,
    remedy: newReplicationToken,
  }),
  'token.rules': problem({
    ...OF_TOKEN,
    means: 'the replication token lacks a rule',
    traits: ['of-path', 'latent'],
    fields: { datacenter: 'name', primary: 'name', lacks: 'texts' },
    cause({ datacenter, primary, lacks }) {
      const effects = lacks.map(
        (rule) => EFFECTS[rule]?.(datacenter, primary) ?? 'replication fails',
      );
      return `The replication token of ${datacenter} lacks ${lacks.join(' and ')}, so ${effects.join(', and ')}.`;
    },
    remedy: ({ primary, lacks }) =>
      advice`In ${primary}, add to its policy with ${runAt({ datacenter: primary }, mobius('acl policy update'))}: ${lacks.join(' ')}`,
    underStart: (start) => advice`Restore its policy. ${start.restorePolicies('replication')}`,
  }),
  'token.agent': problem({
    ...OF_TOKEN,
    means: 'the token of an agent was deleted or has expired; this shows with its next coordinate',
    health: 'warning',
    subject: 'node',
    fields: { datacenter: 'name', node: 'node', isManaged: 'flag' },
    heeds: 'nothing',
    cause: ({ datacenter, node }) =>
      `The token of the agent ${node} in ${datacenter} no longer works, so it cannot update the catalog.`,
    remedy({ datacenter, node, isManaged }) {
      const byHand = newAgentToken(datacenter, node);
      const managed = fetchedByItself('a new token')({ datacenter });
      return isManaged ? advice`${managed} For a node of ${mobius('agent')}: ${byHand}` : byHand;
    },
  }),
  'token.gateway': problem({
    ...OF_TOKEN,
    means: 'the token of a running gateway was deleted or has expired',
    health: 'warning',
    subject: 'node',
    fields: { datacenter: 'name', node: 'node' },
    heeds: 'nothing',
    cause: ({ datacenter, node }) =>
      `The token of the gateway on ${node} in ${datacenter} no longer works: its routes are frozen, and it will not listen after a restart.`,
    remedy: newGatewayToken,
  }),
  'copy.failing': problem({
    ...OF_COPY,
    means: 'replication from the primary fails; critical after a minute',
    /** Only `federation explain` gives `seconds`: the status has no figure that changes all the time. */
    fields: { ...COPY, kinds: 'names', error: 'text', seconds: 'count' },
    cause: ({ datacenter, source, kinds, error, seconds }) =>
      seconds === 0
        ? sentence(
            `${datacenter} does not get the ${kinds.join(', ')} of ${source}: ${error || 'no answer yet'}`,
          )
        : `${datacenter} has not replicated ${kinds.join(', ')} from ${source} for ${seconds} s: ${error || 'no answer yet'}`,
    remedy: (one) =>
      one.seconds === 0
        ? explainCopy(one)
        : advice`Run ${reloadAt(one.datacenter)} on the leader of ${one.datacenter} to try again at once. Its log has each error.`,
  }),
  'copy.stopped': problem({
    ...OF_COPY,
    means: '`federation explain` finds that replication waits for an operator',
    fields: { ...COPY, kinds: 'names', error: 'text', seconds: 'count' },
    cause: ({ datacenter, source, kinds, error, seconds }) =>
      `${datacenter} has not replicated ${kinds.join(', ')} from ${source} for ${seconds} s: ${error || 'no answer yet'}`,
    remedy: ({ datacenter }) =>
      advice`Run ${runAt({ datacenter }, mobius('operator join-primary'))} in ${datacenter}: it shows what is needed to go on.`,
  }),
  'copy.keys.behind': sharedKeys('shared keys do not arrive; critical after a minute'),
  'copy.keys.refused': sharedKeys(
    'a replica cannot take a shared prefix, which overlaps another or is too large',
  ),
  'copy.keys.own-keys': sharedKeys(
    'shared keys would replace keys of the replica, and wait for an operator',
  ),
  'copy.keys.empty-source': sharedKeys(
    'a shared prefix has become empty, and its replica waits for an operator',
  ),
};
