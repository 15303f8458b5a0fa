/** `cadre knowledge --clear`: previews and empties one collection of the team. */
import type { CrdtName } from '../../core/crdt/types';
import { CadreError } from '../../core/errors/failures';
import { plain } from '../../format/agent';
import { EXIT } from '../../cli-kit/exit';
import type { CommonFlags } from '../../cli-kit/options/connection-options';
import { type Output, count, size } from '../../cli-kit/output';
import { openSession } from '../../cli-kit/session';
import { crdtRows } from './crdt-rows';

export interface ClearFlags extends CommonFlags {
  readonly clear?: string;
  readonly type?: CrdtName;
  readonly yes?: boolean;
  readonly all?: boolean;
}

export async function runClear(name: string, flags: ClearFlags, output: Output): Promise<number> {
  const { type, yes = false, all = false } = flags;
  await using session = await openSession(flags);
  const { knowledge, cadre } = session.client;
  const collection = await knowledge.clear(name, { type, dryRun: !yes });
  if (collection === undefined) {
    throw new CadreError(
      'InputInvalid',
      `The team "${cadre}" has no ${type ?? 'collection'} "${plain(name)}" with entries. List its collections with \`cadre knowledge\``,
    );
  }
  const summary = `"${plain(name)}" (${collection.type}) of the team "${cadre}": ${count(collection.entries, 'entry', 'entries')}, ${size(collection.bytes)}`;
  if (yes) {
    output.confirm(`Emptied ${summary}`);
    output.line("Copies of the values stay in Temporal's histories, and in the tasks that have used them.");
  } else {
    const { crdts } = await knowledge.read();
    const shown = crdts.filter((crdt) => crdt.name === name && crdt.type === collection.type);
    output.line(`Would empty ${summary}`);
    output.table([
      ['KIND', 'NAME', 'VALUE', 'BY', 'AT (UTC)'],
      ...shown.flatMap((crdt) => crdtRows(crdt, all)),
    ]);
    output.line(
      'Add --yes to empty it. This cannot be undone, so save a copy first with `cadre knowledge --json`.',
    );
  }
  output.value({ ...collection, cleared: yes });
  return EXIT.done;
}
