/** Templates in the settings of logins, such as `web-${value.team}`. */

import { evaluateTemplate } from '../../base/hil/evaluate.ts';
import { parseTemplate } from '../../base/hil/parse.ts';

const NO_FUNCTIONS = new Map();

/** Fills in the values, in lower case as in Consul. Throws a `TemplateError`. */
export function filledTemplate(template: string, values: ReadonlyMap<string, string>): string {
  return filledAsGiven(
    template,
    new Map([...values].map(([name, value]) => [name, value.toLowerCase()])),
  );
}

/** Fills in the values in their own letter case. Throws a `TemplateError`. */
export function filledAsGiven(template: string, variables: ReadonlyMap<string, string>): string {
  if (!template.includes('${')) return template;
  return evaluateTemplate(parseTemplate(template), { variables, functions: NO_FUNCTIONS });
}
