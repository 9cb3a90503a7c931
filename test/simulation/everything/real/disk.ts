/**
 * The disk of a host: ext4 in an image file, so that it can be full and can lose what was not
 * synced. Programs see it through a mount that can hang; the test uses it directly.
 */

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { type HangingMount, hangingMount } from '../../../interop/hung-mount.ts';
import type { Namespaces } from './namespaces.ts';

/** The image is sparse, and so is the file that fills the disk. */
const SIZE = '4G';
// These scripts get the image as $1, and the place of its file system as $2.
const FORMAT = `mkfs.ext4 -q -m 0 -N 16384 -J size=4 -E lazy_itable_init=1,lazy_journal_init=1 "$1" ${SIZE}`;
const MOUNT = 'mkdir -p "$2"; mount -n -o loop,noinit_itable "$1" "$2"';
/** `EXT4_IOC_SHUTDOWN` with `EXT4_GOING_FLAGS_NOLOGFLUSH`: neither data nor journal are written. */
const SHUT_DOWN = `perl -e 'open D, "<", shift; $how = pack "L", 2; ioctl D, 0x8004587d, $how or die $!' "$2"`;
/** The kernel may still hold the former image, and would mount its dead file system again. */
const RENEW = 'umount -n -l "$2"; cp --sparse=always "$1" "$1.new"; mv "$1.new" "$1"';
const FILL = `fallocate -l ${SIZE} "$2/ballast" || cat /dev/zero >>"$2/ballast" || sync "$2/ballast"`;

interface Plan {
  /** Where the programs of the host see the disk. */
  readonly home: string;
  readonly image: string;
  readonly canHang: boolean;
}

export class Disk {
  readonly #namespaces: Namespaces;
  readonly #home: string;
  readonly #image: string;
  readonly #canHang: boolean;
  /** Where ext4 is mounted. */
  readonly #files: string;
  #mirror: HangingMount | undefined;
  #isHung = false;

  constructor(namespaces: Namespaces, { home, image, canHang }: Plan) {
    this.#namespaces = namespaces;
    this.#home = home;
    this.#image = image;
    this.#canHang = canHang;
    this.#files = canHang ? `${home}.files` : home;
  }

  /** The words before a program of the host, which then runs in the home directory. */
  get enter(): readonly string[] {
    return [...this.#namespaces.enter, ...(this.#mirror?.enter ?? []), 'env', '-C', this.#home];
  }

  async format(): Promise<void> {
    await this.#shell(FORMAT);
    await this.#mount();
  }

  /** Drops all that is not on the image yet, and mounts that again, as the next boot would. */
  async cutPower(): Promise<void> {
    await this.#shell(SHUT_DOWN);
    await this.#mirror?.close();
    await this.#shell(RENEW);
    await this.#mount();
  }

  fill(): Promise<void> {
    return this.#shell(FILL);
  }

  giveRoom(): void {
    this.remove(`${this.#home}/ballast`);
  }

  async hang(): Promise<void> {
    this.#isHung = true;
    await this.#mirror?.hang();
  }

  resume(): void {
    this.#isHung = false;
    this.#mirror?.resume();
  }

  below(directory: string): readonly string[] {
    if (!fs.existsSync(this.#direct(directory))) return [];
    const entries = fs.readdirSync(this.#direct(directory), { withFileTypes: true });
    const paths = entries.flatMap((entry) => {
      const path = join(directory, entry.name);
      if (entry.isDirectory()) return this.below(path);
      return entry.isFile() ? [path] : [];
    });
    return paths.sort();
  }

  read(path: string): Buffer | undefined {
    try {
      return fs.readFileSync(this.#direct(path));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
      throw error;
    }
  }

  write(path: string, content: Uint8Array | string): void {
    const unfinished = `${this.#home}/unfinished`;
    fs.mkdirSync(this.#direct(dirname(path)), { recursive: true, mode: 0o700 });
    fs.writeFileSync(this.#direct(unfinished), content, { mode: 0o600, flush: true });
    this.move(unfinished, path);
  }

  move(from: string, to: string): void {
    fs.renameSync(this.#direct(from), this.#direct(to));
    this.#syncAbove(to);
  }

  remove(path: string): void {
    fs.rmSync(this.#direct(path), { recursive: true, force: true });
    this.#syncAbove(path);
  }

  #syncAbove(path: string): void {
    const directory = fs.openSync(this.#direct(dirname(path)), 'r');
    fs.fsyncSync(directory);
    fs.closeSync(directory);
  }

  /** The path by which this process reaches a file of the host. */
  #direct(path: string): string {
    if (!`${join(path)}/`.startsWith(`${this.#home}/`)) {
      throw new Error(`${path} is not on the disk at ${this.#home}`);
    }
    return `/proc/${this.#namespaces.pid}/root${this.#files}${join(path).slice(this.#home.length)}`;
  }

  async #mount(): Promise<void> {
    await this.#shell(MOUNT);
    if (this.#canHang) this.#mirror = await hangingMount(this.#home, this.#namespaces, 'disk');
    if (this.#isHung) await this.hang();
  }

  #shell(script: string): Promise<void> {
    return this.#namespaces.shell(script, this.#image, this.#files);
  }
}
