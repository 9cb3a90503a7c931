import { expect, it } from 'vitest';
import { AuditFile } from '../../../src/agent/audit/file.ts';
import { AuditStream } from '../../../src/agent/audit/stream.ts';
import { audited } from '../../../src/api/http/audit.ts';
import type { HttpContext } from '../../../src/api/http/context.ts';
import { emptyAnswer } from '../../../src/api/http/message.ts';
import { HTTP_ROUTE_TABLE } from '../../../src/api/http/routes.ts';
import type { RawRequest } from '../../../src/api/http/serve.ts';
import { silentLog } from '../../../src/world/log/log.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';

function setUp(fileBytesMax = 2 ** 30, filesMax = 2) {
  const simulation = createSimulation({ seed: 1 });
  const host = simulation.host({ name: 'agent', addresses: ['10.0.0.1'] });
  const start = async () => {
    const { disk, clock } = host.world;
    const destination = new AuditFile({
      path: '/audit/a.jsonl',
      fileBytesMax,
      filesMax,
      disk,
      clock,
      log: silentLog,
    });
    const stream = new AuditStream({
      destination,
      clock,
      reads: false,
      node: 'n',
      datacenter: 'dc',
    });
    await simulation.settle(stream.open());
    return { stream, write: () => simulation.settle(stream.write()) };
  };
  const textOf = async (path = '/audit/a.jsonl') =>
    Buffer.from(await simulation.settle(host.world.disk.readFile(path))).toString();
  const lines = async (path?: string): Promise<{ Type: string; Seq: number; Lost?: number }[]> =>
    (await textOf(path))
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
  return { host, start, lines, textOf };
}

it('counts the lines that it loses while the disk fails, and writes none twice', async () => {
  const { host, start, textOf } = setUp();
  const { stream, write } = await start();
  host.disk.fault = ({ kind }) => (kind === 'sync' ? 'EIO' : undefined);
  await expect(write()).rejects.toThrow();
  const long = Object.fromEntries(
    Array.from({ length: 20 }, (_, at) => [`F${at}`, 'x'.repeat(1_000)]),
  );
  for (let line = 0; line < 1_000; line++) stream.add('http', long);
  host.disk.fault = undefined;
  await write();
  await write();
  const lines = (await textOf()).trim().split('\n');
  const gap = JSON.parse(lines.at(-1) ?? '');
  expect(gap).toMatchObject({ Type: 'gap', Seq: 1_002 });
  expect(lines.length + gap.Lost).toBe(1_002);
});

it('marks a gap after a run that did not stop in order, and only then', async () => {
  const { start, lines } = setUp();
  for (const stops of [true, false, true]) {
    const { stream, write } = await start();
    if (stops) stream.noteStop();
    await write();
  }
  expect((await lines()).map(({ Type }) => Type).join()).toBe('start,stop,start,gap,start,stop');
});

it('begins a new file at its limit, and keeps the numbers in order', async () => {
  const { host, start, lines } = setUp(500);
  const { stream, write } = await start();
  for (let line = 0; line < 40; line++) stream.add('http', { Operation: 'PUT /a\n"b' });
  await write();
  expect(host.disk.files).toHaveLength(3);
  const kept = [
    ...(await lines('/audit/a.jsonl.2')),
    ...(await lines('/audit/a.jsonl.1')),
    ...(await lines()),
  ];
  expect(kept.map(({ Seq }) => Seq)).toEqual(kept.map((_, at) => 42 - kept.length + at));
});

it('keeps its old files while the present one cannot be renamed', async () => {
  const { host, start, textOf } = setUp(500, 3);
  const { stream, write } = await start();
  const fill = (): void => {
    for (let line = 0; line < 30; line++) stream.add('http', { Operation: 'PUT /a' });
  };
  fill();
  await write();
  const older = (age: number) => textOf(`/audit/a.jsonl.${age}`);
  const before = [await older(1), await older(2)];
  host.disk.fault = ({ kind, path }) =>
    kind === 'rename' && path.endsWith('.jsonl') ? 'EBUSY' : undefined;
  fill();
  for (let attempt = 0; attempt < 3; attempt++) await expect(write()).rejects.toThrow();
  expect([await older(2), await older(3)]).toEqual(before);
});

// At the square of its length, the first path would take minutes, and the test would run out of time.
it('hides the secret in a path, and takes a megabyte of slashes in its stride', async () => {
  const { start, textOf } = setUp();
  const { stream, write } = await start();
  const context = { acls: null, agent: { defaultToken: () => '' } } as unknown as HttpContext;
  const answer = audited(() => emptyAnswer(), stream, context, HTTP_ROUTE_TABLE);
  const id = 'f'.repeat(36);
  for (const target of [
    `/v1/query${'/'.repeat(2 ** 20)}`,
    `/v1/query//${id}`,
    '/v1/acl//clone//short',
    `/v1/acl/token/${id}/clone`,
  ]) {
    await answer({ method: 'PUT', target, headers: {}, remoteAddress: '10.0.0.2' } as RawRequest);
  }
  await write();
  expect((await textOf()).match(/[\w/]+<hidden>/g)).toEqual([
    '/v1/query//<hidden>',
    '/v1/acl//clone//<hidden>',
    '/v1/acl/token/ffffffff<hidden>',
  ]);
});
