import { createHash } from 'node:crypto';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { HttpContext } from '../../src/api/http/context.ts';
import { SNAPSHOT_ROUTES } from '../../src/api/http/handlers/snapshot.ts';
import { type HttpListener, listenHttp } from '../../src/api/http/listen.ts';
import { jsonAnswer } from '../../src/api/http/message.ts';
import { type Route, RouteTable } from '../../src/api/http/router.ts';
import { snapshotCommands } from '../../src/cli/commands/snapshot.ts';
import { runCommandLine } from '../../src/cli/run.ts';
import { ACLToken } from '../../src/model/acl/acl.ts';
import { SNAPSHOT_RESTORE, SnapshotResponse } from '../../src/model/cluster/operator.ts';
import { DirEntry } from '../../src/model/kv/kv.ts';
import { NO_ARCHIVE, type SnapshotCaller } from '../../src/rpc/snapshots.ts';
import { packArchive } from '../../src/state/fsm/archive/pack.ts';
import { COMMAND_TYPES } from '../../src/state/fsm/command-types.ts';
import { Fsm } from '../../src/state/fsm/fsm.ts';
import { SnapshotHeader } from '../../src/state/fsm/records.ts';
import { encode } from '../../src/wire/msgpack/schema.ts';
import { goTimeFromUnixMs } from '../../src/wire/msgpack/time.ts';
import { silentLog } from '../../src/world/log/log.ts';
import { createMemoryDisk } from '../../src/world/memory-disk.ts';
import { createNodeWorld } from '../../src/world/node/node-world.ts';
import type { Disk } from '../../src/world/world.ts';
import { createMemoryTerminal } from '../support/agents/terminal.ts';
import { packed } from '../support/store/archives.ts';

const state = Buffer.concat([...new Fsm({ log: silentLog }).freeze().chunks]);
const meta = {
  Version: 1,
  ID: '2-60-1795409409926',
  Index: 60,
  Term: 2,
  Peers: '',
  Configuration: { Servers: [] },
  ConfigurationIndex: 1,
  Size: state.length,
};
const good = await packed({ meta, state });

/** What `-append-filename` reads. */
const FACTS: readonly Route<HttpContext>[] = [
  {
    path: '/v1/operator/autopilot/health',
    methods: ['GET'],
    handler: () => jsonAnswer('{"Servers":[{"Leader":true,"Version":"1.9.1"}]}'),
  },
  {
    path: '/v1/agent/self',
    methods: ['GET'],
    handler: () => jsonAnswer('{"Config":{"Datacenter":"dc1"}}'),
  },
];

const { clock } = createNodeWorld();
let disk: Disk;
let agent: HttpListener;
/** The agent's handler for a request. */
let exchange: SnapshotCaller['exchange'];

beforeEach(async () => {
  disk = createMemoryDisk();
  await disk.writeFileAtomic('good.snap', good);
  await disk.writeFileAtomic('bad.snap', Buffer.from('x\n'));
  const snapshots: SnapshotCaller = { exchange: (...asked) => exchange(...asked) };
  agent = await listenHttp({
    world: createNodeWorld(),
    at: { address: '127.0.0.1', port: 0 },
    table: new RouteTable([...SNAPSHOT_ROUTES, ...FACTS]),
    context: { agent: { own: {}, defaultToken: () => '' }, snapshots } as unknown as HttpContext,
    aclDefaultPolicy: 'allow',
  });
});

afterEach(() => agent.close());

async function run(...args: readonly string[]) {
  const terminal = createMemoryTerminal({
    CONSUL_HTTP_ADDR: `127.0.0.1:${agent.endpoint.port}`,
  });
  const code = await runCommandLine(
    'mobius',
    snapshotCommands({ disk, clock }),
    ['snapshot', ...args],
    terminal,
  );
  return { code, out: terminal.stdout(), err: terminal.stderr() };
}

const RESPONSE = SnapshotResponse.of({ Index: 60, KnownLeader: true });

test('inspect prints the metadata of the archive and counts its records', async () => {
  const { code, out } = await run('inspect', 'good.snap');
  expect(code).toBe(0);
  expect(out.split('\n').slice(0, 9)).toEqual([
    'ID           2-60-1795409409926',
    `Size         ${state.length}`,
    'Index        60',
    'Term         2',
    'Version      1',
    '',
    '',
    expect.stringMatching(/^ Type {2,}Count {6}Size {2,}$/),
    expect.stringMatching(/^ ---- {2,}---- {7}---- {2,}$/),
  ]);
  expect(out).toMatch(new RegExp(`\n Total {2,}${state.length}B\n$`));
});

test('inspect counts keys by their first parts, and prints JSON', async () => {
  const rows = ['app/web/a', 'app/web/b', 'app/db/c', 'other'].map((Key) =>
    Buffer.concat([Buffer.of(COMMAND_TYPES.KVS), encode(DirEntry, DirEntry.of({ Key }))]),
  );
  const header = encode(SnapshotHeader, { LastIndex: 7 });
  const withKeys = Buffer.concat([header, ...rows]);
  const archive = await packed({ meta: { ...meta, Size: withKeys.length }, state: withKeys });
  await disk.writeFileAtomic('keys.snap', archive);
  const plain = await run('inspect', '-kvdetails', '-kvfilter=app/', 'keys.snap');
  expect(plain.out).toMatch(/Key Name +Count +Size *\n ----.*\n app\/web +2 .*\n app\/db +1 /);
  const json = await run('inspect', '-format=json', '-kvdetails', '-kvdepth=1', 'keys.snap');
  expect(JSON.parse(json.out)).toMatchObject({
    Meta: { Index: 60 },
    Stats: [{ Name: 'KVS', Count: 4 }],
    StatsKV: [
      { Name: 'app', Count: 3 },
      { Name: 'other', Count: 1 },
    ],
    TotalSize: withKeys.length,
  });
});

test('invalid or missing files are rejected as by Consul', async () => {
  expect(await run('inspect', 'bad.snap')).toEqual({
    code: 2,
    out: '',
    err: 'Error reading snapshot: failed to decompress snapshot: unexpected EOF\n',
  });
  expect(await run('restore', 'none.snap')).toEqual({
    code: 1,
    out: '',
    err: 'Error opening snapshot file: open none.snap: no such file or directory\n',
  });
  expect(await run('save')).toEqual({
    code: 1,
    out: '',
    err: expect.stringMatching(/^Missing FILE argument\n\nUsage: /),
  });
});

test('decode prints each record as a line of JSON', async () => {
  const entry = DirEntry.of({ Key: 'a', Value: Buffer.from('1'), Flags: 2n ** 63n });
  const token = ACLToken.of({ CreateTime: goTimeFromUnixMs(1_000), Hash: Buffer.from('h') });
  const records = Buffer.concat([
    encode(SnapshotHeader, { LastIndex: 1 }),
    ...[Buffer.of(COMMAND_TYPES.KVS), encode(DirEntry, entry)],
    ...[Buffer.of(COMMAND_TYPES.ACLTokenSet), encode(ACLToken, token)],
  ]);
  await disk.writeFileAtomic(
    'two.snap',
    await packed({ meta: { ...meta, Size: records.length }, state: records }),
  );
  const terminal = createMemoryTerminal({});
  const decode = (file: string) =>
    runCommandLine(
      'mobius',
      snapshotCommands({ disk, clock }),
      ['snapshot', 'decode', file],
      terminal,
    );
  expect(await decode('two.snap')).toBe(0);
  expect(terminal.stdout()).toContain('"Flags":9223372036854775808');
  expect(
    terminal
      .stdout()
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line)),
  ).toMatchObject([
    { Type: 'KVS', Data: { Key: 'a', Value: 'MQ==' } },
    { Type: 'ACLToken', Data: { CreateTime: '1970-01-01T00:00:01Z', Hash: 'aA==' } },
  ]);
  expect(await decode('bad.snap')).toBe(1);
});

describe('save', () => {
  test('adds version and datacenter to the name of the file', async () => {
    exchange = async () => ({ response: RESPONSE, archive: packArchive(meta, [state], 0) });
    expect((await run('save', '-append-filename=version,dc', 'b.snap')).code).toBe(0);
    expect(await disk.exists('b-1.9.1-dc1.snap')).toBe(true);
  });

  test('writes the archive from the agent after a check', async () => {
    exchange = async () => ({ response: RESPONSE, archive: packArchive(meta, [state], 0) });
    expect(await run('save', 'new.snap')).toEqual({
      code: 0,
      out: 'Saved and verified snapshot to index 60\n',
      err: '',
    });
    expect(Buffer.from(await disk.readFile('new.snap')).equals(good)).toBe(true);
    expect(await disk.list('.')).toEqual(['bad.snap', 'good.snap', 'new.snap']);
  });

  test('keeps the existing file when the new one is damaged or truncated', async () => {
    const sends = (archive: AsyncIterable<Uint8Array>): void => {
      exchange = async () => ({ response: RESPONSE, archive });
    };
    const damaged = Buffer.from(good);
    damaged[60] = (damaged[60] ?? 0) ^ 0x55;
    sends(once(damaged));
    expect(await run('save', 'good.snap')).toMatchObject({
      code: 1,
      err: expect.stringContaining('Error verifying snapshot file: '),
    });
    sends(once(good.subarray(0, -4)));
    expect(await run('save', 'good.snap')).toMatchObject({
      code: 1,
      err: 'Error verifying snapshot file: unexpected EOF\n',
    });
    sends(packArchive(meta, cutOff(state), 0));
    expect(await run('save', 'good.snap')).toMatchObject({
      code: 1,
      err: expect.stringContaining('Error saving snapshot: '),
    });
    expect(Buffer.from(await disk.readFile('good.snap')).equals(good)).toBe(true);
    expect(await disk.list('.')).toEqual(['bad.snap', 'good.snap']);
  });
});

describe('restore', () => {
  /** An agent that has the snapshot `good`. Returns the list of the requests that it gets. */
  function serve(): string[] {
    const steps: string[] = [];
    exchange = async ({ Op }, archive) => {
      const isRestore = Op === SNAPSHOT_RESTORE;
      steps.push(isRestore ? 'restore' : 'save');
      for await (const _piece of archive);
      return { response: RESPONSE, archive: isRestore ? NO_ARCHIVE : piecesOf(good) };
    };
    return steps;
  }

  async function* piecesOf(bytes: Uint8Array) {
    yield bytes;
  }

  test('saves the present state first, and never over an earlier way back', async () => {
    const steps = serve();
    const files = [];
    for (const _ of ['first', 'second']) {
      const { code, err } = await run('restore', 'good.snap');
      expect(code).toBe(0);
      files.push(/To go back: mobius snapshot restore (\S+)\n/.exec(err)?.[1] ?? '');
    }
    expect(steps).toEqual(['save', 'restore', 'save', 'restore']);
    expect(new Set(files).size).toBe(2);
    for (const file of files) expect(Buffer.from(await disk.readFile(file))).toEqual(good);
  });

  test('restores nothing if the way back cannot be saved', async () => {
    const steps = serve();
    const { code, err } = await run('restore', '-save-to=bad.snap', 'good.snap');
    expect([code, steps]).toEqual([1, []]);
    expect(err).toContain('bad.snap exists already');
    expect(err).toContain('  mobius snapshot restore -no-save good.snap  #');
  });

  test.each([
    ['n', [], 1, []],
    ['y', [], 0, ['save', 'restore']],
    ['n', ['-yes'], 0, ['save', 'restore']],
  ])('on a terminal, the answer %s with the flags %j', async (answer, flags, code, wanted) => {
    const steps = serve();
    const address = { CONSUL_HTTP_ADDR: `127.0.0.1:${agent.endpoint.port}` };
    const ask = async () => {
      // The plan has been requested by now.
      steps.length = 0;
      return answer;
    };
    const terminal = { ...createMemoryTerminal(address), ask };
    const line = ['snapshot', 'restore', ...flags, 'good.snap'];
    const exit = await runCommandLine('mobius', snapshotCommands({ disk, clock }), line, terminal);
    expect([exit, steps]).toEqual([code, wanted]);
  });

  test('sends the file, and prints why the agent rejects it', async () => {
    const sent: Buffer[] = [];
    exchange = async ({ Op }, archive) => {
      expect(Op).toBe(SNAPSHOT_RESTORE);
      for await (const piece of archive) sent.push(Buffer.from(piece));
      return { response: RESPONSE, archive: NO_ARCHIVE };
    };
    expect(await run('restore', '-no-save', 'good.snap')).toEqual({
      code: 0,
      out: 'Restored snapshot\n',
      err: '',
    });
    expect(Buffer.concat(sent).equals(good)).toBe(true);
    // The agent rejects it after the first bytes, when most of it has not been sent yet.
    await disk.writeFileAtomic('large.snap', Buffer.alloc(32 * 1024 * 1024));
    exchange = async (_, archive) => {
      for await (const _piece of archive) break;
      throw new Error('failed to decompress snapshot: gzip: invalid header');
    };
    expect(await run('restore', '-no-save', 'large.snap')).toEqual({
      code: 1,
      out: '',
      err:
        'Error restoring snapshot: Unexpected response code: 500 ' +
        '(failed to decompress snapshot: gzip: invalid header)\n',
    });
  });
});

describe('a file larger than the memory', () => {
  const PIECE = createHash('sha256').update('x').digest().toString('hex').repeat(1024);
  const PIECES = 1024;
  /** Upper limit of the data in loopback sockets, at both ends together. */
  const UNDER_WAY_BYTES_MAX = 16 * 1024 * 1024;

  /** A disk whose writes wait until the test continues. */
  function slowDisk() {
    let goOn = (): void => {};
    const held = new Promise<void>((resolve) => {
      goOn = resolve;
    });
    let waits = (): void => {};
    const waiting = new Promise<void>((resolve) => {
      waits = resolve;
    });
    const open: Disk['open'] = async (path, mode) => {
      const file = await createMemoryDisk().open(path, mode);
      const write: typeof file.write = async () => {
        waits();
        await held;
      };
      return { ...file, write };
    };
    return { disk: { ...disk, open }, waiting, goOn };
  }

  test('is received no faster than it is written', async () => {
    let made = 0;
    exchange = async () => ({
      response: RESPONSE,
      archive: (async function* () {
        for (; made < PIECES; made += 1) yield Buffer.from(PIECE);
      })(),
    });
    const slow = slowDisk();
    disk = slow.disk;
    const saving = run('save', 'large.snap');
    await slow.waiting;
    let before = -1;
    while (made !== before) {
      before = made;
      // The sender counts as held back once it has made nothing for this long.
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
    expect(made * PIECE.length).toBeLessThan(UNDER_WAY_BYTES_MAX);
    slow.goOn();
    // The disk has dropped all data.
    expect(await saving).toMatchObject({ code: 1 });
    expect(made).toBe(PIECES);
  });

  test('is read from the file no faster than the agent reads it', async () => {
    const size = PIECES * PIECE.length;
    let given = 0;
    const files = disk;
    const open: Disk['open'] = async (path, mode) => {
      const file = await files.open(path, mode);
      return {
        ...file,
        read: async (offset, length) => {
          if (offset >= size) return new Uint8Array(0);
          given += length;
          return Buffer.alloc(length, PIECE);
        },
      };
    };
    let taken = 0;
    let aheadMost = 0;
    exchange = async (_, archive) => {
      for await (const piece of archive) {
        taken += piece.length;
        aheadMost = Math.max(aheadMost, given - taken);
        // The agent reads slowly.
        if (taken % 16 === 0) await new Promise((resolve) => setTimeout(resolve, 1));
      }
      return { response: RESPONSE, archive: NO_ARCHIVE };
    };
    disk = { ...files, open };
    expect(await run('restore', '-no-save', 'good.snap')).toMatchObject({ code: 0 });
    expect(taken).toBe(size);
    expect(aheadMost).toBeLessThan(UNDER_WAY_BYTES_MAX);
  });
});

async function* once(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes;
}

async function* cutOff(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes.subarray(0, 5);
  throw new Error('the snapshot is damaged');
}
