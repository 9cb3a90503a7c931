/** The problems of whole datacenters, and of what is not known about them. */

import { blank, mobius, runAt } from '../../../base/shell/command.ts';
import { advice, type Remedy } from '../../../base/shell/remedy.ts';
import { counted } from '../../../base/text/counted.ts';
import { fieldOf, inSamePlace, problem } from '../declaration.ts';
import { explainRemedy } from '../remedies.ts';
import { listed, sentence } from '../words.ts';

const OF_REPORT = { health: 'unknown', follows: [] } as const;

/** The account of a link may begin with the same words. */
function before(first: string, account: string): string {
  return account.startsWith(first) ? account : `${first}. ${account}`;
}

function upgradeRemedy({ datacenter }: { readonly datacenter: string }): Remedy {
  return advice`Install that release on those hosts, and restart their agents. ${runAt({ datacenter }, mobius('operator restart'))} in ${datacenter} does so one at a time.`;
}

export const REPORT_PROBLEMS = {
  'datacenter.offline': problem({
    means: 'the asked server does not reach that datacenter; the remedy is that of its link',
    health: 'critical',
    traits: ['of-path', 'offline'],
    /** `blamed` is the datacenter in which the link has failed. */
    fields: { datacenter: 'name', from: 'name', blamed: 'text', account: 'text' },
    follows: [
      { of: 'cut-off', when: () => true },
      {
        // What lies behind a relay is offline with it.
        of: 'offline',
        when: (one, relay) =>
          !inSamePlace(one, relay) &&
          [one, relay].every((each) => fieldOf(each, 'blamed') === relay.site),
      },
      {
        of: 'breaks-links',
        when: (one, { site, health }) =>
          site !== one.site && site === fieldOf(one, 'blamed') && health === 'critical',
      },
    ],
    cause: ({ datacenter, account }) => before(`${datacenter} is offline`, account),
    remedy: ({ datacenter, from }) => explainRemedy({ from, to: datacenter }),
  }),
  'datacenter.cut-off': problem({
    means: 'the asked server reaches no other datacenter; the remedy is that of a link',
    health: 'critical',
    traits: ['of-path', 'cut-off'],
    fields: { datacenter: 'name', others: 'texts', total: 'count', account: 'text' },
    follows: [
      {
        of: 'breaks-links',
        when: (one, cause) => inSamePlace(one, cause) && cause.health === 'critical',
      },
    ],
    cause: ({ datacenter, others, total, account }) =>
      before(`${datacenter} is cut off from ${listed(others, total)}`, account),
    remedy: ({ datacenter, others: [to = ''] }) => explainRemedy({ from: datacenter, to }),
  }),
  'agent.cut-off': problem({
    means: 'no server answers the asked agent',
    health: 'critical',
    subject: 'node',
    fields: { datacenter: 'name', node: 'node', error: 'text', isOutOfTime: 'flag' },
    follows: [],
    heeds: 'nothing',
    cause: ({ datacenter, node, error }) =>
      sentence(`No server of ${datacenter} answers ${node}: ${error}`),
    remedy: ({ datacenter, node, isOutOfTime }) =>
      isOutOfTime
        ? advice`A server answers, but its certificate is not valid at the time that the clock of ${node} shows. Correct that clock, and keep it synchronized with NTP. If it is right, run ${mobius('status')} on a server of ${datacenter}.`
        : advice`Check that the servers of ${datacenter} run, and that ${node} reaches their ports. ${mobius('troubleshoot ports', { host: blank('SERVER') })} on ${node} tries them. If they are open, compare the clocks: TLS fails if one is far off.`,
  }),
  'release.behind': problem({
    means:
      'nodes run an older release than the newest in the federation. Of two builds of one version, the rarer is reported.',
    health: 'warning',
    /** `groups` has a clause for each older release, which says who runs it. */
    fields: { datacenter: 'name', groups: 'texts', newest: 'text' },
    follows: [],
    cause: ({ datacenter, groups, newest }) =>
      `In ${datacenter}, ${groups.join(', and ')}. The rest of the federation runs ${newest}.`,
    remedy: upgradeRemedy,
  }),
  'release.too-old': problem({
    means: 'nodes run a release that the newest in the federation no longer works with',
    health: 'critical',
    fields: { datacenter: 'name', groups: 'texts', newest: 'text' },
    follows: [],
    cause: ({ datacenter, groups, newest }) =>
      `In ${datacenter}, ${groups.join(', and ')}. That is too old for ${newest}, which the rest of the federation runs.`,
    remedy: upgradeRemedy,
  }),
  'report.missing': problem({
    ...OF_REPORT,
    means: 'a datacenter is reached, and does not report',
    hop: 'call',
    fields: { datacenter: 'name', from: 'name', error: 'text', token: ['fine', 'weak', 'unknown'] },
    cause: ({ datacenter, error }) =>
      sentence(`${datacenter} does not report its status: ${error}`),
    remedy({ datacenter, from, token }) {
      const useGlobal = advice`Use a global token with operator = "read".`;
      if (token === 'fine') return explainRemedy({ from, to: datacenter });
      return token === 'weak'
        ? useGlobal
        : advice`${useGlobal} If this token is one, ${datacenter} has not replicated it yet: check that its servers have room on their disks, and read their log with ${runAt({ datacenter }, mobius('monitor'))}.`;
    },
  }),
  'report.partial': problem({
    ...OF_REPORT,
    means: 'a datacenter reports only a part',
    traits: ['standing'],
    fields: { datacenter: 'name', lacks: ['calls', 'backups', 'catalog'], isOld: 'flag' },
    cause: ({ datacenter, lacks }) =>
      lacks === 'catalog'
        ? `The nodes and services of ${datacenter} are not known: its servers run Consul, and have not listed them all.`
        : `The calls${lacks === 'backups' ? ', backups' : ''} and peers of ${datacenter} are not known: its leader does not report them.`,
    remedy({ lacks, isOld }) {
      if (lacks === 'catalog')
        return advice`Use a global token that may read all nodes and services.`;
      return isOld
        ? advice`Consul reports only nodes and services. Upgrade its servers, or accept this.`
        : advice`Try again in a moment. If it lasts, the leader is overloaded or cannot be reached.`;
    },
  }),
  'report.more': problem({
    ...OF_REPORT,
    means: 'a datacenter has more than 50 problems; the worst and newest are listed',
    health: 'varies',
    fields: { datacenter: 'name', more: 'count' },
    cause: ({ datacenter, more }) =>
      `${datacenter} has ${counted(more, 'more problem')} of nodes, services and calls, which are not listed.`,
    remedy: () => advice`Mend the listed ones first. ${mobius('ui')} shows all nodes and services.`,
  }),
  'report.dropped': problem({
    ...OF_REPORT,
    means:
      'the leader has dropped reports: more than 1,000 nodes have closed ports of `reach`, one has more than 32, or more than 100 have services that the catalog lacks',
    traits: ['of-workloads', 'reports-dropped'],
    fields: { datacenter: 'name' },
    cause: ({ datacenter }) =>
      `The leader of ${datacenter} gets more reports of closed ports and unregistered services than it keeps, so some are not listed.`,
    remedy: () =>
      advice`Mend the listed ones first. If they name nodes that do not exist, replace the token that may write those nodes.`,
  }),
  'explain.not-asked': problem({
    ...OF_REPORT,
    means: '`federation explain` can ask neither of the two datacenters',
    hop: 'call',
    fields: { datacenter: 'name', to: 'name' },
    cause: ({ datacenter, to }) =>
      `Neither ${datacenter} nor ${to} can be asked to walk, so nothing is known about the way between them.`,
    remedy: ({ datacenter, to }) =>
      advice`Run this command on a mobius server of ${datacenter} or ${to}.`,
  }),
};
