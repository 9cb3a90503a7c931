// The data directories of an earlier release get checksums and spare copies, and nothing in them is taken for damage.

import { expect, onTestFinished, test } from 'vitest';
import { prepare, VICTIMS } from '../../support/damage/trials.ts';
import { ProcessDamageLab } from '../damage-lab.ts';
import { earlierMobiusPeer } from '../earlier-builds.ts';
import { pathOr } from '../peers/find.ts';
import { BUNDLE } from '../program.ts';

const LONG = { timeout: 1_800_000 };
const earlier = pathOr('data directories of an earlier release', earlierMobiusPeer('18dcdde0'));

test.skipIf(earlier === null)('the directories of an earlier release are whole', LONG, async () => {
  const lab = await ProcessDamageLab.open();
  onTestFinished(() => lab.close());
  lab.useProgram(earlier ?? '');
  lab.spokeInvitation = 'shop';
  const { belongings } = await prepare(lab);
  const restart = async (bundle: string): Promise<string> => {
    lab.useProgram(bundle);
    const logs = [];
    for (const node of VICTIMS) logs.push((await lab.ready(node)).lines());
    for (const node of VICTIMS) await lab.untilBack(node);
    for (const node of VICTIMS) expect(await lab.belongings(node)).toEqual(belongings[node]);
    return logs.flat().join('\n');
  };
  const rotate = async () => {
    const first = lab.token;
    await lab.output(
      'hub',
      'env -u CONSUL_HTTP_TOKEN mobius federation rotate -data-dir=data -yes',
    );
    lab.token = await lab.output('hub', 'cat data/management.token');
    await expect(lab.ask('hub', 'GET', '/v1/acl/token/self', '', first)).rejects.toThrow(': 403');
  };
  await lab.ready('hub');
  const self = JSON.parse(await lab.ask('hub', 'GET', '/v1/acl/token/self'));
  await lab.output('hub', `mobius acl token update -id=${self.AccessorID} -description=root`);
  expect(await restart(BUNDLE)).not.toMatch(/repaired|set aside|used as it is/);
  await rotate();
  expect(await restart(BUNDLE)).not.toMatch(/repaired|set aside/);
});
