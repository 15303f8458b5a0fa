import { type Remember, type RememberedDecision, MESSAGE_VERSION } from '../../core/agent/agent-messages';
import { memberFor, memberOf, readMember } from '../../core/agent/members';
import type { Replicas } from '../../core/agent/replicas';
import type { Operation } from '../../core/crdt/replica';
import { toApplicationFailure } from '../../core/failure-info';
import { jsonBytes } from '../../core/json';
import { type RememberOutcome, type RememberRequest, savesForUsers } from '../../core/task/memory';
import type { ArtifactStore } from '../../storage/artifact-store';
import type { AnyAgent } from '../define-agent';
import { omitUndefined } from '../../core/omit-undefined';
import { firstCharacters } from '../../core/one-line';
import { type Learned, loadTaskKnowledge, saveForUsers } from './task-knowledge';
import { retryOnlyOutages } from '../retry-only-outages';

/**
 * Local activity that sends decisions and knowledge from a task to its agents' replicas, and saves the knowledge
 * of users. Fails with ArtifactMissing.
 */
export type RememberActivity = (request: RememberRequest) => Promise<RememberOutcome>;

/**
 * Activity with which a replica starts another one. Returns `unknown` if this worker has no such agent, or if
 * the replica has left.
 */
export type EnsureAgentActivity = (member: string) => Promise<'started' | 'unknown'>;

export interface RememberDependencies {
  readonly agents: ReadonlyMap<string, AnyAgent>;
  readonly artifacts: ArtifactStore;
  readonly replicas: Replicas;
}

const ATTEMPTS = 10;
/** Maximum size of a message's content, in bytes of JSON. */
const MESSAGE_MAXIMUM_BYTES = 256 * 1024;
/** Maximum length in characters of the texts in a decision that was too large. */
const TEXT_MAXIMUM_LENGTH = 2000;

export function rememberActivity(
  agents: ReadonlyMap<string, AnyAgent>,
  artifacts: ArtifactStore,
  replicas: Replicas,
): RememberActivity {
  const remember: RememberActivity = async (request) => {
    const learned = await loadTaskKnowledge(request, artifacts);
    await saveForUsers(artifacts, request.root, learned.users);
    await Promise.all(
      [...learned.agents].map(([name, one]) => sendLearned({ agents, replicas }, name, request, one)),
    );
    return { agents: [...learned.agents.keys()] };
  };
  return (request) =>
    savesForUsers(request)
      ? retryOnlyOutages(ATTEMPTS, () => remember(request))
      : remember(request).catch((error: unknown) => Promise.reject(toApplicationFailure(error)));
}

export function ensureAgentActivity(
  agents: ReadonlyMap<string, AnyAgent>,
  replicas: Replicas,
): EnsureAgentActivity {
  return async (member) => {
    const { agent: name = '', index = 0 } = readMember(member) ?? {};
    const agent = agents.get(name);
    if (agent === undefined || index >= agent.replicas || memberOf(name, index) !== member) return 'unknown';
    if (await replicas.hasLeft(member)) return 'unknown';
    await replicas.ensure(member);
    return 'started';
  };
}

/**
 * Returns `decision`, shortened and without evidence if it is too large for a message. The task's history has
 * the original.
 */
function fitting(decision: RememberedDecision): RememberedDecision {
  if (jsonBytes(decision) <= MESSAGE_MAXIMUM_BYTES) return decision;
  const { type, rationale, task, step } = decision;
  return {
    type: firstCharacters(type, TEXT_MAXIMUM_LENGTH),
    rationale: firstCharacters(rationale, TEXT_MAXIMUM_LENGTH),
    task,
    step,
  };
}

/** Sends `learned` to a replica of the agent `name`. The replica ignores a repeated `root`. */
export async function sendLearned(
  { agents, replicas }: Omit<RememberDependencies, 'artifacts'>,
  name: string,
  from: Pick<RememberRequest, 'root' | 'task'>,
  learned: Learned,
): Promise<void> {
  const agent = agents.get(name);
  const member = memberFor({ name, replicas: agent?.replicas ?? 1 }, from.root);
  for (const message of messagesFor(learned, from, agent?.maxEntries))
    await replicas.remember(member, message);
}

/** Splits large contents into several messages with different ids. */
function messagesFor(
  { decisions, operations }: Learned,
  { root, task }: Pick<RememberRequest, 'root' | 'task'>,
  maxEntries: number | undefined,
): Remember[] {
  const parts: { decisions: RememberedDecision[]; operations: Operation[] }[] = [];
  let bytes = Infinity;
  const partFor = (item: unknown): (typeof parts)[number] => {
    const more = jsonBytes(item);
    bytes += more;
    if (bytes > MESSAGE_MAXIMUM_BYTES) {
      bytes = more;
      parts.push({ decisions: [], operations: [] });
    }
    return parts.at(-1) as (typeof parts)[number];
  };
  for (const decision of decisions.map(fitting)) partFor(decision).decisions.push(decision);
  for (const operation of operations) partFor(operation).operations.push(operation);
  return parts.map((part, index) => ({
    version: MESSAGE_VERSION,
    id: index === 0 ? root : `${root}#${index}`,
    task,
    ...omitUndefined({ maxEntries }),
    ...part,
  }));
}
