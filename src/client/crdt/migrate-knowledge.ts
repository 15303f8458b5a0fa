/** Decides which tenants get the team's entries under a name, and continues the tasks that wait for that. */
import { type CollectionSize, measureCollection } from '../../core/crdt/knowledge-size';
import { knownPlaces } from '../../core/crdt/replicas/members';
import { isWaitForName } from '../../core/crdt/tenant-knowledge';
import { CadreError, inputInvalid, isCadreError } from '../../core/errors/failures';
import { isTenant } from '../../core/task/task-scope';
import { isRecord, shownJson } from '../../core/values/json';
import { EarlierNames } from '../../storage/knowledge/earlier-names';
import { TenantStore } from '../../storage/knowledge/tenant-store';
import { mapConcurrently } from '../../util/map-concurrently';
import { unlessNotFound } from '../connection/grpc-status';
import { type SelectionSource, selectTasks } from '../listing/select-tasks';
import type { InboxItem } from '../task/inbox';
import type { TaskSummary } from '../task/list-tasks';
import { readUpgrade } from '../team-record/read-upgrade';
import { keepsTeamKnowledge } from './keeps-team-knowledge';
import { TemporalReplicas } from './temporal-replicas';

export interface MigrateOptions {
  /** The tenants that get a copy of the entries. The others still wait, until `[]` lets them start without the entries. */
  readonly to: readonly string[];
  /** True: only returns what would be copied. Default false. */
  readonly dryRun?: boolean | undefined;
  /** True: copies although earlier tasks of these tenants still run, or may start. The copy lacks their changes. Default false. */
  readonly force?: boolean | undefined;
}

/** The result of `client.knowledge.migrate`. */
export interface KnowledgeMigration {
  readonly name: string;
  /** The team's collections with this name. */
  readonly collections: readonly CollectionSize[];
  /** The tenants that get a copy now. Those with a copy from an earlier call are left out. */
  readonly to: readonly string[];
  /** The ids of the tasks that waited for this name, and continue. Unless `to` is empty, only those of its tenants do. */
  readonly continued: readonly string[];
}

/** A `CadreClient`. */
export interface MigrationSource extends SelectionSource {
  readonly cadre: string;
  inbox(): Promise<InboxItem[]>;
  task(id: string): { resolve(step: string, how: 'retry', note: string): Promise<void> };
}

const AT_ONCE = 8;
/** Number of tasks that an error names. */
const TASKS_SHOWN = 5;

/** Returns the names for which the tasks of tenants wait, unless the workers share them. */
export function listUnmigrated({
  temporal,
  cadre,
  artifacts,
}: Pick<MigrationSource, 'temporal' | 'cadre' | 'artifacts'>): Promise<string[]> {
  return new EarlierNames(artifacts, new TemporalReplicas(temporal, cadre)).listUndecided({ dryRun: true });
}

/** Safe to repeat. Throws InputInvalid, ConfigInvalid, KnowledgeFull. */
export async function migrateKnowledge(
  client: MigrationSource,
  name: string,
  options: MigrateOptions,
): Promise<KnowledgeMigration> {
  checkArguments(name, options);
  const { temporal, cadre, artifacts } = client;
  if (options.force !== true && (await readUpgrade(temporal, cadre))?.startsEarlierTasks) {
    const message = `Workers of an earlier release may still get the new tasks of the team "${cadre}", and write the team's knowledge for tenants. Replace them first, or make the new version current`;
    throw new CadreError('ConfigInvalid', message);
  }
  const replicas = new TemporalReplicas(temporal, cadre);
  const names = new EarlierNames(artifacts, replicas);
  const copied = await names.listCopies(name);
  const to = [...new Set(options.to)].filter((tenant) => !copied.includes(tenant));
  if (options.force !== true) await refuseEarlierTasks(client, to);

  const knowledge = await replicas.readAll();
  const collections = knownPlaces(knowledge).flatMap((place) =>
    place.name === name ? [measureCollection(knowledge, place)] : [],
  );
  if (collections.length === 0) {
    const undecided = await names.listUndecided({ dryRun: true });
    // The team has emptied such a name, but tasks still wait for it.
    if (!undecided.includes(name) || to.length > 0) throw noEntries(cadre, name);
  }
  if (options.dryRun === true) return { name, collections, to, continued: [] };
  await mapConcurrently(to, AT_ONCE, (tenant) =>
    new TenantStore(artifacts, replicas.team, tenant).copyFromTeam(knowledge, name),
  );
  await names.decide(name, options.to);
  return { name, collections, to, continued: await continueWaiting(client, name, options.to) };
}

function checkArguments(name: unknown, options: unknown): void {
  if (typeof name !== 'string') throw inputInvalid('the name of the collection', 'a text', name);
  if (!isRecord(options) || Object.keys(options).some((key) => !['to', 'dryRun', 'force'].includes(key)))
    throw inputInvalid('the options of `knowledge.migrate`', '{ to, dryRun, force }', options);
  const { to, dryRun = false, force = false } = options;
  if (!Array.isArray(to) || !to.every(isTenant))
    throw inputInvalid('`to`', 'a list of tenants, or [] to leave the entries with the team', to);
  for (const [field, value] of Object.entries({ dryRun, force }))
    if (typeof value !== 'boolean') throw inputInvalid(`\`${field}\``, 'true or false', value);
}

function noEntries(cadre: string, name: string): CadreError {
  return new CadreError(
    'InputInvalid',
    `The team "${cadre}" has no collection ${shownJson(name)} with entries. List its collections with \`cadre knowledge\``,
  );
}

/** An earlier task and a new one would not see each other's entries, so both could pay the same invoice. */
async function refuseEarlierTasks(client: MigrationSource, tenants: readonly string[]): Promise<void> {
  if (tenants.length === 0) return;
  const isRunning = ({ status }: TaskSummary): boolean => status === 'running';
  const running: string[] = [];
  for (const tenant of tenants)
    for await (const task of selectTasks(client, client.cadre, { tenant }, false, isRunning))
      if (task.unreadable || (await keepsTeamKnowledge(client.temporal, task).catch(unlessNotFound)))
        running.push(task.id);
  if (running.length === 0) return;
  const more = running.length > TASKS_SHOWN ? ` and ${running.length - TASKS_SHOWN} more` : '';
  throw new CadreError(
    'InputInvalid',
    `Tasks of these tenants still use the team's knowledge, so the copy would lack their changes: ${running.slice(0, TASKS_SHOWN).join(', ')}${more}. Wait for their end or cancel them, or pass \`force\` (--force)`,
  );
}

/** After a copy to `tenants`, the tasks of other tenants still wait, because their copy may come next. */
async function continueWaiting(
  client: MigrationSource,
  name: string,
  tenants: readonly string[],
): Promise<string[]> {
  const waiting = (await client.inbox()).filter(
    (item) => 'failure' in item && isWaitForName(item.failure, name, tenants),
  );
  await mapConcurrently(waiting, AT_ONCE, ({ task, step }) =>
    client
      .task(task)
      .resolve(step, 'retry', 'The knowledge was migrated')
      .catch((error: unknown) => {
        if (!isCadreError(error) || error.type !== 'NotParked') throw error;
      }),
  );
  return [...new Set(waiting.map(({ task }) => task))];
}
