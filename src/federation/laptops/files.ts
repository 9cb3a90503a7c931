/**
 * The two files of a laptop. `hubs.json` has the hubs that it knows, and stays after a logout.
 * `session.json` has the token of the session. Only `login` writes that one, so no running process can
 * bring back a session that has ended. The keys of certificates are never written.
 */

import * as z from 'zod/mini';
import { textOf } from '../../base/errors/text.ts';
import { splitHostPort } from '../../base/text/host-port.ts';
import { codeOf } from '../../world/errors.ts';
import type { Disk } from '../../world/world.ts';
import { isAddress } from './line.ts';
import type { KnownHub } from './protocol.ts';

const FORMAT = 1;
/** The hubs that are remembered. The one whose last login is oldest is forgotten. */
const HUBS_MAX = 32;

const hubsFile = z.object({
  format: z.literal(FORMAT),
  hubs: z.array(
    z.object({
      datacenter: z.string(),
      addresses: z.array(z.string().check(z.refine(isAddress))).check(z.minLength(1)),
      authority: z.string(),
    }),
  ),
});
const sessionFile = z.object({
  format: z.literal(FORMAT),
  hub: z.string(),
  /** The datacenter of the hub. */
  datacenter: z.string(),
  name: z.string(),
  isGuest: z.boolean(),
  token: z.string().check(z.minLength(1)),
});

export interface Session {
  readonly hub: KnownHub;
  readonly name: string;
  readonly isGuest: boolean;
  readonly token: string;
}

export class LaptopFiles {
  readonly directory: string;
  readonly #disk: Disk;

  constructor(disk: Disk, directory: string) {
    this.#disk = disk;
    this.directory = directory;
  }

  /** The hub at this address or host, or of this datacenter. Of several, the one with the latest login. */
  async findHub(name: string): Promise<KnownHub | undefined> {
    const wanted = name.toLowerCase();
    const namesOf = ({ addresses, datacenter }: KnownHub) => [
      datacenter,
      ...addresses.flatMap((one) => [one, splitHostPort(one).host]),
    ];
    const hubs = await this.#readHubs();
    return hubs.find((hub) => namesOf(hub).some((one) => one.toLowerCase() === wanted));
  }

  /** The hub that a new address probably belongs to: that of the same host, or else that of the latest login. */
  async guessHub(address: string): Promise<KnownHub | undefined> {
    return (await this.findHub(splitHostPort(address).host)) ?? (await this.#readHubs())[0];
  }

  async saveHub(hub: KnownHub): Promise<void> {
    const others = (await this.#readHubs()).filter((one) => addressOf(one) !== addressOf(hub));
    await this.#write('hubs', { format: FORMAT, hubs: [hub, ...others].slice(0, HUBS_MAX) });
  }

  /** Stores a hub's new CA or addresses, unless a login has replaced that hub meanwhile. */
  async updateHub(before: KnownHub, after: KnownHub): Promise<void> {
    const isSame = (one: KnownHub) =>
      addressOf(one) === addressOf(before) && one.authority === before.authority;
    const hubs = await this.#readHubs();
    if (!hubs.some(isSame)) return;
    await this.#write('hubs', {
      format: FORMAT,
      hubs: hubs.map((one) => (isSame(one) ? after : one)),
    });
  }

  async readSession(): Promise<Session | undefined> {
    const stored = await this.#read('session', sessionFile.parse);
    if (stored === undefined) return undefined;
    const { name, isGuest, token } = stored;
    const hub = (await this.#readHubs()).find(
      (one) => addressOf(one) === stored.hub && one.datacenter === stored.datacenter,
    );
    if (hub !== undefined) return { hub, name, isGuest, token };
    throw this.#damaged('session', new Error('its hub is not known'));
  }

  async saveSession({ hub, ...session }: Session): Promise<void> {
    // The token of a former session must never go to the hub that takes over its address.
    await this.removeSession();
    await this.saveHub(hub);
    const place = { hub: addressOf(hub), datacenter: hub.datacenter };
    await this.#write('session', { format: FORMAT, ...place, ...session });
  }

  removeSession(): Promise<void> {
    return this.#disk.remove(this.#pathOf('session'));
  }

  /** Rejects if a session could not be stored, so that no guest's line is used up for nothing. */
  async requireWritable(): Promise<void> {
    await this.#write('hubs', { format: FORMAT, hubs: await this.#readHubs() });
  }

  async #readHubs(): Promise<readonly KnownHub[]> {
    return (await this.#read('hubs', hubsFile.parse))?.hubs ?? [];
  }

  async #read<Content>(name: string, parse: (json: unknown) => Content) {
    const path = this.#pathOf(name);
    const bytes = await this.#disk.readFile(path).catch((cause: unknown) => {
      if (codeOf(cause) === 'ENOENT') return undefined;
      throw new Error(`${path} cannot be read: ${textOf(cause)}`, { cause });
    });
    try {
      return bytes && parse(JSON.parse(Buffer.from(bytes).toString('utf8')));
    } catch {
      // The error of the parser could quote the token.
      throw this.#damaged(name, undefined);
    }
  }

  async #write(name: string, content: object): Promise<void> {
    const path = this.#pathOf(name);
    try {
      await this.#disk.makeDirectory(this.directory);
      await this.#disk.writeFileAtomic(path, Buffer.from(`${JSON.stringify(content, null, 2)}\n`));
    } catch (cause) {
      throw new Error(`${path} cannot be written: ${textOf(cause)}`, { cause });
    }
  }

  #damaged(name: string, cause: Error | undefined): Error {
    const text = `${this.#pathOf(name)} is damaged, or of a later release. Delete it, and log in again`;
    return new Error(text, { cause });
  }

  #pathOf(name: string): string {
    return `${this.directory}/${name}.json`;
  }
}

/** The address by which the person knows the hub. */
export function addressOf({ addresses }: KnownHub): string {
  return addresses[0] ?? '';
}
