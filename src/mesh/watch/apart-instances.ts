/**
 * Withdraws the instances of the datacenters that the shape keeps apart from that of a proxy. A distant read
 * would fail for that reason too, but a proxy keeps the last answer, and a call does not always wait for the next.
 */

import type { ServiceInstance } from '../../federation/gateway/instances.ts';
import { type ApartRule, isApartBy } from '../../model/federation/shape.ts';
import type { Follow } from './gathered-reads.ts';
import type { TargetInstances } from './upstreams-watch.ts';

type Rules = readonly ApartRule[];
type Instances = readonly ServiceInstance[];

const WITHDRAWN: TargetInstances = { instances: [], isCutOff: false };

/** The instances of a target in another datacenter; none while that is apart. */
export function targetWithoutApart(
  apart: Follow<Rules>,
  datacenter: string,
  follow: Follow<TargetInstances>,
): Follow<TargetInstances> {
  return withoutApart(apart, follow, (found, rules) =>
    isApartBy(rules, datacenter) ? WITHDRAWN : found,
  );
}

/** The result of a prepared query in `datacenter`, which may have failed over to any other. */
export function queryWithoutApart(
  apart: Follow<Rules>,
  datacenter: string,
  follow: Follow<Instances>,
): Follow<Instances> {
  return withoutApart(apart, follow, (found, rules) =>
    isApartBy(rules, datacenter)
      ? []
      : found?.filter(({ Node }) => !isApartBy(rules, Node.Datacenter || datacenter)),
  );
}

/**
 * The answers of `follow` as `withdraw` leaves them. It gets `undefined` while there is no answer,
 * and may return that to wait for one.
 */
function withoutApart<Answer>(
  apart: Follow<Rules>,
  follow: Follow<Answer>,
  withdraw: (answer: Answer | undefined, rules: Rules) => Answer | undefined,
): Follow<Answer> {
  return (changed) => {
    let answer: Answer | undefined;
    let rules: Rules = [];
    const report = (): void => {
      const left = withdraw(answer, rules);
      if (left !== undefined) changed(left);
    };
    const ends = [
      apart((read) => {
        const isChange = read.length + rules.length > 0;
        rules = read;
        if (isChange) report();
      }),
      follow((read) => {
        answer = read;
        report();
      }),
    ];
    return () => {
      for (const end of ends) end();
    };
  };
}
