/**
 * Saves the decisions and knowledge of a range's ended rows.
 *
 * 1. The rows share one save for each agent and each user. Its id is in the journal first, so it counts once after a crash.
 * 2. If a shared save fails, each of its rows saves alone.
 * 3. A completed row whose own save fails is opened again. It continues as a task, which then fails or waits for a
 *    person like any other task.
 */
import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { READS_AT_ONCE } from '../../../activities/crdt/learned-steps';
import { saveForTarget, saveTask } from '../../../activities/crdt/remember';
import { addEarlierNames } from '../../../activities/crdt/save-for-tenant';
import {
  MESSAGE_MAXIMUM_BYTES,
  REPLICA_STUCK,
  type SaveDependencies,
  type SaveOptions,
  type SaveResult,
  joinParts,
  saveForUser,
  unlessOutage,
} from '../../../activities/crdt/save';
import {
  type Learned,
  type TaskKnowledge,
  type UserStep,
  loadTaskKnowledge,
} from '../../../activities/crdt/task-knowledge';
import { jsonBytes } from '../../../core/values/json';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { rowTaskId } from '../../../core/task/rows';
import {
  type RememberOutcome,
  type RememberRequest,
  rememberRequest,
  saveEvent,
  savesKnowledge,
} from '../../../core/crdt/saving/memory';
import type { Save, Saving } from '../../../core/crdt/saving/save-state';
import type { TaskState } from '../../../core/event-log/state';
import { backoff } from '../../../core/time/backoff';
import { ApplicationFailure } from '@temporalio/common';
import type { RowChange } from '../core/row-state';
import { mapConcurrently } from '../../../util/map-concurrently';
import { resumedEvent } from '../core/row-snapshots';
import type { RowJournal } from './row-journal';

/** The progress of one row's save. */
interface RowSave {
  readonly log: RowJournal;
  readonly request: RememberRequest;
  /** Absent if the row's changes cannot be read. */
  readonly learned: TaskKnowledge | undefined;
  readonly saves: Save[];
  readonly done: string[];
  /** Present if the row must save alone. */
  alone?: Pick<Saving, 'includedIn'> & { readonly withoutDecisions?: string[] };
}

type AgentPart = Learned & { readonly row: number; readonly of: RowSave };

/** First and longest time in ms between two checks of a replica. */
const CHECK_INTERVALS = [100, 2000] as const;
const CHECKS_MAXIMUM = 30;

export class RangeSaves {
  /** `throwIfStopped` ends the wait for a replica. `keepsTeamKnowledge`: see the function in `core/batch.ts`. */
  constructor(
    private readonly batchId: string,
    private readonly dependencies: SaveDependencies,
    private readonly throwIfStopped: () => void,
    private readonly keepsTeamKnowledge = false,
  ) {}

  /** Returns the rows that it has opened again. */
  async save(rows: readonly RowJournal[]): Promise<RowJournal[]> {
    const unsent = rows.filter(({ facts, state }) => facts.end && rememberRequest(state) !== undefined);
    const fresh = `${this.batchId}/${randomUUID()}`;
    // An undo leaves the saves of failed rows, so it must be able to tell them from the others.
    const idOf = ({ facts, state }: RowJournal): string =>
      facts.end?.kind === 'failed' && savesKnowledge(rememberRequest(state) as RememberRequest)
        ? `${fresh}-failed`
        : fresh;
    for (const row of unsent) if (!row.facts.sharedAs) row.record({ facts: { sharedAs: idOf(row) } });
    await Promise.all(unsent.map((row) => row.durable()));
    for (const id of new Set(unsent.map(({ facts }) => facts.sharedAs ?? fresh)))
      await this.saveGroup(
        unsent.filter(({ facts }) => facts.sharedAs === id),
        id,
      );
    await Promise.all(unsent.map((row) => row.durable()));
    return unsent.filter(({ facts }) => !facts.end);
  }

  private async saveGroup(logs: readonly RowJournal[], id: string): Promise<void> {
    const rows = await mapConcurrently(logs, READS_AT_ONCE, (log) => this.load(log));
    const options = { root: rows[0]?.request.root ?? '', id, task: this.batchId };
    if (this.keepsTeamKnowledge)
      await addEarlierNames(
        this.dependencies,
        rows.flatMap(({ learned }) => learned?.changes ?? []),
      );
    for (const agent of new Set(rows.flatMap(({ learned }) => [...(learned?.agents.keys() ?? [])]))) {
      const parts = rows.flatMap((of): AgentPart[] => {
        const part = of.log.state.saving ? undefined : of.learned?.agents.get(agent);
        return part === undefined ? [] : [{ ...part, row: of.log.row, of }];
      });
      await this.saveParts(agent, parts, options);
    }
    await this.saveUsers(
      rows.filter(({ alone }) => alone === undefined),
      options,
    );
    const changes = await mapConcurrently(rows, READS_AT_ONCE, (row) => this.finish(row, id));
    // The rows end together, so that an attempt after a crash finds the same group.
    for (const [index, { log }] of rows.entries()) log.record(changes[index] ?? {});
  }

  private async load(log: RowJournal): Promise<RowSave> {
    // For the deletion of a user's knowledge, a row is running from its first read of it.
    const completed = log.facts.end?.kind === 'completed' ? { completion: { startedAt: Infinity } } : {};
    // The state of a row that an earlier release has started lacks this mark.
    const state = this.keepsTeamKnowledge ? { ...log.state, keepsTeamKnowledge: true as const } : log.state;
    const request = {
      ...(rememberRequest(state) as RememberRequest),
      task: rowTaskId(this.batchId, log.row),
      ...omitUndefined({ startedAt: log.startedAt }),
      ...completed,
    };
    const learned = await loadTaskKnowledge(request, this.dependencies.artifacts).catch(
      (error: unknown) => void unlessOutage(error),
    );
    const isAlone = learned === undefined || log.state.saving !== undefined;
    return { log, request, learned, saves: [], done: [], ...(isAlone && { alone: {} }) };
  }

  /** A replica applies a message whole or not at all, so rows that do not fit into one are divided. */
  private async saveParts(agent: string, parts: readonly AgentPart[], options: SaveOptions): Promise<void> {
    if (parts.length === 0) return;
    if (jsonBytes(joinParts(parts)) <= MESSAGE_MAXIMUM_BYTES) {
      const result = await this.untilProcessed((isSent) =>
        saveForTarget(this.dependencies, agent, parts, { ...options, isSent }),
      );
      // The changes may have arrived, so they must not be sent under other ids.
      if (result.failure && !result.isRefused)
        throw ApplicationFailure.nonRetryable(result.failure.message, result.failure.type);
      for (const { of } of parts) note(of, result);
      for (const { of } of result.failure ? parts : [])
        of.alone = { withoutDecisions: [...(of.alone?.withoutDecisions ?? []), agent] };
    } else if (parts.length === 1) for (const { of } of parts) of.alone ??= {};
    else {
      const middle = Math.ceil(parts.length / 2);
      await this.saveParts(agent, parts.slice(0, middle), { ...options, id: `${options.id}a` });
      await this.saveParts(agent, parts.slice(middle), { ...options, id: `${options.id}b` });
    }
  }

  private async saveUsers(rows: readonly RowSave[], options: SaveOptions): Promise<void> {
    const byUser = new Map<string, (UserStep & { row: number; of: RowSave })[]>();
    for (const of of rows)
      for (const step of of.learned?.users ?? [])
        byUser
          .set(step.user, byUser.get(step.user) ?? [])
          .get(step.user)
          ?.push({ ...step, row: of.log.row, of });
    await mapConcurrently([...byUser], READS_AT_ONCE, async ([key, steps]) => {
      const result = await saveForUser(this.dependencies.artifacts, key, steps, options);
      for (const of of new Set(steps.map((step) => step.of))) {
        note(of, result);
        if (result.failure) of.alone = { includedIn: options.id };
      }
    });
  }

  /** Saves the rest of a row alone if it must. Returns the change that ends its save, or opens the row again. */
  private async finish({ log, request, saves, done, alone }: RowSave, id: string): Promise<RowChange> {
    const agents = request.agents.map(({ agent }) => agent);
    if (alone === undefined) return { events: [saveEvent(log.state, { agents, saves })] };
    const { includedIn, withoutDecisions = [] } = alone;
    const saving = log.state.saving ?? { id: `${id}/${log.row}`, done, ...(includedIn && { includedIn }) };
    const isLast = request.completion === undefined || !savesKnowledge(request);
    const own = request.agents.map(({ agent, steps }) => ({
      agent,
      steps: withoutDecisions.includes(agent) ? steps.map(({ decisions: _sent, ...step }) => step) : steps,
    }));
    const outcome = (await this.untilProcessed((isSent) =>
      saveTask(this.dependencies, {
        ...request,
        agents: own,
        saving,
        checks: Number(isSent),
        ...(isLast && { isLast }),
      }),
    )) as RememberOutcome;
    const all = [...saves, ...(outcome.saves ?? []).filter(({ row = log.row }) => row === log.row)];
    if (outcome.failed === undefined || isLast)
      return { events: [saveEvent(log.state, { ...outcome, saves: all })] };
    const state = log.snapshot();
    const open: TaskState = {
      ...state,
      phase: { kind: 'running' },
      ...(all.length > 0 && { saves: [...(state.saves ?? []), ...all] }),
      saving: { ...saving, done: outcome.failed.done },
    };
    return { events: [resumedEvent(open)], facts: { end: null } };
  }

  private async untilProcessed<Result extends object>(
    send: (isSent: boolean) => Promise<Result>,
  ): Promise<Result> {
    for (let checks = 0; ; checks += 1) {
      const result = await send(checks > 0);
      if (!('waits' in result || 'isUnfinished' in result)) return result;
      this.throwIfStopped();
      // The batch's status then shows the cause, and the next attempt waits again.
      if (checks >= CHECKS_MAXIMUM) throw new Error(REPLICA_STUCK);
      await delay(backoff(checks + 1, ...CHECK_INTERVALS));
    }
  }
}

/** Adds the row's share of a shared save to its progress. */
function note({ log, saves, done }: RowSave, result: SaveResult): void {
  saves.push(...result.saves.filter(({ row }) => row === log.row));
  if (result.failure === undefined) done.push(result.target);
}
