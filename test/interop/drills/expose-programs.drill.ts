/**
 * Goal: everyday programs run through `expose` and `reach` unharmed. Each is called from a datacenter, a
 * spoke and a site, is left idle for ten minutes, and is used again over the old connection and a new
 * one. Its own log must have no complaint. `MOBIUS_IDLE_MS` sets another idle time.
 */

import { writeFileSync } from 'node:fs';
import { machine } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { HAS_NAMESPACES } from '../fault-lab.ts';
import { DEBIAN_PACKAGES, EVERYDAY_PROGRAMS, OTHER_HOST } from '../mesh/everyday-programs.ts';
import { debianTree, pathOr } from '../peers/find.ts';
import { figure, type Program, pause, until } from '../program.ts';
import { READY_MS } from '../started-nodes.ts';
import { type Site, WideNetwork } from '../wide-network.ts';

const WHAT = 'everyday programs through expose and reach';
const TREE = pathOr(WHAT, debianTree('everyday-programs', DEBIAN_PACKAGES));
const IDLE_MS = Number(process.env['MOBIUS_IDLE_MS'] ?? 600_000);
/** Several of the servers refuse to run as root. The namespace of processes ends all of a script. */
const AS_NOBODY = ['unshare', '--map-user=nobody', '--map-group=nogroup', '--pid', '--kill-child'];
const PROGRAMS = Object.entries(EVERYDAY_PROGRAMS).map(([name, program], at) => ({
  ...program,
  name,
  port: 15_000 + at,
}));

function runScript({ host }: Site, script: string, variables: readonly string[] = []): Program {
  const libraries = `lib/${machine()}-linux-gnu`;
  const prepared = `
    export TREE=${TREE} HOME=$PWD LD_LIBRARY_PATH=${TREE}/usr/${libraries}:${TREE}/${libraries}
    for one in $TREE/usr/bin $TREE/usr/sbin /usr/lib/postgresql/*/bin $TREE/usr/lib/postgresql/*/bin; do PATH=$one:$PATH; done
    exec 2>&1
    ${script}`;
  return host.launch(['env', ...variables, ...AS_NOBODY, 'sh', '-ec', prepared]);
}

/** Resolves with the number of lines up to the first that matches. */
async function untilLine(
  what: string,
  { lines, child }: Program,
  pattern: RegExp,
): Promise<number> {
  const count = () => lines.findIndex((line) => pattern.test(line)) + 1;
  await until(what, READY_MS, () => count() > 0 || child.exitCode !== null).catch(() => {});
  expect(count(), `${what}:\n${lines.join('\n')}`).toBeGreaterThan(0);
  return count();
}

async function startFederation(network: WideNetwork) {
  const hub = await network.site('hub', { openPort: 443, lan: '10.1.0.11' });
  const other = await network.site('other', { lan: OTHER_HOST });
  // Only the hub's namespace sees the account with a shell.
  const accounts = join(hub.host.folder, 'passwd');
  writeFileSync(
    accounts,
    `root:*:0:0::/:/bin/sh\nnobody:*:65534:65534::${hub.host.folder}:/bin/sh\n`,
  );
  hub.shell(`mount --bind ${accounts} /etc/passwd`);
  // The hosts of this network share a file of their own at that path.
  hub.shell('echo 127.0.0.1 localhost >>/etc/hosts');
  await hub.host.start('-datacenter=hub -wan-address=hub.example.com:443');
  const callers = [];
  for (const name of ['datacenter', 'spoke', 'site']) {
    const isDialed = name === 'datacenter';
    const site = await network.site(name, isDialed ? { openPort: 443 } : {});
    const invitation = await hub.host.output(
      `federation invite ${name === 'site' ? '-untrusted ' : '-trusted '}${name}`,
    );
    await site.host.start(
      `-join=${invitation} ${isDialed ? `-wan-address=${name}.example.com:443` : ''}`,
    );
    callers.push({ name, site });
  }
  return { hub, other, callers };
}

test.skipIf(!HAS_NAMESPACES || !TREE)(WHAT, { timeout: IDLE_MS + 1_200_000 }, async () => {
  const network = new WideNetwork();
  onTestFinished(() => network.close());
  const { hub, other, callers } = await startFederation(network);
  const servers = await Promise.all(
    PROGRAMS.map(async (program) => {
      const server = runScript(program.place.startsWith(OTHER_HOST) ? other : hub, program.serve);
      return {
        ...program,
        server,
        startLines: await untilLine(program.name, server, program.ready),
      };
    }),
  );
  for (const { name, place } of PROGRAMS)
    await hub.host.output(`expose -allow=till,till@site ${name} ${place}`);
  for (const { name, port } of PROGRAMS) {
    await Promise.all(
      callers.map(({ site }) => site.host.output(`reach -as=till ${name}.hub ${port}`)),
    );
  }

  const idle = join(hub.host.folder, 'idle');
  writeFileSync(idle, `until [ -e ${idle}.over ]; do sleep 3; done\n`);
  const beginSessions = async () => {
    const sessions = [];
    for (const { name, port, session, answer } of PROGRAMS) {
      for (const caller of callers) {
        const what = `${name} from the ${caller.name}`;
        const variables = [
          `PORT=${port}`,
          `IDLE=sh ${idle}`,
          `HUB=${hub.host.folder}`,
          `CALLER=${caller.name}`,
        ];
        const client = runScript(caller.site, session, variables);
        await untilLine(what, client, answer);
        sessions.push({ what, client, answer });
      }
    }
    return sessions;
  };
  const kept = await beginSessions();
  await pause(IDLE_MS);
  writeFileSync(`${idle}.over`, '');
  await Promise.all(kept.map(({ client }) => client.ended));
  for (const { what, client, answer } of [...kept, ...(await beginSessions())]) {
    const { code } = await client.ended;
    const answers = client.lines.filter((line) => answer.test(line)).length;
    expect
      .soft({ code, answers }, `${what}:\n${client.lines.join('\n')}`)
      .toEqual({ code: 0, answers: 2 });
  }
  for (const { name, server, startLines, routine, complaints = [] } of servers) {
    const logged = server.lines.slice(startLines).filter((line) => !routine?.test(line));
    expect
      .soft(logged, `the log of ${name}`)
      .toEqual(complaints.map((one) => expect.stringMatching(one)));
  }
  figure(`${kept.length} sessions were idle for ${IDLE_MS / 1000} s`);
});
