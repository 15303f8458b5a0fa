/** Decides whether agents may write, and keeps an evaluation from running real writes unless its caller allows them. */
import type { AnyAgent } from '../../../activities/define-agent';
import {
  isModelAgent,
  isToolAgent,
  listNamedHandoffs,
} from '../../../activities/definition/model-agent-mark';
import type { Task } from '../../../activities/tasks/define-task';
import { fallbackOf } from '../../../core/attempt/policy';
import { CadreError } from '../../../core/errors/failures';
import { PERSON } from '../../../core/naming/names';
import { type Plan, agentsOf } from '../../../core/task/plan';
import { listDeclaredTools } from '../../../models/tools/declared-tools';
import { readBuiltIn } from '../../../activities/definition/built-in-mark';
import { isTask } from '../../../activities/tasks/tasks-by-name';
import { readChecked } from '../../../models/checked-agent';

/** Options with a program's own tools. Those of a board or a workspace change nothing outside the task. */
const OWN_TOOLS = /^(tools|rights|mcp)\./;
/** The kinds of Cadre's agents in code that change nothing outside their task. */
const HARMLESS = /^(person$|mergeFolders$|research\/)/;

/** Throws InputInvalid if the function `run` of the task can write. It may call any agent of the team. */
export function refuseWritesOfRun({ name, run }: Task, team: readonly AnyAgent[]): void {
  if (run === undefined) return;
  if (/["'`]pivot["'`]/.test(String(run))) throw writesRefused(`The task "${name}" has a pivot`);
  const write = findWrite(team);
  if (write !== undefined)
    throw writesRefused(`The task "${name}" may call any agent of the team, and ${write}`);
}

/** Throws InputInvalid if a step of the plan can write. */
export function refuseWritesOfPlan(task: string, { steps }: Plan, team: readonly AnyAgent[]): void {
  for (const { id, kind, compensate } of steps) {
    if (kind === 'pivot') throw writesRefused(`The step "${id}" of the task "${task}" is a pivot`);
    if (compensate) throw writesRefused(`The step "${id}" of the task "${task}" has a compensation`);
  }
  refuseWritesOfAgents(`the task "${task}"`, steps.flatMap(agentsOf), team);
}

/** Throws InputInvalid if one of the named agents can write, or an agent that works for them. */
export function refuseWritesOfAgents(
  owner: string,
  names: readonly string[],
  team: readonly AnyAgent[],
): void {
  const reached = listReached(names, team);
  const write = findWrite(reached);
  if (write !== undefined) throw writesRefused(`In ${owner}, ${write}`);
  for (const task of reached.flatMap(listCalledTasks)) refuseWritesOfRun(task, team);
}

/** Returns true if the agent `name` may write, or an agent that works for it. Default: any agent of the team. */
export function mayWrite(team: readonly AnyAgent[], name?: string): boolean {
  if (name === undefined) return findWrite(team) !== undefined;
  if (name === PERSON) return false;
  const reached = listReached([name], team);
  // Nothing is known about an agent that has left the team.
  return reached.length === 0 || findWrite(reached) !== undefined;
}

/** Returns the named agents, and those that work for them. */
function listReached(names: readonly string[], team: readonly AnyAgent[]): AnyAgent[] {
  const reached = new Set(team.filter(({ name }) => names.includes(name)));
  // The loop also visits the agents that it adds.
  for (const agent of reached) for (const other of team) if (worksFor(other, agent)) reached.add(other);
  return [...reached];
}

/** `problem` names the write. */
function writesRefused(problem: string): CadreError {
  return new CadreError(
    'InputInvalid',
    `${problem}. An evaluation runs real writes for each row: mark lookups with \`effect: 'read'\`, or point the writes at fake services and add --allow-writes (\`allowWrites\` in code)`,
  );
}

/** Returns true if `other` is a delegate of `agent`, the target of its handoff, or may replace it. */
function worksFor(other: AnyAgent, agent: AnyAgent): boolean {
  const fallback = fallbackOf(agent.resolvedPolicy);
  const delegates = (agent.agents ?? []).map(({ name }) => name);
  if ([...delegates, ...listNamedHandoffs(agent), fallback].includes(other.name)) return true;
  return (agent.skills ?? []).some((skill) => other.skills?.includes(skill));
}

function listCalledTasks(agent: AnyAgent): Task[] {
  const delegates = [...(readChecked(agent)?.delegates.values() ?? [])];
  return delegates.map((delegate) => delegate.agent).filter(isTask);
}

/** Returns a clause that names the first write tool, compensation or agent in code that may write. */
function findWrite(agents: readonly AnyAgent[]): string | undefined {
  for (const agent of agents) {
    const tool = listDeclaredTools(agent).find(
      ({ option = '', rights }) => OWN_TOOLS.test(option) && rights.effect !== 'read',
    );
    if (tool !== undefined) return `the tool "${tool.name}" of "${agent.name}" lacks \`effect: 'read'\``;
    if (isToolAgent(agent)) continue;
    if (agent.compensate !== undefined) return `the agent "${agent.name}" has a compensation`;
    // oxlint-disable-next-line typescript/unbound-method -- Only the mark of the function is read.
    const isHarmless = agent.effect === 'read' || HARMLESS.test(readBuiltIn(agent.act)?.kind ?? '');
    if (!isModelAgent(agent) && !isHarmless) return `the agent "${agent.name}" lacks \`effect: 'read'\``;
  }
  return undefined;
}
