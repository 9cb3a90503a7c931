/** Goal: tests start whole agents in one way in the simulator, and in one way as processes. */

import { expect, it } from 'vitest';
import { codeOf, importsOf, sourcesIn } from './sources.ts';

const SOURCES = sourcesIn('test');

/** The files of `test/interop` that write the configuration of an agent themselves, and why. */
const OWN_CONFIGURATION: Readonly<Record<string, string>> = {
  'real-agent.ts': 'it is the one way',
  'consul/setups.test.ts': 'configuration files are its subject',
  'consul/validate.test.ts': 'configuration files are its subject',
  'faults/bad-input.test.ts': 'configuration files are its subject',
  'lone-server.ts': 'its tests give it wrong configurations',
  'faults/hung-disks.test.ts': 'it puts the data, but not the configuration, on a mount that hangs',
  'fault-lab.ts': 'it shares its settings with the simulated lab, and its faults rewrite them',
  'drills/earlier-releases.drill.ts': 'it types the commands of an operator on a host',
  'drills/stolen-server.drill.ts': 'it types the commands of a thief on a host',
  'running/new-address.test.ts': 'its agent has no `bind_addr`, and must find its address itself',
  'programs/moving-datacenter.ts': 'two programs take turns with one file, and validate it',
  'programs/nomad.test.ts': 'it starts the agent by the name `consul`, and configures Nomad',
  'patroni/member.ts': 'it configures PostgreSQL',
};

it('only startSimulatedAgent calls startAgent', () => {
  const callers = SOURCES.filter((source) =>
    importsOf(source).some(
      ({ target, names }) =>
        target === 'actors/assembly/start.ts' && /\bstartAgent\b|^\*/.test(names),
    ),
  );
  expect(
    callers.map(({ path }) => path),
    'Call startSimulatedAgent instead. It also takes a plan that is ready.',
  ).toEqual(['test/support/agents/simulated-agent.ts']);
});

it('only realAgent and the listed files write the configuration of a process', () => {
  const writers = SOURCES.filter(
    (source) => source.path.startsWith('test/interop/') && /\bdata_dir\b/.test(codeOf(source)),
  );
  expect(
    writers
      .map(({ path }) => path.slice('test/interop/'.length))
      .filter((path) => !(path in OWN_CONFIGURATION)),
    'Call realAgent or agentCommand of test/interop/real-agent.ts, or give the reason above.',
  ).toEqual([]);
});
