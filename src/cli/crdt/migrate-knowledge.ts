/** `cadre knowledge --migrate`: previews and decides which tenants get the team's entries under a name. */
import type { Command } from 'commander';
import { EXIT } from '../../cli-kit/exit';
import type { CommonFlags } from '../../cli-kit/options/connection-options';
import { type Output, count, size } from '../../cli-kit/output';
import { openSession } from '../../cli-kit/session';
import { plain } from '../../format/agent';

export interface MigrateFlags extends CommonFlags {
  readonly migrate?: string;
  readonly to?: readonly string[];
  readonly keep?: boolean;
  readonly force?: boolean;
  readonly yes?: boolean;
}

export function withMigrateOptions(command: Command): Command {
  const collect = (text: string, earlier: readonly string[] = []): string[] => [
    ...earlier,
    ...text.split(','),
  ];
  return command
    .option('--migrate <name>', "decide which tenants get the team's entries under this name")
    .option('--to <tenants>', 'make --migrate copy them to these tenants, separated by commas', collect)
    .option(
      '--keep',
      'make --migrate leave them with the team, so that tenants without a copy start without them',
    )
    .option('--force', 'make --to copy although earlier tasks of these tenants still run or may start');
}

export async function runMigrate(name: string, flags: MigrateFlags, output: Output): Promise<number> {
  const { to = [], force, yes = false } = flags;
  await using session = await openSession(flags);
  const migration = await session.client.knowledge.migrate(name, { to, force, dryRun: !yes });
  const entries = migration.collections.reduce((sum, one) => sum + one.entries, 0);
  const bytes = migration.collections.reduce((sum, one) => sum + one.bytes, 0);
  const what = `"${plain(name)}" (${count(entries, 'entry', 'entries')}, ${size(bytes)})`;
  const isCopy = to.length > 0;
  const where = isCopy
    ? `${what} to ${migration.to.join(', ') || 'no further tenant'}`
    : `${what} with the team`;
  if (yes) output.confirm(`${isCopy ? 'Copied' : 'Left'} ${where}.`);
  else output.line(`Would ${isCopy ? 'copy' : 'leave'} ${where}.`);
  output.line(
    isCopy
      ? 'The tasks of other tenants still wait. Repeat --to for them, or let them start without the entries with --keep.'
      : 'Tenants without a copy start without these entries. The team keeps them.',
  );
  if (migration.continued.length > 0)
    output.line(`Continued ${count(migration.continued.length, 'waiting task')}.`);
  if (!yes) output.line('Add --yes to confirm.');
  output.value({ ...migration, migrated: yes });
  return EXIT.done;
}
