/** The gRPC services of a server on a loopback address, and a client like that of client agents. */

import {
  type AdmitCall,
  type GrpcDeps,
  serverPortGrpc,
} from '../../../src/server/grpc/services.ts';
import { framed } from '../../../src/wire/grpc/frames.ts';
import type { GrpcServer } from '../../../src/wire/grpc/server.ts';
import { statusOf } from '../../../src/wire/grpc/status.ts';
import { createNodeWorld } from '../../../src/world/node/node-world.ts';
import type { ByteStream, Http2Client, Http2Headers } from '../../../src/world/world.ts';
import { StoreHarness } from '../store/store-harness.ts';

export const SUBSCRIBE = '/subscribe.StateChangeSubscription/Subscribe';

/** A call in progress, and what it has received. */
export interface TestCall {
  /** Messages without their frames. */
  readonly messages: readonly Buffer[];
  readonly headers: () => Http2Headers | undefined;
  /** Status code and message; `null` while the call is open. */
  readonly status: () => ReturnType<typeof statusOf>;
  /** Resolves when this many messages have arrived. */
  until(count: number): Promise<void>;
  ended(): Promise<NonNullable<ReturnType<typeof statusOf>>>;
  pause(): void;
  resume(): void;
  cancel(): void;
}

export interface GrpcFixture {
  readonly harness: StoreHarness;
  readonly server: GrpcServer;
  dial(): Promise<ByteStream>;
  connect(): Promise<Http2Client>;
}

export function grpcFixture(more: Partial<GrpcDeps> = {}, admit?: AdmitCall): GrpcFixture {
  const { clock, network } = createNodeWorld();
  const harness = new StoreHarness();
  const deps: GrpcDeps = {
    datacenter: 'dc1',
    store: harness.store,
    clock,
    acls: null,
    rpc: { call: () => Promise.reject(new Error('no other server')) },
    restored: async () => {},
    remote: { forward: () => Promise.reject(new Error('no other datacenter')) },
    ...more,
  };
  const server = serverPortGrpc(network, deps, admit);
  const listening = network.listenTcp({ address: '127.0.0.1', port: 0 }, (stream) => {
    void server.serve(stream);
  });
  const dial = async (): Promise<ByteStream> => {
    const { port } = (await listening).endpoint;
    return network.connectTcp({ host: '127.0.0.1', port, timeoutMs: 10_000 });
  };
  const connect = async (): Promise<Http2Client> => network.http2Client(await dial());
  return { harness, server, dial, connect };
}

export function callOf(
  client: Http2Client,
  path: string,
  message: Uint8Array,
  metadata: Http2Headers = {},
): TestCall {
  const messages: Buffer[] = [];
  const looks = new Set<() => void>();
  let rest = Buffer.alloc(0);
  let headers: Http2Headers | undefined;
  let status: ReturnType<typeof statusOf> = null;
  const changed = (): void => {
    for (const look of looks) look();
  };
  const call = client.open(
    {
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc',
      te: 'trailers',
      ...metadata,
    },
    framed(message),
    {
      headers: (received) => {
        headers = received;
        status = statusOf(received);
        changed();
      },
      data: (chunk) => {
        rest = Buffer.concat([rest, chunk]);
        while (rest.length >= 5 && rest.length >= 5 + rest.readUInt32BE(1)) {
          const end = 5 + rest.readUInt32BE(1);
          messages.push(rest.subarray(5, end));
          rest = rest.subarray(end);
        }
        changed();
      },
      ended: (trailers, error) => {
        status ??= statusOf(trailers) ?? { code: 'Unavailable', text: String(error) };
        changed();
      },
    },
  );
  const when = (ready: () => boolean): Promise<void> =>
    new Promise((resolve) => {
      const look = (): void => {
        if (!ready()) return;
        looks.delete(look);
        resolve();
      };
      looks.add(look);
      look();
    });
  return {
    messages,
    headers: () => headers,
    status: () => status,
    until: (count) => when(() => messages.length >= count),
    ended: async () => {
      await when(() => status !== null);
      return status ?? { code: 'Unknown', text: '' };
    },
    ...call,
  };
}
