/**
 * The names that people read in place of ids that Cadre has made up. Recorded state, `--json` and printed commands keep
 * the ids, so only code that shows a text calls these functions.
 */
import { taskAccount } from '../budget/budget';
import { kebabCase } from '../text/kebab-case';
import { MAP_WORKFLOW, originalId } from './names';
import { isTurn } from '../thread/turn-of-task';

/** Only the workbench's browser code fills this map. It stays empty in workflows and on the command line. */
const toolNames = new Map<string, string>();

/** Makes this module show tools as their agents spell them. `names` has `bookRoom` for the agent `hotel--book-room`. */
export function registerToolNames(names: Readonly<Record<string, string>>): void {
  for (const [agent, tool] of Object.entries(names)) toolNames.set(agent, tool);
}

/** Returns `support.refund-2` for the step `support.support--refund-2` of a tool. Other ids stay as they are. */
export function displayStep(id: string): string {
  return id.replaceAll(/\.([a-z][a-z0-9-]*?--([a-z0-9-]+))/g, (_found, name: string, tool: string) => {
    const agent = toolNames.has(name) ? name : name.replace(/-\d+$/, '');
    return `.${toolNames.get(agent)?.concat(name.slice(agent.length)) ?? tool}`;
  });
}

/**
 * Returns the id of the step that is shown as `typed`, on the command line or in the workbench. Returns `typed` if it
 * is an id, or if no single step matches.
 */
export function findStepId(typed: string, steps: readonly { readonly id: string }[] = []): string {
  const shown = steps.filter(({ id }) => displayStep(id) === typed);
  const name = typed.replace(/(?<=\.)[^.]+$/, kebabCase);
  const [first, second] =
    shown.length > 0 ? shown : steps.filter(({ id }) => id !== name && displayStep(id) === name);
  return first === undefined || second !== undefined ? typed : first.id;
}

/** Returns `support.refund` for the agent of a tool. The agent of a map is `map`, or its task if `step` is given. */
export function displayAgent(agent: string, step?: { readonly map?: { readonly task: string } }): string {
  if (agent === MAP_WORKFLOW) return step?.map?.task ?? 'map';
  return agent.replace(
    /^([a-z][a-z0-9-]*?)--(.+)/,
    (_found, owner: string, tool: string) => `${owner}.${toolNames.get(agent) ?? tool}`,
  );
}

/**
 * Replaces the ids in the recorded message of a failure. `task`: id of the failed task. With its `root`, the message
 * also tells an inherited budget from the task's own.
 */
export function displayMessage(message: string, task?: string, root?: string): string {
  return message
    .replaceAll(/Step "([^"]+)" \(([\w-]+)\)/g, (_found, step: string, agent: string) =>
      displayAgent(agent) === agent
        ? `Step "${displayStep(step)}" (${agent})`
        : `Step "${displayStep(step)}"`,
    )
    .replaceAll(/(?<=[Aa]gent ")[a-z0-9-]+(?=")/g, (agent) => displayAgent(agent))
    .replaceAll(/(?<=The budget) "?(task\.[0-9a-f]{16})"?/g, (_found, account: string) => {
      if (!task) return '';
      if (isTurn(task)) return ' of the thread';
      const name = `the task "${originalId(task)}"`;
      return root === undefined || taskAccount(root) === account ? ` for ${name}` : ` that ${name} inherits`;
    });
}
