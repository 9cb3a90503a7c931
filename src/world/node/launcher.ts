/**
 * The entry point of the program. Short commands have a small file each, which is loaded directly.
 * For everything else, this file loads the whole bundle next to it. V8 spends most of the startup
 * time on compiling, so the compiled code is cached, in one file for each first word of the command
 * line and each version of Node: next to the program or, if that folder is not writable, in the
 * user's cache folder. Without a cache file everything works, but starts a little slower.
 */

import {
  closeSync,
  existsSync,
  fstatSync,
  mkdirSync,
  openSync,
  readSync,
  renameSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { Script } from 'node:vm';
import { setOptimizer, tuneForRequests, tuneForStart } from './engine.ts';
import { unsupported } from './supported.ts';

/** Digest of the bundle, for the name of the cache file: V8 itself only compares source lengths. */
declare const BUNDLE_DIGEST: string;

/**
 * When a long-running server writes the cache file. All code that its start needs is compiled by
 * then; later V8 drops what is no longer used.
 */
const STARTED_MS = 5_000;
/** First words of the commands that keep a data folder. */
const KEEP_DATA = ['agent', 'start', 'demo'];

// As in `main.ts`, but before the time that the bundle takes to compile.
process.on('SIGUSR1', () => {});

const word = firstWord();
const isGateway = word === 'connect' && process.argv[3] === 'gateway';
const short = join(__dirname, 'commands', `${isGateway ? 'connect-gateway' : word}.cjs`);
const refusal = unsupported(process, KEEP_DATA.includes(word) ? 'agent' : 'other');
if (refusal !== undefined) {
  process.stderr.write(`${refusal}\n`);
  process.exitCode = 1;
} else if (existsSync(short)) require(short);
else startWhole();

/**
 * The first word of the command line. For completion, shells pass the line in the environment. A
 * word without a space after it is then still incomplete, and not a command.
 */
function firstWord(): string {
  const line = process.env['COMP_LINE'];
  if (line !== undefined) return /^\s*\S+\s+([a-z-]+)\s/.exec(line)?.[1] ?? 'completion';
  return /^[a-z-]+$/.exec(process.argv[2] ?? 'start')?.[0] ?? 'other';
}

function startWhole(): void {
  tuneForStart();
  const bundle = join(__dirname, 'mobius.cjs');
  const name = `${word}-${process.version}-${process.arch}-${BUNDLE_DIGEST}.cache`;
  const places = cacheFolders().map((place) => join(place, name));
  const owners = [process.getuid?.(), statSync(bundle).uid];
  const cachedData = places.map((place) => compiledBefore(place, owners)).find(Boolean);
  const script = new Script(asFunction(bundle), {
    filename: bundle,
    ...(cachedData && { cachedData }),
  });
  if (cachedData !== undefined) release(cachedData);
  if (cachedData === undefined || script.cachedDataRejected === true) keepLater(script, places);
  // Runs after the timer of `keepLater`: a cache file is valid only with the flags of the start.
  setTimeout(tuneForRequests, STARTED_MS).unref();
  // Until the actors are built (`main.ts`), or at most until `tuneForRequests`.
  if (word === 'agent' || word === 'start') setOptimizer('off');
  script.runInThisContext()(module.exports, require, module);
}

function asFunction(file: string): string {
  const bytes = readBetween('(function (exports, require, module) {', file, '\n})');
  // The build emits only ASCII, which is read fastest as latin1.
  const text = bytes.toString('latin1');
  release(bytes);
  return text;
}

/** Reads the file into its place: joining texts would copy megabytes once more. */
function readBetween(head: string, file: string, tail: string): Buffer<ArrayBuffer> {
  const descriptor = openSync(file, 'r');
  const size = head.length + fstatSync(descriptor).size + tail.length;
  const bytes = Buffer.from(new ArrayBuffer(size, { maxByteLength: size }));
  let end = bytes.write(head);
  for (let read = -1; read !== 0; end += read) {
    read = readSync(descriptor, bytes, end, bytes.length - tail.length - end, null);
  }
  closeSync(descriptor);
  return bytes.subarray(0, end + bytes.write(tail, end));
}

/** The megabytes would otherwise stay until the first full garbage collection. */
function release(bytes: Buffer<ArrayBuffer>): void {
  bytes.buffer.resize(0);
}

function cacheFolders(): readonly string[] {
  const { HOME, XDG_CACHE_HOME } = process.env;
  const users = XDG_CACHE_HOME || (HOME && join(HOME, '.cache'));
  return users ? [__dirname, join(users, 'mobius')] : [__dirname];
}

/** Only reads files of this user or of the program's owner, because V8 runs their content. */
function compiledBefore(
  file: string,
  owners: readonly (number | undefined)[],
): Buffer<ArrayBuffer> | undefined {
  try {
    return owners.includes(statSync(file).uid) ? readBetween('', file, '') : undefined;
  } catch {
    return undefined;
  }
}

function keepLater(script: Script, places: readonly string[]): void {
  let isKept = false;
  const keep = (): void => {
    if (isKept) return;
    isKept = true;
    // The next start accepts the file only if the flags are those with which it reads it.
    setOptimizer('on');
    const compiled = script.createCachedData();
    places.some((place) => written(place, compiled));
  };
  setTimeout(keep, STARTED_MS).unref();
  process.once('exit', (code) => {
    if (code === 0) keep();
  });
}

/** Several processes may do this at once, so each writes its own file and then renames it. */
function written(file: string, compiled: Buffer): boolean {
  const own = `${file}.${process.pid}`;
  try {
    mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
    writeFileSync(own, compiled);
    renameSync(own, file);
    return true;
  } catch {
    // The folder is not writable, or the disk is full.
    return false;
  }
}
