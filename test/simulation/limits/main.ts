/**
 * The program of `worst-values.test.ts`. It plays the cases whose names match its first argument, and
 * every Nth of the others if N is the second. It prints a line of JSON before and after each.
 */

import { writeSync } from 'node:fs';
import { pathText } from '../../../src/model/limits/fields.ts';
import { SOME } from '../../../src/model/limits/limits.ts';
import { STORED_RECORDS } from '../../../src/model/limits/stored-records.ts';
import { type Case, casesOf, filled, fitting, type Json, jsonOf } from './cases.ts';
import { Server } from './server.ts';
import type { Subject, Way } from './subject.ts';
import { SCENE, SUBJECTS } from './subjects.ts';

export interface Played {
  readonly name: string;
  /** Absent before the case is played. */
  readonly faults?: readonly string[];
  /** The sizes that were stored. The record's other rules refuse many of the values. */
  readonly stored?: readonly number[];
  readonly cpuMs?: number;
  readonly slowest?: Server['slowest'];
}

/** A new server takes over after so many bytes, because the simulated disk is in memory. */
const WRITTEN_BYTES_MAX = 24 * 1024 * 1024;
const LIMIT_WORDS = /is too (long|large): it|is nested too deeply: it/;

const [pattern = '', every = '0'] = process.argv.slice(2);
const report = (played: Played): number => writeSync(1, `${JSON.stringify(played)}\n`);

async function prepared(earlier?: Server): Promise<Server> {
  const server = await Server.start(earlier);
  for (const [line, body] of SCENE) {
    const { status, text } = await server.write(line, jsonOf(body));
    if (status !== 200) throw new Error(`${line}: ${text}`);
  }
  return server;
}

/** Writes a value, changes its state, reads everything and removes it. Returns the refusal, if any. */
async function live(server: Server, subject: Subject, value: Json, way: Way, worst?: Case) {
  const since = server.now;
  const { status, text } = await subject.write(server, value, way);
  if (status !== 200) return text;
  await subject.change?.(server, value, way);
  await server.beat();
  const names = subject.names(value, text);
  if (worst !== undefined) await server.readAll(names, since);
  if (worst?.title.endsWith('nesting')) await server.readIndented(names);
  const removedAt = server.now;
  const removed = await server.write(...subject.removal(value, text));
  if (removed.status !== 200)
    server.faults.push(`it cannot be removed: ${removed.text.slice(0, 120)}`);
  await server.beat();
  await server.readMemories(`since=${removedAt}`);
  return undefined;
}

/** Stores the value at its limit, or a part of its items, in the first sample whose rules allow it. */
async function playAtLimit(server: Server, subject: Subject, worst: Case) {
  const { limit, isCount } = worst;
  const [best = {}, ...others] = fitting(subject.samples, worst);
  // A config entry limits its items and their nested objects together.
  const parts = isCount ? [2, 4, 8].map((part) => limit / part - 1) : [];
  const attempts = [
    ...[limit, ...parts].map((size) => ({ sample: best, size })),
    ...(isCount && limit > SOME ? [] : others).map((sample) => ({ sample, size: limit })),
  ];
  for (const { sample, size } of attempts) {
    const refusal = await live(server, subject, filled(sample, worst, size), 'limited', worst);
    if (refusal === undefined) return { sample, stored: [size] };
    if (LIMIT_WORDS.test(refusal)) server.faults.push(`at the limit: ${refusal.slice(0, 200)}`);
  }
  return { sample: best, stored: [] };
}

/** Returns the sizes that were stored. */
async function play(server: Server, subject: Subject, worst: Case): Promise<readonly number[]> {
  const { limit, beyond, path } = worst;
  const { sample, stored } = await playAtLimit(server, subject, worst);
  const sized = (size: number) => filled(sample, worst, size);
  const refusal = await live(server, subject, sized(limit + 1), 'limited');
  const field = path.findLast((step) => !step.startsWith('[')) ?? '';
  // A record's own rules may refuse it first, but only if they have refused it at the limit too.
  const isNamed = refusal?.includes(field) && refusal.includes(`at most ${limit}`);
  if (refusal === undefined || (!isNamed && stored[0] === limit)) {
    server.faults.push(`one past the limit: ${refusal?.slice(0, 200) ?? 'it is accepted'}`);
  }
  if (subject.needsValid && stored[0] !== limit) return stored;
  const isStored = (await live(server, subject, sized(beyond), 'beyond', worst)) === undefined;
  return isStored ? [...stored, beyond] : stored;
}

/** Reports what has gone wrong with `server` during `work`. */
async function noted(name: string, server: Server, work: () => Promise<readonly number[]>) {
  report({ name });
  server.slowest = { ms: 0, step: '' };
  const before = process.cpuUsage();
  const stored = await work();
  const { user, system } = process.cpuUsage(before);
  report({
    name,
    stored,
    cpuMs: Math.round((user + system) / 1_000),
    slowest: server.slowest,
    faults: [...new Set(server.faults.splice(0))],
  });
}

/** The history has gathered the changes of many cases. */
function readWholeHistory(title: string, server: Server): Promise<void> {
  return noted(`${title}, the whole history`, server, async () => {
    await server.readMemories('limit=1000');
    return [];
  });
}

let place = 0;
function isChosen(name: string): boolean {
  place += 1;
  return new RegExp(pattern).test(name) || place % Number(every) === 0;
}

let server = await prepared();
for (const subject of SUBJECTS) {
  const { record, title = record, fields = /./, samples } = subject;
  const codec = STORED_RECORDS.get(record);
  if (codec === undefined) throw new Error(`${record} is no stored record`);
  const cases = casesOf(codec).filter(
    (worst) => fields.test(pathText(worst.path)) && isChosen(`${title}, ${worst.title}`),
  );
  if (cases.length === 0 && every === '0') continue;
  await noted(`${title}, its samples`, server, async () => {
    for (const sample of samples) {
      const refusal = await live(server, subject, jsonOf(sample) as Json, 'limited');
      if (refusal !== undefined) server.faults.push(`a sample is refused: ${refusal}`);
    }
    return [];
  });
  for (const worst of cases) {
    await noted(`${title}, ${worst.title}`, server, () => play(server, subject, worst));
    if (server.writtenBytes < WRITTEN_BYTES_MAX) continue;
    await readWholeHistory(title, server);
    server = await prepared(server);
  }
}
await readWholeHistory('at the end', server);
