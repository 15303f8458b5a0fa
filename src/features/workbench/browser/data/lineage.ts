/** Finds the relatives of a task in its lineage. */
import type { TaskLineage } from '../../../../client/task/task-lineage';

/** Returns all tasks of the lineage. Each comes before its forks and resumes. */
export function listFamily(task: TaskLineage): TaskLineage[] {
  return [task, ...task.children.flatMap(listFamily)];
}

/** Returns the task that `id` was forked from, or that it resumes. */
export function findParent(family: TaskLineage, id: string): TaskLineage | undefined {
  return listFamily(family).find(({ children }) => children.some((child) => child.id === id));
}

/** Returns the task that resumes `id`, the one that resumes that task, and so on. An undo is a resume too. */
export function listResumes(family: TaskLineage, id: string): TaskLineage[] {
  const next = listFamily(family)
    .find((task) => task.id === id)
    ?.children.find(({ resumes }) => resumes);
  return next === undefined ? [] : [next, ...listResumes(next, next.id)];
}
