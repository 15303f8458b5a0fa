/** The activities that save a task's decisions and knowledge, take saves back, and start replicas. */
import { memberFor, memberOf, readMember } from '../../core/crdt/replicas/members';
import type { Replicas } from '../../core/crdt/replicas/replicas';
import { addressOf } from '../../core/crdt/reversal';
import { toApplicationFailure } from '../../core/errors/failure-info';
import type { FailureInfo, FailureType } from '../../core/errors/failures';
import type {
  RememberOutcome,
  RememberRequest,
  TakeBackOutcome,
  TakeBackRequest,
  Unfinished,
} from '../../core/crdt/saving/memory';
import type { Save } from '../../core/crdt/saving/save-state';
import { isKnowledgeFull, tenantOfTarget, userTarget } from '../../core/crdt/saving/saves';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { ArtifactStore } from '../../storage/artifact-store';
import { load } from '../../storage/stored-values';
import { mapConcurrently } from '../../util/map-concurrently';
import type { AnyAgent } from '../define-agent';
import { READS_AT_ONCE } from './learned-steps';
import {
  type OfRow,
  REPLICA_STUCK,
  type SaveDependencies,
  type SaveOptions,
  type SaveResult,
  saveForAgent,
  saveForUser,
  unlessOutage,
} from './save';
import { addEarlierNames, saveForTenant } from './save-for-tenant';
import { groupSaves, takeBackGroup } from './take-back';
import { type Learned, type TaskKnowledge, loadTaskKnowledge } from './task-knowledge';

/** Local activity at the end of a task. It throws only what a retry can fix, and returns other failures. */
export type RememberActivity = (
  request: RememberRequest | TakeBackRequest,
) => Promise<RememberOutcome | TakeBackOutcome | Unfinished>;

/**
 * Activity with which a replica starts another one. Returns `unknown` if this worker has no such agent, or if
 * the replica has left.
 */
export type EnsureAgentActivity = (member: string) => Promise<'started' | 'unknown'>;

/** Number of checks after which a replica that processes nothing needs a person. They take about 20 minutes. */
const CHECKS_MAXIMUM = 110;
/** The same after a person has chosen `skip`. They take about half a minute. */
const LAST_CHECKS_MAXIMUM = 16;
const STUCK: FailureInfo = { type: 'NoWorker' satisfies FailureType, message: REPLICA_STUCK };
/** Time in ms after which an undo of many saves returns its progress. */
const SLICE_TIME = 10_000;

export function rememberActivity(
  agents: ReadonlyMap<string, AnyAgent>,
  artifacts: ArtifactStore,
  replicas: Replicas,
): RememberActivity {
  const dependencies = { agents, artifacts, replicas };
  return async (request) => {
    try {
      return await ('agents' in request
        ? saveTask(dependencies, request)
        : takeBackSaves(dependencies, request));
    } catch (error) {
      // The workflow treats a final failure like one of an earlier release, and would continue without the save.
      throw Object.assign(toApplicationFailure(error) as object, { nonRetryable: false });
    }
  };
}

/** Saves for the team and the tenant first: if one of them is full, the task fails, and then its users must get nothing. */
export async function saveTask(
  dependencies: SaveDependencies,
  request: RememberRequest,
): Promise<RememberOutcome | Unfinished> {
  const { root, task, saving, isLast, checks = 0 } = request;
  const failures: FailureInfo[] = [];
  const learned = await loadTaskKnowledge(request, dependencies.artifacts, (error) =>
    failures.push(unlessOutage(error)),
  );
  // A later try could not add the unreadable steps to a message that was sent.
  if (failures.length > 0 && !isLast) return toOutcome(request, [], failures);
  if (request.keepsTeamKnowledge) await addEarlierNames(dependencies, learned.changes);
  const options = { root, task, id: root, ...saving, isLast, isSent: checks > 0 };
  const isOpen = (target: string): boolean => saving?.done.includes(target) !== true;
  const ofAgents = await saveForTeam(dependencies, learned.agents, isOpen, options);
  if (
    ofAgents.some(({ waits }) => waits) &&
    checks < (saving?.isSkipped ? LAST_CHECKS_MAXIMUM : CHECKS_MAXIMUM)
  )
    return { isUnfinished: true };
  const isFull = ofAgents.some(({ failure }) => failure && isKnowledgeFull(failure));
  const users = isFull && !isLast ? [] : listUsers(learned).filter((key) => isOpen(userTarget(key)));
  const ofUsers = await mapConcurrently(users, READS_AT_ONCE, (key) =>
    saveForUser(
      dependencies.artifacts,
      key,
      learned.users.filter(({ user }) => user === key),
      options,
    ),
  );
  return toOutcome(request, [...ofAgents, ...ofUsers], failures);
}

/** Saves `parts` for an agent or a tenant. Throws outages. */
export function saveForTarget(
  dependencies: SaveDependencies,
  target: string,
  parts: readonly OfRow<Learned>[],
  options: SaveOptions,
): Promise<SaveResult> {
  const tenant = tenantOfTarget(target);
  return tenant === undefined
    ? saveForAgent(dependencies, target, parts, options)
    : saveForTenant(dependencies, tenant, parts, options);
}

/** Saves the part of each open target. A full replica gets a second try if another part may have made room. */
async function saveForTeam(
  dependencies: SaveDependencies,
  parts: TaskKnowledge['agents'],
  isOpen: (name: string) => boolean,
  options: SaveOptions,
): Promise<SaveResult[]> {
  const { agents, replicas, agentsAtOnce = READS_AT_ONCE } = dependencies;
  const { retries = 0 } = options;
  const save = (name: string, allowed: number): Promise<SaveResult> =>
    saveForTarget(dependencies, name, [parts.get(name) as Learned], { ...options, retries: allowed });
  const results = await mapConcurrently([...parts.keys()].filter(isOpen), agentsAtOnce, (name) =>
    save(name, retries),
  );
  if (results.some(({ waits }) => waits)) return results;
  return mapConcurrently(results, agentsAtOnce, async (result) => {
    const { target: name, failure } = result;
    const isFull = failure !== undefined && isKnowledgeFull(failure) && tenantOfTarget(name) === undefined;
    if (!isFull || ![...parts].some(([other, part]) => other !== name && mayMakeRoom(part))) return result;
    await replicas.catchUp(memberFor({ name, replicas: agents.get(name)?.replicas ?? 1 }, options.id));
    return save(name, retries + 1);
  });
}

/** Returns true if a change removes a value, or can replace one. */
function mayMakeRoom({ operations }: Learned): boolean {
  return operations.some((operation) => addressOf(operation) !== undefined);
}

function listUsers({ users }: TaskKnowledge): string[] {
  return [...new Set(users.map(({ user }) => user))];
}

function toOutcome(
  { agents, saving, isLast, mayContinue }: RememberRequest,
  results: readonly SaveResult[],
  unreadable: readonly FailureInfo[],
): RememberOutcome {
  const saves = results.flatMap((result) => result.saves);
  const outcome = { agents: agents.map(({ agent }) => agent), ...(saves.length > 0 && { saves }) };
  const failures = [
    ...unreadable,
    ...results.flatMap(({ failure, waits }) => (waits ? STUCK : (failure ?? []))),
  ];
  const failure = failures.find(isKnowledgeFull) ?? failures[0];
  if (failure === undefined) return outcome;
  const saved = results.flatMap(({ target, ...result }) =>
    (result.failure ?? result.waits) ? [] : [target],
  );
  return {
    ...outcome,
    failed: { failure, done: [...(saving?.done ?? []), ...saved], ...omitUndefined({ isLast, mayContinue }) },
  };
}

export async function takeBackSaves(
  dependencies: SaveDependencies,
  request: TakeBackRequest,
): Promise<TakeBackOutcome | Unfinished> {
  const { task, saves, rowSaves, isLast, checks = 0, from = 0 } = request;
  const deadline = performance.now() + SLICE_TIME;
  const failures: FailureInfo[] = [];
  const ofMaps = await mapConcurrently(Object.values(rowSaves), READS_AT_ONCE, (stored) =>
    load(dependencies.artifacts, stored).catch(
      (error: unknown): Save[] => (failures.push(unlessOutage(error)), []),
    ),
  );
  const mustReportFailure = (): boolean => failures.length > 0 && !isLast;
  const checksMaximum = isLast ? LAST_CHECKS_MAXIMUM : CHECKS_MAXIMUM;
  // If a map's saves are unreadable, take nothing back: a later try with more saves would take these back again.
  const groups = mustReportFailure() ? [] : groupSaves([saves, ...ofMaps].flat());
  for (let next = from; next < groups.length; next += READS_AT_ONCE) {
    const hasProgressed = next > from;
    const isSliceOver = hasProgressed && performance.now() > deadline;
    if (isSliceOver) {
      // `Unfinished` carries no failures, so the next call would report the failed groups as taken back.
      if (mustReportFailure()) break;
      return { isUnfinished: true, from: next };
    }
    const results = await mapConcurrently(groups.slice(next, next + READS_AT_ONCE), READS_AT_ONCE, (group) =>
      takeBackGroup(dependencies, group, { task, isLast, isSent: checks > 0 }),
    );
    // Only the team's group can wait. It is the first, so no earlier failure is lost below.
    const waitsForReplica = results.includes('waits');
    // The next call checks the same groups again. After the last check, the replica counts as stuck.
    if (waitsForReplica && checks < checksMaximum) return { isUnfinished: true, from: next };
    for (const result of results) {
      if (result === 'waits') failures.push(STUCK);
      else if (result !== undefined) failures.push(result);
    }
  }
  if (failures[0] !== undefined && !isLast) return { notTakenBack: failures[0] };
  return { takenBack: { receipts: saves.map(({ receipt }) => receipt), maps: Object.keys(rowSaves) } };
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
