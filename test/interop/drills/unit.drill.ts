// The unit of `service install` under a real systemd, with a script in the place of the node.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { STATE_DIRECTORY, UNIT_FILE, USER, unitText } from '../../../src/cli/service/unit.ts';
import { lacksHungMounts } from '../hung-mount.ts';
import { debianSystemPeer, pathOr } from '../peers/find.ts';
import { killProgram, type Program, startCommand, temporaryFolder, until } from '../program.ts';
import { SystemdHost } from '../systemd-host.ts';

const debian = pathOr('the unit under systemd', debianSystemPeer());
const LIMIT_MS = 60_000;
const SCRIPT = '/usr/local/bin/node-script';
/** No daemon answers this mount. It hangs while its descriptor is open, and fails afterwards. */
const MOUNT =
  'exec 3<>/dev/fuse && mount -i -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0,allow_other share /mnt';

describe.skipIf(!debian || lacksHungMounts('a broken share'))(
  'a node with a hung mount among its writable directories',
  () => {
    const folder = temporaryFolder();
    let outside: Program;
    let host: SystemdHost;

    beforeAll(async () => {
      outside = startCommand('unshare', ['-n', 'sh', '-c', 'echo ready; exec sleep 3600']);
      await until('the namespace', LIMIT_MS, () => outside.lines.includes('ready'));
      host = new SystemdHost(debian as string, join(folder.path, 'root'));
      await host.connect(['nsenter', `--target=${outside.child.pid}`, '--net']);
      const writable = ['/mnt/backups', '/srv/out', '/etc/out'];
      const settings = { dataDir: STATE_DIRECTORY, isFederated: false, writable };
      writeFileSync(join(host.root, UNIT_FILE), unitText({ ...settings, command: [SCRIPT] }));
      const steps =
        'touch /srv/out/a /etc/out/a && ! touch /etc/other/a && systemd-notify --ready && exec sleep 600';
      writeFileSync(join(host.root, SCRIPT), `#!/bin/sh\n${steps}\n`, { mode: 0o755 });
      await host.boot();
      await host.output(`systemd-sysusers --inline 'u ${USER}' && mknod /dev/fuse c 10 229`);
      await host.output(`install -d -o ${USER} /srv/out /etc/out /etc/other`);
    }, 900_000);

    afterAll(async () => {
      await host?.close();
      if (outside) await killProgram(outside);
      folder.remove();
    }, 300_000);

    test.each([
      ['is missing', 'mount -t tmpfs none /mnt'],
      ['hangs', MOUNT],
      ['has lost its daemon', `${MOUNT} && exec 3>&-`],
    ])('starts while a share %s', async (_, prepare) => {
      const started = await host.run(`${prepare} && timeout 30 systemctl restart mobius`);
      await host.output('umount -l /mnt');
      expect(started).toEqual({ code: 0, text: '' });
    });
  },
);
