/** `routes` and `machines`: print the program's routes and state machines as data. */

import type { AnyStateMachine } from 'xstate';
import { configJson } from '../../api/inspector/chart.ts';
import { mermaidOf } from '../../api/inspector/mermaid.ts';
import type { Disk } from '../../world/world.ts';
import { columns } from '../columns.ts';
import { type Command, CommandError } from '../command.ts';
import { jsonForm } from '../json-output.ts';

/** The data that the commands print; a parameter, so that the CLI does not import the machines. */
export interface ProgramStructure {
  readonly routes: readonly {
    readonly from: string;
    readonly type: string;
    readonly to: string;
    readonly why: string;
  }[];
  readonly machines: readonly AnyStateMachine[];
}

export function structureCommands(plan: ProgramStructure, disk: Disk): readonly Command[] {
  return [routesCommand(plan), machinesCommand(plan, disk)];
}

function routesCommand(plan: ProgramStructure): Command {
  return {
    path: ['routes'],
    does: 'reads',
    synopsis: 'Prints the messages between actors, each with its reason',
    group: 'Diagnose',
    examples: ['gateway-locator'],
    parameters: '[ACTOR]',
    json: jsonForm('A list with one object for each route.', {
      from: 'The actor that sends.',
      type: 'The type of the message.',
      to: 'The actor that receives.',
      why: 'The reason for the message.',
    }),
    flags: [
      {
        name: 'format',
        kind: 'string',
        help: 'Output format: pretty, json or mermaid.',
        fallback: 'pretty',
      },
    ],
    run: async (flags, terminal) => {
      const actor = flags.rest[0];
      const shown = plan.routes.filter(
        (route) => actor === undefined || route.from === actor || route.to === actor,
      );
      if (shown.length === 0) throw new CommandError(`no actor "${actor}" on the route table`);
      terminal.out(`${routesText(shown, flags.string('format') ?? 'pretty')}\n`);
      return 0;
    },
  };
}

function routesText(routes: ProgramStructure['routes'], format: string): string {
  switch (format) {
    case 'json':
      return JSON.stringify(routes, undefined, 2);
    case 'mermaid':
      return mermaidOf(routes);
    case 'pretty': {
      const rows = routes.map(({ from, type, to, why }) => [from, type, to, why]);
      return columns([['From', 'Message', 'To', 'Why'], ...rows]);
    }
    default:
      throw new CommandError(`-format must be pretty, json or mermaid, got "${format}"`);
  }
}

function machinesCommand(plan: ProgramStructure, disk: Disk): Command {
  return {
    path: ['machines'],
    does: 'acts',
    undo: { needless: 'it only writes descriptions of this program' },
    json: 'writes files',
    synopsis: 'Writes every statechart as JSON, for the visualizer',
    group: 'Diagnose',
    examples: ['charts'],
    parameters: '[DIRECTORY]',
    flags: [],
    run: async (flags, terminal) => {
      const folder = flags.rest[0];
      if (folder === undefined) {
        for (const machine of plan.machines) terminal.out(`${machine.id}\n`);
        return 0;
      }
      await disk.makeDirectory(folder);
      for (const machine of plan.machines) {
        const path = `${folder}/${machine.id}.json`;
        const text = `${configJson(machine, 2)}\n`;
        await disk.writeFileAtomic(path, Buffer.from(text), 0o644);
        terminal.out(`${path}\n`);
      }
      return 0;
    },
  };
}
