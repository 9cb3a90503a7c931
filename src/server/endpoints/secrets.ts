/**
 * Serves the `Secrets.…` methods: nodes fetch their secrets, leaders exchange the shared record,
 * and operators begin and follow a rotation.
 */

import { MANAGEMENT_DESCRIPTION } from '../../federation/secrets/managed-tokens.ts';
import {
  type Rotation,
  runningRotation,
  sharedSecretsIn,
} from '../../federation/secrets/shared-secrets.ts';
import {
  type RotateRequest,
  RotationPlan,
  RotationProgress,
} from '../../model/federation/rotation.ts';
import { RpcError, type ServedMethod, serve } from '../../rpc/method.ts';
import * as method from '../../rpc/methods/secrets.ts';
import { tokenBySecret } from '../../state/store/read/acl.ts';
import { NO_CLOCK_OBSTACLES } from '../primary/clock-obstacles.ts';
import { answerFetch, answerRecovery } from '../secrets/delivering.ts';
import { answerExchange } from '../secrets/exchange.ts';
import { hostObstacles, rootObstacles } from '../secrets/host-obstacles.ts';
import { type SecretsDeps, writesGlobally } from '../secrets/keeping.ts';
import { propose } from '../secrets/rotation-plan.ts';
import { beginRotation } from '../secrets/rotation-steps.ts';
import { settledSurvey } from '../secrets/survey.ts';
import { createDueTokens } from '../secrets/token-upkeep.ts';
import type { UpkeepDeps } from '../secrets/upkeep.ts';

const BY_HAND =
  'The servers of the primary were set up by hand, so "start" manages none of their secrets. ' +
  'docs/operate/by-hand/rotate.md says how to replace them.';

/**
 * `waiting`: what the running rotation waits for; only the leader's memory has it. `confirmed`: the
 * stamps by node, which `Secrets.Fetch` alone writes. It is no published view, since a copy for each
 * node would make a rotation quadratic.
 */
export function secretsEndpoints(
  deps: UpkeepDeps | undefined,
  waiting: () => string,
  confirmed: Map<string, string>,
): readonly ServedMethod[] {
  if (deps === undefined) {
    return [
      serve(method.SECRETS_ROTATE, () => RotationPlan.of({ Refusals: [BY_HAND] })),
      serve(method.SECRETS_PROGRESS, () => RotationProgress.zero()),
    ];
  }
  return [
    serve(method.SECRETS_FETCH, (request, { signal }) =>
      answerFetch(deps, confirmed, request, signal),
    ),
    serve(method.SECRETS_EXCHANGE, (request, origin) => answerExchange(deps, request, origin)),
    serve(method.SECRETS_ROTATE, (request, { signal }) => rotate(deps, request, waiting, signal)),
    serve(method.SECRETS_PROGRESS, async () => {
      await deps.barrier();
      return progressOf(sharedSecretsIn(deps.store.view()).rotation, waiting());
    }),
  ];
}

/** For callers without a certificate. */
export function recoveryEndpoint(deps: SecretsDeps): ServedMethod {
  return serve(method.SECRETS_RECOVER, (request, { signal }) =>
    answerRecovery(deps, request, signal),
  );
}

async function rotate(
  deps: UpkeepDeps,
  request: RotateRequest,
  waiting: () => string,
  signal: AbortSignal,
): Promise<RotationPlan> {
  await deps.barrier();
  const facts = () => sharedSecretsIn(deps.store.view());
  // A primary that was away learns here of the rotations that it has missed.
  const [standings, hosts] = await Promise.all([
    settledSurvey(deps, signal),
    hostObstacles(deps, request.Token, signal),
  ]);
  const answering = standings.flatMap(({ kind, name }) => (kind === 'answers' ? name : []));
  const clocks = propose(deps, request, standings).parts.includes('mesh-ca')
    ? await rootObstacles(deps, answering, signal)
    : NO_CLOCK_OBSTACLES;
  if (!writesGlobally(deps)) throw new RpcError('the primary has just moved: try again');
  const { parts, datacenters, replacesManagement, ...proposed } = propose(deps, request, standings);
  const plan = {
    ...proposed,
    Refusals: [...proposed.Refusals, ...hosts.Refusals, ...clocks.Refusals],
    Warnings: [...proposed.Warnings, ...hosts.Warnings, ...clocks.Warnings],
  };
  const running = runningRotation(facts());
  if (running !== undefined) {
    const covers =
      parts.every((part) => running.parts.includes(part)) &&
      datacenters.every((name) => running.datacenters.includes(name));
    const Refusals = covers ? [] : [busyWith(running)];
    if (request.Plan || !covers)
      return RotationPlan.of({ Refusals, Progress: progressOf(running, waiting()) });
  } else {
    if (request.Plan || plan.Refusals.length > 0) return RotationPlan.of(plan);
    const by = tokenBySecret(deps.store.view(), request.Token).result?.AccessorID ?? '';
    await beginRotation(deps, { ...plan, parts, datacenters, replacesManagement }, standings, by);
  }
  const management = (await createDueTokens(deps)).marked(MANAGEMENT_DESCRIPTION);
  return RotationPlan.of({
    Progress: progressOf(facts().rotation, ''),
    ManagementToken: replacesManagement ? (management?.SecretID ?? '') : '',
  });
}

function busyWith({ parts, datacenters }: Rotation): string {
  const what = `${parts.join(', ')}${datacenters.length > 0 ? ` in ${datacenters.join(', ')}` : ''}`;
  return `A rotation of ${what} is under way. Run the command again when it has ended.`;
}

function progressOf(rotation: Rotation | undefined, Waiting: string): RotationProgress {
  if (rotation === undefined) return RotationProgress.zero();
  return {
    ID: rotation.id,
    Phase: rotation.phase,
    Parts: rotation.parts,
    Datacenters: rotation.datacenters,
    Waiting,
    Absent: rotation.absent,
    NotReplaced: rotation.left,
  };
}
