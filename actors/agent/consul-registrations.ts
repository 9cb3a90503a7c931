/** Takes over the services and checks that an agent of Consul has left in the data folder. */

import {
  checkOfConsul,
  resultOfConsul,
  serviceOfConsul,
} from '../../src/agent/local/consul-files.ts';
import type { CheckDefinition, LocalService } from '../../src/agent/local/definitions.ts';
import { textOf } from '../../src/base/errors/text.ts';
import type { Log } from '../../src/world/log/log.ts';
import type { Disk } from '../../src/world/world.ts';

/** The hash of an ID: MD5 in old versions, SHA-256 later. */
const NAME_OF_CONSUL = /^([0-9a-f]{32}){1,2}$/;
/** Where the files go afterwards, so that nothing returns that is deregistered later. */
const KEPT_IN = 'registrations-of-consul';

interface Deps {
  readonly disk: Disk;
  readonly log: Log;
  readonly folder: string;
}

/** Writes the files of this agent. */
export interface Keeper {
  service(service: LocalService): Promise<void>;
  check(check: CheckDefinition): Promise<void>;
  result(result: ReturnType<typeof resultOfConsul>): Promise<void>;
}

/** A start that is cut off repeats it. */
export async function adoptFromConsul(deps: Deps, keep: Keeper): Promise<void> {
  const { disk, log, folder } = deps;
  const files: string[] = [];
  const services = await readAll(deps, 'services', serviceOfConsul, files);
  const checks = await readAll(deps, 'checks', checkOfConsul, files);
  const results = await readAll(deps, 'checks/state', resultOfConsul, files);
  if (files.length === 0) return;
  // Without one of its checks, a service could look healthier than it is.
  const refused = new Set<string>();
  for (const { id, serviceId, violation } of [
    ...services.map(({ value: { service }, violation }) => ({
      id: service.ID,
      serviceId: service.ID,
      violation,
    })),
    ...checks.map(({ value, violation }) => ({ ...value, violation })),
  ]) {
    if (violation === null) continue;
    if (serviceId !== '') refused.add(serviceId);
    log.warn('a registration of Consul is not taken over', {
      id,
      service: serviceId,
      reason: violation,
    });
  }
  const taken = services.filter(({ value }) => !refused.has(value.service.ID));
  for (const { value } of taken) await keep.service(value);
  for (const { value, violation } of checks) {
    if (violation === null && !refused.has(value.serviceId)) await keep.check(value);
  }
  for (const result of results) await keep.result(result);
  for (const below of ['services', 'checks/state'])
    await disk.makeDirectory(`${folder}/${KEPT_IN}/${below}`);
  for (const file of files) await disk.rename(`${folder}/${file}`, `${folder}/${KEPT_IN}/${file}`);
  log.info('took over the registrations of Consul', {
    services: taken.length,
    files: `${folder}/${KEPT_IN}`,
  });
}

/** Adds the paths below the data folder to `files`. */
async function readAll<T>(
  { disk, log, folder }: Deps,
  below: string,
  read: (text: string) => T,
  files: string[],
): Promise<readonly T[]> {
  if (!(await disk.exists(`${folder}/${below}`))) return [];
  const found: T[] = [];
  for (const name of await disk.list(`${folder}/${below}`)) {
    if (!NAME_OF_CONSUL.test(name)) continue;
    const file = `${below}/${name}`;
    const text = Buffer.from(await disk.readFile(`${folder}/${file}`)).toString('utf8');
    files.push(file);
    try {
      found.push(read(text));
    } catch (error) {
      log.warn('ignoring a damaged registration', { file, error: textOf(error) });
    }
  }
  return found;
}
