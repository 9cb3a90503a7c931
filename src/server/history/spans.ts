/**
 * Which parts of the Raft log a history has recorded. A gap is never stored: it is what lies between
 * the spans of all servers, so a server that loses changes cannot fail to mark that.
 */

import type { Span } from '../../model/history/change.ts';

/** In order, and without spans that touch each other. */
export function joined(spans: readonly Span[]): readonly Span[] {
  const all: Span[] = [];
  for (const span of spans.toSorted((a, b) => a.After - b.After || a.FromMs - b.FromMs)) {
    const last = all.at(-1);
    if (last === undefined || span.After > last.Through) all.push(span);
    else {
      all[all.length - 1] = {
        After: last.After,
        Through: Math.max(last.Through, span.Through),
        FromMs: Math.min(last.FromMs, span.FromMs),
        ToMs: Math.max(last.ToMs, span.ToMs),
      };
    }
  }
  return all;
}

export function covers(spans: readonly Span[], index: number): boolean {
  for (const { After, Through } of spans) if (index > After && index <= Through) return true;
  return false;
}

/** The spans without the writes in `lost`. */
export function without(spans: readonly Span[], lost: Span): readonly Span[] {
  return spans.flatMap((span) => {
    if (span.Through <= lost.After || span.After >= lost.Through) return [span];
    const before = { ...span, Through: lost.After, ToMs: Math.max(span.FromMs, lost.FromMs - 1) };
    const after = { ...span, After: lost.Through, FromMs: lost.ToMs };
    // An empty span at either end still shows that something is missing next to it.
    return [
      ...(span.After <= lost.After ? [before] : []),
      ...(span.Through >= lost.Through ? [after] : []),
    ];
  });
}

/** The spans from a point on: what is older has been removed. The last one always stays. */
export function from(spans: readonly Span[], index: number, timeMs: number): readonly Span[] {
  const isLeft = (span: Span, at: number): boolean =>
    at === spans.length - 1 || (span.Through >= index && span.ToMs >= timeMs);
  return spans.filter(isLeft).map((span) => ({
    ...span,
    After: Math.min(span.Through, Math.max(span.After, index)),
    FromMs: Math.max(span.FromMs, timeMs),
  }));
}

/** What lies between the spans. */
export function gapsIn(spans: readonly Span[]): readonly Span[] {
  return spans.slice(1).map((next, at) => {
    const { Through: After, ToMs } = spans[at] as Span;
    return { After, Through: next.After, FromMs: Math.min(ToMs, next.FromMs), ToMs: next.FromMs };
  });
}

/** The writes before the first span, and those between the spans. */
export function lacksIn(spans: readonly Span[]): readonly Span[] {
  const [first] = spans;
  if (first === undefined || first.After === 0) return gapsIn(spans);
  return [{ After: 0, Through: first.After, FromMs: 0, ToMs: first.FromMs }, ...gapsIn(spans)];
}

/** `undefined` if they have no write in common. */
export function overlapOf(a: Span, b: Span): Span | undefined {
  const [After, Through] = [Math.max(a.After, b.After), Math.min(a.Through, b.Through)];
  if (After >= Through) return undefined;
  // Each end has the time of the span that sets it.
  const { FromMs } = a.After > b.After ? a : b;
  const { ToMs } = a.Through < b.Through ? a : b;
  return { After, Through, FromMs, ToMs: Math.max(FromMs, ToMs) };
}
