/**
 * The tags by which a node tells its LAN pool which program it runs. Consul
 * keeps and passes on tags that it does not know.
 *
 *     mobius=9.9.9:0a1b2c3d   release and commit
 *     mobius_run=5f0c2a9e     if a service manager starts the node again when it exits
 *
 * The run is new at each start. It shows that a node has restarted, and it binds an order to restart
 * to one process, so that a late or repeated order has no effect.
 */

import { MOBIUS_COMMIT, MOBIUS_VERSION } from '../../base/version.ts';
import type { Tags } from './consul-tags.ts';

const RELEASE_TAG = 'mobius';
const RUN_TAG = 'mobius_run';
/** Any member can set any tag, and these are printed. */
const RELEASE_FORM = /^(\d[\w.+-]{0,31}):([0-9a-f]{0,40}\+?)$/;
const RUN_FORM = /^[0-9a-f]{8}$/;

export const RUN_BYTES = 4;

/** `run` is empty if the node cannot restart itself. */
export function releaseTags(run: string): Tags {
  return {
    [RELEASE_TAG]: `${MOBIUS_VERSION}:${MOBIUS_COMMIT}`,
    ...(run !== '' && { [RUN_TAG]: run }),
  };
}

/** Such as `9.9.9 (0a1b2c3d)`. Empty for Consul. */
export function releaseOf(tags: Tags): string {
  const [, version = '', commit = ''] = RELEASE_FORM.exec(tags[RELEASE_TAG] ?? '') ?? [];
  return commit === '' ? version : `${version} (${commit})`;
}

/** Empty if the node cannot restart itself. */
export function runOf(tags: Tags): string {
  return RUN_FORM.exec(tags[RUN_TAG] ?? '')?.[0] ?? '';
}
