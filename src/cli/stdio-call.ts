/**
 * `reach -stdio`: joins one call to the standard input and output, as ssh's `ProxyCommand` needs it.
 *
 * The command is the sidecar of that one call. It reads a certificate and the instances from its agent,
 * and dials as a sidecar does. It opens no port and registers nothing, so a kill leaves nothing behind.
 */

import { namesUnknownToken } from '../acl/errors.ts';
import { textOf } from '../base/errors/text.ts';
import { printable } from '../base/text/printable.ts';
import { SECOND_MS } from '../base/time.ts';
import { reachSettings } from '../mesh/own/reach-settings.ts';
import { ProxyAgentClient } from '../mesh/proxy/agent-client.ts';
import { UpstreamDialer } from '../mesh/proxy/dialer.ts';
import { calledParty } from '../mesh/proxy/owners.ts';
import { type HttpRequest, ok } from '../wire/http/client.ts';
import { silentLog } from '../world/log/log.ts';
import { pause } from '../world/pause.ts';
import type { StandardStream } from '../world/stream-types.ts';
import type { ByteStream, Clock, World } from '../world/world.ts';
import type { AgentApi } from './agent-api.ts';
import { CommandError } from './command.ts';
import { targetText } from './own-sidecars.ts';
import { type CallGrounds, followGrounds } from './stdio-rights.ts';

/** ssh sends SIGHUP as it exits. Its last bytes and the end of its input then get this long. */
const HANG_UP_MS = 2 * SECOND_MS;
/** How long a call waits for the token that replaces a deleted one, and how often it asks for that. */
const NEXT_TOKEN_MS = 10 * SECOND_MS;
const ASK_AGAIN_MS = 100;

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

/** Runs `work` with the agent and the token that the command finds at this moment. */
type UsingAgent = <Result>(work: (api: AgentApi) => Promise<Result>) => Promise<Result>;

interface Opened extends CallGrounds {
  readonly far: ByteStream;
}

interface NotOpened {
  readonly error: unknown;
  /** Whether the agent had let the command call under this name. */
  readonly hasAccess: boolean;
  /** Set if an agent has answered that it does not know this token. */
  readonly unknown: 'token of the command' | 'token of the call' | undefined;
}

/**
 * Resolves with the exit code, and rejects if the call is refused or cut off.
 *
 * A rotation deletes both tokens that the call needs, and may do so while it is set up. Nothing has been
 * sent by then, so the command begins again. It then finds its own next token in the data directory at
 * once, but a secondary offers the deleted token of the call until replication has caught up.
 */
export async function callOverStdio(
  world: CallWorld,
  usingAgent: UsingAgent,
  call: StdioCall,
  near: StandardStream,
): Promise<number> {
  const { clock } = world;
  const untilMs = clock.monotonic() + NEXT_TOKEN_MS;
  let refusedToken: string | undefined;
  for (;;) {
    const exitCode = await usingAgent(async (api) => {
      const opened = await open(world, api, call);
      if ('far' in opened) return carryCall(clock, near, opened, explanationsOf(api, call));
      const { token } = api.connection;
      const isNew = opened.unknown === 'token of the command' && token !== refusedToken;
      const mayPass = isNew || opened.unknown === 'token of the call';
      if (isNew) refusedToken = token;
      if (mayPass && clock.monotonic() < untilMs) return undefined;
      throw opened.hasAccess ? await explainRefusal(api, call, opened.error) : opened.error;
    });
    if (exitCode !== undefined) return exitCode;
    await pause(clock, ASK_AGAIN_MS);
  }
}

/** The errors for a call that has ended before its first answer, and after it. */
type Explanations = Record<'refused' | 'cutOff', (cause: Error) => Promise<Error>>;

function explanationsOf(api: AgentApi, call: StdioCall): Explanations {
  return {
    refused: (cause) => explainRefusal(api, call, cause),
    cutOff: async (cause) =>
      new CommandError(`${describe(call)} was cut off: ${textOf(cause)}.`, { cause }),
  };
}

/** Joins a call that has been dialed to the standard streams. Resolves with the exit code. */
export async function carryCall(
  clock: Clock,
  near: StandardStream,
  opened: Opened,
  { refused, cutOff }: Explanations,
): Promise<number> {
  const ending = await joinStreams(clock, near, opened);
  if (ending.kind === 'unusable') {
    const text = `The standard input or output has failed: ${textOf(ending.error)}.`;
    throw new CommandError(text, { cause: ending.error });
  }
  if (ending.kind !== 'cut') return Number(ending.kind !== 'complete');
  // In TLS 1.3, a sidecar refuses a caller only after the handshake.
  throw await (ending.hasAnswered ? cutOff : refused)(ending.error);
}

function describe(call: StdioCall): string {
  return printable(`The call from ${call.As} to ${targetText(call)}`);
}

/** Gets the token for the call, reads a certificate and the instances with it, and dials. */
async function open(world: CallWorld, api: AgentApi, call: StdioCall): Promise<Opened | NotOpened> {
  let hasAccess = false;
  let unknown: NotOpened['unknown'];
  // The dialer sums up what has failed, so its own error may no longer name the token.
  const noting = <Answer>(token: string, answer: Promise<Answer>): Promise<Answer> =>
    answer.catch((error: unknown) => {
      if (namesUnknownToken(textOf(error))) {
        unknown = token === '' ? 'token of the command' : 'token of the call';
      }
      throw error;
    });
  try {
    const asked = { service: call.Service, as: call.As, in: call.Datacenter };
    const access = api.read('GET /v1/agent/call-access/{service}', asked);
    const { Token: token, IsNew: isEarly = false, ...place } = await noting('', access);
    hasAccess = true;
    const expectOk = (request: HttpRequest) =>
      noting(token, api.ask({ ...request, ...(token !== '' && { token }) }).then(ok));
    const { clock } = world;
    const agent = new ProxyAgentClient({ client: { expectOk }, clock, log: silentLog });
    const [settings] = reachSettings({ ...call, ...place, Host: '', Port: 0 }).listeners;
    const dialer = new UpstreamDialer({ world, agent, isEarly, needsEnvoy: () => {} });
    const identity = await agent.identity(call.As);
    const far = await dialer.dial(settings, identity);
    const owner = { service: call.As, own: identity.own, called: calledParty(far.tls, identity) };
    if (token === '') return { far, owner, agent };
    const client = { expectOk: (request: HttpRequest) => api.ask(request).then(ok) };
    const ofCommand = new ProxyAgentClient({ client, clock, log: silentLog });
    const askAccess = () => ofCommand.send('GET /v1/agent/call-access/{service}', asked);
    return { far, owner, agent, command: { agent: ofCommand, askAccess } };
  } catch (error) {
    return { error, hasAccess, unknown };
  }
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
function joinStreams(clock: Clock, near: StandardStream, opened: Opened): Promise<Ending> {
  const { far } = opened;
  let unfollow = (): void => {};
  const ended = new Promise<Ending>((resolve) => {
    let hasAnswered = false;
    let isHungUp = false;
    let isBroken = false;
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
      // The program may not read the last answer before it has written all.
      broken: () => {
        isBroken = true;
        near.resume();
      },
      closed: (error) => {
        if (error === undefined)
          void (flushed ?? near.end()).then(() => resolve({ kind: 'complete' }));
        else resolve(isHungUp ? { kind: 'hung up' } : { kind: 'cut', error, hasAnswered });
      },
    });
    near.listen(
      {
        data: (chunk) => {
          if (!far.write(chunk) && !isBroken) near.pause();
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
    unfollow = followGrounds(clock, opened, (error) =>
      abort({ kind: 'cut', error, hasAnswered: true }),
    );
  });
  return ended.finally(unfollow);
}
