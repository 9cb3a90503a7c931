/** Flags and files that give templated policies to tokens and roles. */

import { fileErrorText } from '../../../base/errors/file.ts';
import { textOf } from '../../../base/errors/text.ts';
import { textOfFile } from '../../../base/text/file.ts';
import { parseHcl } from '../../../base/text/hcl.ts';
import type { FlagSpec, Flags } from '../../../config/flag-syntax.ts';
import type { Disk } from '../../../world/world.ts';
import { CommandError } from '../../command.ts';
import { flag, type Row, rowsIn } from './objects.ts';

export const VARIABLE = flag('var', 'list', 'Variable of the templated policy, as name:VALUE.');

function pair(prefix: string, effect: string): readonly FlagSpec[] {
  return [
    flag(`${prefix}templated-policy`, 'string', `Templated policy ${effect}, such as builtin/dns.`),
    flag(
      `${prefix}templated-policy-file`,
      'string',
      `File with templated policies ${effect}, in HCL or JSON.`,
    ),
  ];
}

export const NEW_TEMPLATES: readonly FlagSpec[] = pair('', 'to link');
export const CHANGED_TEMPLATES: readonly FlagSpec[] = [
  ...pair('append-', 'to add'),
  ...pair('replace-', 'in place of the existing ones'),
  VARIABLE,
];

interface Use extends Row {
  readonly TemplateName: string;
  readonly TemplateVariables?: unknown;
}

/** The templated policies of a pair of flags. Rejects with a CommandError. */
export async function templatesIn(
  disk: Disk,
  flags: Flags,
  names: { readonly name: string; readonly file: string },
): Promise<readonly Use[]> {
  const [TemplateName, path] = [flags.string(names.name), flags.string(names.file)];
  const variables = flags.list('var').map(variable);
  if (variables.length > 0 && !TemplateName) throw new CommandError(`-var needs -${names.name}`);
  const given = variables.length > 0 && { TemplateVariables: Object.fromEntries(variables) };
  return [
    ...(TemplateName ? [{ TemplateName, ...given }] : []),
    ...(path ? await fromFile(disk, path) : []),
  ];
}

/** The field for a new token or role, or for one that was `before`; none without such flags. */
export async function templateField(disk: Disk, flags: Flags, before?: Row): Promise<Row> {
  const isGiven = (prefix: string): boolean => pair(prefix, '').some(({ name }) => flags.has(name));
  if (isGiven('append-') && isGiven('replace-')) {
    throw new CommandError(
      'Cannot both replace and append templated policies: use one kind of flags',
    );
  }
  const prefix = before === undefined ? '' : isGiven('replace-') ? 'replace-' : 'append-';
  const name = `${prefix}templated-policy`;
  const given = await templatesIn(disk, flags, { name, file: `${name}-file` });
  if (given.length === 0) return {};
  const kept = prefix === 'append-' ? rowsIn(before ?? {}, 'TemplatedPolicies') : [];
  return { TemplatedPolicies: [...kept, ...given] };
}

function variable(text: string): readonly [string, string] {
  const [, name, value] = /^([^:]+):(.*)$/.exec(text) ?? [];
  if (name !== undefined && value !== undefined) return [name, value];
  throw new CommandError(`Malformed -var argument ${JSON.stringify(text)}: write name:VALUE`);
}

/** The file has blocks like `TemplatedPolicy "builtin/service" { Name = "web" }`. */
async function fromFile(disk: Disk, path: string): Promise<readonly Use[]> {
  const bytes = await disk.readFile(path).catch((cause: unknown) => {
    throw new CommandError(`Failed to read file: ${fileErrorText('open', path, cause)}`, { cause });
  });
  try {
    const file = textOfFile(bytes);
    if (!file.ok) throw new Error(`line ${file.line} is not UTF-8`);
    const uses = entriesOf(parseHcl(file.text, 'listed')).flatMap(([key, blocks]) => {
      if (key.toLowerCase() !== 'templatedpolicy')
        throw new Error(`unknown key ${JSON.stringify(key)}`);
      return entriesOf(blocks).flatMap(([TemplateName, bodies]) =>
        [bodies].flat().map((TemplateVariables) => ({ TemplateName, TemplateVariables })),
      );
    });
    if (uses.length === 0) throw new Error('the file is empty');
    return uses;
  } catch (cause) {
    const form = 'write blocks like TemplatedPolicy "builtin/service" { Name = "web" }';
    throw new CommandError(`Failed to parse ${path}: ${textOf(cause)}; ${form}`, { cause });
  }
}

function entriesOf(blocks: unknown): readonly (readonly [string, unknown])[] {
  return [blocks].flat().flatMap((block) => {
    if (typeof block !== 'object' || block === null) throw new Error('a value is not a block');
    return Object.entries(block);
  });
}
