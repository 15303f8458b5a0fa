/**
 * Chooses the batch of an evaluation. No hash covers all that an agent depends on, so an evaluation reuses outputs only
 * if its id is given, or if the last one of the same rows is unfinished. In both cases the agents must seem unchanged.
 */
import { randomBytes } from 'node:crypto';
import { workKey } from '../../batch/core/batch';
import { CadreError } from '../../../core/errors/failures';
import { taskQueue } from '../../../core/naming/names';
import { type BatchClient, BatchIndex, type KnownBatch } from '../../batch/client/batch-index';
import type { BatchOptions } from '../../batch/client/batch-options';
import type { FoundBatch } from '../../batch/client/find-batch';
import { type GivenRows, givenRanges } from '../../batch/client/given-rows';
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { livePollers, parseIdentity } from '../../../client/deployment/queue';
import { judgeBatches } from './judge-batches';
import { readEvaluation } from './read-evaluation';
import { hasOtherTeam } from '../../../core/team/same-team';

/** `team`: the hash of the agents and tasks. The CLI appends a dot and the hash of their source files. */
export async function findEvaluation(
  client: BatchClient,
  options: BatchOptions,
  given: GivenRows,
  team: string | undefined,
): Promise<FoundBatch> {
  const index = new BatchIndex(client);
  if (options.id !== undefined) {
    const known = await index.requireOwn(options.id);
    if (known !== undefined) checkSame(known, options, given, team);
    return { ...given, id: options.id, names: [], ...(known && { known }) };
  }
  const name = `evaluation ${workKey(options)} ${givenRanges(given.rows)}`;
  const last = await index.byName(name);
  const found = { ...given, id: `${options.task}-eval-${randomBytes(4).toString('hex')}`, names: [name] };
  if (last === undefined || (await readEvaluation(client, last.id)) !== undefined) return found;
  const isChanged = hasOtherTeam(last.input.teams, team);
  if (isChanged === false) return { ...found, id: last.id, known: last };
  // Its remaining rows would run with the new agents, and cost money.
  for (const id of isChanged ? [last.id, ...(await judgeBatches(client, last.id))] : [])
    await client.temporal.workflow.getHandle(id).cancel().catch(unlessNotFound);
  const warning = isChanged
    ? `The agents have changed since the unfinished evaluation ${last.id}. It has stopped, and all rows run again.`
    : `The agents cannot be compared with those of the unfinished evaluation ${last.id}, so all rows run again. To continue it, pass its id.`;
  return { ...found, warnings: [warning, ...given.warnings] };
}

function checkSame(
  known: KnownBatch,
  options: BatchOptions,
  given: GivenRows,
  team: string | undefined,
): void {
  const { id, input } = known;
  const difference = [
    workKey(input) !== workKey(options) && 'another task, context or tenant',
    (input.updated !== undefined || givenRanges(input) !== givenRanges(given.rows)) && 'other rows',
    hasOtherTeam(input.teams, team) === true && 'other agents, models, tasks or source files',
  ].find(Boolean);
  if (difference) throw new CadreError('TaskExists', `The evaluation "${id}" has run with ${difference}`);
}

/** Returns the running workers, with the hashes of their agents and tasks. */
export async function runningTeams({
  temporal,
  cadre,
}: BatchClient): Promise<{ identity: string; team: string | undefined }[]> {
  // The time-skipping test server does not list pollers.
  const pollers = await livePollers(temporal, taskQueue(cadre)).catch(() => []);
  return pollers.map(({ identity }) => ({ identity, team: parseIdentity(identity)?.team }));
}
