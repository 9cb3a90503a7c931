/** The problems of the link between an untrusted site and its hub, as each of the two sees them. */

import { blank, mobius } from '../../../base/shell/command.ts';
import { advice, type Remedy } from '../../../base/shell/remedy.ts';
import { problem } from '../declaration.ts';

/** A site is expected to be off at times, so that is only a warning. */
const OF_SITE = { health: 'warning', follows: [] } as const;
const UNLINKED = { ...OF_SITE, traits: ['unlinked'] } as const;
const DIAL_FAILED = { ...OF_SITE, traits: ['unlinked', 'dial-failed'] } as const;
/** At a site, `peer` is its hub. */
const AT_SITE = { datacenter: 'name', peer: 'name' } as const;

function inviteAgain(site: string): Remedy {
  const start = mobius('start', {
    join: blank('INVITATION'),
    restore: blank('DIRECTORY'),
    node: blank('NODE'),
  });
  return advice`run ${mobius('federation invite', { untrusted: true }, site)} there, after ${mobius('federation remove', { replace: true }, site)} if it still lists this site. To keep the data of this site, run ${mobius('backup now')} here. Then stop the site, move its data directory away, and run ${start}, with the directory backups in the old one, the same node name, and its -config-file if it has any. Its tokens end with that, and its backups need a new recovery key to be copied again.`;
}

export const SITE_PROBLEMS = {
  'site.offline': problem({
    ...UNLINKED,
    means: 'an [untrusted site](../operate/untrusted-sites.md) has no link to its hub',
    fields: { peer: 'name' },
    heeds: 'nothing',
    cause: ({ peer }) => `The site ${peer} is offline.`,
    remedy: ({ peer }) =>
      advice`If it should run, ${mobius('federation sites')} on one of its servers says why it cannot dial. If it is lost or stolen, run ${mobius('federation remove', { replace: true }, peer)}.`,
  }),
  'guest.not-allowed': problem({
    ...OF_SITE,
    means: 'a site no longer allows what a [guest](people.md) was invited to',
    event: ['guest', 'service', 'site'],
    fields: {
      datacenter: 'name',
      guest: 'service',
      service: 'service',
      site: 'name',
      minutes: 'count',
      isExported: 'flag',
      hasRulesInFile: 'flag',
    },
    heeds: ({ service, site }, decided) => ({
      hasRulesInFile: decided.hasRulesInFile(service, site),
    }),
    cause: ({ guest, service, site }) =>
      `${guest} was invited to ${service}.${site}, but ${site} no longer allows that. A site loses such a grant when it is replaced or restored.`,
    remedy: ({ datacenter, guest, service, site, minutes, isExported, hasRulesInFile }) => {
      const remove = mobius('people remove', {}, guest);
      if (hasRulesInFile) return advice`Allow the guest in the fleet's file, or run ${remove}.`;
      const allow = mobius(
        'intention create',
        { datacenter: site, for: `${minutes}m` },
        `${guest}@${datacenter}`,
        service,
      );
      return isExported
        ? advice`If the guest still needs it, run ${allow}. To end all access, run ${remove}.`
        : advice`${site} does not export ${service} to ${datacenter}. Run ${remove}, and invite the guest again when ${site} has that service.`;
    },
  }),
  'site.copy': problem({
    ...DIAL_FAILED,
    means: 'two hosts dial with the key of one site',
    /** Only the site that is refused gives its own name. */
    fields: { datacenter: 'name?', peer: 'name' },
    heeds: 'nothing',
    cause: ({ datacenter, peer }) =>
      datacenter === ''
        ? `Two hosts dial with the key of the site ${peer}. The second one is refused while the first answers.`
        : `${peer} has a working link to another host with the key of this site.`,
    remedy: ({ datacenter, peer }) =>
      datacenter === ''
        ? advice`Stop the host that was started from an image or a backup. If you know of none, the key was stolen: run ${mobius('federation remove', { replace: true }, peer)}, and invite the site again.`
        : advice`If that lasts, stop the host that was started from an image or a backup. That may be the other host, if it dialed while this one was off. If you know of no copy, the key was stolen: run ${mobius('federation remove', { replace: true }, datacenter)} in ${peer}, and invite the site again.`,
  }),
  'site.unreported': problem({
    ...OF_SITE,
    means: 'a site has not reported within 45 s of its return',
    fields: { peer: 'name' },
    heeds: 'nothing',
    cause: ({ peer }) => `The site ${peer} is online, but has not reported how it is.`,
    remedy: ({ peer }) => advice`Run ${mobius('status')} on a host of ${peer}.`,
  }),
  'site.unhealthy': problem({
    ...OF_SITE,
    means:
      'a site reports a critical problem; this cannot be accepted. Its warnings have their own kinds.',
    /** `federation status` has no `account`, which may name what its reader may not see. */
    fields: { peer: 'name', account: 'text?' },
    heeds: 'nothing',
    cause: ({ peer, account }) =>
      account === ''
        ? `The site ${peer} reports a critical problem, which "mobius status" names.`
        : `The site ${peer} reports: ${JSON.stringify(account)}`,
    remedy: ({ peer }) =>
      advice`${mobius('status', { datacenter: peer })} shows each problem with its remedy.`,
  }),
  'site.ports': problem({
    ...OF_SITE,
    means: "a site does not have the ports that [the fleet's file](fleet.md) gives it",
    fields: { peer: 'name', groups: 'text', isFollowing: 'flag' },
    heeds: 'nothing',
    cause: ({ peer, groups }) =>
      `The site ${peer} does not have the ports of ${groups} as the fleet's file says.`,
    remedy({ peer, isFollowing }) {
      return isFollowing
        ? advice`It follows these groups, but has another list of their ports than the hub. A new list arrives within a minute. If the hub was restored or reverted, run ${mobius('apply', {}, blank('FILE'))} with the newest file. ${mobius('kv shares', { datacenter: peer })} says why a list does not arrive.`
        : advice`A server of the site needs a follow block for each group in its configuration. If it has one and cannot open a port, the reason appears here within a minute.`;
    },
  }),
  'site.too-old': problem({
    ...OF_SITE,
    means: 'a site runs a release that its hub no longer works with; its link stays open',
    health: 'critical',
    fields: { peer: 'name', oldest: 'text' },
    heeds: 'nothing',
    cause: ({ peer, oldest }) =>
      `The site ${peer} runs a release before ${oldest}, which is too old for its hub.`,
    remedy: ({ peer }) =>
      advice`Install the release of the hub on the hosts of ${peer}, and run ${mobius('operator restart', { yes: true })} on one of them. Without a service manager, restart each node by hand.`,
  }),
  'site.hub-too-old': problem({
    ...OF_SITE,
    means: 'at a site: its hub announces no protocol number, and answers none of its reports',
    health: 'critical',
    fields: { peer: 'name', oldest: 'text' },
    heeds: 'nothing',
    cause: ({ peer, oldest }) =>
      `The hub ${peer} answers no report of this site. A release before ${oldest} is too old for that.`,
    remedy: ({ peer }) =>
      advice`Install the release of this site on the hosts of ${peer}, and run ${mobius('operator restart', { yes: true })} on one of them. Without a service manager, restart each node by hand.`,
  }),
  'site.link-down': problem({
    ...UNLINKED,
    means: 'at a site: the link that leads to its hub, or to another site, is down',
    fields: { peer: 'name' },
    // A site that cannot dial its hub says why, which explains the loss of all behind the link.
    follows: [{ of: 'dial-failed', when: () => true }],
    heeds: 'nothing',
    cause: ({ peer }) => `The link that leads to ${peer} is down.`,
    remedy: () => advice`Run ${mobius('federation sites')} here, and at the hub.`,
  }),
  'site.no-tunnel': problem({
    ...OF_SITE,
    means: 'a site is online, but none of its gateways has had a tunnel to the hub for 30 s',
    fields: { ...AT_SITE, error: 'text' },
    heeds: 'nothing',
    cause: ({ datacenter, peer, error }) =>
      `The gateways of ${datacenter} can open no tunnel to ${peer}, so the servers carry its calls, and an election ends them. The last dial was to ${error}.`,
    remedy: ({ datacenter, peer }) =>
      advice`Let ${datacenter} reach the gateways of ${peer} at their -wan-address. A proxy or load balancer in between must pass TLS with any ALPN protocol.`,
  }),
  'site.removed': problem({
    ...DIAL_FAILED,
    means: 'at a site: its hub has removed it',
    fields: AT_SITE,
    heeds: 'nothing',
    cause: ({ peer }) => `${peer} has removed this site.`,
    remedy: ({ datacenter }) => advice`To join again, ${inviteAgain(datacenter)}`,
  }),
  'site.unknown': problem({
    ...DIAL_FAILED,
    means: 'at a site: its hub does not know its key',
    fields: AT_SITE,
    heeds: 'nothing',
    cause: ({ datacenter, peer }) =>
      `${peer} does not know the key of this site. It runs on an earlier image or backup, or has invited another ${datacenter}.`,
    remedy: ({ datacenter, peer }) =>
      advice`If ${peer} has a backup from after this site joined, restore that there. Otherwise ${inviteAgain(datacenter)}`,
  }),
  'site.not-taken': problem({
    ...DIAL_FAILED,
    means: 'at a site: its hub answers, but takes no link now',
    /** With `hasOtherHub`, `peer` has answered that another datacenter is the hub of this site. */
    fields: { ...AT_SITE, hasOtherHub: 'flag' },
    heeds: 'nothing',
    cause: ({ peer }) => `${peer} answers, but takes no link of this site now.`,
    remedy({ datacenter, peer, hasOtherHub }) {
      const look = advice`If that lasts, run ${mobius('federation status')} in ${peer}.`;
      return hasOtherHub
        ? advice`${look} A site cannot return by itself to a former hub that was removed and has joined again. In that case, make the datacenter that is to be its hub the primary, and ${inviteAgain(datacenter)}`
        : look;
    },
  }),
  'site.certificate': problem({
    ...DIAL_FAILED,
    means: 'at a site: the server at the address of its hub has no certificate of that hub',
    fields: { ...AT_SITE, address: 'text', error: 'text' },
    heeds: 'nothing',
    cause: ({ peer, address, error }) =>
      `The server at ${address} has no certificate of the hub ${peer} (${error}).`,
    remedy: ({ datacenter, peer }) =>
      advice`Check the clock of this host, and that no proxy ends TLS. If ${peer} runs on an image from before a rotation, restore a later backup there. If ${peer} was set up again, or has rotated more than 16 times since, ${inviteAgain(datacenter)}`,
  }),
  'site.hub-unreachable': problem({
    ...DIAL_FAILED,
    means: 'at a site: its hub does not answer',
    fields: { ...AT_SITE, address: 'text', error: 'text' },
    heeds: 'nothing',
    cause: ({ peer, address, error }) =>
      `The hub ${peer} does not answer at ${address} (${error}).`,
    remedy: ({ peer }) =>
      advice`Check that ${peer} runs. If so, let this host reach that address, or set HTTPS_PROXY. If ${peer} has moved, run ${mobius('federation set-address', {}, peer, blank('HOST:PORT'))} here.`,
  }),
  'site.link': problem({
    ...OF_SITE,
    means: '`federation explain` finds that a site has no link to its hub',
    fields: { peer: 'name', hub: 'name' },
    heeds: 'nothing',
    cause: ({ peer, hub }) => `${peer} has no link to ${hub} at this moment.`,
    remedy: () => advice`Run this command again in half a minute.`,
  }),
  'site.not-hub': problem({
    ...OF_SITE,
    means: '`federation explain` was asked for a site and a datacenter that is not its hub',
    fields: { peer: 'name', hub: 'name' },
    heeds: 'nothing',
    cause: ({ peer, hub }) => `${peer} is an untrusted site, whose link leads only to ${hub}.`,
    remedy: ({ peer, hub }) => advice`Ask for the path between ${peer} and ${hub}.`,
  }),
};
