/** Returns the id of the turn that `task` runs, resumes or forks. Undefined for other tasks. */
export function turnOfTask(task: string): string | undefined {
  return /^(turn-[0-9a-f]{32})(\.resume|\.fork-\d+)*$/.exec(task)?.[1];
}

/** Returns true if `task` is the id of a turn. A fork of a turn is not part of the thread. */
export function isTurn(task: string): boolean {
  return turnOfTask(task) === task;
}
