/** Goal: what servers would apply differently is decided by the leader, or applied as its program does. */

import { describe, expect, test } from 'vitest';
import { configEntryFields } from '../../../src/model/config-entry/config-entry.ts';
import { judgingBeforeLog } from '../../../src/state/fsm/before-log.ts';
import { commandOf } from '../../../src/state/fsm/commands.ts';
import { writingAs } from '../../../src/state/fsm/trailer.ts';
import { configEntry, kvGet, sessionById } from '../../../src/state/store/index.ts';
import { gatewaysBefore } from '../../../src/state/store/read/gateways.ts';
import { decidingIntention, exactIntention } from '../../../src/state/store/read/intentions.ts';
import { virtualRow } from '../../../src/state/store/read/virtual-ip.ts';
import { caConfigTable, checksTable, servicesTable } from '../../../src/state/store/tables.ts';
import { WatchingReader } from '../../../src/state/store/view.ts';
import { WatchSet } from '../../../src/state/store/watch.ts';
import { MsgpackReader } from '../../../src/wire/msgpack/reader.ts';
import { commandsBy, type SampleCommand } from '../../support/store/sample-commands.ts';
import { StoreHarness, sessionId } from '../../support/store/store-harness.ts';

const { command, register, service, entry, intention } = commandsBy('Consul');
const HTTP_FOR_ALL = entry('proxy-defaults', 'global', { Config: { protocol: 'http' } });
const ROUTER = entry('service-router', 'web', {
  Routes: [{ Match: { HTTP: { PathPrefix: '/a' } } }],
});
const GATEWAY = service('out', { Kind: 'terminating-gateway' });
const linking = (Name: string) => entry('terminating-gateway', 'out', { Services: [{ Name }] });
const checkOf = (Type: string) =>
  register({ Check: { Node: 'n1', CheckID: 'c', Status: 'passing', Type } });
const TO_PEER = [
  entry('service-defaults', 'web', { Protocol: 'http' }),
  entry('service-resolver', 'web', { Redirect: { Service: 'db', Peer: 'shop' } }),
];
const DEFAULT_SUBSET = entry('service-resolver', 'db', {
  DefaultSubset: 'v1',
  Subsets: { v1: {} },
});
const PERMISSIVE_COPY = entry('service-defaults', 'api', {
  MutualTLSMode: 'permissive',
  CreateIndex: 5,
});
/** Writes of the node `n1`, with its ID, as `N1`. */
const IN_OTHER_CASE = [
  register({ Node: 'N1', Check: { Node: 'N1', CheckID: 'c' } }),
  command('Txn', { Ops: [{ Node: { Verb: 'set', Node: { Node: 'N1', ID: sessionId(1) } } }] }),
];

/** A store whose catalog has a server of this version. It can follow a log, or lead. */
function groupWith(version: string, ...before: readonly SampleCommand[]) {
  const harness = new StoreHarness();
  const follow = ({ data }: SampleCommand) =>
    harness.fsm.apply([{ index: ++harness.index, term: 1, data, extensions: null }]).responses[0];
  const raftApply = judgingBeforeLog(
    { store: harness.store, isCurrent: () => true, isBesideConsul: () => version !== '2.0.0' },
    writingAs('server', async (type, codec, request) => {
      await Promise.resolve();
      expect(harness.apply(type, codec, request)).not.toBeInstanceOf(Error);
      return null;
    }),
  );
  const lead = ({ data }: SampleCommand) => {
    const { type, body } = commandOf(data[0] ?? 0) ?? expect.fail();
    return raftApply(type, body, body.decode(new MsgpackReader(data, 1)));
  };
  const setUp = [
    service('consul', { Meta: { version } }),
    command('Intention', { Op: 'delete-all' }),
    ...['virtual-ips', 'virtual-ips-term-gateway'].map((Key) =>
      command('SystemMetadata', { Op: 'upsert', Entry: { Key, Value: 'true' } }),
    ),
  ];
  for (const one of [...setUp, ...before]) expect(follow(one)).not.toBeInstanceOf(Error);
  return { harness, follow, lead };
}

describe('a leader', () => {
  test('keeps a refused entry out of the log, but not one that relies on a write under way', async () => {
    const { harness, lead } = groupWith('2.0.0');
    const { index } = harness;
    await expect(lead(ROUTER)).rejects.toThrow('does not permit advanced routing');
    expect(harness.index).toBe(index);
    await Promise.all([lead(HTTP_FOR_ALL), lead(ROUTER)]);
  });

  test.each([
    ['an entry', '2.0.0', ROUTER],
    [
      'a role',
      '2.0.0',
      command('ACLRoleSet', {
        Roles: [{ ID: sessionId(2), Name: 'r', Policies: [{ ID: sessionId(3) }] }],
      }),
    ],
    [
      'a query',
      '2.0.0',
      command('PreparedQuery', {
        Op: 'create',
        Query: { ID: sessionId(2), Session: sessionId(3) },
      }),
    ],
    ['a node', '1.16.4', register({ Check: { Node: 'n1', CheckID: 'c', ServiceID: 'missing' } })],
    [
      'a session',
      '1.16.4',
      command('Session', { Op: 'create', Session: { ID: sessionId(2), Node: 'missing' } }),
    ],
  ])(
    'refuses %s before the log beside %s, while another write is under way',
    async (_, version, write) => {
      const { harness, lead } = groupWith(version);
      const { index } = harness;
      const results = await Promise.allSettled([lead(linking('mail')), lead(write)]);
      expect(results).toMatchObject([{ status: 'fulfilled' }, { reason: { name: 'StoreError' } }]);
      expect(harness.index).toBe(index + 1);
    },
  );

  test('answers a failed transaction with its errors, without the log', async () => {
    const { harness, lead } = groupWith('1.16.4');
    const { index } = harness;
    const write = command('Txn', { Ops: [{ Node: { Verb: 'get', Node: { Node: 'missing' } } }] });
    expect(await lead(write)).toMatchObject({ Results: null, Errors: [{ OpIndex: 0 }] });
    expect(harness.index).toBe(index);
  });

  test('refuses, like Consul, any entry while the chain of a service with intentions is broken', async () => {
    const { lead, follow } = groupWith(
      '1.16.4',
      entry('service-defaults', 'db', { Protocol: 'tcp' }),
      intention('upsert', 'web', 'api'),
      entry('service-resolver', 'api', { Redirect: { Service: 'db' } }),
      HTTP_FOR_ALL,
    );
    await expect(lead(entry('http-route', 'r'))).rejects.toThrow('inconsistent protocols');
    expect(follow(entry('http-route', 'r'))).toBeInstanceOf(Error);
    await lead(entry('service-defaults', 'db', { Protocol: 'http' }));
  });

  test('refuses the second of two simultaneous entries that Consul disputes only together', async () => {
    const { lead } = groupWith('1.16.4', HTTP_FOR_ALL);
    await expect(Promise.all([lead(ROUTER), lead(HTTP_FOR_ALL)])).rejects.toThrow('n1 (1.16.4)');
  });

  test.each([
    ['a default subset behind a redirect to a peer', TO_PEER, DEFAULT_SUBSET],
    ['a permissive copy', [], PERMISSIVE_COPY],
    ['proxy-defaults', [HTTP_FOR_ALL, ROUTER], HTTP_FOR_ALL],
    ['a freed address', [GATEWAY, linking('mail')], linking('other')],
    [
      'the namesake of a peer',
      [
        entry('service-intentions', 'db', {
          Sources: [{ Name: 'api', Peer: 'shop', Action: 'allow' }],
        }),
      ],
      intention('upsert', 'api', 'db'),
    ],
  ])('refuses %s only beside Consul, and names the server', async (_, before, write) => {
    await expect(groupWith('1.16.4', ...before).lead(write)).rejects.toThrow('n1 (1.16.4)');
    await expect(groupWith('2.0.0', ...before).lead(write)).resolves.toBeNull();
  });

  test.each(IN_OTHER_CASE)(
    'keeps the services of a node that is spelled in another case: %#',
    async (write) => {
      const { harness, lead } = groupWith('2.0.0');
      await lead(write);
      expect(harness.view.count(servicesTable)).toBe(1);
    },
  );

  test.each(IN_OTHER_CASE)(
    'keeps the session and lock of a node that is spelled in another case: %#',
    async (write) => {
      const ID = sessionId(2);
      const { harness, lead } = groupWith(
        '2.0.0',
        command('Session', { Op: 'create', Session: { ID, Node: 'n1', Behavior: 'release' } }),
        command('KVS', { Op: 'lock', DirEnt: { Key: 'primary', Session: ID } }),
      );
      await lead(write);
      expect(sessionById(harness.view, ID).result).toMatchObject({ ID });
      expect(kvGet(harness.view, 'primary').result).toMatchObject({ Session: ID, LockIndex: 1 });
    },
  );

  test.each([
    ['1.16.4', 'tcp'],
    ['2.0.0', 'http'],
  ])(
    'beside %s stores a change of only the type of a check as that does',
    async (version, Type) => {
      const { harness, lead } = groupWith(version, checkOf('tcp'));
      await lead(checkOf('http'));
      expect(harness.view.scan(checksTable, '')).toMatchObject([{ Type }]);
    },
  );
});

describe.each([
  ['Consul', '1.16.4', true],
  ['0.1.0', '1.9.1', false],
])('a follower of %s has the result of its leader', (_, version, isConsul) => {
  test('for an intention with a missing provider, and for proxy-defaults', () => {
    const { follow } = groupWith(version, HTTP_FOR_ALL, ROUTER);
    const withTypo = entry('service-intentions', 'db', { JWT: { Providers: [{ Name: 'typo' }] } });
    for (const write of [withTypo, HTTP_FOR_ALL])
      expect(follow(write) instanceof Error).toBe(isConsul);
  });

  test('for a default subset behind a redirect to a peer, and for a permissive copy', () => {
    const { follow } = groupWith(version, ...TO_PEER);
    for (const write of [DEFAULT_SUBSET, PERMISSIVE_COPY])
      expect(follow(write) instanceof Error).toBe(isConsul);
  });

  test.each(['*', 'WEB'])('for the end of a redirect while %s is exported', (Name) => {
    const { follow } = groupWith(
      version,
      entry('service-resolver', 'web', { Redirect: { Service: 'db' } }),
      entry('exported-services', 'default', {
        Services: [{ Name, Consumers: [{ Peer: 'shop' }] }],
      }),
    );
    expect(follow(entry('service-resolver', 'web', {}, 'delete')) instanceof Error).toBe(!isConsul);
  });

  test.each([0, 1])(
    'for new roots, if the leader has stored the CA %i above its entry',
    (above) => {
      const Roots = [{ ID: 'root', Active: true }];
      const rotation = (Index: number, ModifyIndex: number) =>
        command('ConnectCA', { Op: 'set-roots-config', Index, Roots, Config: { ModifyIndex } });
      const { harness, follow } = groupWith(version, rotation(0, 0));
      expect(follow(rotation(harness.index, harness.index + above))).toBe(true);
      expect(follow(rotation(harness.index, harness.index - 2))).toBe(false);
    },
  );

  test('for the address of a service that leaves a gateway', () => {
    const { harness } = groupWith(version, GATEWAY, linking('mail'), linking('other'));
    expect(virtualRow(harness.view, 'mail', '') !== undefined).toBe(isConsul);
  });

  test('for the index of the CA, and still applies the next change that 0.2.0 has logged', () => {
    const Roots = [{ ID: 'root', Active: true }];
    const first = command('ConnectCA', {
      Op: 'set-roots-config',
      Roots,
      Config: { Provider: 'a' },
    });
    const { harness, follow } = groupWith(version, first);
    const { index, view } = harness;
    expect(view.scan(caConfigTable, '')).toMatchObject([
      { ModifyIndex: index + Number(!isConsul) },
    ]);
    const change = (ModifyIndex: number) =>
      follow(command('ConnectCA', { Op: 'set-config', Config: { Provider: 'b', ModifyIndex } }));
    expect([change(index - 1), change(index + 1)]).toEqual([false, true]);
  });

  test('for the index of a CA that was set up before the first server was registered', () => {
    const Roots = [{ ID: 'root', Active: true }];
    const { harness } = groupWith(
      version,
      command('Deregister', { Node: 'n1' }),
      command('ConnectCA', { Op: 'set-roots-config', Roots, Config: { Provider: 'a' } }),
      service('consul', { Meta: { version } }),
    );
    const ModifyIndex = harness.index - Number(isConsul);
    expect(harness.view.scan(caConfigTable, '')).toMatchObject([{ ModifyIndex }]);
  });

  test('for the status of a route', () => {
    const Status = { Conditions: [{ Type: 'Accepted' }] };
    const first = entry('http-route', 'r', { Status }, 'upsert-with-status-cas');
    const { harness } = groupWith(version, first, entry('http-route', 'r'));
    const row = configEntry(harness.view, 'http-route', 'r').result ?? expect.fail();
    expect(JSON.stringify(configEntryFields(row)).includes('Accepted')).toBe(isConsul);
  });
});

test.each(['allow', 'deny'])('an intention to %s applies only to its own spelling', (action) => {
  const { view } = groupWith('2.0.0', intention('upsert', 'web', 'Billing', action)).harness;
  for (const read of [decidingIntention, exactIntention]) {
    expect(read(view, { source: 'web', destination: 'Billing' }).result?.Action).toBe(action);
    expect(read(view, { source: 'web', destination: 'billing' }).result).toBeNull();
  }
});

test('the gateways of a service follow its Destination, as it comes and goes', () => {
  const { harness, follow } = groupWith('2.0.0', GATEWAY, linking('*'));
  const read = (watches = new WatchSet()) =>
    gatewaysBefore(
      new WatchingReader(harness.view, watches),
      'mail',
      'terminating-gateway',
      'health',
    );
  const Destination = { Addresses: ['mail.example.test'], Port: 443 };
  for (const op of ['upsert', 'delete']) {
    const watches = new WatchSet();
    const before = read(watches);
    let wakes = 0;
    harness.store.watch(watches, () => void wakes++);
    follow(entry('service-defaults', 'mail', { Destination }, op));
    expect([wakes, read().rows.length]).toEqual([1, Number(op === 'upsert')]);
    expect(read().index).toBeGreaterThan(before.index);
  }
});
