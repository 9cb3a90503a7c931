/** `acl templated-policy …` */

import { POLICY_TEMPLATES } from '../../../acl/templates.ts';
import { apart, blank, commandLine, mobius } from '../../../base/shell/command.ts';
import type { Disk } from '../../../world/world.ts';
import { attempt, otherDatacenters, withAgentApi } from '../../agent-api.ts';
import { type Command, UsageError } from '../../command.ts';
import { printing } from './commands.ts';
import { formOf } from './json-forms.ts';
import {
  ACL_FLAGS,
  flag,
  formatOf,
  indented,
  lines,
  type Row,
  readRow,
  required,
  type Shape,
  textIn,
} from './objects.ts';
import { POLICY_SHAPE } from './policy.ts';
import { templatesIn, VARIABLE } from './template-flags.ts';

const VALUES_AT = 17;
const NAME = flag('name', 'string', 'Name of the templated policy, such as builtin/dns.');

function described(row: Row, show: 'meta' | 'plain'): string {
  const name = textIn(row, 'TemplateName');
  const variable = POLICY_TEMPLATES.get(name)?.variable;
  const head = lines(
    [
      ['Name', name],
      ['Description', textIn(row, 'Description')],
    ],
    VALUES_AT,
  );
  const variables = variable ? `\n\tName: String - Required - The ${variable} name.` : ' None';
  const example = commandLine(
    mobius('acl token create', {
      'templated-policy': apart(name),
      var: variable ? apart(blank('name:NAME')) : undefined,
    }),
  );
  const schema = variable ? `Schema:\n${textIn(row, 'Schema')}\n\n` : '';
  const raw = show === 'meta' ? `${schema}Raw Template:\n${textIn(row, 'Template')}\n` : '';
  return `${head}Input variables:${variables}\nExample usage:\n\t${example}\n${raw}`;
}

const SHAPE: Shape = {
  fields: ['TemplateName', 'Schema', 'Template', 'Description'],
  pretty: described,
  listed: described,
};

export function templatedPolicyCommands(disk: Disk): readonly Command[] {
  const commands: readonly Command[] = [
    {
      path: ['acl', 'templated-policy', 'list'],
      does: 'reads secrets',
      synopsis: 'Lists the built-in templates for policies',
      examples: [''],
      parameters: '',
      flags: ACL_FLAGS,
      json: formOf(SHAPE, 'An object with one such object for each name.'),
      run: withAgentApi(disk, async (api, flags, terminal) => {
        const isJson = formatOf(flags) === 'json';
        const all = await attempt('Failed to retrieve the templated policies list', () =>
          readRow(api, '/v1/acl/templated-policies'),
        );
        terminal.out(`${isJson ? indented(all) : Object.keys(all).sort().join('\n')}\n`);
        return 0;
      }),
    },
    printing(disk, SHAPE, {
      path: ['acl', 'templated-policy', 'read'],
      does: 'reads secrets',
      synopsis: 'Describes a template; with -meta also its rules',
      examples: ['-name=builtin/dns -meta'],
      flags: [NAME],
      run: async (api, flags) => {
        const name = required(flags, ['name'], 'Must specify the -name parameter');
        return attempt(`Error reading templated policy ${JSON.stringify(name)}`, () =>
          readRow(api, `/v1/acl/templated-policy/name/${encodeURIComponent(name)}`),
        );
      },
    }),
    printing(disk, POLICY_SHAPE, {
      path: ['acl', 'templated-policy', 'preview'],
      does: 'reads secrets',
      synopsis: 'Prints the policy that a template gives with these variables',
      examples: ['-name=builtin/service -var=name:web'],
      flags: [
        NAME,
        VARIABLE,
        flag('file', 'string', 'File with one templated policy, in HCL or JSON.'),
      ],
      run: async (api, flags) => {
        const [use, ...more] = await templatesIn(disk, flags, { name: 'name', file: 'file' });
        if (use === undefined || more.length > 0) {
          throw new UsageError('Must specify one templated policy, by -name or -file');
        }
        const body = await attempt('Failed to generate the templated policy preview', () =>
          api.send(
            'POST /v1/acl/templated-policy/preview/{name}',
            { name: use.TemplateName },
            JSON.stringify(use.TemplateVariables ?? {}),
          ),
        );
        return JSON.parse(body.toString('utf8')) as Row;
      },
    }),
  ];
  return commands.map((one) => ({ ...one, flags: otherDatacenters('ignored', one.flags) }));
}
