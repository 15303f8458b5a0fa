/** `cadre list --owner`. */
import type { CadreClient } from '../../../assembly/cadre-client';
import { EXIT } from '../../../cli-kit/exit';
import { type Output, stamp } from '../../../cli-kit/output';
import { warnOfOtherTeams } from '../../../client/other-teams';
import { oneLine } from '../../../core/text/one-line';
import { type ListOptions, listThreads } from '../client/list-threads';

const CELL_MAXIMUM_LENGTH = 80;

export async function writeThreads(
  client: CadreClient,
  options: ListOptions,
  output: Output,
): Promise<number> {
  const { owner, before } = options;
  const threads = await listThreads(client, options, true);
  await warnOfOtherTeams(client, 'threads', threads.length === 0 && before === undefined);
  for (const thread of threads) output.value(thread);
  const hasTitles = threads.some(({ title }) => title !== undefined);
  const rows = threads.map(({ id, activeAt, first, title = '', deleting }) => [
    oneLine(id, Infinity),
    stamp(activeAt),
    ...(hasTitles ? [oneLine(title, CELL_MAXIMUM_LENGTH)] : []),
    deleting ? '(being deleted)' : oneLine(first.text, CELL_MAXIMUM_LENGTH),
  ]);
  if (rows.length === 0)
    output.line(
      `No ${before === undefined ? '' : 'further '}threads of the owner "${owner}" in the cadre "${client.cadre}".`,
    );
  else
    output.table([
      ['THREAD', 'LAST ACTIVE (UTC)', ...(hasTitles ? ['TITLE'] : []), 'FIRST MESSAGE'],
      ...rows,
    ]);
  return EXIT.done;
}
