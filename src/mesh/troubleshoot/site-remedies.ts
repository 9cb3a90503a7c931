/** The remedies of `reach` and `troubleshoot call` for calls between an untrusted site and its hub. */

import { blank, mobius } from '../../base/shell/command.ts';
import { advice, type Remedy } from '../../base/shell/remedy.ts';
import { callerText } from '../../model/intention/caller.ts';

interface Ends {
  readonly As: string;
  readonly Service: string;
}

/** The command with which the other end lets this caller of the place `own` in. */
export function exposeFor({ As, Service }: Ends, own: string) {
  return mobius('expose', { allow: callerText({ Name: As, Peer: own }) }, Service, blank('PORT'));
}

/** For a call that names no place: in a site, the nearest datacenter is always the site itself. */
export function missingPlaceRemedy(call: Ends, site: string, hub: string): Remedy {
  const { As, Service } = call;
  const reach = mobius('reach', { as: As }, `${Service}.${hub}`, blank('PORT'));
  const expose = mobius('expose', { allow: As }, Service, blank('PORT'));
  return advice`In the site ${site}, a name without a place means a service of ${site}. If ${Service} runs at the hub ${hub}, run ${reach} here, and ${exposeFor(call, site)} on its host. If it is to run in ${site}, run ${expose} on its host.`;
}
