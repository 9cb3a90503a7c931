/** The demo's services: for each datacenter one small HTTP server, which says where it is. */

import { type HttpListener, listenHttp } from '../../src/api/http/listen.ts';
import { jsonAnswer } from '../../src/api/http/message.ts';
import { RouteTable } from '../../src/api/http/router.ts';
import { servicesAt } from '../../src/federation/demo/contents.ts';
import type { DemoPlan } from '../../src/federation/demo/plan.ts';
import type { World } from '../../src/world/world.ts';

const TABLE = new RouteTable<string>([
  {
    path: '/',
    methods: ['GET'],
    handler: (_, Datacenter) =>
      jsonAnswer(`${JSON.stringify({ Greeting: `Hello from ${Datacenter}`, Datacenter })}\n`, {
        // Each call then takes the whole way, and is decided by the present intentions.
        Connection: 'close',
      }),
  },
]);

export class DemoServices {
  #opening: readonly Promise<HttpListener>[] = [];

  /** Rejects if an address is in use. */
  async open(world: World, plan: DemoPlan): Promise<void> {
    const common = { world, table: TABLE, aclDefaultPolicy: 'allow' } as const;
    this.#opening = plan.datacenters.map((dc) =>
      listenHttp({ ...common, context: dc, at: servicesAt(plan, dc) }),
    );
    await Promise.all(this.#opening);
  }

  async close(): Promise<void> {
    await Promise.allSettled(this.#opening.map(async (opened) => (await opened).close()));
  }
}
