/** The rules of `ui_config`, with Consul's texts and in Consul's order. */

import { type ConfigIssue, ruleIssue } from './issues.ts';
import type { Settings } from './settings.ts';

const BOTH =
  'Both the ui_config.enabled and ui_config.dir (or -ui and -ui-dir) were specified, please ' +
  'provide only one.\n' +
  'If trying to use your own web UI resources, use ui_config.dir or the -ui-dir flag.\n' +
  'The web UI is included in the binary so use ui_config.enabled or the -ui flag to enable it';

/** Returns the first broken rule. `devMode`: the UI is enabled, whatever the settings say. */
export function checkPage(settings: Settings, devMode: boolean): readonly ConfigIssue[] {
  const text =
    pathProblem(settings.get('ui_config.content_path')) ??
    providerProblem(settings) ??
    proxyProblem(settings) ??
    dashboardProblem(settings.get('ui_config.dashboard_url_templates'));
  if (text !== undefined) return [ruleIssue('ui_config', text)];
  const both = settings.get('ui_config.enabled') && settings.get('ui_config.dir') !== '';
  return both && !devMode ? [ruleIssue('ui_config.both', BOTH, 'ui_config.dir')] : [];
}

function pathProblem(path: string): string | undefined {
  const received = `received: ${JSON.stringify(path)}`;
  if (!/^[A-Za-z0-9/_-]+$/.test(path)) {
    return `ui-content-path can only contain alphanumeric, -, _, or /. ${received}`;
  }
  return /^\/v\d+\/$/.test(path) ? `ui-content-path cannot have 'v[0-9]'. ${received}` : undefined;
}

function providerProblem(settings: Settings): string | undefined {
  const provider = settings.get('ui_config.metrics_provider');
  const name = provider === '' ? undefined : nameProblem('ui_config.metrics_provider', provider);
  if (name !== undefined) return name;
  const options = settings.get('ui_config.metrics_provider_options_json');
  if (options === '' || isJsonObject(options)) return undefined;
  return (
    'ui_config.metrics_provider_options_json must be empty or a string containing a valid JSON ' +
    `object. received: ${JSON.stringify(options)}`
  );
}

function proxyProblem(settings: Settings): string | undefined {
  const base = settings.get('ui_config.metrics_proxy.base_url');
  if (base !== '' && !isWebAddress(base)) {
    const received = `received: ${JSON.stringify(base)}`;
    return `ui_config.metrics_proxy.base_url must be a valid http or https URL. ${received}`;
  }
  const wrong = settings
    .get('ui_config.metrics_proxy.path_allowlist')
    .find((path) => !/^\/[^?#%]*$/.test(path));
  if (wrong === undefined) return undefined;
  const text = `path ${JSON.stringify(wrong)} is not an absolute path`;
  return `ui_config.metrics_proxy.path_allowlist: ${text}`;
}

function dashboardProblem(templates: Readonly<Record<string, string>>): string | undefined {
  for (const [name, address] of Object.entries(templates)) {
    const problem = nameProblem('ui_config.dashboard_url_templates key names', name);
    if (problem !== undefined) return problem;
    if (isWebAddress(address)) continue;
    const received = `received: ${JSON.stringify(address)}`;
    return `ui_config.dashboard_url_templates values must be a valid http or https URL. ${received}`;
  }
  return undefined;
}

function nameProblem(field: string, name: string): string | undefined {
  if (/^[a-z0-9_-]+$/.test(name)) return undefined;
  const received = `received: ${JSON.stringify(name)}`;
  return `${field} can only contain lowercase alphanumeric, - or _ characters. ${received}`;
}

/** URL templates such as `https://grafana/d/{{Service.Name}}` are valid too. */
function isWebAddress(text: string): boolean {
  return /^https?:/i.test(text);
}

function isJsonObject(text: string): boolean {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === 'object' && value !== null && !Array.isArray(value);
  } catch {
    return false;
  }
}
