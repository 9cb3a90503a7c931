/**
 * Consul's clients for Go, Python and JavaScript on a server with ACLs and default policy `deny`.
 * Their results must equal those in `recorded`, which are from a real Consul 1.9. If there is one,
 * it is called too. To record them again, delete the files and run only the tests of Consul's
 * server.
 */

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import Consul from 'consul';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { NO_POLICY, withShortRefusals } from '../../replay/later-acls.ts';
import { AclServer } from '../acl-server.ts';
import type { Maker } from '../mixed-datacenter.ts';
import { givenConsulPeer, goPeer, pathOr, pythonPackages } from '../peers/find.ts';
import { temporaryFolder } from '../program.ts';
import { createPythonEnvironment } from './python-environment.ts';

const CONSUL = pathOr("ACL clients on Consul's own server", givenConsulPeer());
const GO = pathOr('the ACL calls of the Go client', goPeer('api'));
const PY_CONSUL = pathOr('the ACL calls of py-consul', pythonPackages('py-consul==1.8.0'));
const PYTHON_TOUR = fileURLToPath(new URL('../peers/python/access.py', import.meta.url));
const LIMIT_MS = 120_000;
const MAKERS: readonly Maker[] = CONSUL === null ? ['mobius'] : ['consul', 'mobius'];

const folder = temporaryFolder();
afterAll(() => folder.remove());

function output(program: string, args: readonly string[], env = process.env): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile(program, [...args], { env, timeout: LIMIT_MS }, (error, out, err) => {
      if (error === null) resolve(out);
      else reject(new Error(`${program} failed: ${out}${err}`, { cause: error }));
    });
  });
}

describe.each(MAKERS)('on a server of %s', (maker) => {
  let server: AclServer;
  beforeAll(async () => {
    const subnet = MAKERS.indexOf(maker) + 76;
    server = await AclServer.start({ maker, consul: CONSUL ?? '', subnet, folder: folder.path });
    await server.complete(await rootOf(server));
  }, LIMIT_MS);
  afterAll(() => server?.stop());

  /** Compares one line for each step, without the address, random IDs and indexes. */
  async function expectRecorded(text: string, name: string): Promise<void> {
    const comparable = withShortRefusals(text)
      // Consul 1.9 names the right in this one refusal. The replay compares that text by its route.
      .replaceAll(/(?<=Permission denied): Missing service:write on \w+/g, '')
      .replace(`404 (${NO_POLICY})`, '403 (ACL not found)')
      .replace('[builtin/global-read-only global', '[global')
      .replace('global-management builtin/global-read-only', 'global-management')
      .replaceAll(server.address, '<address>')
      .replaceAll(/[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}/g, '<id>')
      .replaceAll(/reset index: \d+/g, 'reset index: <index>');
    await expect(comparable).toMatchFileSnapshot(join('recorded', `${name}.txt`));
  }

  test.skipIf(GO === null)('the Go client', { timeout: LIMIT_MS }, async () => {
    await server.permitBootstrap();
    const out = await output(GO ?? '', ['-part=acl', `-http-addr=${server.address}:8500`]);
    // Consul 1.9 refuses the keyring with status 500; later versions and mobius do so with 403.
    const refusal = (status: number): string => `${status} (Reading keyring denied by ACLs)`;
    expect(out).toContain(refusal(maker === 'mobius' ? 403 : 500));
    await expectRecorded(out.replace(refusal(403), refusal(500)), 'acl-go');
  });

  test.skipIf(PY_CONSUL === null)('py-consul', { timeout: LIMIT_MS }, async () => {
    const env = createPythonEnvironment(PY_CONSUL ?? '', server.address);
    const out = await output('python3', [PYTHON_TOUR, server.address, await rootOf(server)], env);
    await expectRecorded(out, 'acl-py-consul');
  });

  test('the npm client', async () => {
    const at = { host: server.address, port: 8500 };
    await server.permitBootstrap();
    const consul = new Consul(at);
    const { SecretID: token } = (await consul.acl.bootstrap()) as { readonly SecretID: string };
    const root = new Consul({ ...at, defaults: { token } });
    const steps: unknown[] = [];
    const step = async (call: Promise<unknown>): Promise<void> => {
      // This client puts the name of the status in place of a text of 80 characters or more.
      const textOf = ({ message, response }: Error & { response?: { body?: unknown } }): string =>
        message.replace(/forbidden$/, () => withShortRefusals(String(response?.body)));
      steps.push(await call.catch(textOf));
    };
    await step(consul.acl.bootstrap());
    await step(root.acl.replication());
    await step(root.kv.set('npm/a', '1'));
    await step(consul.kv.get('npm/a'));
    await step(consul.kv.keys(''));
    await step(consul.agent.self());
    await step(consul.agent.members());
    await step(consul.agent.service.register('web'));
    await step(consul.session.create({}));
    // This client has no calls for policies and tokens.
    const Rules = 'key_prefix "npm/" { policy = "read" }';
    await server.ask('PUT', '/v1/acl/policy', token, { Name: 'npm', Rules });
    const made = await server.ask('PUT', '/v1/acl/token', token, { Policies: [{ Name: 'npm' }] });
    const { SecretID: ID, AccessorID } = JSON.parse(made.text);
    const reader = new Consul({ ...at, defaults: { token: ID } });
    await step(reader.kv.get({ key: 'npm/a', raw: true }).then(String));
    await step(reader.kv.set('npm/a', '2'));
    await server.ask('DELETE', `/v1/acl/token/${AccessorID}`, token);
    await step(reader.kv.get('npm/a'));
    await expectRecorded(steps.map((one) => `${JSON.stringify(one)}\n`).join(''), 'acl-npm');
  });
});

/** A new token with all rights. */
async function rootOf(server: AclServer): Promise<string> {
  await server.permitBootstrap();
  const { text } = await server.ask('PUT', '/v1/acl/bootstrap');
  return (JSON.parse(text) as { readonly SecretID: string }).SecretID;
}
