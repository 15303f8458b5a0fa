import { Argument } from 'commander';
import type { AddCommand } from '../../cli-kit/execute';
import { EXIT } from '../../cli-kit/exit';
import { type CommonFlags, withCommonOptions } from '../../cli-kit/options/connection-options';
import type { Output } from '../../cli-kit/output';
import { openSession } from '../../cli-kit/session';
import { listPools } from '../../client/deployment/active-workers';
import { ADOPTED_FIELDS, type AdoptedField } from '../../client/team-record/adopt';
import { formatTeamRecord } from '../../client/team-record/team-record';
import { CadreError } from '../../core/errors/failures';

interface AdoptFlags extends CommonFlags {
  readonly yes?: boolean;
}

const CONSEQUENCES: Readonly<Record<AdoptedField, string>> = {
  store:
    'Stop the workers first. The team then uses the store of this process, without the chats, memories and files of the earlier one.',
  encryption: 'If this process has no key, processes without a key may then write clear text.',
  generation: 'The next worker then sets its own generation. An older release may not read newer data.',
};

export const adoptCommand: AddCommand = (program, execute) => {
  withCommonOptions(
    program
      .command('adopt')
      .addArgument(new Argument('[parts...]', 'parts of the record to change').choices(ADOPTED_FIELDS))
      .option('--yes', 'change them (default: only show the record and the differences)'),
  ).action((parts: AdoptedField[], flags: AdoptFlags) =>
    execute(flags, (output) => runAdopt(parts, flags, output)),
  );
};

async function runAdopt(parts: readonly AdoptedField[], flags: AdoptFlags, output: Output): Promise<number> {
  if (flags.yes && parts.length === 0)
    throw new CadreError('InputInvalid', '--yes needs the parts to change: store, encryption or generation');
  await using session = await openSession(flags);
  const { client, config } = session;
  const adoption = await client.adopt(flags.yes ? { confirm: parts, pools: listPools(config.agents) } : {});
  const { record, adopted, differences } = adoption;
  if (adopted.length > 0) output.confirm(`Changed: ${adopted.join(', ')}. Restart the workers.`);
  else if (flags.yes) output.line('Nothing was changed.');
  output.line(
    record === undefined
      ? `The team "${client.cadre}" has no record. Its first worker writes one.`
      : `The team "${client.cadre}": ${formatTeamRecord(record)}.`,
  );
  for (const { message } of differences) output.warn(message);
  const offered = flags.yes || parts.length === 0 ? differences.map(({ field }) => field) : parts;
  for (const part of record === undefined ? offered.filter((one) => one === 'store') : offered)
    output.line(`  → To change it, run \`cadre adopt ${part} --yes\`. ${CONSEQUENCES[part]}`);
  output.value(adoption);
  return EXIT.done;
}
