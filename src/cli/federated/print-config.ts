/** `start -print-config`: the node as a file for `agent`, and the command of its gateway. */

import { resolve } from 'node:path';
import { joinHostPort, splitHostPort } from '../../base/text/host-port.ts';
import { ManagedNode, NodeFolder } from '../../federation/joining/node-folder.ts';
import { nodeSettings } from '../../federation/joining/settings.ts';
import type { StartSurroundings } from '../agent-process.ts';
import { CommandError } from '../command.ts';
import { DEFAULT_API } from '../first-steps.ts';
import { quoted } from './output.ts';
import type { StartOrder } from './prepare.ts';

/** It changes nothing, so the node may be running. */
export async function printConfig(
  { world, program }: StartSurroundings,
  { flags, terminal, folder }: StartOrder,
) {
  const node = await ManagedNode.open(new NodeFolder(world.disk, resolve(folder)));
  if (node === undefined) {
    throw new CommandError(
      `${folder} holds no node of a federation: start it once without -print-config.`,
    );
  }
  const { record, files } = node;
  terminal.out(`${JSON.stringify(await nodeSettings(node), null, 2)}\n`);
  const paths = ['FILE', ...flags.list('config-file')].map(
    (path) => `-config-file=${quoted(path)}`,
  );
  const lines = [
    'This contains secrets. Save it as FILE, ending in .json, and run in place of "start":',
    '',
    `  ${program} agent ${paths.join(' ')}`,
  ];
  if (record.wanAddress !== '') {
    const address = joinHostPort(
      record.address || '{{ GetPrivateIP }}',
      splitHostPort(record.wanAddress).port,
    );
    lines.push(
      `  ${program} connect gateway -gateway=mesh -register -expose-servers -address=${quoted(address)} ` +
        `-wan-address=${quoted(record.wanAddress)} -http-addr=${quoted(record.api || DEFAULT_API)} ` +
        `-token-file=${quoted(files.path('gatewayToken'))}`,
    );
  }
  lines.push(
    '',
    '"agent" does not invite, renew its certificate ("tls cert renew" does), or learn the CAs of new datacenters.',
  );
  terminal.err(`${lines.join('\n')}\n`);
  return 0;
}
