/**
 * Checks at a worker's start that Temporal's SDK has the private members that Cadre uses. Any minor version may remove one.
 *
 * 1. The worker refuses to start if a missing member would expose user text, drop hooks or fail every task.
 * 2. For all other members it only warns, because a program that does not need them still works.
 * 3. The check runs no workflow and makes no bundle, because a serverless function starts a worker per invocation.
 */
import { WorkflowClient } from '@temporalio/client';
import { Runtime, Worker } from '@temporalio/worker';
import { sdkVersion } from '../../client/sdk';
import { CadreError } from '../../core/errors/failures';
import * as time from '../../core/time/sdk-time';
import { hasContextStorage } from '../../util/sdk-internals/sdk-activity';
import * as client from '../../util/sdk-internals/sdk-client';
import { createSampleActivator } from '../../util/sdk-internals/sdk-worker';

export interface MissingMember {
  readonly name: string;
  /** The consequence, as a clause. */
  readonly effect: string;
  /** True if the worker must not start. */
  readonly isRequired: boolean;
}

/** Members of one object, whose absence has the same effect. */
interface Members extends Omit<MissingMember, 'name'> {
  readonly names: readonly string[];
}

const REMEDY =
  'Upgrade Cadre, or install an earlier version of all @temporalio packages. Cadre is tested with 1.24 to 1.29';
const SAMPLE_ACTIVITY = 'sample';

const OF_TIME: readonly Members[] = [
  { names: ['msToNumber', 'msToTs', 'tsToMs'], effect: 'no duration can be read', isRequired: true },
];

const OF_CLIENT: readonly Members[] = [
  {
    names: ['loadDataConverter', 'isLoadedDataConverter'],
    effect: 'no converter can be loaded',
    isRequired: true,
  },
  {
    names: ['decodeArrayFromPayloads', 'decodeMapFromPayloads', 'decodeOptionalFailureToOptionalError'],
    effect: 'logs and lists of tasks cannot be read',
    isRequired: false,
  },
  {
    names: ['visit', 'walkWorkflowActivation', 'walkGetWorkflowExecutionHistoryResponse'],
    effect: 'workflows fail after this worker has met an unknown key, and external storage cannot be read',
    isRequired: false,
  },
  {
    names: ['historyFromJSON', 'historyToJSON'],
    effect: 'histories cannot be exported or read from files',
    isRequired: false,
  },
];

const OF_WORKER: readonly Members[] = [
  {
    names: ['getOrCreateBundle', 'createWorkflowCreator'],
    effect: 'the worker starts more slowly, and uses more memory',
    isRequired: false,
  },
];

const OF_ACTIVATOR: readonly Members[] = [
  {
    names: ['sentPatches'],
    effect: 'a worker without keys cannot continue a task that a worker with keys has run',
    isRequired: false,
  },
  {
    names: ['isConfiguredFailureException'],
    effect: 'a workflow that throws a plain error reports another one',
    isRequired: false,
  },
  {
    names: ['bufferedSignals', 'payloadConverter', 'updateHandlers', 'defaultUpdateHandler'],
    effect: 'tasks in your own workflow code may fail at their start',
    isRequired: false,
  },
];

/** Checks the members that Node code uses. Throws SdkMismatch. */
export function checkNodeMembers(): void {
  const others: (MissingMember | false)[] = [
    !hasContextStorage() && { name: 'asyncLocalStorage', effect: 'no agent can run', isRequired: true },
    !client.hasConnectionSymbol() && {
      name: 'InternalConnectionLikeSymbol',
      effect: 'tasks start more slowly',
      isRequired: false,
    },
    !('dataConverter' in WorkflowClient.prototype) && {
      name: 'WorkflowClient.dataConverter',
      effect: 'a list of tasks fails if it cannot decode one of them',
      isRequired: false,
    },
  ];
  reportMissingMembers([
    ...findMissing(time, '', OF_TIME),
    ...findMissing(client, '', OF_CLIENT),
    ...findMissing(Worker, 'Worker.', OF_WORKER),
    ...others.filter((member) => member !== false),
  ]);
}

/**
 * Checks the members that `workflows/sdk-activator.ts` uses. Throws SdkMismatch. `needsProof`: true if the worker
 * encrypts or has hooks. It then does not start unless the check is possible.
 */
export function checkWorkflowMembers(needsProof: boolean): void {
  const sample = createSampleActivator(SAMPLE_ACTIVITY);
  if (sample === undefined) {
    const effect = 'Cadre cannot check that ids hide user text and that hooks run';
    return reportMissingMembers([{ name: 'Activator', effect, isRequired: needsProof }]);
  }
  const { activator, globals } = sample;
  const activities = activator['registeredActivityNames'] as Partial<Set<string>> | undefined;
  const listsActivities = activities?.has?.(SAMPLE_ACTIVITY) === true;
  const activityNames = {
    name: 'Activator.registeredActivityNames',
    effect: 'workflows cannot hide user text in ids, or run hooks',
    isRequired: true,
  };
  reportMissingMembers([
    ...findMissing(globals, '', [{ names: ['getActivator'], effect: 'no task can run', isRequired: true }]),
    ...(listsActivities ? [] : [activityNames]),
    // A field is declared even if it has no value yet.
    ...findMissing(activator, 'Activator.', OF_ACTIVATOR, (name) => name in activator),
  ]);
}

/** Logs a warning for each member that is not required. Then throws SdkMismatch if any is required. */
export function reportMissingMembers(missing: readonly MissingMember[]): void {
  const required = missing.filter(({ isRequired }) => isRequired);
  for (const member of missing)
    if (!member.isRequired) Runtime.instance().logger.warn(describeMissing([member]));
  if (required.length > 0) throw new CadreError('SdkMismatch', describeMissing(required));
}

function findMissing(
  owner: object,
  prefix: string,
  groups: readonly Members[],
  has = (name: string): boolean => Reflect.get(owner, name) !== undefined,
): MissingMember[] {
  return groups.flatMap(({ names, ...rest }) =>
    names.filter((name) => !has(name)).map((name) => ({ ...rest, name: prefix + name })),
  );
}

function describeMissing(members: readonly MissingMember[]): string {
  const lacks = members.map(({ name, effect }) => `\`${name}\`, so ${effect}`).join('. It also lacks ');
  return `Version ${sdkVersion()} of the Temporal SDK lacks ${lacks}. ${REMEDY}`;
}
