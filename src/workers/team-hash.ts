import type { AnyAgent } from '../activities/define-agent';
import { jsonSchemaOf } from '../activities/json-schema';
import type { Task } from '../activities/tasks/define-task';
import { canonicalJson } from '../core/json';
import type { ResolvedPolicy } from '../core/policy';
import { digest } from '../util/digest';

/**
 * Returns 8 hex digits that identify a team: a hash of the names, schemas, policies and functions of its
 * agents and tasks. Imported modules are not included.
 */
export function teamHash(agents: readonly AnyAgent[], tasks: readonly Task[] = []): string {
  const team = [
    ...agents.map((agent) => [agent.name, describe(agent)]),
    ...tasks.map(({ name, input, planCode, workflow, queue }) => [
      `task ${name}`,
      { input: jsonSchemaOf(input), planCode, workflow, queue: queue?.toString() },
    ]),
  ];
  const text = canonicalJson(Object.fromEntries(team));
  return digest(text, 8);
}

function describe(agent: AnyAgent): unknown {
  const { description, skills, pool, input, output, resolvedPolicy, settings } = agent;
  return {
    description,
    skills,
    pool,
    resolvedPolicy: withoutDefaults(resolvedPolicy),
    settings,
    schemas: [jsonSchemaOf(input), jsonSchemaOf(output)],
    functions: [agent.act.toString(), agent.compensate?.toString()],
  };
}

/** Earlier versions have no field `defaults`, and unfinished evaluations and batches have stored their hashes. */
function withoutDefaults({ defaults: _defaults, compensation, ...policy }: ResolvedPolicy): object {
  if (compensation === undefined) return policy;
  const { defaults: _ofCompensation, ...undoing } = compensation;
  return { ...policy, compensation: undoing };
}
