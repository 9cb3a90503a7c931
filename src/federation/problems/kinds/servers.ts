/** The problems of the servers of a datacenter: their quorum, disks, processes and secrets. */

import { blank, mobius, programCommand, runAt } from '../../../base/shell/command.ts';
import { advice, type Remedy } from '../../../base/shell/remedy.ts';
import { counted } from '../../../base/text/counted.ts';
import { printable } from '../../../base/text/printable.ts';
import type { Obstacle } from '../../../state/consensus.ts';
import { OBSTACLES } from '../../../state/obstacles.ts';
import type { Decisions, Replacement } from '../decisions.ts';
import {
  type Consequence,
  fieldOf,
  inSamePlace,
  onSameNode,
  problem,
  type Values,
} from '../declaration.ts';
import { isKubernetesNode, mtuRemedy, rotationAfter, startGatewayRemedy } from '../remedies.ts';
import { listed, sentence } from '../words.ts';
import { ENDS, ON_PATH, PREDICATES, RESULT } from './paths.ts';

const SERVER = { datacenter: 'name', node: 'node' } as const;
const OF_SERVER = { health: 'warning', subject: 'node', follows: [] } as const;
export const AFTER_DISK: Consequence = { of: 'unwritable', when: onSameNode };

/** A datacenter without a leader has lost servers. That is one problem, which names them. */
export const AFTER_LEADER: Consequence = {
  of: 'leaderless',
  when: (one, cause) =>
    inSamePlace(one, cause) &&
    ['offline', 'unseen'].some((name) => cause.fields[name]?.includes(fieldOf(one, 'node'))),
};

/** What follows from a server or gateway that is down. "One server" stays, whatever else is lost. */
export const AFTER_LOSS: readonly Consequence[] = (['spare-used', 'node-out'] as const).map(
  (of) => ({
    of,
    when: (one, cause) =>
      inSamePlace(one, cause) &&
      fieldOf(one, 'servers') !== 'one' &&
      (of === 'spare-used' || cause.isOfServer === true),
  }),
);

/** To start such a server with its data can give the datacenter two leaders. */
export function asLeftOut(
  one: { readonly datacenter: string; readonly node: string; readonly isManaged: boolean },
  decided: Decisions,
): Replacement | undefined {
  const { datacenter, node, isManaged } = one;
  const fields = { datacenter, node, isManaged, isServer: true };
  return decided.leavesOut(node) ? { becomes: 'server.left-out', fields } : undefined;
}

/** A server of `start` that has only left would come back with its certificate. */
function removeServer(one: Values<typeof SERVER> & { readonly isManaged: boolean }): Remedy {
  const { datacenter, node, isManaged } = one;
  const remove = isManaged
    ? mobius('federation expel', {}, node)
    : mobius('force-leave', { prune: true }, node);
  return advice`remove it with ${runAt({ datacenter }, remove)} in ${datacenter}`;
}

const LOST_MAJORITY =
  'Servers that run behind a broken network may still have a leader, so look at their hosts first. Only if no majority can return: stop the remaining servers, name just those in raft/peers.json of their data directories, and start them. The file raft/peers.info there explains that.';

/** The limit that the store of a datacenter reaches first: that of `node`, for its heap or its data. */
const QUOTA = { ...SERVER, limit: 'text', isOfHeap: 'flag', largest: 'text' } as const;

export function quotaText(limit: string, node: string, isOfHeap: boolean): string {
  return `the ${limit} that the server ${node} allows${isOfHeap ? ' in its heap' : ''}`;
}

export function quotaRemedy({ isOfHeap }: { readonly isOfHeap: boolean }): Remedy {
  return isOfHeap
    ? advice`Delete what is not needed, or restart the servers one by one with a larger heap (NODE_OPTIONS=--max-old-space-size=<MiB>).`
    : advice`Delete what is not needed, or raise limits.store_max_bytes on the servers if they have the memory for it.`;
}

function cannotVote(obstacle: Obstacle) {
  const { cause, remedy } = OBSTACLES[obstacle];
  // `federation status` calls this a warning, because its links still work. Data is at risk already.
  const isOfDisk = obstacle === 'disk-failing';
  return problem({
    ...OF_SERVER,
    means: `a server [cannot vote](../operate/federation-status.md#servers-that-cannot-vote): ${cause}`,
    health: isOfDisk ? 'critical' : 'warning',
    hop: 'leader',
    traits: ['of-path', 'spare-used'],
    fields: SERVER,
    follows: isOfDisk ? [AFTER_DISK] : [],
    heeds: 'nothing',
    cause: ({ datacenter, node }) => `The server ${node} of ${datacenter} cannot vote: ${cause}.`,
    remedy: () => [remedy],
  });
}

function unwritten(what: string, follows: readonly Consequence[], orElse = '') {
  return problem({
    ...OF_SERVER,
    means: `${what.toLowerCase()} of a server cannot be written`,
    fields: { node: 'node', error: 'text' },
    follows,
    heeds: 'nothing',
    cause: ({ node, error }) => `${what} of ${node} cannot be written: ${error}.`,
    remedy: () =>
      advice`Free space on that disk, or repair it${orElse}. The agent tries again by itself.`,
  });
}

const OF_RUNNING_SERVER = {
  ...OF_SERVER,
  hop: 'leader',
  traits: ['of-path', 'spare-used', 'weakens-links', 'node-runs'],
} as const;

function roughDuration(seconds: number): string {
  const hours = seconds / 3600;
  if (hours >= 48) return counted(Math.round(hours / 24), 'day');
  return hours >= 2
    ? counted(Math.round(hours), 'hour')
    : counted(Math.round(seconds / 60), 'minute');
}

const LEADERLESS = {
  datacenter: 'name',
  offline: 'texts?',
  unseen: 'texts?',
  voteless: 'texts?',
  /** The voters that are offline or unseen, of which a majority needs `lacking`. Empty if votes are not known. */
  awaited: 'texts?',
  lacking: 'count',
  hasMajority: 'flag',
} as const;

function adviseOnMissingLeader({
  datacenter,
  awaited,
  lacking,
  hasMajority,
}: Values<typeof LEADERLESS>): Remedy {
  if (hasMajority) {
    return advice`A majority of its voters seems to run, and an election takes some seconds. If this lasts, mend the other problems of its servers, and compare their clocks. Then allow TCP between them to the server port (8300 by default).`;
  }
  const join = runAt({ datacenter }, mobius('join', {}, blank('ADDRESS')));
  const ifRunning = advice`If one runs at a new address, run ${join} on another server; at its old address, check the network between the servers.`;
  if (awaited.length === 0) {
    return advice`It needs a majority of its voters, so start those that are off. ${runAt({ datacenter }, mobius('operator raft list-peers', { stale: true }))} in ${datacenter} lists them. One that was dropped from that list while it was off does not count, even if it runs again. ${ifRunning} ${LOST_MAJORITY}`;
  }
  const needed = lacking < awaited.length ? `${lacking} of ${listed(awaited)}` : listed(awaited);
  return advice`It needs the vote of ${needed}. If one is off, start it. ${ifRunning} ${LOST_MAJORITY}`;
}

export const SERVER_PROBLEMS = {
  'leader.none': problem({
    means: 'a datacenter has no leader; `status` names its offline servers',
    health: 'critical',
    hop: 'leader',
    traits: ['of-path', 'breaks-links', 'leaderless'],
    fields: LEADERLESS,
    follows: [],
    cause({ datacenter, offline, unseen, voteless }) {
      const clause = (nodes: readonly string[], ofOne: string, ofMany: string) =>
        nodes.length === 0 ? [] : [`${listed(nodes)} ${nodes.length === 1 ? ofOne : ofMany}`];
      const clauses = [
        ...clause(offline, 'is off or unreachable', 'are off or unreachable'),
        ...clause(unseen, 'has not been found', 'have not been found'),
        ...clause(voteless, 'runs without a vote', 'run without a vote'),
      ];
      const servers = clauses.length === 0 ? '' : ` Of its servers, ${clauses.join(', and ')}.`;
      return `${datacenter} has no leader.${servers}`;
    },
    remedy: adviseOnMissingLeader,
  }),
  'server.clock': problem({
    ...OF_RUNNING_SERVER,
    means:
      'the clocks of two servers of one datacenter differ by over an hour, or so much that TLS fails',
    fields: { ...SERVER, asker: 'node', seconds: 'count', failsTls: 'flag' },
    heeds: 'nothing',
    cause: ({ datacenter, node, asker, seconds, failsTls }) =>
      `The server ${node} of ${datacenter} runs, but its clock is ${roughDuration(Math.abs(seconds))} ${seconds > 0 ? 'ahead of' : 'behind'} that of ${asker}. ${failsTls ? 'TLS between them fails' : "They may refuse each other's certificates"}.`,
    remedy: () => advice`Correct the clock that is wrong, and keep it synchronized with NTP.`,
  }),
  'server.tls': problem({
    ...OF_RUNNING_SERVER,
    means: 'a server runs, but completes no TLS with another one of its datacenter',
    fields: { ...SERVER, asker: 'node', error: 'text?' },
    heeds: 'nothing',
    cause: ({ datacenter, node, asker, error }) =>
      sentence(
        `The server ${node} of ${datacenter} runs, but TLS between it and ${asker} fails${error && `: ${error}`}`,
      ),
    remedy: ({ datacenter, node, asker }) =>
      advice`Check the clocks of both hosts. ${runAt({ datacenter, node }, mobius('status'))} on ${node} names a certificate that is not valid, and the logs of ${node} and ${asker} say why one is refused.`,
  }),
  'server.isolated': problem({
    ...OF_RUNNING_SERVER,
    means: 'a server answers calls, but the gossip of its datacenter has lost it',
    // The catalog then has the node, with its gateway and services, as critical.
    health: 'critical',
    traits: [...OF_RUNNING_SERVER.traits, 'node-out'],
    fields: { ...SERVER, asker: 'node' },
    heeds: 'nothing',
    cause: ({ datacenter, node, asker }) =>
      `The server ${node} of ${datacenter} runs and answers ${asker}, but gossip does not reach it.`,
    remedy: ({ node }) =>
      advice`After a restart, this ends by itself within a minute. Otherwise allow TCP and UDP to the gossip port (8301 by default) between ${node} and the other nodes. Its log says if it has another gossip key.`,
  }),
  'server.lost': problem({
    ...OF_SERVER,
    means: 'a server has failed, or does not report',
    hop: 'leader',
    traits: ['of-path', 'spare-used'],
    /** `isReached`: its server port answers, so the network is not the cause of `error`. */
    fields: { ...SERVER, error: 'text?', isReached: 'flag', isManaged: 'flag' },
    follows: [
      { of: 'node-out', when: onSameNode },
      AFTER_LEADER,
      // Without a leader, a server that has restarted cannot check the token of the request.
      {
        of: 'leaderless',
        when: (one, cause) => inSamePlace(one, cause) && 'isReached' in one.fields,
      },
    ],
    heeds: asLeftOut,
    cause: ({ datacenter, node, error }) =>
      sentence(
        `The server ${node} of ${datacenter} ${error === '' ? 'is off or unreachable' : `does not report: ${error}`}`,
      ),
    remedy(one) {
      if (one.isReached) {
        return advice`It runs, and its server port answers. After a restart it must first catch up with the leader. If this lasts, read its log.`;
      }
      return one.error === ''
        ? advice`If it is off, start it; if it runs, check its network. If it is gone for good, ${removeServer(one)}.`
        : advice`Gossip still finds it alive, but takes some seconds to notice a host that is off. If this lasts, read its log, and allow TCP from the other servers to its server port (8300 by default).`;
    },
  }),
  'server.left-out': problem({
    ...OF_SERVER,
    means:
      'a server is silent and no longer in the raft group, as after a [recovery](../operate/replace-a-host.md#a-majority-of-the-servers), but has not been expelled',
    traits: ['of-workloads', 'node-out', 'weakens-links'],
    fields: { ...SERVER, isServer: 'flag', isManaged: 'flag' },
    heeds: 'nothing',
    cause: ({ datacenter, node }) =>
      `The server ${node} is no longer in the raft group of ${datacenter}, as after a recovery with peers.json, but could still come back.`,
    remedy: (one) =>
      advice`Keep it off: servers that a recovery has left out can elect a second leader, and writes are then lost. Instead, ${removeServer(one)}. Its host can then join as a new server, with an empty data directory.`,
  }),
  'server.down': problem({
    ...ON_PATH,
    means: 'the servers of another datacenter accept no connection',
    hop: 'route',
    /** `via` is set in a federation without gateways. */
    fields: { datacenter: 'name', result: RESULT, from: 'name?', via: 'name?', error: 'text?' },
    cause: ({ datacenter, result, from, via, error }) =>
      via === ''
        ? `The gateway of ${datacenter} runs, but the server behind it ${PREDICATES[result]}.`
        : `${from} cannot connect to the server of ${datacenter} at ${via}: ${error}.`,
    remedy: ({ datacenter, from, via }) =>
      via === ''
        ? advice`Start the servers of ${datacenter}. If they run, allow TCP from their gateway to their server port.`
        : advice`Start that server. If it runs, allow TCP from the servers of ${from} to ${via}.`,
  }),
  'server.silent': problem({
    ...ON_PATH,
    means: 'the gateways reach a server, and its handshake does not arrive',
    hop: 'tls',
    fields: ENDS,
    cause: ({ to }) =>
      `The gateways reach a server of ${to}, but its TLS handshake does not arrive: the server hangs or is overloaded, or large packets get lost.`,
    remedy: (ends) =>
      advice`Run ${runAt({ datacenter: ends.to }, mobius('info'))} on the servers of ${ends.to}. If one does not answer, restart it. If all do: ${mtuRemedy(ends)}`,
  }),
  'server.closes': problem({
    ...ON_PATH,
    means: 'the gateways reach a server that does not speak TLS',
    hop: 'tls',
    fields: { datacenter: 'name' },
    cause: ({ datacenter }) =>
      `The gateways reach a server of ${datacenter}, which closes the connection without a TLS handshake.`,
    remedy: ({ datacenter }) =>
      advice`If ${datacenter} is joining or restarting, this ends by itself. If it lasts, and its servers do not run under "mobius start", set ca_file, cert_file, key_file and connect.enable_mesh_gateway_wan_federation = true on them, and restart them.`,
  }),
  'server.cut-off': problem({
    ...ON_PATH,
    means: 'one server reaches no local gateway, while another does',
    hop: 'tcp',
    fields: { ...SERVER, to: 'name', connected: 'node', gateways: 'names' },
    heeds: 'nothing',
    cause: ({ datacenter, node, to, connected }) =>
      `The server ${node} cannot connect to any gateway of ${datacenter}. Its calls to ${to} fail, while ${connected} still reaches ${to}.`,
    remedy: ({ node, gateways }) => advice`Allow TCP from ${node} to ${gateways.join(' and ')}.`,
  }),
  'server.catching-up': cannotVote('catching-up'),
  'server.installing-snapshot': cannotVote('installing-snapshot'),
  'server.disk-failing': cannotVote('disk-failing'),
  'server.disk-stalled': cannotVote('disk-stalled'),
  'server.stopped': cannotVote('stopped'),
  'server.superseded': problem({
    ...OF_SERVER,
    means:
      'a server runs although the others were [recovered without it](../operate/replace-a-host.md#if-the-lost-servers-return), so it takes no writes',
    health: 'critical',
    hop: 'leader',
    traits: ['of-path', 'spare-used', 'node-runs'],
    fields: { ...SERVER, isManaged: 'flag' },
    heeds: 'nothing',
    cause: ({ datacenter, node }) =>
      `The server ${node} of ${datacenter} takes no writes, because other servers were recovered without it, with peers.json. If it has had a leader since, it may have writes that they lack.`,
    remedy({ datacenter, node, isManaged }) {
      const save = mobius('snapshot save', { stale: true }, `${node}.snap`);
      const then = isManaged
        ? advice`Unless it is expelled already, run ${runAt({ datacenter }, mobius('federation expel', {}, node))} on a recovered server.`
        : advice`To use its host again, move raft/ out of its data directory, and start it.`;
      return advice`To keep those writes, run ${runAt({ datacenter, node }, save)} on ${node}. Then stop ${node}. ${then} If peers.json has named ${node} too, start it with the same file instead.`;
    },
  }),
  'server.cloned': problem({
    ...OF_SERVER,
    means:
      'a second host runs with the node ID of a server, or as [a copy of a spoke](../concepts/lineage.md#a-second-copy-of-a-spoke)',
    health: 'critical',
    traits: ['of-path', 'spare-used'],
    /** Either `node` is set, or `spoke`, whose second host `datacenter` refuses. */
    fields: { datacenter: 'name', node: 'node?', spoke: 'name?', first: 'text', second: 'text' },
    mutual: ['spoke'],
    heeds: 'nothing',
    cause: ({ datacenter, node, spoke, first, second }) =>
      spoke === ''
        ? `Two hosts run as the server ${node} of ${datacenter}, with its node ID: ${first} and ${second}.`
        : printable(
            `Two hosts run as ${spoke}: ${first || 'one that has no tunnel now'}, and ${second}, which is taken for a copy from an image or a backup. ${datacenter} sends the second one nothing.`,
          ),
    remedy: ({ node, spoke }) =>
      spoke === ''
        ? advice`Stop the copy, and delete its data directory: it could take the place of ${node} with an old log. Add a new server with an empty one.`
        : advice`Check which host is the copy by the addresses: the first may be a copy that connected while the original was off. If the second is the copy, stop it, and move its data directory away: the writes that it has taken are only there. If the second is the one to keep, stop both, and run ${runAt({ datacenter: spoke }, mobius('start', { 'take-over': true }))} on the second, with its -data-dir and -config-file if it has any.`,
  }),
  'spare.server': problem({
    ...OF_SERVER,
    means:
      'the datacenter stops if one more server fails; a single server is not warned if it is all alone, or is an untrusted site',
    traits: ['standing'],
    fields: {
      datacenter: 'name',
      servers: ['more', 'one', 'two'],
      missing: 'nodes?',
      isManaged: 'flag',
    },
    follows: AFTER_LOSS,
    cause: ({ datacenter, servers, missing }) =>
      ({
        one: `${datacenter} has one server, and stops if it fails.`,
        two: `${datacenter} has two servers, and stops if either fails.`,
        more: `${datacenter} has a failure tolerance of 0: it cannot count on the vote of ${missing.join(', ')}.`,
      })[servers],
    remedy({ datacenter, servers, isManaged }) {
      if (servers === 'more') {
        return advice`Stop no other server. ${runAt({ datacenter }, mobius('operator autopilot state'))} in ${datacenter} says why.`;
      }
      const invite = mobius('federation invite', { server: true, datacenter }, blank('NAME'));
      return isManaged
        ? advice`To add a server, run ${runAt({ datacenter }, invite)} in ${datacenter}. With three servers, two of them with a gateway, one may fail.`
        : advice`To add a server, start it with retry_join. With three servers, one may fail.`;
    },
  }),
  'spare.gateway': problem({
    ...OF_SERVER,
    means: 'only one node has a working gateway; on the only server, `spare.server` covers it',
    traits: ['standing'],
    fields: { ...SERVER, down: 'texts?' },
    heeds: ({ down }, decided) => ({ down: down.filter((node) => !decided.leavesOut(node)) }),
    follows: AFTER_LOSS,
    cause: ({ datacenter, node }) =>
      `${datacenter} is cut off if ${node} fails: no other node has a working gateway.`,
    remedy({ datacenter, node, down }) {
      if (down.length > 0) return advice`Bring back the gateway on ${down.join(' or ')}.`;
      if (isKubernetesNode(node)) return advice`Raise meshGateway.replicas of the Helm chart.`;
      return advice`${startGatewayRemedy(datacenter)} Run it on another node.`;
    },
    underStart: (start) => advice`Give a second server a gateway. ${start.addGateway()}`,
  }),
  'disk.low': problem({
    ...OF_SERVER,
    means:
      'a server has less than a tenth of its disk and less than 1 GiB left, or nearly no inodes',
    fields: { ...SERVER, path: 'text', lacks: ['bytes', 'inodes'] },
    heeds: 'nothing',
    cause: ({ datacenter, node, lacks }) =>
      `The disk of ${node} in ${datacenter} ${lacks === 'bytes' ? 'is nearly full' : 'has nearly no inodes left'}.`,
    remedy: ({ datacenter, node, path, lacks }) =>
      advice`Free space on it, or enlarge it; ${runAt({ datacenter, node }, programCommand('df', lacks === 'bytes' ? '-h' : '-i', path))} there shows what is left. Delete nothing in raft/.`,
  }),
  'disk.unwritable': problem({
    ...OF_SERVER,
    means:
      'a trial write has failed, or hangs for a minute; a server makes one every minute, to a new file every tenth time or while the disk is nearly full, and repeats a failed one before each report',
    health: 'critical',
    traits: ['unwritable'],
    fields: { ...SERVER, path: 'text', error: 'text' },
    heeds: 'nothing',
    cause: ({ datacenter, node, path, error }) =>
      `${node} in ${datacenter} cannot write to ${path}: ${error}.`,
    remedy: () =>
      advice`Free space there, or repair the disk or its permissions. The server recovers without a restart.`,
  }),
  'server.behind': problem({
    ...OF_SERVER,
    means:
      'a server has heard of a [withdrawal](../concepts/withdrawals.md#behind-or-alone) that it has not been able to get for a minute',
    health: 'critical',
    fields: { ...SERVER, source: 'name', error: 'text' },
    heeds: 'nothing',
    cause: ({ datacenter, node, source, error }) =>
      `${node} in ${datacenter} refuses tokens and new calls, because it cannot get a right that ${source} has withdrawn: ${error}.`,
    remedy: ({ node, source }) =>
      advice`Let ${node} reach the leader of ${source} again. It recovers without a restart.`,
  }),
  'server.data-differs': problem({
    ...OF_SERVER,
    means:
      'a server [holds other data](../operate/compare-servers.md) than the others at the same raft index',
    health: 'critical',
    fields: { ...SERVER, reference: 'node', tables: 'texts' },
    heeds: 'nothing',
    cause: ({ datacenter, node, reference, tables }) =>
      `The data of ${node} in ${datacenter} differ from those of ${reference}, in ${tables.join(', ')}. Clients get different answers from the two.`,
    remedy: ({ datacenter }) =>
      advice`Run ${runAt({ datacenter }, mobius('operator raft compare', { records: true }))} in ${datacenter}. It lists the records, and says how to repair them.`,
  }),
  'store.filling': problem({
    ...OF_SERVER,
    means: "the data take 70% of a server's [quota](../operate/store-quota.md)",
    fields: QUOTA,
    heeds: 'nothing',
    cause: ({ datacenter, node, limit, isOfHeap, largest }) =>
      `The data of ${datacenter} take most of ${quotaText(limit, node, isOfHeap)}. At that limit, writes that add data are refused. The largest part are ${largest}.`,
    remedy: quotaRemedy,
  }),
  'store.full': problem({
    ...OF_SERVER,
    means: 'the data have reached the quota, and writes that add data are refused',
    health: 'critical',
    hop: 'leader',
    fields: QUOTA,
    heeds: 'nothing',
    cause: ({ datacenter, node, limit, isOfHeap, largest }) =>
      `${datacenter} refuses writes that add data, because its data have reached ${quotaText(limit, node, isOfHeap)}. The largest part are ${largest}.`,
    remedy: quotaRemedy,
  }),
  'history.failing': unwritten('The history', [AFTER_DISK]),
  'audit.failing': unwritten(
    'The audit stream',
    [],
    '; for a pipe, restart the program that reads it',
  ),
  'process.failing': problem({
    ...OF_SERVER,
    means:
      "the [child process](../internals/child-processes.md) for a server's gateway, sidecars or programs has failed three times in ten minutes",
    fields: { ...SERVER, process: 'name', times: 'count', minutes: 'count', how: 'text' },
    heeds: 'nothing',
    cause: ({ datacenter, node, process, times, minutes, how }) =>
      `The process mobius-${process} of ${node} in ${datacenter} has failed at least ${times} times in ${minutes} minutes. The last one ${how}.`,
    remedy: ({ node }) =>
      advice`Look for "a child process is replaced" in the log of ${node}, which has the whole reason. If the process ran out of memory or was ended by SIGKILL, give the host or its container more memory.`,
  }),
  'expelled.secrets': problem({
    ...OF_SERVER,
    means:
      'the gossip key or certificate authority that an [expelled](../operate/remove-a-host.md) or replaced host knows is still in use',
    fields: { ...SERVER, role: 'name', isReplaced: 'flag' },
    event: ['node'],
    heeds: 'nothing',
    cause: ({ datacenter, node, isReplaced }) =>
      isReplaced
        ? `A new host has replaced ${node} in ${datacenter}, and the former host knows secrets that are still in use.`
        : `${node} was expelled from ${datacenter}, and its host knows secrets that are still in use.`,
    remedy: ({ datacenter, role, isReplaced }) =>
      advice`${isReplaced ? 'Unless you have erased its disk, run' : 'Run'} ${runAt({ datacenter }, rotationAfter(role))}.`,
  }),
};
