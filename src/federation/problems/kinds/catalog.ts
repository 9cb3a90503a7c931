/** The problems of nodes and services. */

import { mobius, runAt } from '../../../base/shell/command.ts';
import { advice } from '../../../base/shell/remedy.ts';
import { type Consequence, onSameNode, problem, type Values } from '../declaration.ts';
import { listed, sentence } from '../words.ts';
import { AFTER_DISK, AFTER_LEADER, asLeftOut } from './servers.ts';

/** `services` has the first few of the `total` that the catalog has on the node. */
const NODE = {
  datacenter: 'name',
  node: 'node',
  services: 'services',
  total: 'count',
  isServer: 'flag',
  isManaged: 'flag',
  /** What its failing check has found. */
  trouble: 'text?',
} as const;

/** `nodes` has the first few of the `total` on which it fails; `id` is its instance on the first. */
const SERVICE = {
  datacenter: 'name',
  service: 'service',
  nodes: 'nodes',
  total: 'count',
  id: 'text',
  trouble: 'text',
  isCritical: 'flag',
} as const;

type Node = Values<typeof NODE>;
type Service = Values<typeof SERVICE>;

const OF_NODE = {
  traits: ['of-workloads', 'node-out', 'service-out'],
  subject: 'node',
  fields: NODE,
  follows: [],
} as const;
const NODE_DOWN = { ...OF_NODE, traits: [...OF_NODE.traits, 'weakens-links'] } as const;
const OF_SERVICE = {
  traits: ['of-workloads', 'service-out'],
  subject: 'service',
  fields: SERVICE,
  follows: [],
} as const;

/** The problems that say better why gossip lacks a node. */
const AFTER_ABSENCE: readonly Consequence[] = [AFTER_LEADER, { of: 'node-runs', when: onSameNode }];

function nameOf({ datacenter, node, isServer }: Node): string {
  return `The ${isServer ? 'server' : 'node'} ${node} of ${datacenter}`;
}

function runs({ services, total }: Node): string {
  return services.length === 0 ? '' : ` It runs ${listed(services, total)}.`;
}

function takenOut({ services, total }: Node): string {
  return services.length === 0 ? '' : ` No call reaches ${listed(services, total)} there.`;
}

function removeIfGone({ datacenter, node, isManaged }: Node) {
  const remove = isManaged
    ? mobius('federation expel', { datacenter }, node)
    : runAt({ datacenter }, mobius('force-leave', { prune: true }, node));
  return advice`If it is gone for good, run ${remove}${isManaged ? '' : ` in ${datacenter}`}.`;
}

function mendCheck({ node }: Node) {
  return advice`Mend on ${node} what that check has found.`;
}

function where({ datacenter, nodes, total }: Service): string {
  return `on ${listed(nodes, total)} in ${datacenter}`;
}

function mendService({ datacenter, service, nodes: [node = ''], isCritical }: Service) {
  return advice`${isCritical ? 'Start or mend' : 'Look at'} it on ${node}. ${mobius('catalog health', { datacenter }, service)} shows each instance.`;
}

/** Why the catalog lacks something that an agent has. */
export const ABSENCES = ['unanswered', 'store full', 'denied', 'invalid', 'not loaded'] as const;

export const CATALOG_PROBLEMS = {
  'node.offline': problem({
    ...NODE_DOWN,
    means:
      'a node has failed or has not come back after a restart, or a server of `start` has left',
    health: 'critical',
    follows: AFTER_ABSENCE,
    heeds: asLeftOut,
    cause: (one) => `${nameOf(one)} is off or unreachable.${runs(one)}`,
    remedy: (one) =>
      advice`If it is off, start it; if it runs, check its network. ${removeIfGone(one)}`,
  }),
  'node.isolated': problem({
    ...NODE_DOWN,
    means: 'a client agent of `start` keeps asking for its secrets, but gossip has lost it',
    health: 'critical',
    heeds: 'nothing',
    cause: (one) =>
      `${nameOf(one)} runs and keeps asking for its secrets, but gossip does not reach it.${takenOut(one)}`,
    remedy: ({ node }) =>
      advice`If the disk of ${node} is full, it cannot store new secrets: free space there; its log names the file. Otherwise allow TCP and UDP to the gossip port (8301 by default) between it and the other nodes. It then returns by itself.`,
  }),
  'node.stopped': problem({
    ...NODE_DOWN,
    means:
      'a client agent of `start` was shut down, and has not been [expelled](../operate/remove-a-host.md)',
    health: 'warning',
    heeds: 'nothing',
    cause: (one) => `${nameOf(one)} was stopped.`,
    remedy: (one) => advice`Start it again. ${removeIfGone(one)}`,
  }),
  'node.unseen': problem({
    ...OF_NODE,
    means: 'a node has not been seen since the restart of its servers',
    health: 'unknown',
    follows: AFTER_ABSENCE,
    heeds: asLeftOut,
    cause: (one) =>
      `${nameOf(one)} has not been seen since the restart of its servers.${runs(one)}`,
    remedy: () => advice`If it runs, it finds its servers within a minute. If not, start it.`,
  }),
  'node.unsaved': problem({
    means:
      'an agent could not write a change of its registrations, keys, tokens or certificates to its disk',
    health: 'critical',
    traits: [],
    subject: 'node',
    fields: { datacenter: 'name', node: 'node', what: 'text', error: 'text' },
    follows: [AFTER_DISK],
    heeds: 'nothing',
    cause: ({ datacenter, node, what, error }) =>
      sentence(`The node ${node} in ${datacenter} has not saved its ${what}: ${error}`),
    remedy: () =>
      advice`Free space there, or repair the disk or its permissions. The agent then saves them within seconds. A restart before that can undo their latest changes.`,
  }),
  'node.ports': problem({
    means: 'a host cannot keep a port as [its configuration or a followed list](fleet.md) says',
    health: 'warning',
    traits: [],
    subject: 'node',
    fields: {
      datacenter: 'name',
      node: 'node',
      services: 'services',
      what: 'text',
      error: 'text',
    },
    follows: [],
    heeds: 'nothing',
    cause: ({ datacenter, node, what, error }) =>
      sentence(`The node ${node} in ${datacenter} cannot ${what}: ${error}`),
    remedy: () =>
      advice`Remove that cause, or correct the host's configuration or the fleet's file. The agent keeps trying.`,
  }),
  'node.failing': problem({
    ...OF_NODE,
    means: 'a check of the node itself fails',
    health: 'critical',
    heeds: 'nothing',
    cause: (one) =>
      `A check of the node ${one.node} of ${one.datacenter} fails. ${sentence(one.trouble)}${takenOut(one)}`,
    remedy: mendCheck,
  }),
  'node.degraded': problem({
    ...OF_NODE,
    means: 'a check of the node itself warns',
    health: 'warning',
    traits: ['of-workloads'],
    heeds: 'nothing',
    cause: (one) =>
      `A check of the node ${one.node} of ${one.datacenter} warns. ${sentence(one.trouble)}`,
    remedy: mendCheck,
  }),
  'node.maintenance': problem({
    ...NODE_DOWN,
    means: '`mobius maint` has taken a node out of use',
    traits: [...NODE_DOWN.traits, 'in-maintenance'],
    health: 'warning',
    heeds: 'nothing',
    cause: (one) => `The node ${one.node} of ${one.datacenter} is in maintenance.${takenOut(one)}`,
    remedy: ({ datacenter, node }) =>
      advice`When the work is done, run ${runAt({ datacenter, node }, mobius('maint', { disable: true }))} on ${node}.`,
  }),
  'service.failing': problem({
    ...OF_SERVICE,
    means: 'a check fails, and the service has no healthy instance in that datacenter',
    health: 'critical',
    heeds: 'nothing',
    cause: (one) => `The service ${one.service} fails ${where(one)}. ${sentence(one.trouble)}`,
    remedy: mendService,
  }),
  'service.degraded': problem({
    ...OF_SERVICE,
    means: 'an instance fails while others work, or a check warns',
    health: 'warning',
    heeds: 'nothing',
    cause: (one) =>
      one.isCritical
        ? `The service ${one.service} fails ${where(one)}. ${sentence(one.trouble)} Other instances take its calls.`
        : `The service ${one.service} warns ${where(one)}. ${sentence(one.trouble)}`,
    remedy: mendService,
  }),
  'service.unregistered': problem({
    ...OF_SERVICE,
    means:
      'an agent has a service or check that [the catalog lacks](../operate/store-quota.md#a-registration-that-is-refused); the cause says why',
    health: 'critical',
    fields: {
      datacenter: 'name',
      node: 'node',
      service: 'service',
      id: 'name',
      isCheck: 'flag',
      why: ABSENCES,
      error: 'text',
    },
    heeds: 'nothing',
    cause({ datacenter, node, service, id, isCheck, why, error }) {
      const part = `The ${isCheck ? 'check' : 'instance'} ${id}${service && ` of the service ${service}`}`;
      const what = !isCheck && id === service ? `The service ${service}` : part;
      // The text of a refusal is not shown where it may name what the reader must not see.
      const because = {
        'store full': 'the store has no room for it',
        denied: 'its token may not write it',
        invalid: `the servers find it invalid: ${error}`,
        unanswered: `the agent could not write it yet: ${error}`,
        'not loaded': 'it did not fit into the heap when the agent started',
      }[why];
      return sentence(
        `${what} on ${node} is not in the catalog of ${datacenter}, because ${because}`,
      );
    },
    remedy: ({ why }) =>
      ({
        'store full': advice`Make room in the store. The agent then registers it within two minutes.`,
        denied: advice`Register it with a token that may write it. A file names that token in "token", or in acl.tokens.config_file_service_registration.`,
        invalid: advice`Correct its definition, and register it again.`,
        unanswered: advice`The agent keeps trying. If this lasts, check that the servers have a leader, and that the agent reaches them.`,
        'not loaded': advice`The log of that start names its files. Delete them if they are not needed, or give the agent a larger heap (NODE_OPTIONS=--max-old-space-size=<MiB>), and restart it.`,
      })[why],
  }),
  'spare.service': problem({
    health: 'warning',
    subject: 'service',
    means:
      'in a datacenter of `start` with three servers or more, only one host exposes a service that is exported, or that runs on another machine',
    traits: ['standing', 'of-workloads'],
    fields: { datacenter: 'name', service: 'service', node: 'node', isForwarded: 'flag' },
    event: ['service'],
    heeds: 'nothing',
    follows: [{ of: 'node-out', when: onSameNode }],
    cause: ({ datacenter, service, node }) =>
      `The callers of ${service} lose it if ${node} fails: no other host of ${datacenter} exposes it.`,
    remedy: ({ isForwarded }) =>
      isForwarded
        ? advice`Expose it in the same way on a second host that reaches its address.`
        : advice`Run and expose it on a second host too. If it can run only once, accept this warning.`,
  }),
  'service.maintenance': problem({
    ...OF_SERVICE,
    means: '`mobius maint` has taken an instance out of use',
    traits: [...OF_SERVICE.traits, 'in-maintenance'],
    health: 'warning',
    heeds: 'nothing',
    cause: (one) => `The service ${one.service} is in maintenance ${where(one)}.`,
    remedy: ({ datacenter, nodes: [node = ''], id }) =>
      advice`When the work is done, run ${runAt({ datacenter, node }, mobius('maint', { disable: true, service: id }))} on ${node}.`,
  }),
};
