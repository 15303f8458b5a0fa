/** `cadre knowledge --clear`: previews and empties one collection of the team or of a tenant. */
import type { CrdtName } from '../../core/crdt/types';
import { CadreError } from '../../core/errors/failures';
import { plain } from '../../format/agent';
import { EXIT } from '../../cli-kit/exit';
import type { CommonFlags } from '../../cli-kit/options/connection-options';
import { type Output, count, size } from '../../cli-kit/output';
import { openSession, openStoreClient } from '../../cli-kit/session';
import { crdtRows } from './crdt-rows';

export interface ClearFlags extends CommonFlags {
  readonly clear?: string;
  readonly type?: CrdtName;
  readonly tenant?: string;
  readonly yes?: boolean;
  readonly all?: boolean;
}

export async function runClear(name: string, flags: ClearFlags, output: Output): Promise<number> {
  const { type, tenant, yes = false, all = false } = flags;
  await using session = await (tenant === undefined ? openSession(flags) : openStoreClient(flags));
  const { client } = session;
  const knowledge = tenant === undefined ? client.knowledge : client.knowledge.tenant(tenant);
  const owner = tenant === undefined ? `team "${client.cadre}"` : `tenant "${tenant}"`;
  const command = `cadre knowledge${tenant === undefined ? '' : ` --tenant ${tenant}`}`;
  const collection = await knowledge.clear(name, { type, dryRun: !yes });
  if (collection === undefined) {
    throw new CadreError(
      'InputInvalid',
      `The ${owner} has no ${type ?? 'collection'} "${plain(name)}" with entries. List its collections with \`${command}\``,
    );
  }
  const summary = `"${plain(name)}" (${collection.type}) of the ${owner}: ${count(collection.entries, 'entry', 'entries')}, ${size(collection.bytes)}`;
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
      `Add --yes to empty it. This cannot be undone, so save a copy first with \`${command} --json\`.`,
    );
  }
  output.value({ ...collection, cleared: yes });
  return EXIT.done;
}
