// Two datacenters whose gateways are Envoys, started by the documented commands: they federate,
// their services call each other, and no part of the configuration is rejected.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, test } from 'vitest';
import { envoyPeer, pathOr } from '../peers/find.ts';
import { figure, NETWORK, processesNaming, runProgram, temporaryFolder } from '../program.ts';

const envoy = pathOr('federation through Envoys', envoyPeer());
const LIMIT_MS = 120_000;

const temporary = temporaryFolder();

afterEach(() => temporary.remove());

interface DemoEvent {
  readonly event: string;
  readonly ms: number;
  readonly id?: string;
}

describe.skipIf(envoy === null)('a demo with Envoys as gateways', () => {
  test('federates, and no Envoy rejects anything', { timeout: LIMIT_MS }, async () => {
    const args = ['--once', '--json', '--keep', `-network=${NETWORK}`, `-envoy-binary=${envoy}`];
    const { code, lines } = await runProgram(['demo', ...args], temporary.path);
    expect(code, lines.join('\n')).toBe(0);
    const events = lines.map((line) => JSON.parse(line) as DemoEvent);
    const stands = events.find(({ event }) => event === 'verified');
    figure(`federated through Envoys after ${((stands?.ms ?? 0) / 1000).toFixed(1)} s`);
    const calls = events.filter(({ id }) => /^hello-dc\d calls hello-dc\d$/.test(id ?? ''));
    expect(calls).toHaveLength(2);
    const files = readdirSync(temporary.path, { recursive: true, encoding: 'utf8' });
    const logs = files.filter((file) => file.endsWith('.log'));
    const texts = logs.map((file) => readFileSync(join(temporary.path, file), 'utf8'));
    expect(texts.some((text) => text.includes('proxy connected'))).toBe(true);
    expect(texts.filter((text) => text.includes('refuses its configuration'))).toEqual([]);
    expect(processesNaming(`${NETWORK}.`)).toEqual([]);
  });
});
