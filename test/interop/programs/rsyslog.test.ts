/**
 * A real collector follows the audit stream: rsyslog, as a user of its own that is only in the file's
 * group. It must get each line once, through three rotations. A container's collector reads standard output.
 */

import { spawn } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import * as server from '../lone-server.ts';
import { pathOr, rsyslogPeer } from '../peers/find.ts';
import { until } from '../program.ts';

const isRoot = process.getuid?.() === 0;
const WHAT = 'rsyslog as a collector of the audit stream';
const rsyslog = pathOr(WHAT, isRoot ? rsyslogPeer() : { missing: 'another user needs root' });
const COLLECTOR = { uid: 47_110, gid: 47_110 };
const LIMIT_MS = 60_000;
/** A line has the key twice, so that 600 writes fill a file of one mebibyte. */
const KEY = 'k'.repeat(800);

afterAll(async () => {
  await server.endAll();
  server.removeFolder();
});

/** Copies its files to where that user can read them, and starts it. Its output is `collected`. */
function startCollector(files: string, stream: string) {
  const home = join(server.folder, 'collector');
  mkdirSync(home, { recursive: true });
  for (const name of readdirSync(files, { recursive: true, encoding: 'utf8' })) {
    if (/\.so[.\d]*$|sbin\/rsyslogd$/.test(name))
      copyFileSync(join(files, name), join(home, basename(name)));
  }
  chownSync(home, COLLECTOR.uid, COLLECTOR.gid);
  const config = server.file(
    'rsyslog.conf',
    `global(workDirectory="${home}")
     module(load="imfile")
     template(name="line" type="string" string="%msg%\\n")
     input(type="imfile" file="${stream}" tag="audit" ruleset="audit")
     ruleset(name="audit") { action(type="omfile" file="${home}/collected" template="line") }`,
  );
  const args = ['-n', '-f', config, '-i', join(home, 'pid'), '-M', home];
  const child = spawn(join(home, 'rsyslogd'), args, {
    ...COLLECTOR,
    env: { LD_LIBRARY_PATH: home },
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  return { child, collected: join(home, 'collected') };
}

function linesOf(path: string): readonly string[] {
  return existsSync(path) ? readFileSync(path, 'utf8').split('\n').slice(0, -1) : [];
}

test.skipIf(rsyslog === null)(
  'rsyslog loses no line in three rotations',
  async () => {
    const path = join(server.folder, 'log/audit.jsonl');
    chmodSync(server.folder, 0o755);
    mkdirSync(dirname(path));
    const audit = { enabled: true, path, rotate_mb: 1 };
    const agent = server.start(server.withConfig(server.serverConfig(1, { audit })));
    await server.leads(1);
    for (const [place, mode] of [
      [dirname(path), 0o750],
      [path, 0o640],
    ] as const) {
      chownSync(place, 0, COLLECTOR.gid);
      chmodSync(place, mode);
    }
    const { child, collected } = startCollector(rsyslog ?? '', path);
    try {
      await until('the first line', LIMIT_MS, () => linesOf(collected).length > 0);
      let writes = 0;
      for (; !existsSync(`${path}.3`); writes += 20)
        await Promise.all(Array.from({ length: 20 }, () => server.put(1, KEY, 'v')));
      agent.child.kill('SIGTERM');
      await agent.ended;
      const written = ['.4', '.3', '.2', '.1', ''].flatMap((age) => linesOf(path + age));
      expect(written).toHaveLength(writes + 2);
      await until('the last line', LIMIT_MS, () => linesOf(collected).length >= written.length);
      expect(linesOf(collected).toSorted()).toEqual(written.toSorted());
    } finally {
      child.kill('SIGKILL');
    }
  },
  5 * LIMIT_MS,
);

test(
  'on standard output its lines stay whole between those of the log',
  async () => {
    const audit = { enabled: true, path: '/dev/stdout' };
    const { lines } = server.start(server.withConfig(server.serverConfig(2, { audit })));
    await server.leads(2);
    await Promise.all(Array.from({ length: 100 }, () => server.put(2, KEY, 'v')));
    const audited = () => lines.filter((line) => line.includes('"Seq"'));
    await until('all lines', LIMIT_MS, () => audited().length >= 101);
    expect(audited().map((line) => JSON.parse(line).Seq)).toEqual(audited().map((_, at) => at + 1));
  },
  2 * LIMIT_MS,
);

test(
  'a directory as its path is refused at the start',
  async () => {
    await server.endAll();
    const audit = { enabled: true, path: server.folder };
    const { code, lines } = await server.refused(
      server.withConfig(server.serverConfig(2, { audit })),
    );
    expect([code, lines.join('\n')]).toEqual([1, expect.stringContaining('it is a directory')]);
  },
  LIMIT_MS,
);
