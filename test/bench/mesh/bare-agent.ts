/** Bare programs in the place of a server and its client agent. They show what Node allows. */

import { join } from 'node:path';
import { typeOf } from '../../../src/mesh/xds/codec.ts';
import { CLUSTER_TYPE, ENDPOINT_TYPE, LISTENER_TYPE } from '../../../src/mesh/xds/envoy.ts';
import { framed } from '../../../src/wire/grpc/frames.ts';
import { NETWORK } from '../../interop/program.ts';
import { FOLDER, listening, type Mesh, startBare } from './agents.ts';

export type Agents = Pick<Mesh, 'title' | 'side' | 'host' | 'pids'>;

export const BARE = 'bare Node';

/** About the sizes that a proxy with one upstream gets. */
const RESOURCE_BYTES = { [CLUSTER_TYPE]: 2_500, [ENDPOINT_TYPE]: 200, [LISTENER_TYPE]: 2_500 };

function responseOf([typeUrl, bytes]: readonly [string, number]): readonly [string, string] {
  const type = typeOf('envoy.service.discovery.v3.DeltaDiscoveryResponse');
  const resources = [{ name: 'api.internal.bare', resource: { value: Buffer.alloc(bytes) } }];
  return [
    typeUrl,
    framed(type.encode({ typeUrl, nonce: '1', resources }).finish()).toString('base64'),
  ];
}

export async function startBareAgents(): Promise<Agents> {
  const host = `${NETWORK}.70.2`;
  const [server, http, xds] = [`${host}:8300`, `${host}:8500`, `${host}:8502`];
  const places = [http, server, join(FOLDER.path, 'bare.log')];
  const responses = JSON.stringify(Object.entries(RESOURCE_BYTES).map(responseOf));
  const pids = [
    await listening(startBare('bare-leaves.cjs', 'server', ...places), server),
    await listening(startBare('bare-leaves.cjs', 'agent', ...places), http),
    await listening(startBare('bare-xds.cjs', xds, responses), xds),
  ];
  return { title: BARE, side: 'ours', host, pids };
}
