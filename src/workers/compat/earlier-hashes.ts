/**
 * Computes the hashes that earlier releases gave a team. Their formula included the texts of Cadre's own agents, which
 * are in `earlier-releases.json`. Never edit that file: stored evaluations and batches depend on each character.
 */
import { readBuiltIn, readUserFields } from '../../activities/definition/built-in-mark';
import type { AnyAgent } from '../../activities/define-agent';
import { without } from '../../activities/definition/agent-fields';
import { jsonSchemaOf } from '../../activities/schemas/json-schema';
import type { Task } from '../../activities/tasks/define-task';
import { canonicalJson } from '../../core/values/json';
import { digest } from '../../util/digest';
import releases from './earlier-releases.json';

/** The parts of a built-in agent that did not depend on its options. */
interface Texts {
  readonly act?: string;
  readonly compensate?: string;
  readonly description?: string;
  readonly skills?: readonly string[];
  /** JSON schemas, as JSON. */
  readonly input?: string;
  readonly output?: string;
}

interface Release {
  /** `test/released/README.md` maps it to the release's name. */
  readonly commit: string;
  /** Fields of a resolved policy that the hash did not have. */
  readonly omitsPolicy: readonly string[];
  /** Texts by the kind of the agent, if they differ from those of the next release. */
  readonly builtIns: Readonly<Record<string, Texts | undefined>>;
}

/** Newest first. Version 0.1.0 had no hash. */
const RELEASES: readonly Release[] = releases;

/** Returns one hash per release, or none if those releases could not hash the team. */
export function listEarlierHashes(agents: readonly AnyAgent[], tasks: readonly Task[]): string[] {
  try {
    const ofTasks = tasks.map(({ name, input, planCode, workflow, queue }) => [
      `task ${name}`,
      { input: jsonSchemaOf(input), planCode, workflow, queue: queue?.toString() },
    ]);
    return RELEASES.map((release) => {
      const ofAgents = agents.map((agent) => [agent.name, describeAgent(agent, release)]);
      return digest(canonicalJson(Object.fromEntries([...ofAgents, ...ofTasks])), 8);
    });
  } catch {
    return [];
  }
}

function describeAgent(agent: AnyAgent, release: Release): object {
  const changes = readUserFields(agent);
  const read = (field: keyof Texts): unknown =>
    field in changes ? undefined : findText(agent, field, release);
  const readCode = (field: 'act' | 'compensate'): unknown => {
    const code = agent[field];
    return code && (findText(code, field, release) ?? code.toString());
  };
  const readSchema = (field: 'input' | 'output'): unknown => {
    const json = read(field);
    return typeof json === 'string' ? JSON.parse(json) : jsonSchemaOf(agent[field]);
  };
  const { pool, resolvedPolicy, settings } = agent;
  const { omitsPolicy } = release;
  const { compensation } = resolvedPolicy;
  return {
    description: read('description') ?? agent.description,
    skills: read('skills') ?? agent.skills,
    pool,
    resolvedPolicy: {
      ...without(resolvedPolicy, omitsPolicy),
      compensation: compensation && without(compensation, omitsPolicy),
    },
    settings,
    schemas: [readSchema('input'), readSchema('output')],
    functions: [readCode('act'), readCode('compensate')],
  };
}

/** Returns undefined if `owner` is not built in, or if the field was the user's. */
function findText(owner: object, field: keyof Texts, release: Release): unknown {
  const kind = readBuiltIn(owner)?.kind ?? '';
  const candidates = RELEASES.slice(0, RELEASES.indexOf(release) + 1);
  return candidates.map(({ builtIns }) => builtIns[kind]?.[field]).findLast((text) => text !== undefined);
}
