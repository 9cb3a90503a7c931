/** `acl …`: tokens, policies, roles, and login through auth methods. */

import type { Disk } from '../../../world/world.ts';
import { attempt, otherDatacenters, withAgentApi } from '../../agent-api.ts';
import { type Command, CommandError, UsageError } from '../../command.ts';
import { authMethodCommands } from './auth-method.ts';
import { bindingRuleCommands } from './binding-rule.ts';
import { formOf } from './json-forms.ts';
import { ACL_FLAGS, dataOf, formatOf, printOne, type Row } from './objects.ts';
import { policyCommands } from './policy.ts';
import { roleCommands } from './role.ts';
import { templatedPolicyCommands } from './templated-policy.ts';
import { TOKEN_SHAPE, tokenCommands } from './token.ts';
import { whyCommand } from './why.ts';

export function aclCommands(disk: Disk): readonly Command[] {
  return [
    bootstrapCommand(disk),
    agentTokenCommand(disk),
    ...policyCommands(disk),
    ...roleCommands(disk),
    ...tokenCommands(disk),
    ...authMethodCommands(disk),
    ...bindingRuleCommands(disk),
    ...templatedPolicyCommands(disk),
    whyCommand(disk),
  ];
}

function bootstrapCommand(disk: Disk): Command {
  return {
    path: ['acl', 'bootstrap'],
    does: 'acts',
    undo: { never: 'it works once' },
    synopsis: 'Creates the first token, which may do everything; works once',
    group: 'Security',
    examples: [''],
    parameters: '[SECRET, @FILE, or - for standard input]',
    flags: ACL_FLAGS,
    json: formOf(TOKEN_SHAPE),
    run: withAgentApi(disk, async (api, flags, terminal) => {
      // Checked before the request: the secret is shown only once.
      formatOf(flags);
      const [options] = flags.rest;
      const BootstrapSecret =
        options === undefined
          ? ''
          : (
              await attempt('Error reading provided token', () => dataOf(options, disk, terminal))
            ).trim();
      const given = BootstrapSecret === '' ? undefined : JSON.stringify({ BootstrapSecret });
      const body = await attempt('Failed ACL bootstrapping', () =>
        api.send('PUT /v1/acl/bootstrap', {}, given),
      );
      printOne(terminal, flags, TOKEN_SHAPE, JSON.parse(body.toString('utf8')) as Row);
      return 0;
    }),
  };
}

/** Token types of the command → names that every version of the API accepts. */
const AGENT_TOKENS: Readonly<Record<string, string>> = {
  default: 'default',
  agent: 'agent',
  master: 'agent_master',
  recovery: 'agent_master',
  replication: 'replication',
  dns: 'dns',
  config_file_service_registration: 'config_file_service_registration',
};

function agentTokenCommand(disk: Disk): Command {
  return {
    path: ['acl', 'set-agent-token'],
    does: 'sets',
    undo: { by: 'acl set-agent-token', how: 'with the earlier token' },
    synopsis: 'Gives the agent a token: default, agent, recovery, replication, dns and others',
    examples: ['replication "$REPLICATION_TOKEN"'],
    parameters: 'TYPE TOKEN',
    argumentKind: 'pair',
    emptyArgument: 1,
    flags: otherDatacenters('ignored', ACL_FLAGS),
    run: withAgentApi(disk, async (api, flags, terminal) => {
      const [type = '', token] = flags.rest;
      const name = Object.hasOwn(AGENT_TOKENS, type) ? AGENT_TOKENS[type] : undefined;
      if (type === '') throw new UsageError('Error! Missing TYPE and TOKEN arguments');
      if (token === undefined) {
        const missing = name === undefined ? 'MISSING TYPE' : 'Missing TOKEN';
        throw new UsageError(`Error! ${missing} argument`);
      }
      const Token = await attempt('Error!', () => dataOf(token, disk, terminal));
      if (name === undefined) throw new CommandError('Unknown token type');
      const named = JSON.stringify(type);
      await attempt(`Failed to set ACL token ${named}`, () =>
        api.send('PUT /v1/agent/token/{kind}', { kind: name }, JSON.stringify({ Token })),
      );
      terminal.out(`ACL token ${named} set successfully\n`);
      // An agent never shows its tokens.
      return { changed: undefined };
    }),
  };
}
