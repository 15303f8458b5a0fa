import { CadreError, inputInvalid } from '../../../core/errors/failures';
import { readScope } from '../../../core/task/task-scope';
import { threadKey, threadWorkflowId } from '../../../core/thread/turn';
import { Transcript } from '../../../storage/thread/thread-store';
import { refuseUnknownOptions } from '../../../core/errors/ignored-options';
import type { BatchClient } from '../../batch/client/batch-index';
import { judgeBatches } from '../../evaluation/client/judge-batches';
import { checkAccess } from '../../thread/client/thread-access';
import { validId } from '../../thread/client/thread-client';
import { describeRun } from '../../../client/workflow-runs';
import { reasonOfRefusal } from './refusal';
import { Removal } from './remove';
import type { DeleteOptions, Deletion } from './report';
import { type Inventory, Surveyor } from './survey';
import { withStores } from './with-stores';
import { deleteThread } from './delete-thread';
import { deleteRehearsal } from './delete-rehearsal';
import { RehearsalRecords } from '../../rehearsal/client/rehearsal-records';

const ID_MAXIMUM_LENGTH = 1000;

/** Deletes a thread, or an ended task or batch. Throws DeletionRefused, DeletionUnfinished, InputInvalid, TaskNotFound. */
export async function deleteById(client: BatchClient, id: string, options: DeleteOptions): Promise<Deletion> {
  refuseUnknownOptions('client.delete', options, {
    kind: true,
    owner: true,
    tenant: true,
    expired: true,
    ledger: true,
  });
  const { temporal, cadre, artifacts } = client;
  const { owner, tenant } = options;
  const kind = readKind(options);
  if (typeof id !== 'string' || id === '' || id.length > ID_MAXIMUM_LENGTH)
    throw inputInvalid('the id', `a text of 1 to ${ID_MAXIMUM_LENGTH} characters`, id);
  if (kind !== 'thread' && (await new RehearsalRecords(client).readPlan(id)))
    return withStores(artifacts, options.ledger, (stores) => deleteRehearsal(client, id, stores));
  const surveyor = new Surveyor(client, options.expired === true);
  const key = threadKey(temporal.options.namespace, cadre, id);
  const isThread =
    kind === undefined
      ? Boolean(
          (await describeRun(temporal, threadWorkflowId(cadre, key))) ??
            (await new Transcript(artifacts, key).entry(1).read()) ??
            (await new Transcript(artifacts, key).readId()),
        )
      : kind === 'thread';
  if (isThread && kind === undefined && (await isTask(surveyor, id)))
    throw new CadreError(
      'InputInvalid',
      `"${id}" is a thread and a task. Choose one with --kind (\`kind\` in code)`,
    );
  const place = `the team "${cadre}" in namespace "${temporal.options.namespace}"`;
  const throwNotFound = (): never => {
    throw new CadreError(
      'TaskNotFound',
      `There is no ${kind ?? 'task, batch or thread'} "${id}" of ${place}`,
    );
  };
  if (isThread) {
    await checkAccess(client, key, { thread: id, owner, tenant });
    const target = { id, threadKey: key, stops: { withForks: false } };
    const deleting = withStores(artifacts, options.ledger, (stores) => deleteThread(client, target, stores));
    return (await deleting) ?? throwNotFound();
  }
  const inventory = (await surveyor.survey({ id })) ?? throwNotFound();
  // The judges of an evaluation have its inputs and outputs. They go first, because only the evaluation lists them.
  const parts: Inventory[] = [];
  for (const judge of inventory.kind === 'batch' ? await judgeBatches(client, id) : []) {
    const part = await surveyor.survey({ id: judge });
    if (part !== undefined) parts.push(part);
  }
  return withStores(artifacts, options.ledger, async (stores) => {
    const reports: Deletion[] = [];
    for (const part of [...parts, inventory]) reports.push(await new Removal(client, part, stores).run());
    return reports.reduceRight(withPart);
  });
}

/** Throws InputInvalid. */
function readKind({ kind, owner, tenant }: DeleteOptions): DeleteOptions['kind'] {
  if (![undefined, 'task', 'thread'].includes(kind)) throw inputInvalid('`kind`', '"task" or "thread"', kind);
  if (owner === undefined && tenant === undefined) return kind;
  if (owner !== undefined) validId('`owner`', owner);
  readScope({ tenant });
  if (kind === 'task') throw inputInvalid('`kind`', '"thread" together with `owner` or `tenant`', kind);
  return 'thread';
}

function withPart(whole: Deletion, part: Deletion): Deletion {
  const sum = (field: 'records' | 'effects'): number =>
    (whole.removed?.[field] ?? 0) + (part.removed?.[field] ?? 0);
  return {
    ...whole,
    histories: whole.histories + part.histories,
    removed: { records: sum('records'), effects: sum('effects') },
    kept: [...whole.kept, ...part.kept],
  };
}

async function isTask(surveyor: Surveyor, id: string): Promise<boolean> {
  // A thread's id may be any text, and the server rejects some texts in a search.
  if (!/^[\p{L}\p{N}._-]+$/u.test(id)) return (await describeRun(surveyor.client.temporal, id)) !== undefined;
  try {
    return (await surveyor.survey({ id })) !== undefined;
  } catch (error) {
    if (reasonOfRefusal(error) === undefined) throw error;
    return true;
  }
}
