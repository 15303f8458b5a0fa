/** The options that select tasks. They have no defaults, and never read the environment or the configuration. */
import type { Client } from '@temporalio/client';
import { type Command, InvalidArgumentError } from 'commander';
import type { LoadedConfig } from '../../assembly/config';
import { checkRetention } from '../../client/listing/retention';
import { type FixedSelection, type TaskSelection, fixSelection } from '../../core/task/selection';
import { flagOf } from '../../format/selection-flags';
import type { Output } from '../output';

export type SelectionFlags = { readonly [Field in keyof TaskSelection]?: string };

export function withSelectionOptions(command: Command): Command {
  return command
    .option('--task <name>', 'only tasks with this name, and those that have called it', once)
    .option('--agent <name>', 'only tasks in which this agent has run a step', once)
    .option('--tenant <name>', 'only tasks of this tenant', once)
    .option('--deployment <name>', 'only tasks that ran on this deployment; needs --build-id', once)
    .option('--build-id <id>', 'only tasks that ran on this version; needs --deployment', once)
    .option('--since <when>', 'earliest start: how long ago, such as 2h, or a time (default zone: UTC)', once)
    .option('--until <when>', 'latest start, in the same forms', once);
}

function once(value: string, earlier: string | undefined): string {
  if (earlier === undefined || earlier === value) return value;
  throw new InvalidArgumentError(`The option is already "${earlier}". Run the command once for each value.`);
}

/** Throws InputInvalid. */
export function selectionOfFlags(flags: SelectionFlags): FixedSelection {
  return fixSelection(flags, Date.now(), flagOf);
}

/** Warns if the range of a command begins before the server's retention. */
export async function warnOfRetention(client: Client, range: FixedSelection, output: Output): Promise<void> {
  const warning = await checkRetention(client, range);
  if (warning !== undefined) output.warn(`${warning}.`);
}

/** Explains an empty result. An unknown name is no error, because an earlier deployment may have had it. */
export function formatUnknownNames(selection: TaskSelection, config: LoadedConfig): string[] {
  return (['task', 'agent'] as const).flatMap((field) => {
    const name = selection[field];
    if (name === undefined) return [];
    const names = (config[`${field}s`] ?? []).map((one) => one.name).sort();
    if (names.includes(name)) return [];
    return [`The configuration has no ${field} "${name}". Its ${field}s: ${names.join(', ') || 'none'}.`];
  });
}
