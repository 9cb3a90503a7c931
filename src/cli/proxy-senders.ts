/** The flag that lets load balancers send a PROXY header to the built-in gateway. */

import type { FlagSpec, Flags } from '../config/flag-syntax.ts';
import { ipFamily } from '../model/ip.ts';
import { CommandError } from './command.ts';

export const PROXY_SENDERS_FLAG: FlagSpec = {
  name: 'proxy-protocol-from',
  kind: 'list',
  help: 'Address or network of a load balancer that sends the gateway a PROXY header. May be repeated.',
};

/** The networks in CIDR form; `undefined` without the flag. */
export function proxySendersOf(flags: Flags): readonly string[] | undefined {
  const { name } = PROXY_SENDERS_FLAG;
  if (!flags.has(name)) return undefined;
  const entries = flags.list(name).flatMap((text) => text.split(/[\s,]+/));
  return entries
    .filter((entry) => entry !== '')
    .map((entry) => {
      const [, address = '', digits] = /^([^/%]+)(?:\/(\d+))?$/.exec(entry) ?? [];
      const bitsMax = ipFamily(address) === 4 ? 32 : 128;
      const bits = Number(digits ?? bitsMax);
      if (ipFamily(address) !== 0 && bits <= bitsMax) return `${address}/${bits}`;
      throw new CommandError(
        `-${name} must be an IP address or a network such as 10.0.0.0/24, got ${JSON.stringify(entry)}`,
      );
    });
}
