/** Determines whether all servers of a datacenter support federation states. */

import type { MembersView } from '../model/member.ts';

/** Serf tag of servers that support them (since Consul 1.8). */
const SUPPORT_TAG = 'ft_fs';

/** Whether there are servers and all of them in the datacenter, alive or failed, have the tag. */
export function allUnderstand(
  view: MembersView | undefined,
  datacenter: string,
  tag = SUPPORT_TAG,
): boolean {
  let found = false;
  for (const { tags, status } of view?.members.values() ?? []) {
    if (tags['role'] !== 'consul' || tags['dc'] !== datacenter) continue;
    if (status === 'left' || status === 'leaving') continue;
    if (tags[tag] !== '1') return false;
    found = true;
  }
  return found;
}

/**
 * Whether federation states can be used. It is false at first and never becomes false again after
 * it was set. The actor `federation-support` sets it, endpoints read it, and leader duties wait for
 * it.
 */
export class SupportLatch {
  /** Resolves as soon as it is set. */
  readonly whenLatched: Promise<void>;
  #latched = false;
  #resolve: () => void = () => {};

  constructor() {
    this.whenLatched = new Promise((resolve) => {
      this.#resolve = resolve;
    });
  }

  get latched(): boolean {
    return this.#latched;
  }

  set(): void {
    this.#latched = true;
    this.#resolve();
  }
}
