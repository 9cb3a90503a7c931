// What goes wrong later in a federation of `start`: the status warns of it or names it, and the
// command of the remedy, pasted as it is printed, mends it.

import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { HAS_NAMESPACES } from '../fault-lab.ts';
import { skipLoudly } from '../program.ts';
import { LIMIT_MS, StartLab } from '../start-lab.ts';

if (!HAS_NAMESPACES) skipLoudly('day two under start', 'it needs root, unshare, ip and nft');
vi.setConfig({ testTimeout: 3 * LIMIT_MS, hookTimeout: 3 * LIMIT_MS });

/** Each has its own namespaces, and they mostly wait. */
function federation(title: string, tests: (lab: StartLab) => void): void {
  describe.skipIf(!HAS_NAMESPACES)(title, { concurrent: true }, () => {
    describe('under start', { concurrent: false }, () => {
      const lab = new StartLab();
      beforeAll(() => lab.build());
      afterAll(() => lab.close());
      tests(lab);
    });
  });
}

federation('two single servers', (lab) => {
  test('have warnings, which change the exit code only with -strict', async () => {
    await lab.whole();
    await lab.shown('east-1', 'spare.server', /^west has one server/);
    const { code, text } = await lab.run('east-1', 'mobius federation status');
    expect(text).toMatch(/\nWarning: east has one server.*\n.*"mobius federation invite -server/);
    expect(code).toBe(0);
    expect((await lab.run('east-1', 'mobius federation status -strict')).code).toBe(2);
  });

  test('refuse an address that is not needed, or is none', async () => {
    const refusal = async (rest: string) =>
      (await lab.run('west-1', `mobius federation set-address ${rest}`)).text;
    expect(await refusal('east 127.9.9.9:1')).toContain('west reaches east already');
    expect(await refusal('north 127.9.9.9:1')).toContain('west knows no datacenter north');
    expect(await refusal('east 127.9.9.9:0')).toContain('must be HOST:PORT');
  });

  test('do not take over a node that was set up by hand, and say why', async () => {
    const line = `mkdir -p data/raft && mobius start -data-dir=data ${lab.place('west-2')}`;
    const { code, text } = await lab.run('west-2', line);
    expect([code, text]).toEqual([1, expect.stringMatching(/set up by hand.*cannot take it over/)]);
  });

  test('find each other after both have moved while they were off', async () => {
    await Promise.all([lab.kill('east-1'), lab.kill('west-1')]);
    // A gateway keeps its former address open, so the hosts must really lose theirs.
    const lost = ['east-1', 'west-1'].map((host) => lab.wanAddress(host).split(':')[0]).join();
    const rule = `ip daddr { ${lost} } tcp dport 8443 reject with tcp reset`;
    await lab.output(
      'east-1',
      `nft 'table ip moved { chain out { type filter hook output priority 0; ${rule}; }; }'`,
    );
    await Promise.all(
      ['east-1', 'west-1'].map((host) =>
        lab.start(host, `-wan-address=${lab.wanAddress(host, 2)}`),
      ),
    );
    const fault = await lab.explained('west-1', 'tcp.refused');
    expect(fault.Remedy).toContain('If east has a new address');
    await lab.follow(fault, { 'HOST:PORT': lab.wanAddress('east-1', 2) });
    await lab.healed();
    // Federation states are replicated apart from config entries, with pauses of their own.
    await lab.eventually(async () => {
      const states = JSON.stringify(await lab.ask('west-1', '/v1/internal/federation-states'));
      expect(states).not.toContain('given-address');
    });
  });
});

federation('three servers with one gateway', (lab) => {
  test('are warned of it, and get another gateway when its host dies', async () => {
    await Promise.all([lab.add('east-2', 'server'), lab.add('east-3', 'server')]);
    const warning = await lab.shown('west-1', 'spare.gateway', /^east is cut off if east-1 fails/);
    expect(warning.Remedy).toMatch(
      /"mobius start -data-dir=\S+east-[23]\S+ .*-wan-address=HOST:PORT"/,
    );
    await lab.eventually(async () => {
      const health = await lab.ask('east-2', '/v1/operator/autopilot/health');
      expect(health).toMatchObject({ FailureTolerance: 1 });
    });
    await lab.gone('east-2', 'spare.server', /^east/);
    await lab.kill('east-1');
    const fault = await lab.shown('east-2', 'gateway.down', /^The only gateway of east/);
    await lab.shown('east-2', 'spare.server', /^east has a failure tolerance of 0: .* of east-1\./);
    const lost = await lab.shown('east-2', 'server.lost', /is off or unreachable/);
    expect(lost.Remedy).toContain('"mobius federation expel east-1"');
    const host = /Stop (east-\d),/.exec(fault.Remedy)?.[1] ?? '';
    await lab.follow(fault, { 'HOST:PORT': lab.wanAddress(host) });
    await lab.healed(host);
  });
});

federation('a second server', (lab) => {
  test('on a disk that fills up is shown, and so is a copy of it', async () => {
    await lab.output('west-2', 'mkdir data && mount -t tmpfs -o size=200m small data');
    await lab.add('west-2', 'server');
    // Without the lock, which on this one host would stop the copy.
    const files = ['federation', 'node-id', 'raft', 'serf'].map((name) =>
      lab.path('west-2', 'data', name),
    );
    // The server is running, and `cp` fails if it renames a temporary file meanwhile.
    await lab.eventually(async () => {
      await lab.output('west-3', `mkdir -p data && cp -a ${files.join(' ')} data`);
    });
    await lab.run('west-2', 'dd if=/dev/zero of=data/ballast bs=1M');
    await lab.launch('west-3', `-address=${lab.address('west-3')}`);
    await lab.shown('west-1', 'disk.unwritable', /^west-2 in west cannot write to .*: ENOSPC/);
    await lab.shown('west-1', 'server.cloned', /server west-2 of west.* and 127\.0\.2\.3\./);

    await lab.output('west-2', 'truncate -s -10M data/ballast');
    await lab.kill('west-3');
    await lab.follow(await lab.shown('west-1', 'disk.low', /^The disk of west-2/));
    await lab.gone('west-1', 'server.cloned');
  });
});
