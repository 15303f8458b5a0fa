import { readBuiltIn } from '../../activities/definition/built-in-mark';
import type { AnyAgent } from '../../activities/define-agent';
import type { Task } from '../../activities/tasks/define-task';
import { isTask } from '../../activities/tasks/tasks-by-name';
import { isRecord } from '../../core/values/json';

/** Returns a warning for each task that a model is offered, although every call of it would fail. */
export function findUncallableTasks(agents: readonly AnyAgent[], tasks: readonly Task[] = []): string[] {
  function findProblem(name: string): string | undefined {
    const listed = tasks.find((task) => task.name === name);
    if (listed === undefined) return 'this worker does not have it: list it in `tasks` of the configuration';
    if (listed.run === undefined) return 'the task of that name in `tasks` has no function `run`: rename one';
    return agents.some((agent) => agent.name === name) ? 'an agent has the same name: rename one' : undefined;
  }

  return agents.flatMap((agent) =>
    listOfferedTasks(agent).flatMap(({ name }) => {
      const problem = findProblem(name);
      return problem ? [`The agent "${agent.name}" cannot call the task "${name}", because ${problem}`] : [];
    }),
  );
}

function listOfferedTasks(agent: AnyAgent): Task[] {
  const options = readBuiltIn(agent)?.options;
  const delegates: unknown[] = isRecord(options) && Array.isArray(options['agents']) ? options['agents'] : [];
  return delegates.map((one) => (isRecord(one) && 'agent' in one ? one['agent'] : one)).filter(isTask);
}
