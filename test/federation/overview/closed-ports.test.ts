/** Goal: a leader of 1.0.0, which refuses a field that it does not know, still learns of closed ports. */

import { expect, it } from 'vitest';
import { sendClosedPorts } from '../../../src/federation/overview/closed-ports.ts';
import { type ClosedPort, ClosedPortsRequest } from '../../../src/model/federation/overview.ts';
import {
  bool,
  decodeKeeping,
  encode,
  list,
  str,
  struct,
} from '../../../src/wire/msgpack/schema.ts';

const NAMES = { Source: 'till', Service: 'db', Place: 'hq' };
const GONE = { ...NAMES, Port: '10.2.0.50:5432', IsTaken: false, LacksAddress: true };
const WAITING = { ...NAMES, Port: '127.0.0.1:5432', IsTaken: false, LacksAddress: false };

const REQUEST_OF_1_0_0 = struct({
  Datacenter: str,
  Node: str,
  Ports: list(struct({ Source: str, Service: str, Place: str, Port: str, IsTaken: bool })),
  Token: str,
});

async function earlierLeader(Ports: readonly ClosedPort[]) {
  const sent = encode(ClosedPortsRequest, { Datacenter: 'shop', Node: 'till-1', Ports, Token: '' });
  const unknown = new Set<string>();
  const read = decodeKeeping(REQUEST_OF_1_0_0, sent, unknown);
  for (const name of unknown) {
    throw new Error(
      `Operator.ClosedPorts: this server does not support the field ${name}: send the request without it`,
    );
  }
  return read.Ports.map(({ Port, IsTaken }) => [Port, IsTaken]);
}

it('a leader of 1.0.0 gets all ports, and that of a lost address as taken', async () => {
  expect(await sendClosedPorts([GONE, WAITING], earlierLeader)).toEqual([
    [GONE.Port, true],
    [WAITING.Port, false],
  ]);
});

it('another failure is not repeated', async () => {
  let calls = 0;
  const failing = async () => Promise.reject(new Error(`No cluster leader ${++calls}`));
  await expect(sendClosedPorts([GONE], failing)).rejects.toThrow('No cluster leader 1');
});
