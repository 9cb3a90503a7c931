/** What an operator reads about a link: its faults, its status, and the warnings of its leader. */

import { describe, expect, test } from 'vitest';
import { remedyText } from '../../../src/base/shell/remedy.ts';
import {
  dialFault,
  type LinkFault,
  offlineFault,
  refusalFault,
  rivalFault,
} from '../../../src/federation/sites/faults.ts';
import { SiteReport } from '../../../src/model/federation/site.ts';
import { markTerminated } from '../../../src/server/peering/writes.ts';
import {
  linkStatus,
  linkWarnings,
  lookUp,
  siteStatus,
  unreportedWarnings,
} from '../../../src/server/sites/status.ts';
import { TlsError } from '../../../src/world/errors.ts';
import { NOON_MS } from '../../server/shares/datacenter.ts';
import { endOf, Leader } from '../../server/sites/leader.ts';

const INVITE =
  'run "mobius federation invite -untrusted shop" there, after "mobius federation remove -replace shop" if it still lists this site. To keep the data of this site, run "mobius backup now" here. Then stop the site, move its data directory away, and run "mobius start -join=INVITATION -restore=DIRECTORY -node=NODE", with the directory backups in the old one, the same node name, and its -config-file if it has any. Its tokens end with that, and its backups need a new recovery key to be copied again.';
const refused = (why: Parameters<typeof refusalFault>[2]) => refusalFault('shop', 'hub', why);
const dialed = (error: unknown) => dialFault('shop', 'hub', '10.0.0.1:8443', error);
const OFFLINE = offlineFault('shop');
const UNREPORTED = 'The site shop is online, but has not reported how it is.';

test.each<[string, LinkFault, string, string]>([
  [
    'site.offline',
    OFFLINE,
    'The site shop is offline.',
    'If it should run, "mobius federation sites" on one of its servers says why it cannot dial. If it is lost or stolen, run "mobius federation remove -replace shop".',
  ],
  [
    'site.copy',
    rivalFault('shop'),
    'Two hosts dial with the key of the site shop. The second one is refused while the first answers.',
    'Stop the host that was started from an image or a backup. If you know of none, the key was stolen: run "mobius federation remove -replace shop", and invite the site again.',
  ],
  ['site.removed', refused('removed'), 'hub has removed this site.', `To join again, ${INVITE}`],
  [
    'site.unknown',
    refused('unknown'),
    'hub does not know the key of this site. It runs on an earlier image or backup, or has invited another shop.',
    `If hub has a backup from after this site joined, restore that there. Otherwise ${INVITE}`,
  ],
  [
    'site.copy',
    refused('busy'),
    'hub has a working link to another host with the key of this site.',
    'If that lasts, stop the host that was started from an image or a backup. That may be the other host, if it dialed while this one was off. If you know of no copy, the key was stolen: run "mobius federation remove -replace shop" in hub, and invite the site again.',
  ],
  [
    'site.not-taken',
    refused('later'),
    'hub answers, but takes no link of this site now.',
    'If that lasts, run "mobius federation status" in hub.',
  ],
  [
    'site.not-taken',
    refused('elsewhere'),
    'hub answers, but takes no link of this site now.',
    `If that lasts, run "mobius federation status" in hub. A site cannot return by itself to a former hub that was removed and has joined again. In that case, make the datacenter that is to be its hub the primary, and ${INVITE}`,
  ],
  [
    'site.certificate',
    dialed(new TlsError('untrusted', 'unknown authority')),
    'The server at 10.0.0.1:8443 has no certificate of the hub hub (unknown authority).',
    `Check the clock of this host, and that no proxy ends TLS. If hub runs on an image from before a rotation, restore a later backup there. If hub was set up again, or has rotated more than 16 times since, ${INVITE}`,
  ],
  [
    'site.hub-unreachable',
    dialed(new Error(`\n${'x'.repeat(300)}`)),
    `The hub hub does not answer at 10.0.0.1:8443 (\\u000a${'x'.repeat(299)}).`,
    'Check that hub runs. If so, let this host reach that address, or set HTTPS_PROXY. If hub has moved, run "mobius federation set-address hub HOST:PORT" here.',
  ],
])('%s names its cause and its remedy (%#)', (id, fault, cause, remedy) => {
  expect([fault.id, fault.cause, remedyText(fault.remedy)]).toEqual([id, cause, remedy]);
});

test.each([
  ['expired', 'site.certificate'],
  ['name-mismatch', 'site.certificate'],
  ['timeout', 'site.hub-unreachable'],
] as const)('the TLS failure "%s" is %s', (failure, id) => {
  expect(dialed(new TlsError(failure, '')).id).toBe(id);
});

describe('the status of a site', () => {
  test('that is online has its report', () => {
    expect(siteStatus('shop', 'hub', endOf({ told: SiteReport.of({ Servers: 3 }) }))).toEqual({
      ...{ Name: 'shop', Hub: 'hub', State: 'online', Since: '2030-01-01T12:00:00Z' },
      ...{ Address: '10.0.0.2', Healthy: true, Servers: 3, Problems: [] },
      ...{ Cause: '', Remedy: '', RemedyParts: [], Ports: '', HasReported: false, Offers: [] },
    });
  });

  test('of which nothing is known is offline', () => {
    expect(siteStatus('shop', 'hub', undefined)).toEqual({
      ...{ Name: 'shop', Hub: 'hub', State: 'offline', Since: '' },
      ...{ Address: '', Healthy: false, Servers: 0, Problems: [] },
      ...{ Cause: '', Remedy: '', RemedyParts: [], Ports: '', HasReported: false, Offers: [] },
    });
  });

  test.each([
    [
      { isOnline: false, told: null },
      { State: 'offline', Cause: '' },
    ],
    [{ fault: OFFLINE }, { Cause: OFFLINE.cause, Remedy: remedyText(OFFLINE.remedy) }],
    [{ told: SiteReport.of({ Problems: ['full'] }) }, { Problems: ['full'] }],
    [{ told: null }, { State: 'online', Cause: UNREPORTED }],
    [{ told: null, fault: OFFLINE }, { Cause: OFFLINE.cause }],
  ])('is not healthy while anything is wrong or unknown (%#)', (end, expected) => {
    expect(siteStatus('shop', 'hub', endOf(end))).toMatchObject({ Healthy: false, ...expected });
  });

  test('at the site itself needs no report', () => {
    expect(linkStatus('shop', 'hub', endOf({ told: null })).Healthy).toBe(true);
  });
});

describe('the warnings', () => {
  const { fields, cause, remedy } = OFFLINE;

  test('have the fault of a link, or else that its site reports a problem, without its words', () => {
    const told = SiteReport.of({ Problems: ['a "disk" is full', 'more'] });
    const { ends } = new Leader()
      .end('well')
      .end('new', { told: null })
      .end('gone', { isOnline: false, fault: OFFLINE })
      .end('copied', { fault: OFFLINE, told })
      .end('shop', { told });
    const warnings = linkWarnings(ends);
    expect(warnings).toStrictEqual([
      { kind: 'site.offline', fields, cause, remedy, peer: 'gone', sinceMs: NOON_MS },
      { kind: 'site.offline', fields, cause, remedy, peer: 'copied' },
      {
        ...{ kind: 'site.unhealthy', peer: 'shop', remedy: expect.anything() },
        fields: expect.anything(),
        cause: 'The site shop reports a critical problem, which "mobius status" names.',
      },
    ]);
    expect(remedyText(warnings[2]?.remedy ?? [])).toBe(
      '"mobius status -datacenter=shop" shows each problem with its remedy.',
    );
  });

  test('name a site that has been online for 45 s without a report', () => {
    const { ends } = new Leader()
      .end('well')
      .end('gone', { isOnline: false, told: null })
      .end('shop', { told: null });
    expect(unreportedWarnings(ends, NOON_MS + 45_000)).toEqual([]);
    const warnings = unreportedWarnings(ends, NOON_MS + 45_001);
    expect(warnings.map((one) => ({ ...one, remedy: remedyText(one.remedy) }))).toEqual([
      {
        ...{ kind: 'site.unreported', cause: UNREPORTED, peer: 'shop', sinceMs: NOON_MS },
        fields: { peer: ['shop'] },
        remedy: 'Run "mobius status" on a host of shop.',
      },
    ]);
  });
});

describe('what "expose" and "reach" learn of a name', () => {
  const NONE = {
    IsPeer: false,
    IsLinked: false,
    Hub: expect.any(String),
    Refusal: '',
    Note: '',
    LinkFault: '',
    LinkRemedy: '',
  };
  const LINKED = { ...NONE, IsPeer: true, IsLinked: true };
  const down = (name: string) => ({
    ...{ ...LINKED, LinkFault: `The link to ${name} is down.` },
    LinkRemedy: 'If that lasts, run "mobius federation sites".',
  });

  test.each([
    ['other', NONE],
    ['removed', NONE],
    ['ended', NONE],
    ['peer', { ...NONE, IsPeer: true }],
    ['shop', LINKED],
    ['new', down('new')],
    ['resting', down('resting')],
    ['gone', { ...LINKED, LinkFault: OFFLINE.cause, LinkRemedy: remedyText(OFFLINE.remedy) }],
    [
      'far',
      {
        ...LINKED,
        Note: 'Calls between hub and the site far pass its hub west. They begin when far names hub in "expose" or "reach" too.',
      },
    ],
  ])('at a hub: %s', async (name, expected) => {
    const hub = new Leader().sites({
      shop: {},
      new: {},
      resting: {},
      gone: {},
      far: { hub: 'west' },
      removed: { removed: true },
    });
    hub
      .end('shop')
      .end('resting', { isOnline: false })
      .end('gone', { isOnline: false, fault: OFFLINE });
    await Promise.all([hub.peering('peer'), hub.peering('shop', 'mark')]);
    await markTerminated(hub, await hub.peering('ended'));
    expect(lookUp(hub.view, hub.ends, 'hub', name)).toEqual(expected);
  });

  test.each([
    ['hub', ''],
    ['plant', ''],
    [
      'other',
      'other is neither the hub hub nor a peer. If it is another site of hub, calls begin when it names shop in "expose" or "reach" too.',
    ],
  ])('at a site, where all go through the link to the hub: %s', (name, Note) => {
    const shop = new Leader('shop').isSite({
      partners: ['kiosk', 'plant'].map((one) => ({ name: one, key: 'k' })),
    });
    expect(lookUp(shop.view, shop.ends, 'shop', name)).toEqual({ ...down('hub'), Note });
    expect(lookUp(shop.view, shop.end('hub').ends, 'shop', name)).toEqual({ ...LINKED, Note });
  });
});
