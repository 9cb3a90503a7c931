/**
 * How a sidecar normalizes incoming requests before intentions are checked. Without it a rule for
 * `/admin` would not match `/x/../admin`, which most services treat as the same path.
 */

import {
  ESCAPED_SLASHES_ACTIONS,
  type MeshEntry,
  UNDERSCORES_ACTIONS,
} from '../../../model/config-entry/mesh.ts';
import type { Intention } from '../../../model/intention/intention.ts';
import type { Extension } from '../envoy.ts';
import { type OpaqueSettings, recordOf } from '../settings.ts';

/** The HTTP filter of a listener whose requests are checked against intentions. */
export function normalized(
  filter: Extension,
  mesh: MeshEntry | undefined,
  intentions: readonly Intention[] = [],
): Extension {
  return {
    ...filter,
    typedConfig: { ...filter.typedConfig, ...normalizing({}, mesh, intentions) },
  };
}

/**
 * The settings of an HTTP connection manager, with those that the `mesh` entry asks for. Where a path is
 * denied, `//admin` and `/x/..%2fadmin` must not get around that, unless the entry decides otherwise.
 */
export function normalizing(
  manager: OpaqueSettings,
  mesh: MeshEntry | undefined,
  intentions: readonly Intention[],
): Readonly<Record<string, unknown>> {
  const asked = mesh?.HTTP?.Incoming?.RequestNormalization;
  const isNormalized = asked?.InsecureDisablePathNormalization !== true;
  const isStrict = isNormalized && intentions.some(deniesByPath);
  const slashes =
    known(asked?.PathWithEscapedSlashesAction, ESCAPED_SLASHES_ACTIONS) ||
    (isStrict ? 'REJECT_REQUEST' : '');
  const underscores = known(asked?.HeadersWithUnderscoresAction, UNDERSCORES_ACTIONS);
  return {
    ...manager,
    ...(isNormalized && { normalizePath: { value: true } }),
    ...((isStrict || asked?.MergeSlashes === true) && { mergeSlashes: true }),
    ...(slashes !== '' && { pathWithEscapedSlashesAction: slashes }),
    ...(underscores !== '' && {
      commonHttpProtocolOptions: {
        ...recordOf(manager['commonHttpProtocolOptions']),
        headersWithUnderscoresAction: underscores,
      },
    }),
  };
}

function deniesByPath({ Permissions }: Intention): boolean {
  return (Permissions ?? []).some(
    ({ Action, HTTP }) =>
      Action === 'deny' && !!(HTTP?.PathExact || HTTP?.PathPrefix || HTTP?.PathRegex),
  );
}

/** An action of a later version is replaced with the strictest one. */
function known(action: string | undefined, actions: readonly string[]): string {
  if (!action) return '';
  return actions.includes(action) ? action : 'REJECT_REQUEST';
}
