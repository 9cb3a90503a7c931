/** Walks the tree of files, suites and tests that vitest's runner collects. */

import type { RunnerTask as Task } from 'vitest';

/** Each of the tasks, followed by all that it contains. */
export function listTasks(tasks: readonly Task[]): Task[] {
  return tasks.flatMap((task) => [task, ...(task.type === 'test' ? [] : listTasks(task.tasks))]);
}

export function listTests(tasks: readonly Task[]): Task[] {
  return listTasks(tasks).filter(({ type }) => type === 'test');
}

/** With the names of its suites, and without that of its file. */
export function nameOf(task: Task): string {
  if (task === task.file) return '';
  return task.suite === undefined ? task.name : `${nameOf(task.suite)} > ${task.name}`;
}
