/** Goal: a gateway uses only the tunnels that it has admitted, and admits only what it may. */

import { expect, test } from 'vitest';
import { type AdmissionEvent, admissionMachine } from '../../../machines/gateway/admission.ts';
import type { Applicant, Remote } from '../../../src/federation/paths/admission.types.ts';
import { DEFAULT_SHAPE, type Shape } from '../../../src/model/federation/shape.ts';
import { modelTest } from '../../support/model-test.ts';
import { createStepper, type Effect } from '../../support/step.ts';

const OWN = 'west/1';
const rulesWith = (apart: Shape['apart']) => ({
  id: OWN,
  shape: { ...DEFAULT_SHAPE, apart },
  startedNodes: new Map(),
});
const endpointOf = (datacenter: string) => ({
  datacenter,
  address: { host: datacenter, port: 8443 },
  text: `${datacenter}:8443`,
  takesTunnels: true,
});

/** Two runs of `shop` have the same key, so one of them is a copy. */
function applicant(tunnel: number, id: string, role: 'gateway' | 'server' = 'gateway'): Applicant {
  const times = { startedAtMs: tunnel, uptimeMs: 0, restoredAtMs: 0 };
  const host = { run: String(tunnel), address: '', servers: [], ...times };
  const peer = { id, role, host };
  return { tunnel, peer, endpoint: undefined, from: '', key: 'a', node: 'n', greetedAsCopy: false };
}

const [ORIGINAL, COPY] = [applicant(1, 'shop/1'), applicant(2, 'shop/2')];
const NEVER_ADMITTED = [applicant(3, OWN), applicant(4, 'shop/server', 'server')];

const now = (isCopy: boolean) => ({
  nowMs: 0,
  heardAtMs: new Map([[1, 5_000]]),
  expelled: [],
  primary: 'hub',
  isCopy,
});

const openIn = ({ remotes }: { remotes: ReadonlyMap<string, Remote> }) =>
  [...remotes.values()].flatMap(({ tunnels }) => tunnels);
const named = (effects: readonly Effect[], name: string) =>
  effects.filter(({ type }) => type === name).map(({ params }) => params);
const toParent = (effects: readonly Effect[]) =>
  named(effects, 'xstate.sendTo').map(
    (params) => (params as { event: { type: string } }).event.type,
  );

test('each greeting gets one answer, and only an admitted tunnel is reported to the parent', () => {
  modelTest(admissionMachine, {
    inputs: [{ rules: rulesWith([]), isCopy: false }],
    events: ({ context, value }): readonly AdmissionEvent[] => {
      const open = openIn(context).map(({ tunnel }) => tunnel);
      const { isCopy } = context;
      const applicants = [ORIGINAL, COPY, ...NEVER_ADMITTED].filter(
        ({ tunnel }) => !open.includes(tunnel),
      );
      const greetings = applicants.map(
        (one) => ({ type: 'tunnel.greeted', applicant: one, now: now(isCopy) }) as const,
      );
      // A gateway that is leaving, a copy and a stricter shape only refuse, whatever else happens.
      const isRefusing = value.newTunnels === 'refusing' || isCopy || context.rules.shape.apart[0];
      const check = { type: 'tunnels.checked', datacenter: undefined } as const;
      if (isRefusing) return [...greetings, { ...check, now: now(false) }];
      return [
        ...greetings,
        ...(['tunnel.silent', 'tunnel.heard', 'tunnel.closed'] as const).map((type) => ({
          type,
          tunnel: 1,
          datacenter: 'shop',
        })),
        {
          type: 'log.grown',
          tunnel: 1,
          datacenter: 'shop',
          progress: { began: 1, committed: 2, tookOverAtMs: 0 },
        },
        ...[true, false].map((isNow) => ({ ...check, now: now(isNow) })),
        ...['hub', 'east'].map(
          (name): AdmissionEvent => ({
            type: 'host.accused',
            endpoint: endpointOf(name),
            accuser: name,
            now: now(false),
          }),
        ),
        ...[0, 60_000].map((nowMs) => ({ type: 'clock.read', nowMs }) as const),
        { type: 'rules.changed', rules: rulesWith([['shop', 'west']]) },
        { type: 'leave' },
      ];
    },
    key: (context) => [
      context.rules.shape.apart,
      openIn(context).map(({ tunnel, isSilent }) => [tunnel, isSilent]),
      context.remotes.get('shop')?.runs.some(({ verdict }: Remote['runs'][number]) => verdict),
    ],
    invariant: ({ snapshot, before, effects, event: given }) => {
      const event = given as AdmissionEvent;
      const { rules, isCopy } = snapshot.context;
      const [admitted, open] = [named(effects, 'admit'), openIn(snapshot.context)];
      const isForbidden = isCopy || rules.shape.apart.length > 0;
      const reported = toParent(effects).filter((type) => type.endsWith('.admitted'));
      expect(reported.length).toBe(admitted.length);
      expect(open.length).toBeLessThanOrEqual(openIn(before.context).length + admitted.length);
      expect(open.filter(({ tunnel }) => tunnel > 2)).toEqual([]);
      if (event.type === 'tunnel.greeted') {
        const answers = [...admitted, ...named(effects, 'refuse')];
        expect(answers).toMatchObject([{ tunnel: event.applicant.tunnel }]);
        if (isForbidden || before.matches({ newTunnels: 'refusing' })) expect(admitted).toEqual([]);
      }
      if (event.type === 'tunnels.checked') {
        // An original and its copy are never both in use.
        const inUse = open.filter(({ isSilent }) => !isSilent);
        expect(inUse.length).toBeLessThan(isForbidden ? 1 : 2);
      }
      if (event.type === 'host.accused') {
        expect(named(effects, 'storeVerdict').length).toBe(event.accuser === 'hub' ? 1 : 0);
      }
    },
  });
});

test('a datacenter gets 64 tunnels, and the next one when one of them has closed', () => {
  const stepper = createStepper(admissionMachine);
  let step = stepper.start({ rules: rulesWith([]), isCopy: false });
  const greet = (tunnel: number): readonly unknown[] => {
    const event = { type: 'tunnel.greeted', applicant: { ...ORIGINAL, tunnel }, now: now(false) };
    step = stepper.next(step.snapshot, event);
    return named(step.effects, 'refuse');
  };
  expect(Array.from({ length: 65 }, (_, tunnel) => greet(tunnel)).flat()).toEqual([
    { tunnel: 64, objection: 'shop has 64 tunnels to this gateway already' },
  ]);
  const closed = { type: 'tunnel.closed', tunnel: 0, datacenter: 'shop' };
  step = stepper.next(step.snapshot, closed);
  expect(greet(65)).toEqual([]);
});
