/**
 * Two peers of mobius, and two of Consul (`CONSUL_BIN_TODAY`, else `CONSUL_BIN_NEW`): the time until `SERVICES` services
 * (5,000) are imported, and then from a change until the peer shows it. Run `npm run build` first.
 */

import {
  ask,
  exportTo,
  peer,
  peerServer,
  register,
  registerMany,
  started,
} from '../interop/peer-lab.ts';
import { pause, temporaryFolder } from '../interop/program.ts';

const SERVICES = Number(process.env['SERVICES'] ?? 5_000);
const CHANGES = 50;
const consul = process.env['CONSUL_BIN_TODAY'] ?? process.env['CONSUL_BIN_NEW'];

for (const [at, program] of ['', ...(consul ? [consul] : [])].entries()) {
  const folder = temporaryFolder();
  const serverOf = (number: number, datacenter: string) =>
    peerServer(folder.path, program, [90 + at, number], { bootstrap: true, datacenter });
  const [east, west] = [serverOf(1, 'east'), serverOf(2, 'west')];
  try {
    await started(east, west);
    await registerMany(east, SERVICES);
    await register(east, 1);
    await exportTo(east, 'to-b', ['*']);
    const began = performance.now();
    await peer(east, west);
    while ((await ask(west, 'GET', 'internal/ui/services?peer=to-a'))?.length !== SERVICES + 1) {
      await pause(100);
    }
    const firstMs = performance.now() - began;
    const times: number[] = [];
    for (let port = 2; times.length < CHANGES; port++) {
      const start = performance.now();
      await register(east, port);
      while ((await ask(west, 'GET', 'health/service/db?peer=to-a'))[0]?.Service.Port !== port)
        await pause(1);
      times.push(performance.now() - start);
    }
    const median = times.sort((a, b) => a - b)[CHANGES / 2] ?? 0;
    process.stdout.write(
      `${program ? 'Consul' : 'mobius'}: ${SERVICES} services in ${firstMs.toFixed(0)} ms, a change in ${median.toFixed(1)} ms\n`,
    );
  } finally {
    await Promise.all([east.kill(), west.kill()]);
    folder.remove();
  }
}
