/** Goal: a call that has failed is never taken for one that has found nothing. */

import { expect, it } from 'vitest';
import { codeOf, sourcesIn } from './sources.ts';

/** A list, an object, a map or a set without content. */
const EMPTY = String.raw`(?:\[\]|\(\{\}\)|new (?:Map|Set)(?:<[^>]*>)?\(\))`;
const HANDLER = String.raw`\((?:\w+(?:: unknown)?)?\)(?:: [^=;]{1,60})? =>\s*`;
const BECOMES_EMPTY = new RegExp(
  [
    String.raw`\.catch\(\s*${HANDLER}(?:\{\s*return )?${EMPTY}`,
    String.raw`\.then\([^;]{0,400}?,\s*${HANDLER}${EMPTY},?\s*\)`,
    String.raw`\.catch\(${HANDLER}(?:undefined|null)\)\) \?\? (?:\[\]|\{\})`,
    String.raw`\bawait [^{}]{0,400}\} catch (?:\(\w+\) )?\{\s*return (?:${EMPTY}|\{\})`,
  ].join('|'),
  'g',
);

const ADDS_TO_FAILURE = 'it only adds a cause to a failure that is reported anyway';

/** The files that may do it once, each with the reason why nobody is misled. */
const ALLOWED: Readonly<Record<string, string>> = {
  'src/agent/host-report.ts': 'systems other than Linux have no /proc',
  'src/api/http/handlers/federation-explain.ts': ADDS_TO_FAILURE,
  'src/api/http/handlers/own-sidecars.ts': ADDS_TO_FAILURE,
  'src/api/page/app/data/rights.ts': 'the buttons stay enabled, and the server judges each request',
  'src/cli/federated/damage-remedy.ts': 'backups that cannot be listed cannot be restored either',
  'src/config/file-watch.ts': 'the fingerprint changes, and the reload then reports the error',
  'src/federation/diagnosis/survey.ts': 'a survey without that field says "not tried"',
  'src/mesh/proxy/needs-envoy.ts': 'it is a hint at the start of a proxy, and decides no call',
  'src/mesh/troubleshoot/stopped-behind-link.ts': ADDS_TO_FAILURE,
  'src/server/backups/mirror.ts': 'the list has the servers that have confirmed a copy',
  'src/wire/tls/system-roots.ts': 'most of these directories do not exist, and less is trusted',
};

it('no failed call becomes an empty answer; see "Handle an error" in CONTRIBUTING.md', () => {
  const found = sourcesIn('actors', 'machines', 'src').flatMap((source) =>
    Array.from(codeOf(source).matchAll(BECOMES_EMPTY), () => source.path),
  );
  expect(found.sort()).toEqual(Object.keys(ALLOWED).sort());
});

it.each([
  ['list().catch(() => [])', true],
  ['list().catch((_error): readonly string[] => [])', true],
  ['read().catch(() => ({}))', true],
  ['read().catch(() => new Map<string, number>())', true],
  ['read().then((rows) => rows.sort(), () => [])', true],
  ['(await list().catch(() => undefined)) ?? []', true],
  ['try { return await list(); } catch { return []; }', true],
  ['close().catch(() => {})', false],
  ['list().catch((error) => ({ unknown: textOf(error) }))', false],
])('%s is refused: %s', (code, isRefused) => {
  expect(code.match(BECOMES_EMPTY) !== null).toBe(isRefused);
});
