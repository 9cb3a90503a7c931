/** The raft log of a server is damaged. The server refuses to start, and the operator pastes its remedy. */

import { Node } from '../node.ts';
import type { Operation } from '../operation.ts';
import { type Invite, inviting, setUp } from '../operator.ts';
import { type Scene, serversOf, Violation } from '../scene.ts';
import { backUpNow } from './back-up.ts';
import { replace } from './replace.ts';

export const repairLog: Operation = (scene, places) => {
  // Of two servers, the other one alone has no majority with which to invite.
  const damaged = scene.pick(
    places.all
      .map(serversOf)
      .filter(({ length }) => length !== 2)
      .flat(),
  );
  if (damaged === undefined || !scene.isAsHealed) return undefined;
  const { datacenter, host } = damaged;
  const isAlone = serversOf(datacenter).length === 1;
  return {
    text: `finds the raft log of ${damaged.name} damaged`,
    async run() {
      const fromMs = isAlone ? await backUpNow(scene, datacenter) : 0;
      const refusal = await damageLog(scene, damaged);
      const node = new Node(scene, damaged, host);
      await replace(
        scene,
        [damaged],
        node,
        () => !isAlone,
        () => paste(scene, node, refusal, isAlone),
      );
      if (isAlone) scene.losses.push({ datacenter, fromMs, untilMs: scene.stage.nowMs() });
    },
  };
};

/** Resolves with the text with which the node then refuses to start. */
async function damageLog(scene: Scene, node: Node): Promise<string> {
  const { files } = node.host;
  const release = node.hold();
  node.host.signal('SIGKILL');
  const path = (await files.below(`${node.dataDir}/raft/wal`)).at(-1) ?? '';
  const bytes = (await files.read(path)) ?? Buffer.of();
  const cut = bytes.subarray(0, Math.min(bytes.length >> 1, 1000));
  await scene.until(`Damaging ${path}`, () => files.write(path, cut).then(() => undefined, String));
  release();
  await scene.until(`The refusal of ${node.name}`, async () =>
    node.refusal?.stderr.includes('raft log') ? undefined : 'it does not refuse its raft log',
  );
  return node.refusal?.stderr ?? '';
}

/**
 * A server whose fellows are all lost does not know that, and asks for an invitation. Its operator
 * follows the last line of the remedy, and puts `-restore` in place of `-join`.
 */
async function paste(scene: Scene, node: Node, refusal: string, isAlone: boolean): Promise<void> {
  const { datacenter, host } = node;
  const commands = refusal.split('\n').filter((line) => line.startsWith('  '));
  let inPlaceOfJoin = '';
  let invite: Invite | undefined;
  for (const [program, ...words] of commands.map((line) => line.trim().split(' '))) {
    const [first = '', second = '', ...rest] = words;
    if (program === 'mv') {
      await host.files.move(first, second);
      if (isAlone) inPlaceOfJoin = `-restore=${second}/backups`;
    } else if (first === 'start') {
      const flags = [second, ...rest].filter((flag) => !/^-(data-dir|config-file)=/.test(flag));
      const filled = flags.map((flag) => flag.replace(/^-join=@.*/, inPlaceOfJoin));
      const isLast = scene.members.length === 1 && datacenter === scene.primary;
      await setUp(scene, node, isLast && isAlone ? [...filled, '-force'] : filled, invite);
      return;
    } else if (!isAlone) {
      invite = inviting(scene, datacenter, [`${first} ${second}`, ...rest]);
      inPlaceOfJoin = await invite();
    }
  }
  throw new Violation(`The refusal of ${node.name} has no command that starts it:\n${refusal}`);
}
