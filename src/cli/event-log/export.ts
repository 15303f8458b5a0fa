import type { Command } from 'commander';
import { once } from 'node:events';
import type { Exported } from '../../client/event-log/history-export';
import { type CommonFlags, withCommonOptions } from '../../cli-kit/options/connection-options';
import type { Execute } from '../../cli-kit/execute';
import { EXIT } from '../../cli-kit/exit';
import { Output, count } from '../../cli-kit/output';
import { reportError } from '../../cli-kit/report-error';
import { openSession } from '../../cli-kit/session';

export function exportCommand(program: Command, execute: Execute): void {
  withCommonOptions(program.command('export').argument('<id>', 'id of the task')).action(
    (id: string, flags: CommonFlags) =>
      execute(flags, async () => {
        try {
          return await exportTask(id, flags);
        } catch (error) {
          return reportError(error, new StderrOutput(true));
        }
      }),
  );
}

/** Writes all lines to standard error, because standard output contains the file. */
class StderrOutput extends Output {
  override value(): void {}
}

async function exportTask(id: string, flags: CommonFlags): Promise<number> {
  await using session = await openSession(flags);
  const { header, events, logged, head } = await write(session.client.export(id));
  const output = new StderrOutput(true);
  output.line(
    `${id}: ${count(header.runs.length, 'run')}, ${count(events, 'event')}; ${count(logged, 'event')} in the log`,
  );
  output.line(
    `head ${head}: store it elsewhere, because anyone who can edit the file can recompute the chain.`,
  );
  output.line(`  \`cadre verify FILE --head ${head}\` finds any change.`);
  return EXIT.done;
}

/** Writes the lines, and waits whenever the reader is slower. */
async function write(lines: AsyncGenerator<string, Exported>): Promise<Exported> {
  for (;;) {
    const { value, done } = await lines.next();
    if (done) return value;
    if (!process.stdout.write(`${value}\n`)) await once(process.stdout, 'drain');
  }
}
