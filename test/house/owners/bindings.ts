/** Finds what belongs into a chart and was left in its binding: guards, and the state of a duty. */

import * as ts from 'typescript/ast';
import { type Code, enclosing, isFunction, nameOf, nodesIn, OUTSIDE, unitOf } from './code.ts';
import { Writes } from './writes.ts';

const REPEATS = /^(periodicDuty|periodicDutyMachine\.provide|everyBeat|onBeats)$/;
/** Functions that run their callback before they return. */
const RUNS_AT_ONCE = /^(map|flatMap|filter|forEach|from|reduce)$/;

function callsInActors(code: Code): readonly ts.CallExpression[] {
  const files = code.files.filter((file) => code.pathOf(file).startsWith('actors/'));
  return files.flatMap(nodesIn).filter(ts.isCallExpression);
}

/** The files that pass guards to a chart, or write a chart with guards, however they build them. */
export function guardsInBindings(code: Code): readonly string[] {
  return callsInActors(code)
    .filter((call) => /^(provide|setup|createMachine)$/.test(nameOf(call)))
    .filter((call) => [...call.arguments].some((one) => code.propertiesOf(one).includes('guards')))
    .map((call) => code.pathOf(call));
}

/** `file: name` for each variable or object that outlasts one run of a periodic duty and changes. */
export function stateInClosures(code: Code, writes = new Writes(code)): readonly string[] {
  const duties = callsInActors(code).filter((call) => REPEATS.test(call.expression.getText()));
  const found = duties.flatMap((duty) => {
    const names = [
      ...stateMadeBy(code, writes, unitOf(duty), new Set()),
      ...stateOfFile(writes, duty),
    ];
    return names.map((name) => `${code.pathOf(duty)}: ${name}`);
  });
  return [...new Set(found)];
}

function stateOfFile(writes: Writes, duty: ts.Node): readonly string[] {
  return writes.in(duty.getSourceFile()).flatMap((write) => {
    const variable = writes.capturedBy(unitOf(write.target), write);
    return variable === undefined ? [] : [nameOf(variable)];
  });
}

/** The state that a function sets up for later runs, also through the functions that it calls. */
function stateMadeBy(code: Code, writes: Writes, unit: ts.Node, seen: Set<ts.Node>): string[] {
  if (seen.has(unit) || code.pathOf(unit).startsWith(OUTSIDE)) return [];
  seen.add(unit);
  const nodes = nodesIn(unit);
  const outermost = nodes.find(isFunction);
  const runsLater = (node: ts.Node): boolean =>
    isFunction(node) &&
    node !== outermost &&
    !(ts.isCallExpression(node.parent) && RUNS_AT_ONCE.test(nameOf(node.parent)));
  const now = nodes.filter((node) => !enclosing(node, runsLater));
  const variables = now
    .filter(runsLater)
    .flatMap((later) => writes.in(later).flatMap((write) => writes.capturedBy(later, write) ?? []));
  const made = now.flatMap((node) => {
    if (!ts.isNewExpression(node) && !ts.isCallExpression(node)) return [];
    const callee = code.declarationOf(node.expression);
    if (callee === undefined || code.pathOf(callee).startsWith(OUTSIDE)) return [];
    if (writes.isStateful(callee)) return [`new ${nameOf(callee)}`];
    const isTopLevel =
      ts.isFunctionDeclaration(callee) ||
      (ts.isVariableDeclaration(callee) && !enclosing(callee, isFunction));
    return isTopLevel ? stateMadeBy(code, writes, unitOf(callee), seen) : [];
  });
  return [...variables.filter((one) => unitOf(one) === unit).map(nameOf), ...made];
}
