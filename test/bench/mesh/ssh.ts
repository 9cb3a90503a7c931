/** `ssh -R` with its defaults, to an sshd of its own on loopback that knows one fresh key. */

import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { machine, userInfo } from 'node:os';
import { join } from 'node:path';
import { debianFiles, pathOr, presentPeer } from '../../interop/peers/find.ts';
import { startCommand } from '../../interop/program.ts';
import { FOLDER, listening } from './agents.ts';

const PORT = 19_022;

/** `to` is on the side of the sshd, and leads to `service`. */
export async function startReverseSsh(to: string, service: string) {
  const what = 'the figures of ssh';
  const ssh = pathOr(what, presentPeer('ssh'));
  const sshd = pathOr(what, debianFiles('openssh-server', 'usr/sbin/sshd'));
  const libraries = pathOr(what, debianFiles('libwrap0', `usr/lib/${machine()}-linux-gnu`));
  if (ssh === null || sshd === null || libraries === null) return undefined;
  const path = (name: string): string => join(FOLDER.path, name);
  for (const key of ['host', 'user']) {
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', path(key)]);
  }
  const settings = [
    `ListenAddress 127.0.0.1:${PORT}`,
    `HostKey ${path('host')}`,
    `AuthorizedKeysFile ${path('user.pub')}`,
    ...[
      'PidFile none',
      'StrictModes no',
      'PasswordAuthentication no',
      'KbdInteractiveAuthentication no',
    ],
  ];
  writeFileSync(path('sshd.conf'), `${settings.join('\n')}\n`);
  // As root, it would need an account and a directory of the installed package.
  const isRoot = userInfo().uid === 0;
  const [command = '', ...args] = [
    ...(isRoot ? ['unshare', '--map-user=nobody', '--map-group=nogroup'] : []),
    ...[sshd, '-D', '-e', '-f', path('sshd.conf')],
  ];
  const server = startCommand(command, args, {
    PATH: process.env['PATH'],
    LD_LIBRARY_PATH: libraries,
  });
  await listening(server, `127.0.0.1:${PORT}`);
  const options = [
    'StrictHostKeyChecking=no',
    `UserKnownHostsFile=${path('known')}`,
    'IdentitiesOnly=yes',
    'BatchMode=yes',
  ];
  const client = startCommand(ssh, [
    ...['-F', 'none', '-N', '-i', path('user'), '-p', `${PORT}`, '-R', `${to}:${service}`],
    ...options.map((option) => `-o${option}`),
    `${isRoot ? 'nobody' : userInfo().username}@127.0.0.1`,
  ]);
  return { server, client };
}
