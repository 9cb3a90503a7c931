/** The audit stream of any agent, and the actor that writes it. */

import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { destinationAt } from '../../src/agent/audit/destination.ts';
import { AuditStream } from '../../src/agent/audit/stream.ts';
import { textOf } from '../../src/base/errors/text.ts';
import type { AgentPlan } from '../../src/config/plan.ts';
import { warning } from '../../src/federation/status/warnings.ts';
import { guardedDisk } from '../../src/world/guarded-disk.ts';
import type { Log } from '../../src/world/log/log.ts';
import type { World } from '../../src/world/world.ts';
import { bufferedWriterSpec } from '../agent/buffered-writer.ts';
import type { Foundation } from './foundation.ts';

const MEBIBYTE = 1024 * 1024;

/** `undefined` if it is turned off. Rejects if it has no place that can work. */
export async function auditStream(plan: AgentPlan, world: World, log: Log) {
  const { enabled, path, reads, fileMebibytesMax, filesMax } = plan.audit;
  if (!enabled) return undefined;
  if (path === '' && plan.dataDir === undefined) {
    throw new Error('audit.enabled needs audit.path, because this agent has no data directory');
  }
  const destination = await destinationAt({
    path: path || `${plan.dataDir}/audit/audit.jsonl`,
    ...{ filesMax, fileBytesMax: fileMebibytesMax * MEBIBYTE },
    disk: guardedDisk(world, 'audit.path'),
    outputs: await world.outputs?.(),
    clock: world.clock,
    log: log.child('audit'),
  });
  return new AuditStream({
    ...{ destination, reads, clock: world.clock },
    node: plan.node.name,
    datacenter: plan.datacenter,
  });
}

/** The actor that writes the audit stream. */
export function auditWriterSpec(base: Foundation, audit: AuditStream): ChildSpec {
  return bufferedWriterSpec('audit', base.world.clock, {
    open: () => audit.open(),
    write: () => audit.write(),
    hasWork: () => audit.hasWork(),
    watch: (wake) => audit.watch(wake),
    noteStop: () => audit.noteStop(),
    report: failureReport(base, 'audit.failing', 'The audit stream'),
  });
}

/** Logs and warns while a writer of records fails. */
export function failureReport(
  { log, warnings, plan }: Foundation,
  kind: 'history.failing' | 'audit.failing',
  subject: string,
) {
  const [id = ''] = kind.split('.');
  return (error: Error | undefined): void => {
    const what = subject.toLowerCase();
    if (error === undefined) {
      log.child(id).info(`${what} is written again`);
      warnings.set(id, []);
      return;
    }
    log.child(id).warn(`${what} cannot be written, and will have a gap if that lasts`, { error });
    warnings.set(id, [warning(kind, { node: plan.node.name, error: textOf(error) })]);
  };
}
