/** One run of a check that uses HTTP/2: gRPC's health service, or a ping. */

import { textOf } from '../../../base/errors/text.ts';
import { framed } from '../../../wire/grpc/frames.ts';
import { GRPC_CODES, GrpcError } from '../../../wire/grpc/status.ts';
import { message, text } from '../../../wire/protobuf-message.ts';
import type { Http2Answer, Http2Client } from '../../../world/world.ts';
import type { ProbeRun } from '../../local/definitions.ts';
import { dial, type ProbeWorld, secured, splitAddress, TimeLimit } from './connect.ts';
import type { ProbeResult } from './result.ts';

type Http2Run = Extract<ProbeRun, { kind: 'grpc' | 'h2ping' }>;

export async function probePing(deps: ProbeWorld, run: Http2Run): Promise<ProbeResult> {
  try {
    await withClient(deps, run, run.address, (client) => client.ping());
    return { status: 'passing', output: 'HTTP2 ping was successful' };
  } catch (error) {
    const text = textOf(error);
    const what = text.startsWith('dial ')
      ? `Failed to dial to ${run.address}`
      : 'HTTP2 ping failed';
    return { status: 'critical', output: `${what}: ${text}` };
  }
}

const HEALTH_REQUEST = message({ service: [1, text] });

/** Answers of `grpc.health.v1.Health/Check`, by number. */
const SERVING_STATUS = ['UNKNOWN', 'SERVING', 'NOT_SERVING', 'SERVICE_UNKNOWN'];

export async function probeGrpc(deps: ProbeWorld, run: Http2Run): Promise<ProbeResult> {
  const slash = run.address.indexOf('/');
  const server = slash < 0 ? run.address : run.address.slice(0, slash);
  const service = slash < 0 ? '' : run.address.slice(slash + 1);
  try {
    const answer = await withClient(deps, run, server, (client) =>
      client.request(healthHeaders(server, run.secure), framed(HEALTH_REQUEST.encode({ service }))),
    );
    const status = servingStatus(answer);
    return status === 'SERVING'
      ? { status: 'passing', output: `gRPC check ${run.address}: success` }
      : { status: 'critical', output: `gRPC ${run.address} serving status: ${status}` };
  } catch (error) {
    return { status: 'critical', output: callText(error) };
  }
}

async function withClient<T>(
  deps: ProbeWorld,
  run: Http2Run,
  address: string,
  use: (client: Http2Client) => Promise<T>,
): Promise<T> {
  const limit = new TimeLimit(deps.world, run.timeoutMs, 'context deadline exceeded');
  let client: Http2Client | undefined;
  const used = async (): Promise<T> => {
    const plain = limit.watch(await dial(deps.world, address, run.timeoutMs));
    const { host } = splitAddress(address);
    const stream = run.secure ? await secured(deps, plain, host, run, ['h2']) : plain;
    client = await deps.world.network.http2Client(stream);
    return use(client);
  };
  try {
    return await Promise.race([used(), limit.over]);
  } finally {
    limit.end();
    client?.close();
  }
}

function healthHeaders(server: string, secure: boolean): Readonly<Record<string, string>> {
  return {
    ':method': 'POST',
    ':scheme': secure ? 'https' : 'http',
    ':authority': server,
    ':path': '/grpc.health.v1.Health/Check',
    'content-type': 'application/grpc',
    te: 'trailers',
  };
}

/** Throws when the call has failed. */
function servingStatus({ headers, body }: Http2Answer): string {
  const code = headers['grpc-status'];
  if (code !== '0') {
    const name = code ? GRPC_CODES[Number(code)] : undefined;
    const desc =
      name === undefined
        ? `unexpected HTTP status code received from server: ${headers[':status'] ?? 'none'}`
        : decodeURIComponent(headers['grpc-message'] ?? '');
    throw new GrpcError(name ?? 'Unknown', desc);
  }
  // Field 1 of the response is the status; if it is missing, the status is 0.
  return SERVING_STATUS[body[5] === 0x08 ? (body[6] ?? 0) : 0] ?? String(body[6]);
}

function callText(error: unknown): string {
  const text = textOf(error);
  if (error instanceof GrpcError) return `rpc error: code = ${error.code} desc = ${text}`;
  if (text === 'context deadline exceeded') {
    return `rpc error: code = DeadlineExceeded desc = ${text}`;
  }
  const reason = text.startsWith('dial ') ? `transport: Error while dialing ${text}` : text;
  return `rpc error: code = Unavailable desc = connection error: desc = ${JSON.stringify(reason)}`;
}
