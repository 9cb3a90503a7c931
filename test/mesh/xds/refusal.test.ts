/** Goal: Envoys log why their stream was refused in readable form. They do not decode the text. */

import { connect } from 'node:http2';
import { expect, it } from 'vitest';
import { answerXds } from '../../../src/mesh/xds/grpc.ts';
import { listenXds } from '../../../src/mesh/xds/listen.ts';
import { createNodeWorld } from '../../../src/world/node/node-world.ts';

const PATH = '/envoy.service.discovery.v3.AggregatedDiscoveryService/DeltaAggregatedResources';

/** The headers of the answer to a call, which is refused if it is one of xDS. */
async function answerTo(path: string) {
  const listener = await listenXds({
    at: { address: '127.0.0.1', port: 0 },
    ...createNodeWorld(),
    answering: async () => (call) =>
      answerXds(call, (stream) => stream.refuse('PermissionDenied', `lacks 'write' on "100 % ü"`)),
    failed: () => {},
  });
  const client = connect(`http://127.0.0.1:${listener.endpoint.port}`);
  const call = client.request({
    ':method': 'POST',
    ':path': path,
    'content-type': 'application/grpc',
    te: 'trailers',
  });
  const headers = await new Promise<Readonly<Record<string, unknown>>>((resolve, reject) => {
    call.on('response', resolve);
    call.on('error', reject);
  });
  client.destroy();
  listener.close();
  return headers;
}

it('encodes only the characters of a refusal that gRPC does not permit', async () => {
  const headers = await answerTo(PATH);
  expect(headers['grpc-status']).toBe('7');
  expect(headers['grpc-message']).toBe(`lacks 'write' on "100 %25 %C3%BC"`);
});

it.each([
  ['dataplane.DataplaneService/GetSupportedDataplaneFeatures', 'needs the address of a server'],
  ['internal.peerstream.PeerStreamService/StreamResources', 'peers connect with TLS'],
])('names the missing part for %s', async (method, text) => {
  expect((await answerTo(`/hashicorp.consul.${method}`))['grpc-message']).toContain(text);
});
