/**
 * Reads and writes the record of a team. It is a paused Temporal Schedule without times, so it outlives the
 * retention period, needs no worker and starts nothing. The requests bypass the client's converters, so every process
 * can read it.
 */
import { randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { Client } from '@temporalio/client';
import { defaultPayloadConverter } from '@temporalio/common';
import type { temporal } from '@temporalio/proto';
import { CadreError } from '../../core/errors/failures';
import { msToTs, tsToMs } from '../../core/time/sdk-time';
import { isRecord } from '../../core/values/json';
import { pause } from '../../util/waiting';
import { GRPC_STATUS, answers, hasStatus } from '../connection/grpc-status';
import { ServerError } from '../connection/server-error';

/** The facts on which all workers and clients of a team must agree. */
export interface TeamRecord {
  /** Id of the team's artifact store. Absent until a worker has accepted the record. */
  readonly store?: string;
  /** True if a process needs an encryption key to write. */
  readonly encrypted: boolean;
  /** Generation of the release of Cadre that serves the team. Absent until a worker without a version has polled. */
  readonly generation?: number;
  /**
   * Time of the first takeover in ms since 1970, if the record is older. Workers of 0.7.0 may have worked until then.
   * @internal
   */
  readonly tookOverAt?: number;
  /**
   * Present if a worker with a version has created the record while workers of 0.7.0 without a version ran.
   * @internal
   */
  readonly hadUnversionedWorkers?: true;
  /**
   * Time of the team's first record in ms since 1970, if this one replaces a deleted record.
   * @internal
   */
  readonly firstCreatedAt?: number;
}

interface Described {
  /** Absent if the team has no record. */
  readonly record?: TeamRecord;
  readonly conflictToken?: Uint8Array;
  readonly createdAt?: number;
}

/** Maximum number of writes for one change, and the pause between them in ms. */
const WRITES_MAXIMUM = 50;
const WRITE_PAUSE = 100;

/** Returns the id of the schedule that holds the record. */
export function teamRecordId(cadre: string): string {
  return `${cadre}.record`;
}

/** Returns undefined if the team has no record. Throws ConfigInvalid if it is damaged. */
export async function readTeamRecord(client: Client, cadre: string): Promise<TeamRecord | undefined> {
  return (await describeTeamRecord(client, cadre))?.record;
}

/**
 * Stores the result of `change`, and returns it. `change` runs again after each update and each conflict, until it
 * changes nothing. On a server without schedules, it never runs, and the result is undefined.
 */
export async function changeTeamRecord(
  client: Client,
  cadre: string,
  change: (record: TeamRecord | undefined, createdAt?: number) => Promise<TeamRecord>,
): Promise<TeamRecord | undefined> {
  const { workflowService, options } = client;
  const target = {
    namespace: options.namespace,
    identity: options.identity,
    scheduleId: teamRecordId(cadre),
  };
  for (let writes = 0; writes < WRITES_MAXIMUM; writes += 1) {
    if (writes > 1) await pause(WRITE_PAUSE, undefined);
    const described = await describeTeamRecord(client, cadre);
    if (described === undefined) return undefined;
    const { record, conflictToken, createdAt } = described;
    const changed = await change(record, createdAt);
    if (isDeepStrictEqual({ ...changed }, { ...record })) return changed;
    const request = { ...target, requestId: randomUUID(), schedule: toSchedule(cadre, changed) };
    try {
      if (conflictToken === undefined) {
        await workflowService.createSchedule(request);
        return changed;
      }
      // The server applies an update later, and may drop one with an outdated token without an error.
      await workflowService.updateSchedule({ ...request, conflictToken });
    } catch (error) {
      const isConflict = [GRPC_STATUS.alreadyExists, GRPC_STATUS.failedPrecondition].some((status) =>
        hasStatus(error, status),
      );
      if (!isConflict) throw error;
    }
  }
  throw new CadreError('ServerUnreachable', `Temporal has not updated the schedule "${target.scheduleId}"`);
}

/** Returns the record as a phrase. */
export function formatTeamRecord({ store, encrypted, generation }: TeamRecord): string {
  return `store ${store ?? 'not set'}, ${encrypted ? 'encrypted' : 'not encrypted'}, generation ${generation ?? 'not set'}`;
}

/** Returns undefined if the server has no schedules, like the time-skipping test server. */
export async function describeTeamRecord(client: Client, cadre: string): Promise<Described | undefined> {
  const request = { namespace: client.options.namespace, scheduleId: teamRecordId(cadre) };
  try {
    const { schedule, conflictToken, info } = await client.workflowService.describeSchedule(request);
    return { record: fromSchedule(cadre, schedule), conflictToken, createdAt: tsToMs(info?.createTime) };
  } catch (error) {
    if (hasStatus(error, GRPC_STATUS.notFound)) return {};
    if (hasStatus(error, GRPC_STATUS.unimplemented)) return undefined;
    throw await explainFailedRead(client, request.scheduleId, error);
  }
}

/** Workflows run without schedules, so a server can answer all requests but this one. */
async function explainFailedRead(client: Client, id: string, cause: unknown): Promise<unknown> {
  const schedule = `the schedule "${id}", which holds the team's record`;
  if (
    hasStatus(cause, GRPC_STATUS.permissionDenied) &&
    /Schedules are (disabled|not allowed)/.test(String(cause))
  ) {
    const message = `The namespace "${client.options.namespace}" does not allow schedules, but Cadre needs ${schedule}`;
    const fix = "Set `frontend.enableSchedules` to true in Temporal's dynamic configuration.";
    return new ServerError('AccessDenied', message, { cause, fix });
  }
  // At the deadline, the server may cancel the request before the client does.
  const hasTimedOut =
    hasStatus(cause, GRPC_STATUS.deadlineExceeded) || hasStatus(cause, GRPC_STATUS.cancelled);
  if (!hasTimedOut || !(await answers(client))) return cause;
  return new ServerError('ServerUnreachable', `Temporal answers, but has not described ${schedule}`, {
    cause,
    fix: "Temporal's own worker service answers for schedules. Check that it runs, and that `worker.enableScheduler` is true.",
  });
}

/** The record is the input of the action, because pausing and unpausing a schedule replace its note. */
function toSchedule(cadre: string, record: TeamRecord): temporal.api.schedule.v1.ISchedule {
  const id = teamRecordId(cadre);
  const notes = `Cadre's record of the team "${cadre}": ${formatTeamRecord(record)}. Keep it paused, and change it only with \`cadre adopt\`.`;
  return {
    spec: {},
    policies: {},
    state: { paused: true, notes },
    action: {
      // No worker polls this queue, so a workflow that a person triggers only times out.
      startWorkflow: {
        workflowId: id,
        workflowType: { name: 'cadreTeamRecord' },
        taskQueue: { name: id },
        workflowExecutionTimeout: msToTs(1000),
        input: { payloads: [defaultPayloadConverter.toPayload({ format: 1, ...record })] },
      },
    },
  };
}

/** Keeps the fields of later releases, so that an update does not remove them. */
function fromSchedule(
  cadre: string,
  schedule: temporal.api.schedule.v1.ISchedule | null | undefined,
): TeamRecord {
  const value = parse(schedule?.action?.startWorkflow?.input?.payloads?.[0]?.data);
  if (isRecord(value)) {
    const { format: _, ...fields } = value;
    const { store = '', encrypted, generation = 0 } = fields;
    if (typeof store === 'string' && typeof encrypted === 'boolean' && Number.isInteger(generation))
      return { ...fields, encrypted };
  }
  throw new CadreError(
    'ConfigInvalid',
    `Expected the schedule "${teamRecordId(cadre)}" to hold the record of the team "${cadre}", got other content. Delete that schedule, then start a worker with the team's store and key`,
  );
}

function parse(data: Uint8Array | null | undefined): unknown {
  try {
    return JSON.parse(Buffer.from(data ?? []).toString());
  } catch {
    return undefined;
  }
}
