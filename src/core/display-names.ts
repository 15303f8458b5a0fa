/**
 * The names that people read in place of ids that Cadre has made up. Recorded state, `--json` and printed commands keep
 * the ids, so only code that shows a text calls these functions.
 */
import { taskAccount } from './budget/budget';
import { MAP_WORKFLOW } from './names';

/** Returns `support.refund-2` for the step `support.support--refund-2` of a tool. Other ids stay as they are. */
export function displayStep(id: string): string {
  return id.replace(/\.[a-z][a-z0-9-]*?--(?=[a-z0-9-]+$)/, '.');
}

/** Returns `support.refund` for the agent of a tool. The agent of a map is `map`, or its task if `step` is given. */
export function displayAgent(agent: string, step?: { readonly map?: { readonly task: string } }): string {
  if (agent === MAP_WORKFLOW) return step?.map?.task ?? 'map';
  return agent.replace(/^([a-z][a-z0-9-]*?)--(?=.)/, '$1.');
}

/** Returns `task third` for the account of one of `tasks`, which are ids. Other accounts stay as they are. */
export function displayAccount(account: string, ...tasks: readonly string[]): string {
  const task = findOwner(account, tasks);
  return task === undefined ? account : `task ${task}`;
}

/** Replaces the ids in the recorded message of a failure. `tasks`: ids of the tasks whose budget it may mention. */
export function displayMessage(message: string, ...tasks: readonly string[]): string {
  return message
    .replaceAll(/Step "([^"]+)" \(([\w-]+)\)/g, (whole, step: string, agent: string) =>
      agent === MAP_WORKFLOW || displayStep(step) !== step ? `Step "${displayStep(step)}"` : whole,
    )
    .replaceAll(/(?<=The budget )task\.[0-9a-f]{16}/g, (account) => {
      const task = findOwner(account, tasks);
      return task === undefined ? account : `of the task "${task}"`;
    });
}

function findOwner(account: string, tasks: readonly string[]): string | undefined {
  return tasks.find((task) => taskAccount(task) === account);
}
