/** `/v1/acl/templated-polic…`: the built-in templates. Every agent has them. */

import { rulesText } from '../../../acl/identities.ts';
import {
  POLICY_TEMPLATES,
  type PolicyTemplate,
  templatePolicy,
  templateViolation,
} from '../../../acl/templates.ts';
import { anyObject } from '../../../model/json/output.ts';
import { ONLY_READS } from '../../../rpc/effect.ts';
import type { HttpContext } from '../context.ts';
import { policyJson, templateVariablesInput } from '../json/acl.ts';
import { badRequest, type HttpAnswer, type HttpRequest, jsonAnswer } from '../message.ts';
import { routesOf } from '../operation.ts';
import { everywhere } from '../rights.ts';
import { decoded, requireAcls } from './acl-common.ts';

const UNNAMED = 'Bad request: Missing templated policy Name';
export const ACL_TEMPLATE_ROUTES = routesOf(
  {
    'GET /v1/acl/templated-policies': {
      says: 'Lists the templates of policies.',
      effect: ONLY_READS,
      reply: anyObject,
      handler: list,
    },
    'GET /v1/acl/templated-policy/name/{name}': {
      says: 'Shows the template of a policy.',
      effect: ONLY_READS,
      unnamed: UNNAMED,
      reply: anyObject,
      handler: one,
    },
    'POST /v1/acl/templated-policy/preview/{name}': {
      says: 'Shows the policy that a template gives for these variables.',
      effect: ONLY_READS,
      writes: 'nothing',
      unnamed: UNNAMED,
      body: templateVariablesInput,
      reply: policyJson,
      handler: preview,
    },
  },
  { check: requireAcls, rights: everywhere('acl:read') },
);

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

function one(_http: HttpRequest, _context: HttpContext, name: string): HttpAnswer {
  const template = POLICY_TEMPLATES.get(name);
  if (template === undefined) throw badRequest(`Invalid templated policy Name: ${name}`);
  return jsonAnswer(JSON.stringify(shown(name, template)));
}

async function preview(
  http: HttpRequest,
  _context: HttpContext,
  name: string,
): Promise<HttpAnswer> {
  const use = {
    TemplateName: name,
    TemplateVariables: await decoded(http, templateVariablesInput, 'Variables'),
  };
  const violation = templateViolation(use);
  if (violation !== null) throw badRequest(violation);
  return jsonAnswer(policyJson.text(templatePolicy(use, null)));
}
