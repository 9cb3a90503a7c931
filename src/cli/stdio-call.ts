/**
 * `reach -stdio`: joins one call to the standard input and output, as ssh's `ProxyCommand` needs it.
 *
 * The command is the sidecar of that one call. It reads a certificate and the instances from its agent,
 * and dials as a sidecar does. It opens no port and registers nothing, so a kill leaves nothing behind.
 */

import { ACL_NOT_FOUND } from '../acl/errors.ts';
import { textOf } from '../base/errors/text.ts';
import { printable } from '../base/text/printable.ts';
import { SECOND_MS } from '../base/time.ts';
import { reachSettings } from '../mesh/own/registrations.ts';
import { ProxyAgentClient } from '../mesh/proxy/agent-client.ts';
import { UpstreamDialer } from '../mesh/proxy/dialer.ts';
import { type HttpAnswer, type HttpRequest, ok } from '../wire/http/client.ts';
import { silentLog } from '../world/log/log.ts';
import type { StandardStream } from '../world/stream-types.ts';
import type { ByteStream, Clock, World } from '../world/world.ts';
import type { AgentApi } from './agent-api.ts';
import { CommandError } from './command.ts';
import { targetText } from './own-sidecars.ts';

/** ssh sends SIGHUP as it exits. Its last bytes and the end of its input then get this long. */
const HANG_UP_MS = 2 * SECOND_MS;

type CallWorld = Pick<World, 'network' | 'clock' | 'random'>;

export interface StdioCall {
  readonly As: string;
  readonly Service: string;
  readonly Datacenter: string;
}

type Ending =
  | { readonly kind: 'complete' | 'hung up' }
  | { readonly kind: 'cut'; readonly error: Error; readonly hasAnswered: boolean }
  | { readonly kind: 'unusable'; readonly error: Error };

/** Resolves with the exit code, and rejects if the call is refused or cut off. */
export async function callOverStdio(
  world: CallWorld,
  api: AgentApi,
  call: StdioCall,
  near: StandardStream,
): Promise<number> {
  const { Token, ...place } = await readAccess(api, call);
  const far = await dial(world, api, { ...call, ...place }, Token).catch(async (error: unknown) => {
    throw await explainRefusal(api, call, error);
  });
  const ending = await joinStreams(world.clock, near, far);
  if (ending.kind === 'unusable') {
    const text = `The standard input or output has failed: ${textOf(ending.error)}.`;
    throw new CommandError(text, { cause: ending.error });
  }
  if (ending.kind !== 'cut') return Number(ending.kind !== 'complete');
  // In TLS 1.3, a sidecar refuses a caller only after the handshake.
  if (!ending.hasAnswered) throw await explainRefusal(api, call, ending.error);
  throw new CommandError(`${describe(call)} was cut off: ${textOf(ending.error)}.`, {
    cause: ending.error,
  });
}

function readAccess(api: AgentApi, call: StdioCall) {
  const asked = { service: call.Service, as: call.As, in: call.Datacenter };
  return api.read('GET /v1/agent/call-access/{service}', asked);
}

/** A client with the token of the call. A rotation may delete that meanwhile, so it then takes the next one. */
function clientOfCall(api: AgentApi, call: StdioCall, firstToken: string) {
  let present = firstToken;
  const expectOk = async (request: HttpRequest): Promise<HttpAnswer> => {
    const token = present;
    try {
      return ok(await api.ask({ ...request, ...(token !== '' && { token }) }));
    } catch (error) {
      if (token === '' || !textOf(error).includes(ACL_NOT_FOUND)) throw error;
      if (present === token) present = (await readAccess(api, call)).Token;
      if (present === token) throw error;
      return expectOk(request);
    }
  };
  return { expectOk };
}

function describe(call: StdioCall): string {
  return printable(`The call from ${call.As} to ${targetText(call)}`);
}

async function dial(
  world: CallWorld,
  api: AgentApi,
  call: StdioCall & { readonly IsPeer: boolean },
  token: string,
): Promise<ByteStream> {
  const client = clientOfCall(api, call, token);
  const agent = new ProxyAgentClient({ client, clock: world.clock, log: silentLog });
  const [settings] = reachSettings({ ...call, Host: '', Port: 0 }).listeners;
  const dialer = new UpstreamDialer({ world, agent, needsEnvoy: () => {} });
  return dialer.dial(settings, await agent.identity(call.As));
}

/** A closed connection gives no reason, so the agent walks the call hop by hop, as `troubleshoot call` does. */
async function explainRefusal(api: AgentApi, call: StdioCall, cause: unknown): Promise<Error> {
  const asked = { service: call.Service, as: call.As, in: call.Datacenter };
  // If the agent finds no reason, the error of the call itself is all that is known.
  const failed = await api.read('GET /v1/agent/troubleshoot/{service}', asked).then(
    (hops) => hops?.find(({ OK }) => !OK),
    () => undefined,
  );
  const reason = failed
    ? `fails at the ${failed.Hop}: ${printable(failed.Text)}\nRemedy: ${printable(failed.Remedy)}`
    : `has failed: ${textOf(cause)}.`;
  return new CommandError(`${describe(call)} ${reason}`, { cause });
}

/** Copies both ways, with backpressure, and passes the end of each direction on by itself. */
function joinStreams(clock: Clock, near: StandardStream, far: ByteStream): Promise<Ending> {
  return new Promise((resolve) => {
    let hasAnswered = false;
    let isHungUp = false;
    let flushed: Promise<void> | undefined;
    const abort = (ending: Ending): void => {
      resolve(isHungUp ? { kind: 'hung up' } : ending);
      far.reset();
    };
    far.listen({
      data: (chunk) => {
        hasAnswered = true;
        if (!near.write(chunk)) far.pause();
      },
      end: () => {
        flushed = near.end();
        // Nobody would know that a Ctrl-D is still expected.
        if (near.isTerminal) far.end();
      },
      drain: () => near.resume(),
      closed: (error) => {
        if (error === undefined)
          void (flushed ?? near.end()).then(() => resolve({ kind: 'complete' }));
        else resolve(isHungUp ? { kind: 'hung up' } : { kind: 'cut', error, hasAnswered });
      },
    });
    near.listen(
      {
        data: (chunk) => {
          if (!far.write(chunk)) near.pause();
        },
        end: () => far.end(),
        drain: () => far.resume(),
        closed: (error) => abort({ kind: 'unusable', error }),
      },
      () => {
        isHungUp = true;
        clock.setTimeout(() => {
          // The signal may then be that of a terminal that has closed, while ssh goes on.
          if (near.ignoresHangUp) isHungUp = false;
          else abort({ kind: 'hung up' });
        }, HANG_UP_MS);
      },
    );
  });
}
