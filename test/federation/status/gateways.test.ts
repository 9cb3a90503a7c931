/** Goal: for a gateway that is a pod, the remedy names no command that needs an agent on its node. */

import { expect, it } from 'vitest';
import { remedyText } from '../../../src/base/shell/remedy.ts';
import { gatewayRemedy } from '../../../src/federation/problems/remedies.ts';

it.each([
  ['worker-virtual', 'kubectl describe pods'],
  ['worker', 'mobius services deregister'],
])('a gateway on %s that is down is looked after with %s', (Node, command) => {
  expect(remedyText(gatewayRemedy('west', { ID: 'gateway', Node }))).toContain(command);
});
