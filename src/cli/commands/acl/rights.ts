/** Formats the rules of a token's policies, roles and identities for `acl token read -expanded`. */

import { identityPolicy } from '../../../acl/identities.ts';
import { templatePolicy } from '../../../acl/templates.ts';
import { printable } from '../../../base/text/printable.ts';
import { type Row, rowsIn, textIn, variableIn } from './objects.ts';

type PoliciesById = ReadonlyMap<string, Row>;

export function rightsText(token: Row): string {
  const policies = new Map(
    rowsIn(token, 'ExpandedPolicies').map((policy) => [textIn(policy, 'ID'), policy]),
  );
  const roles = rowsIn(token, 'ExpandedRoles').map((role) => roleText(role, policies));
  const own = `${holderText(token, policies, '')}${section('Roles', roles, '')}`;
  return `${own}=== End of Authorizer Layer 0: Token ===\n${defaultsText(token)}`;
}

/** The policies and identities of a token or role. */
function holderText(holder: Row, policies: PoliciesById, indent: string): string {
  const inner = `${indent}\t`;
  const linked = rowsIn(holder, 'Policies').map((link) =>
    policyText(policies.get(textIn(link, 'ID')) ?? link, inner),
  );
  const services = rowsIn(holder, 'ServiceIdentities').map((one) => {
    const datacenters = (one['Datacenters'] ?? []) as readonly string[];
    const where = `Datacenters: ${datacenters.join(', ') || 'all'}`;
    return identityText('service', textIn(one, 'ServiceName'), where, inner);
  });
  const nodes = rowsIn(holder, 'NodeIdentities').map((one) => {
    const where = `Datacenter: ${textIn(one, 'Datacenter')}`;
    return identityText('node', textIn(one, 'NodeName'), where, inner);
  });
  const templates = rowsIn(holder, 'TemplatedPolicies').map((one) => templateText(one, inner));
  return [
    section('Policies', linked, indent),
    section('Service Identities', services, indent),
    section('Node Identities', nodes, indent),
    section('Templated Policies', templates, indent),
  ].join('');
}

function section(title: string, items: readonly string[], indent: string): string {
  return items.length === 0 ? '' : `${indent}${title}:\n${items.join('')}`;
}

function policyText(policy: Row, indent: string): string {
  const rules = `\n${textIn(policy, 'Rules')}`;
  return [
    `${indent}Policy Name: ${textIn(policy, 'Name')}\n`,
    `${indent}\tID: ${textIn(policy, 'ID')}\n`,
    `${indent}\tDescription: ${printable(textIn(policy, 'Description'))}\n`,
    `${indent}\tRules:${shifted(rules, `${indent}\t\t`)}\n\n`,
  ].join('');
}

function identityText(
  kind: 'service' | 'node',
  name: string,
  where: string,
  indent: string,
): string {
  const { Description, Rules } = identityPolicy(kind, name, null);
  return [
    `${indent}Name: ${name} (${where})\n`,
    `${indent}\tDescription: ${Description}\n`,
    `${indent}\tRules:${shifted(Rules, `${indent}\t\t`)}\n\n`,
  ].join('');
}

function templateText(row: Row, indent: string): string {
  const Name = variableIn(row, 'TemplateVariables');
  const use = { TemplateName: textIn(row, 'TemplateName'), TemplateVariables: { Name } };
  const { Description, Rules } = templatePolicy(use, null);
  const datacenters = (row['Datacenters'] ?? []) as readonly string[];
  return [
    `${indent}${use.TemplateName}\n`,
    Name === '' ? '' : `${indent}\tName: ${Name}\n`,
    `${indent}\tDatacenters: ${datacenters.join(', ') || 'all'}\n`,
    `${indent}\tDescription: ${Description}\n`,
    `${indent}\tRules:${shifted(Rules, `${indent}\t\t`)}\n\n`,
  ].join('');
}

function shifted(text: string, indent: string): string {
  return text.replaceAll('\n', `\n${indent}`);
}

function roleText(role: Row, policies: PoliciesById): string {
  const lines = [
    `\tRole Name: ${textIn(role, 'Name')}\n`,
    `\t\tID: ${textIn(role, 'ID')}\n`,
    `\t\tDescription: ${printable(textIn(role, 'Description'))}\n`,
  ];
  return `${lines.join('')}${holderText(role, policies, '\t\t')}`;
}

function defaultsText(token: Row): string {
  return `\
=== Start of Authorizer Layer 2: Agent Configuration Defaults (Inherited) ===
Description: Defined at request-time by the agent that resolves the ACL token; other agents may have different configuration defaults
Resolved By Agent: ${JSON.stringify(textIn(token, 'ResolvedByAgent'))}

Default Policy: ${textIn(token, 'AgentACLDefaultPolicy')}
\tDescription: Backstop rule used if no preceding layer has a matching rule (refer to default_policy option in agent configuration)

Down Policy: ${textIn(token, 'AgentACLDownPolicy')}
\tDescription: Defines what to do if this Token's information cannot be read from the primary_datacenter (refer to down_policy option in agent configuration)

`;
}
