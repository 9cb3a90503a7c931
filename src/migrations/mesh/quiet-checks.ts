import type { LocalView } from '../../agent/local/definitions.ts';
import {
  exposedRegistration,
  isSameCheck,
  registeredSidecars,
} from '../../mesh/own/registrations.ts';
import { UPSTREAM_HOST } from '../../mesh/proxy/settings.ts';

/** Makes the default checks quiet that 0.2.0 and earlier have stored, which connected at each run. */
export function withQuietChecks(view: LocalView): LocalView {
  const checks = new Map(view.checks);
  for (const sidecar of registeredSidecars(view)) {
    if (sidecar.Kind !== 'expose') continue;
    const at = { address: UPSTREAM_HOST, port: sidecar.SidecarPort };
    for (const made of exposedRegistration(sidecar, at, '').checks) {
      const stored = view.checks.get(made.id);
      if (stored?.definition.run.kind !== 'tcp' || stored.definition.run.isQuiet) continue;
      const run = { ...stored.definition.run, isQuiet: true as const };
      const definition = { ...stored.definition, run };
      if (isSameCheck(definition, made)) checks.set(made.id, { ...stored, definition });
    }
  }
  return { ...view, checks };
}
