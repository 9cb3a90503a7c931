/**
 * `login` and `logout` on a laptop. The hub is verified first, by the pin of the line or by the CA of an
 * earlier login. Only then does the laptop send a guest's secret, or begin the login at a provider.
 */

import * as z from 'zod/mini';
import { textOf } from '../../base/errors/text.ts';
import { blank, commandLine, inSentence, mobius } from '../../base/shell/command.ts';
import { splitHostPort } from '../../base/text/host-port.ts';
import { printable } from '../../base/text/printable.ts';
import { SECOND_MS } from '../../base/time.ts';
import { isAuthorityOf, pinOf } from '../../federation/joining/authority.ts';
import { ask } from '../../federation/joining/redeem.ts';
import { HubClient } from '../../federation/laptops/client.ts';
import { HubDialer } from '../../federation/laptops/dial.ts';
import { addressOf, type Session } from '../../federation/laptops/files.ts';
import {
  isAddress,
  type LoginLine,
  looksLikeLoginLine,
  readLoginLine,
} from '../../federation/laptops/line.ts';
import { type KnownHub, PEOPLE_ALPN } from '../../federation/laptops/protocol.ts';
import { describeEnd, isSessionOver, readHubAnswer } from '../../federation/laptops/session.ts';
import { createCommandLogin, withProxy } from '../../federation/paths/far-dial.ts';
import { placed, verbOf } from '../../wire/http/api.ts';
import { UnexpectedStatusError } from '../../wire/http/client.ts';
import { discard } from '../../world/join.ts';
import type { AgentApi } from '../agent-api.ts';
import { type Change, CommandError, type Laptop, type Terminal } from '../command.ts';
import { filesOf, openSession } from './session.ts';

/** A step of a login may have to wait for the provider. */
const ANSWER_MS = 35 * SECOND_MS;
const LOGOUT_MS = 10 * SECOND_MS;

const tokenAnswer = z.object({ SecretID: z.string() });

export interface ProviderLogin {
  /** A flag that the user has given for it, if any. */
  readonly flag: string | undefined;
  /** Runs the login through this API, and resolves with the JSON of its token. */
  run(api: Pick<AgentApi, 'read'>): Promise<unknown>;
}

export async function logInAtHub(
  laptop: Laptop,
  given: string,
  provider: ProviderLogin,
  terminal: Terminal,
): Promise<void> {
  const { world } = laptop;
  const files = filesOf(laptop);
  const { hub: known, secret, isMoved } = await findHub(laptop, given);
  if (secret !== '' && provider.flag !== undefined)
    throw new CommandError(
      `-${provider.flag} is for a login at a provider, and this is the line of a guest.`,
    );
  await files.requireWritable();
  // A damaged session is replaced by this login.
  const former = await files.readSession().catch(() => undefined);
  // A guest could not log in again.
  const isResumed =
    former?.hub.authority === known.authority &&
    provider.flag === undefined &&
    (isMoved || (former.isGuest && isAddress(given)));
  if (isResumed && (await resume(laptop, { ...former, hub: known }, terminal))) return;
  let token = '';
  const client = new HubClient(world, new HubDialer(world, known), () => token);
  try {
    const api = apiOf(client);
    const created = await (secret === ''
      ? provider.run(api)
      : api.read('POST /v1/people/redeem', {}, JSON.stringify({ Secret: secret })));
    token = tokenAnswer.parse(created).SecretID;
    const person = readPerson(created);
    // A guest's line works once, so the session is stored before anything else can fail.
    const session = { hub: known, token, ...person };
    await files.saveSession(session);
    if (former !== undefined) await endFormer(laptop, former, terminal);
    const { hub } = readHubAnswer(known, await api.read('GET /v1/internal/people/hub'));
    await files.updateHub(known, hub);
    const { Groups, EndsAt } = await api.read('GET /v1/people/session');
    terminal.out(describeLogin(session, Groups ?? [], EndsAt));
  } catch (cause) {
    if (!(cause instanceof UnexpectedStatusError)) throw cause;
    const reason = cause.body.replace(/^(rpc error making call: )+/, '').trim();
    throw new CommandError(printable(`${known.datacenter} has answered: ${reason}`), { cause });
  } finally {
    client.close();
  }
}

/** Goes on with a session at this address of its hub. False if it has ended. */
async function resume(laptop: Laptop, session: Session, terminal: Terminal): Promise<boolean> {
  const { client } = openSession(laptop, session);
  try {
    const api = apiOf(client);
    const { Groups, EndsAt } = await api.read('GET /v1/people/session');
    const { hub } = readHubAnswer(session.hub, await api.read('GET /v1/internal/people/hub'));
    await filesOf(laptop).saveSession({ ...session, hub });
    terminal.out(describeLogin(session, Groups ?? [], EndsAt));
    return true;
  } catch (cause) {
    if (!isSessionOver(cause)) throw cause;
    // A former guest may have got an account.
    if (session.isGuest) terminal.err(`${describeEnd(session)}\n`);
    return false;
  } finally {
    client.close();
  }
}

function readPerson(token: unknown): Pick<Session, 'name' | 'isGuest'> {
  const person = z.object({ Name: z.string(), Method: z.optional(z.string()) });
  const { Person } = z.object({ Person: z.nullish(person) }).parse(token);
  if (!Person) throw new CommandError('This auth method makes tokens for programs, not sessions.');
  return { name: Person.Name, isGuest: !Person.Method };
}

function describeLogin({ name, hub }: Session, groups: readonly string[], endsAt: string): string {
  const until = `${new Date(endsAt).toISOString().slice(0, 16).replace('T', ' ')} UTC`;
  const inGroups = groups.length === 0 ? '' : `, in ${groups.join(', ')}`;
  const reach = commandLine(mobius('reach', { all: true }, '1080'));
  return `${printable(`Logged in at ${hub.datacenter} as ${name}${inGroups}, until ${until}.`)}\nTo open your services, run: ${reach}\n`;
}

interface FoundHub {
  readonly hub: KnownHub;
  readonly secret: string;
  /** Whether a known hub has proved its CA at a new address. */
  readonly isMoved?: true;
}

async function findHub(laptop: Laptop, given: string): Promise<FoundHub> {
  if (!looksLikeLoginLine(given)) {
    const hub = await filesOf(laptop).findHub(given);
    if (hub !== undefined) return { hub, secret: '' };
    const guessed = isAddress(given) ? await filesOf(laptop).guessHub(given) : undefined;
    const moved = guessed && { ...guessed, addresses: [given] };
    const doubt = moved ? await findDoubt(laptop, moved) : '';
    if (moved && doubt === '') return { hub: moved, secret: '', isMoved: true };
    const [print, use] = [mobius('people line'), mobius('login', {}, blank('LINE'))].map(
      inSentence,
    );
    throw new CommandError(
      `This laptop does not know ${printable(given.slice(0, 100))} yet, so it could not tell that hub from a false one. Ask its operator for the line that ${print} prints, and run ${use}.${doubt}`,
    );
  }
  const line = readLoginLine(given);
  if (line === undefined)
    throw new CommandError('The line was altered or cut short. Copy all of it again.');
  const { datacenter, addresses, secret } = line;
  return { hub: { datacenter, addresses, authority: await fetchAuthority(laptop, line) }, secret };
}

/** A sentence, unless the hub proves its CA at its address. */
function findDoubt({ world }: Laptop, hub: KnownHub): Promise<string> {
  return new HubDialer(world, hub).openAt(splitHostPort(addressOf(hub)), PEOPLE_ALPN).then(
    (stream) => {
      discard(stream);
      return '';
    },
    (error: unknown) =>
      printable(` As a new address of ${hub.datacenter}, it has failed: ${textOf(error)}.`),
  );
}

/** Any host may answer this question, so its answer counts only if it has the hash of the line. */
async function fetchAuthority(laptop: Laptop, { datacenter: host, addresses, pin }: LoginLine) {
  const world = withProxy(laptop.world, createCommandLogin());
  const problems: string[] = [];
  for (const address of addresses) {
    try {
      const { Authority, Failure } = await ask(
        world,
        { address, host, caPem: [] },
        { Redeem: null },
      );
      if (Failure !== '') throw new Error(Failure);
      if (isAuthorityOf(host, Authority) && pinOf(Authority) === pin) return Authority;
      problems.push(
        `${address} does not have the CA that the line names. Either that is another host, or ${host} has replaced its CA: ask its operator for a new line`,
      );
    } catch (error) {
      problems.push(`${address}: ${textOf(error)}`);
    }
  }
  throw new CommandError(
    printable(`Cannot verify ${host}, so no secret was sent. ${problems.join('; ')}.`),
  );
}

function apiOf(client: HubClient): Pick<AgentApi, 'read'> {
  return {
    read: async (key, values, body) => {
      const { path } = placed(key, values ?? {});
      const request = { method: verbOf(key), path, timeoutMs: ANSWER_MS, ...(body && { body }) };
      return JSON.parse((await client.expectOk(request)).body.toString('utf8'));
    },
  };
}

/** Resolves with whether the session had lasted until now. */
async function endAtHub(laptop: Laptop, stored: Session): Promise<boolean> {
  const { client } = openSession(laptop, stored);
  try {
    await client.expectOk({ method: 'POST', path: '/v1/acl/logout', timeoutMs: LOGOUT_MS });
    return true;
  } catch (error) {
    if (isSessionOver(error)) return false;
    throw error;
  } finally {
    client.close();
  }
}

/** Nobody could end that session later, since its token is no longer stored. */
async function endFormer(laptop: Laptop, former: Session, terminal: Terminal): Promise<void> {
  const whose = printable(`session of ${former.name} at ${former.hub.datacenter}`);
  await endAtHub(laptop, former).then(
    (hadLasted) => hadLasted && terminal.err(`Ended the former ${whose}, and its calls.\n`),
    (error: unknown) =>
      terminal.err(
        `Warning: the former ${whose} lasts until it expires: ${printable(textOf(error))}.\n`,
      ),
  );
}

export async function logOutAtHub(
  laptop: Laptop,
  stored: Session,
  terminal: Terminal,
): Promise<Change> {
  const files = filesOf(laptop);
  const { name, hub, isGuest } = stored;
  await endAtHub(laptop, stored).catch((cause: unknown) => {
    throw new CommandError(
      printable(
        `You are still logged in: ${textOf(cause)}. Try again later. If ${hub.datacenter} is gone for good, delete session.json in ${files.directory}.`,
      ),
      { cause },
    );
  });
  await files.removeSession();
  const again = isGuest ? '' : ` ${inSentence(mobius('login', {}, addressOf(hub)))} logs in again.`;
  terminal.out(`${printable(`Logged ${name} out of ${hub.datacenter}.${again}`)}\n`);
  return { changed: true, note: '' };
}
