import { expect, it } from 'vitest';
import { loopViolation } from '../../../src/mesh/own/loop.ts';

const END = { Service: 'db', Datacenter: '', Host: '', Port: 5432 };
const SOCKET = { Host: '/run/db.sock', Port: 0 };

it.each([
  [{}, {}, true],
  [{ Datacenter: 'east', Service: 'DB' }, { Host: 'localhost' }, true],
  [{ Host: '0.0.0.0' }, {}, true],
  [SOCKET, SOCKET, true],
  [{ Datacenter: 'west' }, {}, false],
  [{ Service: 'other' }, {}, false],
  [{ Port: 15_432 }, {}, false],
  [{}, { Host: 'db.internal' }, false],
  [{ Host: '0.0.0.0' }, { Host: '10.0.0.7' }, false],
  [SOCKET, { ...SOCKET, Host: '/run/other.sock' }, false],
])('reach %j and expose %j make a circle: %s', (ofReach, ofExpose, isLoop) => {
  const reach = { ...END, Kind: 'reach', ...ofReach };
  const exposed = { ...END, Kind: 'expose', ...ofExpose };
  expect(loopViolation(reach, [exposed], 'east') !== undefined).toBe(isLoop);
  expect(loopViolation(exposed, [reach, exposed], 'east') !== undefined).toBe(isLoop);
});
