/**
 * A real Consul and our code get the same requests: tokens with random policies, roles and
 * identities, and every question about their names, by the endpoint that Consul's own UI uses.
 */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { PolicyAuthorizer } from '../../../src/acl/authorizer.ts';
import { POLICY_TEMPLATES } from '../../../src/acl/templates.ts';
import { rulesOf, tokenParts } from '../../../src/acl/token-rules.ts';
import { ACLPolicy, ACLRole, ACLToken } from '../../../src/model/acl/acl.ts';
import {
  type PolicyOptions,
  policy,
  QUESTIONS,
  type Question,
  textOf,
} from '../../acl/random-policies.ts';
import { recordedConsul } from '../peers/reference.ts';
import { killProgram, type Program } from '../program.ts';
import { LONE_SERVER, realAgent } from '../real-agent.ts';

const reference = recordedConsul('acl-decisions', '1.16.4');

const HTTP = 'http://127.0.0.1:18512';
const ROOT = '5ec2e700-0000-4000-8000-000000000000';
const WAIT_MS = 40_000;
const POLL_MS = 200;
/** Number of tokens; each is checked with 168 questions, and more about its identities. */
const TOKENS = Number(process.env['ACL_TOKENS'] ?? 120);
const QUESTIONS_MIN = 20_000;
const SEED = Number(process.env['ACL_SEED'] ?? 17);
/** Consul accepts this many questions in one request. */
const QUESTIONS_MAX = 64;

const folder = mkdtempSync(join(tmpdir(), 'mobius-consul-acl-'));
const processes: Program[] = [];

function ask<Answer>(method: string, path: string, token: string, body: unknown) {
  return reference.answer([method, path, token, body], () =>
    send<Answer>(method, path, token, body),
  );
}

async function send<Answer>(method: string, path: string, token: string, body: unknown) {
  const response = await fetch(`${HTTP}${path}`, {
    method,
    headers: { 'X-Consul-Token': token },
    body: JSON.stringify(body),
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`${path}: ${response.status} ${text}`);
  return JSON.parse(text) as Answer;
}

async function allowedByConsul(
  secret: string,
  questions: readonly Question[],
): Promise<readonly Question[]> {
  const allowed: Question[] = [];
  for (let at = 0; at < questions.length; at += QUESTIONS_MAX) {
    const asked = questions.slice(at, at + QUESTIONS_MAX);
    const options = asked.map(({ right, name }) => {
      const [Resource, Access] = right.split(':');
      return { Resource, Access, Segment: name };
    });
    const path = '/v1/internal/acl/authorize';
    const answers = await ask<readonly { readonly Allow: boolean }[]>(
      'POST',
      path,
      secret,
      options,
    );
    allowed.push(...asked.filter((_, index) => answers[index]?.Allow === true));
  }
  return allowed;
}

/** The permissions of a token or a role. */
interface Holder {
  readonly policies: readonly {
    readonly options: PolicyOptions;
    readonly datacenters: string[] | null;
  }[];
  readonly services: readonly string[];
  readonly nodes: readonly string[];
  readonly templates: readonly { readonly name: string; readonly datacenters: string[] | null }[];
}

const beginnings = fc.subarray(['a', 'ab', 'b']);
const holder: fc.Arbitrary<Holder> = fc.record({
  policies: fc.array(
    fc.record({
      options: policy,
      datacenters: fc.constantFrom(null, null, null, ['dc1'], ['dc2'], ['dc1', 'dc2']),
    }),
    { maxLength: 2 },
  ),
  services: beginnings,
  nodes: beginnings,
  templates: fc.uniqueArray(
    fc.record({
      name: fc.constantFrom(...POLICY_TEMPLATES.keys()),
      datacenters: fc.constantFrom(null, null, ['dc1'], ['dc2']),
    }),
    // Consul 1.16 has no templated policies. The recording depends on this draw.
    { maxLength: 0, selector: ({ name }) => name },
  ),
});
/** Of two uses of one template, Consul keeps the datacenters of the first only; here both count. */
const tokenOptions = fc.record({ own: holder, role: fc.option(holder) }).map(({ own, role }) => {
  const isOwn = (name: string): boolean => own.templates.some((one) => one.name === name);
  return {
    own,
    role: role && { ...role, templates: role.templates.filter(({ name }) => !isOwn(name)) },
  };
});

/** Each token has its own names here: Consul mixes up tokens with equal rules. */
function identitiesOf({ services, nodes, templates }: Holder, mark: string) {
  return {
    ServiceIdentities: services.map((name) => ({ ServiceName: name + mark, Datacenters: null })),
    NodeIdentities: nodes.map((name) => ({ NodeName: name + mark, Datacenter: 'dc1' })),
    ...(templates.length > 0 && {
      TemplatedPolicies: templates.map(({ name, datacenters }) => ({
        TemplateID: '',
        TemplateName: name,
        TemplateVariables: POLICY_TEMPLATES.get(name)?.variable ? { Name: `t${mark}` } : null,
        Datacenters: datacenters,
      })),
    }),
  };
}

function questionsOn(names: readonly string[]): readonly Question[] {
  const rights = ['service', 'node', 'intention'] as const;
  return names.flatMap((name) =>
    rights.flatMap((one) => [
      { right: `${one}:read` as const, name },
      { right: `${one}:write` as const, name },
    ]),
  );
}

/** Writes the policies of a holder, and returns them as stored. */
async function written({ policies }: Holder, mark: string): Promise<readonly ACLPolicy[]> {
  const stored: ACLPolicy[] = [];
  for (const [place, { options, datacenters }] of policies.entries()) {
    const given = {
      Name: `p-${mark}-${place}`,
      Rules: `# ${mark}.${place}\n${textOf(options)}`,
      Datacenters: datacenters,
    };
    const { ID } = await ask<{ ID: string }>('PUT', '/v1/acl/policy', ROOT, given);
    stored.push(ACLPolicy.of({ ...given, ID }));
  }
  return stored;
}

const linksTo = (rows: readonly { readonly ID: string }[]) =>
  rows.map(({ ID }) => ({ ID, Name: '' }));

beforeAll(async () => {
  if (reference.consul === null) return;
  const ports = { dns: -1, grpc: -1, https: -1, serf_wan: -1, server: 18_314, serf_lan: 18_315 };
  const settings = {
    ...LONE_SERVER,
    acl: { enabled: true, default_policy: 'deny', tokens: { master: ROOT } },
    ports: { ...ports, http: 18_512 },
  };
  const place = { node: 'real', address: '127.0.0.1', dataDir: join(folder, 'data') };
  processes.push(realAgent({ ...place, consul: reference.consul, settings }));
  const end = Date.now() + WAIT_MS;
  const ready = (): Promise<boolean> =>
    send('GET', '/v1/acl/policies', ROOT, undefined).then(
      () => true,
      () => false,
    );
  while (!(await ready())) {
    if (Date.now() > end) throw new Error('the real server is not ready');
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
});

afterAll(async () => {
  await Promise.all(processes.map(killProgram));
  rmSync(folder, { recursive: true, force: true });
});

describe.skipIf(reference.missing)(reference.title, () => {
  it(`gives ${TOKENS} random tokens exactly the same rights as our code`, async () => {
    let asked = 0;
    for (const [number, options] of (
      await fc.sample(tokenOptions, { numRuns: TOKENS, seed: SEED })
    ).entries()) {
      const marks = [`${number}t`, `${number}r`] as const;
      const policies = [...(await written(options.own, marks[0]))];
      const own = { Policies: linksTo(policies), ...identitiesOf(options.own, marks[0]) };
      const roles: ACLRole[] = [];
      if (options.role !== null) {
        const ofRole = await written(options.role, marks[1]);
        policies.push(...ofRole);
        const given = {
          Name: `r-${number}`,
          Policies: linksTo(ofRole),
          ...identitiesOf(options.role, marks[1]),
        };
        const { ID } = await ask<{ ID: string }>('PUT', '/v1/acl/role', ROOT, given);
        roles.push(ACLRole.of({ ...given, ID }));
      }
      const given = { ...own, Roles: linksTo(roles) };
      const { SecretID } = await ask<{ SecretID: string }>('PUT', '/v1/acl/token', ROOT, given);
      const parts = tokenParts(ACLToken.of(given), 'dc1', {
        policy: (id) => policies.find(({ ID }) => ID === id),
        role: (id) => roles.find(({ ID }) => ID === id),
      });
      const ours = new PolicyAuthorizer(rulesOf(parts), 'deny');
      const sidecars = parts.services.map((name) => `${name}-sidecar-proxy`);
      const templated = marks.flatMap((mark) => [`t${mark}`, `t${mark}-sidecar-proxy`]);
      const names = [...parts.services, ...sidecars, ...parts.nodes, ...templated];
      const questions = [...QUESTIONS, ...questionsOn(names)];
      const allowed = questions.filter(({ right, name }) => ours.allows(right, name));
      const rules = policies.map(({ Rules }) => Rules).join('\n');
      expect(await allowedByConsul(SecretID, questions), rules).toEqual(allowed);
      asked += questions.length;
    }
    if (process.env['ACL_TOKENS'] === undefined) {
      expect(asked).toBeGreaterThanOrEqual(QUESTIONS_MIN);
    }
  });
});
