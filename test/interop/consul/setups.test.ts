/**
 * Goal: a configuration of Consul starts the same agent here. Each setup of the table is started
 * with both programs; sockets, files, responses with their headers, and errors have to be equal,
 * except for the differences in the table.
 */

import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { afterAll, describe, expect, it } from 'vitest';
import { testCertificate } from '../../support/protocols/tls-files.ts';
import { recordedConsul } from '../peers/reference.ts';
import {
  killProgram,
  NETWORK,
  type Program,
  pause,
  startCommand,
  startProgram,
  temporaryFolder,
  until,
} from '../program.ts';
import type { Setup, Unlike } from '../setups/setup.ts';
import { EARLIER, LATER, SETUPS } from '../setups/table.ts';
import {
  ask,
  general,
  look,
  type Place,
  placed,
  type VisibleState,
} from '../setups/visible-state.ts';

const RUNS = [
  { reference: recordedConsul('setups', '1.9.1'), later: LATER },
  { reference: recordedConsul('setups', '1.16.4'), later: EARLIER },
];
type Run = (typeof RUNS)[number];
const START_LIMIT_MS = 30_000;
/** It takes a while until checks, watches and the catalog are equal. */
const SAME_LIMIT_MS = 45_000;
const POLL_MS = 200;
const ALWAYS_ASKED = ['GET /v1/agent/services', 'GET /v1/agent/checks'];

const BASE = {
  node_name: 'the-node',
  node_id: '00000000-0000-4000-8000-000000000001',
  data_dir: 'FOLDER/data',
  bind_addr: 'HOST',
  client_addr: 'HOST',
  disable_update_check: true,
  performance: { raft_multiplier: 1 },
};

const folder = temporaryFolder();
afterAll(() => folder.remove());
const certificate = testCertificate('server.dc1.consul', 'localhost');

interface Agent {
  readonly place: Place;
  readonly api: string;
  readonly program: Program;
}

/** Writes the files and starts the agent. */
function started(setup: Setup, place: Place, start: (args: string[]) => Program): Agent {
  const files: Readonly<Record<string, string | object>> = {
    'config/0-base.json': BASE,
    'cert.pem': certificate.certPem,
    'key.pem': certificate.keyPem,
    ...setup.files,
  };
  for (const [name, content] of Object.entries(files)) {
    const path = join(place.folder, name);
    mkdirSync(dirname(path), { recursive: true });
    const text = typeof content === 'string' ? content : JSON.stringify(content);
    writeFileSync(path, placed(text, place));
  }
  const flags = (setup.flags ?? []).map((flag) => placed(flag, place));
  const program = start(['agent', '-config-dir', join(place.folder, 'config'), ...flags]);
  return { place, program, api: placed(setup.api ?? 'http://HOST:8500', place) };
}

/** Servers are ready when they have a leader. */
async function ready(setup: Setup, { program, api }: Agent): Promise<void> {
  const wanted = JSON.stringify(setup.files).includes('bootstrap') ? /:8300/ : /./;
  await until('the start or the refusal', START_LIMIT_MS, async () => {
    if (program.child.exitCode !== null) return true;
    const answer = await ask(api, 'GET /v1/status/leader').catch(() => undefined);
    return answer !== undefined && wanted.test(answer.text);
  });
}

/** Removes the known differences from names and texts. */
function without(unlike: readonly Unlike[], sight: VisibleState): VisibleState {
  const plain = (text: string) =>
    unlike.reduce((left, { text: one }) => left.replace(one, ''), text);
  const entries = Object.entries(sight).map(([name, text]) => [plain(name), plain(text)]);
  return Object.fromEntries(entries.filter(([name]) => name !== ''));
}

/** The entries of `sight` that `other` lacks or has with another text. */
function notIn(other: VisibleState, sight: VisibleState): VisibleState {
  return Object.fromEntries(Object.entries(sight).filter(([name, text]) => other[name] !== text));
}

/** Without the addresses and the key pair of this run, which a recording must not have. */
async function seen(setup: Setup, { program, place, api }: Agent): Promise<VisibleState> {
  const sight = await look(program, place, api, [...ALWAYS_ASKED, ...(setup.asks ?? [])]);
  const lasting = (text: string) =>
    text
      .replaceAll(`${NETWORK}.`, 'NETWORK.')
      .replace(certificate.certPem.trim(), 'CERTIFICATE')
      .replace(certificate.keyPem.trim(), 'KEY');
  return Object.fromEntries(
    Object.entries(sight).map(([name, text]) => [lasting(name), lasting(text)]),
  );
}

/** Compares both until they are equal; at the time limit it returns the last results. */
async function compared(
  setup: Setup,
  later: readonly Unlike[],
  ours: Agent,
  theirSight: () => Promise<VisibleState>,
) {
  const end = Date.now() + SAME_LIMIT_MS;
  for (;;) {
    const sights = await Promise.all([seen(setup, ours), theirSight()]);
    const both = sights.map((sight) => without(later, sight));
    const [our = {}, their = {}] = both.map((sight) => without(setup.unlike ?? [], sight));
    const complete = JSON.stringify(sights[1]).includes(setup.shows ?? '');
    const same = isDeepStrictEqual(our, their);
    if ((same && complete) || Date.now() > end) return { sight: sights[1], both, our, their };
    await pause(POLL_MS);
  }
}

const placeOf = (group: number, number: number): Place => ({
  host: `${NETWORK}.${group}.${number + 1}`,
  folder: join(folder.path, `${group}-${number}`),
});

/** What Consul shows once it is equal to our agent, or else at the time limit. */
async function observe(consul: string, setup: Setup, run: Run, place: Place, ours: Agent) {
  const env = { ...process.env, CHECKPOINT_DISABLE: '1' };
  const theirs = started(setup, place, (args) => startCommand(consul, args, env));
  try {
    await ready(setup, theirs);
    const { exitCode } = theirs.program.child;
    const output = exitCode === null ? '' : general(theirs.program.lines.join('\n'), place);
    if (setup.startsOnlyHere !== undefined) return { exitCode, output, sight: {} };
    // Some requests change what others show, and a recording must have the lasting state.
    await Promise.all([seen(setup, ours), seen(setup, theirs)]);
    const { sight } = await compared(setup, run.later, ours, () => seen(setup, theirs));
    return { exitCode, output, sight };
  } finally {
    await killProgram(theirs.program);
  }
}

async function expectSame(setup: Setup, run: Run, place: Place, ours: Agent): Promise<void> {
  const { title } = run.reference;
  const question = JSON.stringify([setup.files, setup.flags, setup.asks]);
  const theirs = await run.reference.answer(question.replaceAll(NETWORK, 'NETWORK'), (consul) =>
    observe(consul, setup, run, place, ours),
  );
  if (setup.startsOnlyHere !== undefined) {
    expect(theirs.output, title).toContain(setup.startsOnlyHere.refusal);
    expect([ours.program.child.exitCode, theirs.exitCode], title).toEqual([null, 1]);
    return;
  }
  expect(theirs.exitCode === null, theirs.output).toBe(setup.refused !== true);
  const { both, our, their } = await compared(setup, run.later, ours, async () => theirs.sight);
  expect(notIn(their, our), title).toEqual(notIn(our, their));
  expect(JSON.stringify(theirs.sight), title).toContain(setup.shows ?? '');
  // A known difference that no longer exists must be removed from the table.
  if (setup.unlike !== undefined && run === RUNS[0]) expect(both[0]).not.toEqual(both[1]);
}

describe('an agent is what Consul makes of the same files', () => {
  it.each(SETUPS.map((setup, number) => ({ ...setup, number })))('$title', async (setup) => {
    const ours = started(setup, placeOf(96, setup.number), (args) => startProgram(args));
    try {
      await ready(setup, ours);
      for (const [at, run] of RUNS.entries()) {
        await expectSame(setup, run, placeOf(194 + at, setup.number), ours);
      }
    } finally {
      await killProgram(ours.program);
    }
  });
});
