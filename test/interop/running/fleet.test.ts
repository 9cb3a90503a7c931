/** Goal: the manual's page on a fleet works as printed, with three real sites and PostgreSQL. */

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, chmodSync, existsSync, readdirSync } from 'node:fs';
import { onTestFinished, test } from 'vitest';
import { ManualHosts } from '../manual-hosts.ts';
import { stepsOf } from '../manual-pages.ts';
import { NETWORK, temporaryFolder } from '../program.ts';

const OFFSET = 30;
/** Debian's package `postgresql` installs its programs below this directory. */
const INSTALLED = '/usr/lib/postgresql';
const NOBODY = 65_534;

function startPostgres(address: string): void {
  const programs = `${INSTALLED}/${readdirSync(INSTALLED).at(-1)}/bin`;
  const folder = temporaryFolder();
  chmodSync(folder.path, 0o777);
  // PostgreSQL refuses to run as root.
  const options = {
    cwd: folder.path,
    ...(process.getuid?.() === 0 && { uid: NOBODY, gid: NOBODY }),
  };
  execFileSync(`${programs}/initdb`, ['-N', '-Atrust', '-Upostgres', 'data'], options);
  // Here the database is on loopback, where each caller has an address of its own.
  appendFileSync(`${folder.path}/data/pg_hba.conf`, 'host all all 127.64.0.0/10 trust\n');
  const server = spawn(`${programs}/postgres`, ['-Ddata', `-k${folder.path}`, `-h${address}`], {
    ...options,
    stdio: 'ignore',
  });
  const ended = once(server, 'exit');
  onTestFinished(async () => {
    server.kill('SIGINT');
    await ended;
    folder.remove();
  });
}

test.skipIf(!existsSync(INSTALLED))(
  'the page on a fleet works as printed',
  { timeout: 900_000 },
  async () => {
    startPostgres(`${NETWORK}.${OFFSET + 1}.50`);
    const hosts = new ManualHosts(OFFSET);
    onTestFinished(() => hosts.close());
    for (const step of stepsOf('operate/fleet.md')) {
      if (step.kind === 'loss' || step.host === 'hq-1') {
        await hosts.follow(step);
        continue;
      }
      // All shops share one loopback interface here, so each uses its own address for 127.0.0.1.
      if (step.commands.startsWith('mobius start')) {
        await hosts.follow({ ...step, commands: 'sed -i "s/127.0.0.1/$HOST_ADDRESS/" shop.hcl' });
      }
      await hosts.follow({
        ...step,
        commands: step.commands.replace('127.0.0.1', '$HOST_ADDRESS'),
      });
    }
  },
);
