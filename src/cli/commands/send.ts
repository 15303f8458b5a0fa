import type { Command } from 'commander';
import { inputInvalid } from '../../core/failures';
import { omitUndefined } from '../../core/omit-undefined';
import { type CommonFlags, withCommonOptions } from '../connection-options';
import type { Execute } from '../execute';
import { EXIT } from '../exit';
import type { Output } from '../output';
import { openSession } from '../session';
import { hasWorker, warnWithoutWorker } from '../with-worker';

interface SendFlags extends CommonFlags {
  readonly id?: string;
}

export function sendCommand(program: Command, execute: Execute): void {
  withCommonOptions(
    program
      .command('send')
      .description('send a message to `receive` in the function of a task')
      .argument('<id>', 'id of the task')
      .argument('<name>', 'name of the message')
      .argument('[data]', 'data of the message as JSON (default: null)')
      .option('--id <id>', 'id of the message; messages with the same id count once (default: a new id)'),
  ).action((task: string, name: string, data: string | undefined, flags: SendFlags) =>
    execute(flags, (output) => send({ task, name, data: parseData(data) }, flags, output)),
  );
}

function parseData(text = 'null'): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw inputInvalid('DATA', `JSON, such as '{"by":"Ada"}' or '"a text"'`, text);
  }
}

async function send(
  { task, name, data }: { task: string; name: string; data: unknown },
  flags: SendFlags,
  output: Output,
): Promise<number> {
  const session = await openSession(flags);
  try {
    const { id, repeated } = await session.client
      .task(task)
      .send(name, data, omitUndefined({ id: flags.id }));
    const text = repeated
      ? `${task} already has a message with the id ${id}. Nothing was sent.`
      : `Sent the message "${name}" to ${task}.`;
    output.line(`${output.paint('green', '✓')} ${text}`);
    output.value({ task, name, id, repeated });
    if (!repeated && !(await hasWorker(session))) warnWithoutWorker(session.config.cadre, output);
    return EXIT.done;
  } finally {
    await session.close();
  }
}
