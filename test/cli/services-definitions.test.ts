/**
 * Goal: a service means the same in an agent's file, in a file of `services register`, and in a
 * request. The definitions are made from the records, and most of their values are empty.
 */

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import * as fc from 'fast-check';
import { expect, it, onTestFinished } from 'vitest';
import { serviceRegistrationInput } from '../../src/agent/local/bodies.ts';
import type { ServiceDescription } from '../../src/agent/local/described-service.ts';
import { registrationOf } from '../../src/agent/local/registration.ts';
import { serviceCommands } from '../../src/cli/commands/services.ts';
import { loadPlan, requestOfPaths } from '../../src/config/load.ts';
import { decodeJson } from '../../src/model/json/input.ts';
import type { InputShape } from '../../src/model/json/input-shape.ts';
import { createNodeWorld } from '../../src/world/node/node-world.ts';
import { runLine } from '../support/agents/terminal.ts';
import { createFolderDisk } from '../support/world/folder-disk.ts';

const SCALARS = {
  text: ['', 'a'],
  truth: [false, true],
  whole: [0, 1],
  fraction: [0, 0.5],
  duration: ['0s', '5s'],
  any: [0, false, '', {}, [], [0, ''], { deep: { zero: 0, off: false, none: '' } }],
};

/** What makes a definition valid, by the name of its record. `undefined` leaves the field out. */
const FIXED: Readonly<Record<string, object>> = {
  ServiceDefinition: {
    Name: 'web',
    ID: '',
    Kind: '',
    Port: 80,
    SocketPath: '',
    Ports: undefined,
    Check: undefined,
  },
  CheckType: { CheckID: undefined, HTTP: 'http://web/', Interval: '5s' },
  MeshGatewayConfig: { Mode: '' },
  Weights: { Passing: 1 },
};

function valuesOf(shape: InputShape = { kind: 'any' }): fc.Arbitrary<unknown> {
  switch (shape.kind) {
    case 'list':
      return fc.array(valuesOf(shape.item), { minLength: 1, maxLength: 2 });
    case 'map':
      return fc.dictionary(fc.constantFrom('one', 'Port'), valuesOf(shape.item), { maxKeys: 2 });
    case 'object': {
      const fields = Object.entries(shape.fields)
        // A sidecar cannot have a sidecar.
        .filter(([name, field]) => name !== 'SidecarService' || field.shape !== undefined)
        .map(([name, field]) => [name, valuesOf(field.shape)] as const);
      return fc
        .record(Object.fromEntries(fields), { requiredKeys: [] })
        .map((value) => ({ ...value, ...FIXED[shape.name] }));
    }
    default:
      return fc.constantFrom<unknown>(...SCALARS[shape.kind]);
  }
}

const storedFor = (service: ServiceDescription) => registrationOf(service, '', 'client');
const storedForBody = (body: string) => storedFor(decodeJson(serviceRegistrationInput, body));

it('stores the same for a definition by file, by command and by HTTP', async () => {
  let sent = '';
  const recorder = createServer(async (request, response) => {
    if (request.method === 'PUT') sent = Buffer.concat(await request.toArray()).toString();
    response.end('{}');
  });
  await once(recorder.listen(0, '127.0.0.1'), 'listening');
  const environment = { CONSUL_HTTP_ADDR: `127.0.0.1:${(recorder.address() as AddressInfo).port}` };
  const world = { ...createNodeWorld(), disk: await createFolderDisk() };
  onTestFinished(() => {
    recorder.close();
    return world.disk.destroy();
  });
  const commands = serviceCommands(world, 'host');
  const request = { ...requestOfPaths(['web.conf'], undefined), mode: 'dev' } as const;
  // Only the sidecar may have the settings of a proxy.
  const services = valuesOf(serviceRegistrationInput.shape).map((one): object => ({
    ...(one as object),
    Proxy: undefined,
  }));
  const property = fc.property(services, async (service) => {
    await world.disk.writeFileAtomic('web.conf', Buffer.from(JSON.stringify({ service })));
    const loaded = await loadPlan(request, world, 'host');
    fc.pre(loaded.ok);
    const byHttp = storedForBody(JSON.stringify(service));
    expect(loaded.plan.definitions.services.map(storedFor)).toEqual([byHttp]);
    expect(await runLine(commands, 'services register web.conf', environment)).toMatchObject({
      exit: 0,
    });
    expect(storedForBody(sent)).toEqual(byHttp);
  });
  const Config = { local_request_timeout_ms: 0 };
  const reported = { Name: 'web', Port: 80, Connect: { SidecarService: { Proxy: { Config } } } };
  await fc.assert(property, { numRuns: 30, examples: [[reported]] });
});

it('refuses a file that it would not read', async () => {
  const commands = serviceCommands(createNodeWorld(), 'host');
  expect(await runLine(commands, 'services deregister -id=web db.hcl', {})).toMatchObject({
    exit: 1,
    stderr: expect.stringContaining('not both'),
  });
});
