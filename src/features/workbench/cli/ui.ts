import type { Command } from 'commander';
import { type CommonFlags, withCommonOptions } from '../../../cli-kit/options/connection-options';
import type { Execute } from '../../../cli-kit/execute';
import { EXIT } from '../../../cli-kit/exit';
import { serverLine } from '../../../cli-kit/task/follow';
import { onInterrupt, untilAborted } from '../../../cli-kit/interrupt';
import type { Output } from '../../../cli-kit/output';
import { openPage } from './page';
import { type Session, openSessionWithServer } from '../../../cli-kit/session';
import { wholeNumber } from '../../../cli-kit/options/whole-number';
import { hasWorker } from '../../../cli-kit/with-worker';

interface UiFlags extends CommonFlags {
  readonly port?: number;
  readonly url?: string;
}

export function uiCommand(program: Command, execute: Execute): void {
  withCommonOptions(
    program
      .command('ui')
      .option('--port <port>', 'port of the workbench (default: 7400, or a free one)', wholeNumber(1, 65_535))
      .option('--url <url>', 'address under which a tunnel or proxy serves the workbench'),
  ).action((flags: UiFlags) => execute(flags, (output) => serve(flags, output)));
}

async function serve(flags: UiFlags, output: Output): Promise<number> {
  let server: Session['server'];
  const interrupt = onInterrupt(
    () => undefined,
    () => server?.kill(),
  );
  const session = await openSessionWithServer(flags, output, interrupt.signal);
  ({ server } = session);
  try {
    output.line(serverLine(server, output));
    const page = await openPage(session, flags);
    try {
      output.confirm(`the workbench of ${session.config.cadre}: ${page.link()}`);
      output.value({ url: page.link() });
      if (!(await hasWorker(session))) {
        output.warn(`No worker runs: \`npx --no-install cadre worker\` starts one.`);
      }
      output.line('Press Ctrl-C to stop.');
      await untilAborted(interrupt.signal);
    } finally {
      await page.close();
    }
  } finally {
    await session.close();
    await server.stop();
    interrupt.release();
  }
  return EXIT.done;
}
