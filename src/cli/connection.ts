/**
 * Which agent a command asks, and with which token: those that flags and variables name, or else
 * those of the node that `start` keeps in its data directory: the one in the working directory, or
 * else that of `service install`. Without any of these, a person who is logged in asks the hub.
 */

import { diagnosisToken } from '../acl/diagnosis.ts';
import { textOf } from '../base/errors/text.ts';
import { parseGoBool } from '../base/go/bool.ts';
import { decodeFile } from '../base/text/file.ts';
import { printable } from '../base/text/printable.ts';
import type { Flags } from '../config/flag-syntax.ts';
import { NODE_FILES } from '../federation/joining/node-files.ts';
import type { Session } from '../federation/laptops/files.ts';
import { codeOf } from '../world/errors.ts';
import type { Disk } from '../world/world.ts';
import { CommandError, type Terminal } from './command.ts';
import { sessionCode } from './laptop/session.lazy.ts';
import { loneAddressIn } from './lone-address.ts';
import { readRemembered } from './service/remembered.ts';

export const DEFAULT_API = 'http://127.0.0.1:8500';
export const DEFAULT_DATA_DIR = './mobius-data';

export interface Invocation {
  readonly flags: Flags;
  readonly terminal: Terminal;
  readonly disk: Disk;
  /**
   * `named`: never the token of the data directory. `none`: no token at all. `host`: on a node
   * without a management token, the one with which the node itself works. Otherwise a command
   * that only reads uses the diagnosis token of such a node (`src/acl/diagnosis.ts`).
   */
  readonly token?: 'named' | 'none' | 'host';
}

export interface Connection {
  /** With its scheme. */
  readonly url: string;
  /** '' if there is none. */
  readonly token: string;
  /** Set if the token is that of the data directory. */
  readonly tokenFile?: string;
  /** Set beside `tokenFile` for a command that only reads: a server that is behind takes only this one. */
  readonly diagnosisToken?: string;
  /** Set if the agent is that of a data directory of `start`, and belongs to a federation. */
  readonly isStarted?: true;
  /** A sentence on what was taken from the data directory. Absent if there is no node. */
  readonly origin?: string;
  /** Set if the command asks a hub with the session of a person. */
  readonly session?: Session;
}

/**
 * The directory's token goes only to its agent. No other secret goes there unless the agent or the
 * directory was named, or root has installed it: a directory that happens to be here must not
 * redirect it.
 */
export async function connectionOf(invocation: Invocation): Promise<Connection> {
  const { flags, terminal, disk } = invocation;
  const { environment } = terminal;
  const withScheme = (address: string): string => {
    const url = address.includes('://') ? address : `http://${address}`;
    // `CONSUL_HTTP_SSL` has precedence over an `http` scheme in the address.
    return truth(environment, 'CONSUL_HTTP_SSL') ? url.replace(/^http:/, 'https:') : url;
  };
  const address = flags.string('http-addr') ?? environment['CONSUL_HTTP_ADDR'];
  const token = invocation.token === 'none' ? '' : await namedToken(invocation);
  const named = { url: withScheme(address ?? DEFAULT_API), token: token ?? '' };
  const found = await findNode(disk, flags.string('data-dir'));
  // It may be that of another user.
  if ('problem' in found) return { ...named, origin: found.problem };
  if (found.node === undefined && address === undefined && token === undefined)
    return (await findSession(terminal)) ?? named;
  const { directory, node, isChosen } = found;
  if (node === undefined) return named;
  const url = withScheme(node.api);
  const hasSecret = token !== undefined || Boolean(environment['CONSUL_HTTP_AUTH']);
  const isOpen = address === undefined && (isChosen || !hasSecret);
  if (!isOpen && named.url.replace(/\/$/, '') !== url) {
    const remedy = address === undefined ? ' To use it with your token, add -data-dir.' : '';
    return { ...named, origin: `${directory} was not used: its agent is at ${url}.${remedy}` };
  }
  const agent = `Used the agent of ${directory}, at ${url},`;
  if (node.isAlone)
    return { url, token: token ?? '', origin: `Used the agent of ${directory}, at ${url}.` };
  if (token)
    return { url, token, isStarted: true, origin: `${agent} with the token that you have named.` };
  if (
    token === undefined &&
    invocation.token === 'host' &&
    node.token === '' &&
    node.ownToken !== ''
  ) {
    return {
      url,
      token: node.ownToken,
      isStarted: true,
      origin: `${agent} with the token of that node.`,
    };
  }
  const diagnoses = token === undefined && invocation.token === undefined && terminal.onlyReads;
  const diagnosis = diagnoses && node.agentToken !== '' ? diagnosisToken(node.agentToken) : '';
  if (diagnosis !== '' && node.token === '') {
    const origin = `${agent} with the diagnosis token of that node.`;
    return { url, token: diagnosis, isStarted: true, origin };
  }
  if (token !== undefined || invocation.token === 'named' || node.token === '') {
    return { url, token: '', isStarted: true, origin: `${agent} without a token.` };
  }
  return {
    url,
    token: node.token,
    tokenFile: node.tokenFile,
    ...(diagnosis !== '' && { diagnosisToken: diagnosis }),
    isStarted: true,
    origin: `${agent} with the token in ${node.tokenFile}.`,
  };
}

async function findSession({ laptop }: Terminal): Promise<Connection | undefined> {
  // After `sudo -u`, the home directory may be one that the user cannot enter.
  const isThere = await laptop?.world.disk
    .exists(`${laptop.directory}/session.json`)
    .catch(() => false);
  const session = laptop && isThere && (await sessionCode().filesOf(laptop).readSession());
  if (!session) return undefined;
  const { hub, name, token } = session;
  const origin = printable(
    `Used the session of ${name} at ${hub.datacenter}. For a local agent, add -http-addr.`,
  );
  return { url: `https://${hub.addresses[0]}`, token, origin, session, isStarted: true };
}

type FoundNode =
  | { readonly problem: string; readonly isDenied?: boolean }
  | {
      readonly directory: string;
      readonly node: StartedNode | undefined;
      readonly isChosen: boolean;
    };

/** Throws only for a directory that was `named`. */
async function findNode(disk: Disk, named: string | undefined): Promise<FoundNode> {
  const found = await lookInto(disk, named ?? DEFAULT_DATA_DIR, named !== undefined);
  const isEmpty = 'node' in found && found.node === undefined;
  if (named !== undefined) {
    if ('problem' in found) throw new CommandError(found.problem);
    if (isEmpty)
      throw new CommandError(
        `${named} holds no node of a federation, and no other server runs in it. "mobius start" starts one.`,
      );
    return found;
  }
  // After `sudo -u`, the working directory is often one that the user may not enter.
  if ('node' in found ? !isEmpty : !found.isDenied) return found;
  try {
    const service = await readRemembered(disk);
    if (!service?.isInstalled) return found;
    const installed = await lookInto(disk, service.dataDir, true);
    // A server without a federation has no token, so another user can still try the default address.
    if (!service.isFederated) return 'node' in installed ? installed : found;
    if ('node' in installed || !installed.isDenied) return installed;
    return { problem: `${installed.problem}. Use sudo, or name a token.` };
  } catch (error) {
    return { problem: textOf(error) };
  }
}

async function lookInto(disk: Disk, directory: string, isChosen: boolean): Promise<FoundNode> {
  try {
    return { directory, node: await nodeIn(disk, directory), isChosen };
  } catch (error) {
    const isDenied = codeOf(error) === 'EACCES';
    return { problem: `${directory} cannot be read: ${textOf(error)}`, isDenied };
  }
}

interface StartedNode {
  readonly api: string;
  readonly tokenFile: string;
  /** '' on an invited node. */
  readonly token: string;
  /** It is in the data directory anyway. The token of a server can create every other token. */
  readonly ownToken: string;
  readonly agentToken: string;
  /** Set for a server without a federation, which has no tokens. */
  readonly isAlone?: true;
}

function fieldsOf(record: string | undefined): Readonly<Record<string, unknown>> {
  try {
    return (record && JSON.parse(record)) || {};
  } catch {
    // The error of the parser could quote a token.
    throw new Error(
      `${NODE_FILES.record[0]} is damaged. Restart the node, which repairs it or prints a remedy`,
    );
  }
}

async function nodeIn(disk: Disk, directory: string): Promise<StartedNode | undefined> {
  const record = await ownedText(disk, `${directory}/${NODE_FILES.record[0]}`);
  const { api, replicationToken, agentToken } = fieldsOf(record?.text);
  if (typeof api !== 'string' || api === '') return loneNodeIn(disk, directory);
  const tokenFile = `${directory}/${NODE_FILES.managementToken[0]}`;
  const ownToken = String(replicationToken || agentToken || '');
  const held = await ownedText(disk, tokenFile);
  // Whoever owns the record chooses the address. With a link, that user could have any file sent there.
  if (held !== undefined && record?.owner !== undefined && held.owner !== record.owner) {
    const [token, node] = [NODE_FILES.managementToken[0], NODE_FILES.record[0]];
    throw new Error(
      `${token} does not belong to the user ${record.owner}, who owns ${node}, so it is not sent to the agent of that user. If you have copied it there, give it to that user with chown`,
    );
  }
  const token = held?.text.trim() ?? '';
  return { api, tokenFile, ownToken, agentToken: String(agentToken || ''), token };
}

async function loneNodeIn(disk: Disk, directory: string): Promise<StartedNode | undefined> {
  const api = await loneAddressIn(disk, directory);
  if (api === undefined) return undefined;
  return { api, tokenFile: '', token: '', ownToken: '', agentToken: '', isAlone: true };
}

/** Both come from the open file, because a path can be changed between two calls. */
async function ownedText(disk: Disk, path: string) {
  if (!(await disk.exists(path))) return undefined;
  const file = await disk.open(path, 'read');
  try {
    const text = Buffer.from(await file.read(0, await file.size())).toString('utf8');
    return { text, owner: await file.otherOwner?.() };
  } finally {
    await file.close();
  }
}

/**
 * A file has precedence over a token, and flags have precedence over the environment, as in Consul
 * 1.16. An empty flag or file gives '', so that a script's mistake does not gain it all rights.
 */
async function namedToken({ flags, terminal, disk }: Invocation): Promise<string | undefined> {
  const { CONSUL_HTTP_TOKEN: variable, CONSUL_HTTP_TOKEN_FILE: file } = terminal.environment;
  const token =
    (await readText(disk, flags.string('token-file')))?.trim() ||
    flags.string('token') ||
    (await readText(disk, file))?.trim() ||
    variable;
  return token || (flags.has('token-file') || flags.has('token') || file ? '' : undefined);
}

export async function readText(disk: Disk, path: string | undefined): Promise<string | undefined> {
  if (path === undefined || path === '') return undefined;
  // PowerShell saves a token as UTF-16.
  return decodeFile(await disk.readFile(path));
}

/** Reads a boolean variable. An invalid value throws, so that a typing error cannot disable TLS. */
export function truth(environment: Terminal['environment'], name: string): boolean | undefined {
  const text = environment[name];
  if (text === undefined || text === '') return undefined;
  const value = parseGoBool(text);
  if (value === null) throw new CommandError(`${name} must be true or false, got ${text}`);
  return value;
}
