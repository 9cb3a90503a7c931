/**
 * Goal: a configuration of Consul starts the same agent here. Each setup of the table is started
 * with both programs; sockets, files, responses with their headers, and errors have to be equal,
 * except for the differences in the table.
 */

import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { afterAll, describe, expect, it } from 'vitest';
import { testCertificate } from '../support/tls-files.ts';
import { consulPeer, pathOr } from './peers/find.ts';
import {
  killProgram,
  NETWORK,
  type Program,
  pause,
  startCommand,
  startProgram,
  temporaryFolder,
  until,
} from './program.ts';
import type { Setup, Unlike } from './setups/setup.ts';
import { LATER, SETUPS } from './setups/table.ts';
import { ask, look, type Place, placed, type VisibleState } from './setups/visible-state.ts';

const consul = pathOr("setups beside Consul's", consulPeer());
const START_LIMIT_MS = 30_000;
/** It takes a while until checks, watches and the catalog are equal. */
const SAME_LIMIT_MS = 15_000;
const LOOK_AGAIN_MS = 200;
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

/** Compares both until they are equal; at the time limit it returns the last results. */
async function compared(setup: Setup, ours: Agent, theirs: Agent) {
  const questions = [...ALWAYS_ASKED, ...(setup.asks ?? [])];
  const seen = async ({ program, place, api }: Agent) =>
    without(LATER, await look(program, place, api, questions));
  const end = Date.now() + SAME_LIMIT_MS;
  for (;;) {
    const both = await Promise.all([seen(ours), seen(theirs)]);
    const [our, their] = both.map((sight) => without(setup.unlike ?? [], sight));
    const complete = JSON.stringify(both[1]).includes(setup.shows ?? '');
    const same = isDeepStrictEqual(our, their);
    if ((same && complete) || Date.now() > end) return { both, our: our ?? {}, their: their ?? {} };
    await pause(LOOK_AGAIN_MS);
  }
}

describe.skipIf(consul === null)('an agent is what Consul makes of the same files', () => {
  it.each(SETUPS.map((setup, number) => ({ ...setup, number })))('$title', async (setup) => {
    const place = (group: number): Place => ({
      host: `${NETWORK}.${group}.${setup.number + 1}`,
      folder: join(folder.path, `${group}-${setup.number}`),
    });
    const env = { ...process.env, CHECKPOINT_DISABLE: '1' };
    const ours = started(setup, place(96), (args) => startProgram(args));
    const theirs = started(setup, place(97), (args) => startCommand(consul ?? '', args, env));
    try {
      await Promise.all([ready(setup, ours), ready(setup, theirs)]);
      if (setup.startsOnlyHere !== undefined) {
        expect(theirs.program.lines.join('\n')).toContain(setup.startsOnlyHere.refusal);
        expect([ours.program.child.exitCode, theirs.program.child.exitCode]).toEqual([null, 1]);
        return;
      }
      const started = theirs.program.child.exitCode === null;
      expect(started, theirs.program.lines.join('\n')).toBe(setup.refused !== true);
      const { both, our, their } = await compared(setup, ours, theirs);
      expect(notIn(their, our)).toEqual(notIn(our, their));
      expect(JSON.stringify(both[1])).toContain(setup.shows ?? '');
      // A known difference that no longer exists must be removed from the table.
      if (setup.unlike !== undefined) expect(both[0]).not.toEqual(both[1]);
    } finally {
      await Promise.all([killProgram(ours.program), killProgram(theirs.program)]);
    }
  });
});
