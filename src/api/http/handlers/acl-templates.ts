/** `/v1/acl/templated-polic…`: the built-in templates. Every agent has them. */

import { rulesText } from '../../../acl/identities.ts';
import {
  POLICY_TEMPLATES,
  type PolicyTemplate,
  templateComplaint,
  templatePolicy,
} from '../../../acl/templates.ts';
import type { HttpContext } from '../context.ts';
import { policyJson, templateVariablesInput } from '../json/acl.ts';
import { badRequest, type HttpAnswer, type HttpRequest, jsonAnswer } from '../message.ts';
import type { Route } from '../router.ts';
import { aclRoute, decoded, named } from './acl-common.ts';

const BY_NAME = '/v1/acl/templated-policy/name/';
const PREVIEW = '/v1/acl/templated-policy/preview/';

export const ACL_TEMPLATE_ROUTES: readonly Route<HttpContext>[] = [
  aclRoute(['/v1/acl/templated-policies', { GET: list }]),
  aclRoute([BY_NAME, { GET: read }]),
  { ...aclRoute([PREVIEW, { POST: preview }]), writes: 'nothing' },
];

/** The JSON schema of the variables of a template that has any. */
const NAME_SCHEMA = JSON.stringify({
  type: 'object',
  properties: { name: { type: 'string', minLength: 1 } },
  required: ['name'],
});

function shown(TemplateName: string, { variable, rules, description }: PolicyTemplate) {
  return {
    TemplateName,
    Schema: variable === undefined ? '' : NAME_SCHEMA,
    Template: rulesText(rules('{{.Name}}')),
    Description: description,
  };
}

function list(): HttpAnswer {
  const entries = [...POLICY_TEMPLATES].map(([name, template]) => [name, shown(name, template)]);
  return jsonAnswer(JSON.stringify(Object.fromEntries(entries)));
}

function read(http: HttpRequest): HttpAnswer {
  const name = named(http, BY_NAME, 'templated policy Name');
  const template = POLICY_TEMPLATES.get(name);
  if (template === undefined) throw badRequest(`Invalid templated policy Name: ${name}`);
  return jsonAnswer(JSON.stringify(shown(name, template)));
}

async function preview(http: HttpRequest): Promise<HttpAnswer> {
  const use = {
    TemplateName: named(http, PREVIEW, 'templated policy Name'),
    TemplateVariables: await decoded(http, templateVariablesInput, 'Variables'),
  };
  const complaint = templateComplaint(use);
  if (complaint !== null) throw badRequest(complaint);
  return jsonAnswer(policyJson.text(templatePolicy(use, null)));
}
