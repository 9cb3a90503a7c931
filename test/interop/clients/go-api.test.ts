/**
 * The official Go client (`github.com/hashicorp/consul/api`, a current version) calls all endpoints
 * of our agent: once on a server, once through a client agent. Real Consul agents, if there are
 * any, give the same results.
 */

import { execFile } from 'node:child_process';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Agent, type Maker, MixedDatacenter, type Role } from '../mixed-datacenter.ts';
import { givenConsulPeer, goPeer, newerConsulPeer, pathOr } from '../peers/find.ts';

const PEER = pathOr('the official Go client', goPeer('api'));
/** Agents of Consul may take a minute to reload while they have an alias check. */
const TOUR_LIMIT_MS = 240_000;
const START_LIMIT_MS = 120_000;
const ROLES: readonly Role[] = ['server', 'client'];

interface Step {
  readonly step: string;
  readonly ok: boolean;
  readonly got: string;
}

interface Variant {
  readonly title: string;
  readonly maker: Maker;
  readonly consul: string | null;
  readonly subnet: number;
  /** Steps that this version fails or answers differently, by the reason. */
  readonly different: Readonly<Record<string, readonly string[]>>;
  /** Skipped on its client agents, because they fail later steps after it, or hang. */
  readonly skip?: string;
}

const OURS: Variant = { title: 'ours', maker: 'mobius', consul: '', subnet: 34, different: {} };
const REAL: readonly Variant[] = [
  {
    title: 'Consul 1.9',
    maker: 'consul',
    consul: pathOr('the official Go client on Consul 1.9', givenConsulPeer()),
    subnet: 80,
    different: {
      'it rejects fields that the current client sends': [
        'catalog register',
        'transaction of nodes, services and checks',
        'prepared query: create, list, get, update',
        'prepared query: template',
      ],
      'they need what the rejected calls would have written': [
        'catalog nodes, near and by metadata',
        'catalog services',
        'catalog node',
        'catalog node services',
        'health node',
        'health checks',
        'prepared query: execute',
      ],
      'its client agents do not forward them (since 1.12 they do)': [
        'operator keyring',
        'operator keyring: install, use, remove',
      ],
    },
  },
  {
    title: 'a newer Consul',
    maker: 'consul',
    consul: pathOr('the official Go client on a newer Consul', newerConsulPeer()),
    subnet: 82,
    different: {
      'it fails while a metric is not a number': ['agent metrics'],
      'the hash includes fields that were added later': ['agent service, blocking by hash'],
    },
    skip: 'agent reload',
  },
];

function tour(program: string, { address }: Agent, skip = ''): Promise<readonly Step[]> {
  return new Promise((resolve, reject) => {
    const args = [`-http-addr=${address}:8500`, `-skip=${skip}`];
    execFile(program, args, { timeout: TOUR_LIMIT_MS }, (error, out, err) => {
      if (error !== null) reject(new Error(`the tour broke off: ${err}`, { cause: error }));
      else
        resolve(
          out
            .trim()
            .split('\n')
            .map((line) => JSON.parse(line) as Step),
        );
    });
  });
}

function table(title: string, steps: readonly Step[]): string {
  const width = Math.max(...steps.map(({ step }) => step.length));
  const rows = steps.map(
    ({ step, ok, got }) => `  ${ok ? 'ok  ' : 'FAIL'} ${step.padEnd(width)}  ${got}`,
  );
  const good = steps.filter(({ ok }) => ok).length;
  return [`  figure: ${title}: ${good} of ${steps.length} steps`, ...rows, ''].join('\n');
}

/** A line for each step but `except`, without addresses and random IDs. */
function comparable(
  steps: readonly Step[],
  except: readonly (string | undefined)[] = [],
): readonly string[] {
  return steps
    .filter(({ step }) => !except.includes(step))
    .map(({ step, ok, got }) =>
      `${ok ? 'ok' : 'FAIL'} ${step}: ${got}`
        .replaceAll(/\b127\.\d+\.\d+\./g, '<subnet>.')
        .replaceAll(/[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}/g, '<id>'),
    );
}

/** Now and then, Consul's server resets the snapshot connection of its own client agent. */
function isSnapshotReset({ step, got }: Step): boolean {
  return step.startsWith('snapshot') && got.includes(':8300: read: connection reset by peer');
}

describe.skipIf(PEER === null)('the official Go client', () => {
  const ours = new Map<Role, readonly Step[]>();

  describe.each([OURS, ...REAL.filter(({ consul }) => consul !== null)])('on $title', (variant) => {
    let datacenter: MixedDatacenter;
    beforeAll(async () => {
      datacenter = await MixedDatacenter.start({
        consul: variant.consul ?? '',
        subnet: variant.subnet,
        servers: [variant.maker],
        clients: [variant.maker],
        security: 'closed',
      });
    }, START_LIMIT_MS);
    afterAll(() => datacenter?.stop());

    test.each(ROLES)('completes its tour of a %s', { timeout: TOUR_LIMIT_MS }, async (role) => {
      const agent = datacenter.agents.find((each) => each.role === role);
      if (agent === undefined) throw new Error(`no ${role}`);
      const steps = await tour(PEER ?? '', agent, role === 'client' ? variant.skip : undefined);
      process.stdout.write(table(`Go client on ${variant.title}, ${role}`, steps));
      if (variant === OURS) {
        ours.set(role, steps);
        expect(steps.filter(({ ok }) => !ok)).toEqual([]);
      } else {
        const reset = steps.filter(isSnapshotReset).map(({ step }) => step);
        const except = [...Object.values(variant.different).flat(), variant.skip, ...reset];
        expect(comparable(ours.get(role) ?? [], except)).toEqual(comparable(steps, except));
      }
    });
  });
});
