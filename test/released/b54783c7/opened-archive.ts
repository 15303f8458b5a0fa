import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ChatMessage } from 'cadre/http';
import { findPosition } from '../b730a9a5/script';
import { Commands } from '../commands';
import { removeSleeps } from '../remove-timers';
import { cleanEnvironment } from '../serving';
import { type StoreName, actFor } from './inputs';
import { Installation } from './installation';
import { chooseAction } from './script';

/** Values that the release returned while the data was stored. */
interface Seen {
  /** The messages of the open tab. */
  readonly tab: ChatMessage[];
  /** The ids of the open turns of the thread `busy`. */
  readonly turns: Record<'killed' | 'queued', string>;
  /** The id of the task that continues `resumed-asks`. */
  readonly resumed: string;
}

/** Title, end of the id and last tool of the two states in which most agents are stored. */
export const STATES = [
  ['waits for an approval', 'asks', 'refund'],
  ['was killed in a tool', 'hangs', 'charge'],
] as const;

/** An archive that today's code continues. */
export class OpenedArchive extends Installation {
  seen!: Seen;
  readonly archive: string;

  constructor(
    folder: string,
    readonly store: StoreName,
  ) {
    super(folder, store);
    this.archive = join(__dirname, `${store}.tar.gz`);
  }

  /** Unpacks the archive, and starts the servers. */
  async open(): Promise<void> {
    // With -m, the files get the current date, so that the worker keeps the streams.
    execFileSync('tar', ['-xmzf', this.archive, '-C', this.file('.')]);
    this.seen = JSON.parse(readFileSync(this.file('seen.json'), 'utf8')) as Seen;
    // A budget account that was written with flat calls ends after 400 days.
    if (this.store === 'stored-flat-calls') removeSleeps(this.file('data/temporal.db'), 'hotel.budget.');
    await this.startServers();
  }

  /** Returns the model calls that today's code has paid for, and the effects of both versions, in order. */
  listWork(guest: string): { paid: string[]; effects: string[] } {
    return {
      paid: this.listRequests(guest).map((one) => `${findPosition(one).agent} ${chooseAction(one)}`),
      effects: this.effects(guest).filter((name) => name !== 'hang'),
    };
  }

  /** Returns the saved values of a collection: the team's, and that of the user of the task or thread `id`. */
  async readSaved(id: string, name: string): Promise<unknown[]> {
    const { context, ...tenant } = actFor(id);
    const reports = await Promise.all([
      this.client.knowledge.read(),
      this.client.knowledge.per('user.id', context.user.id, tenant).read(),
    ]);
    return reports.map(({ crdts }) => crdts.find((one) => one.name === name)?.value);
  }

  /** Runs a command with the site's stores. The client in this process would use the default ledger. */
  async runCommand(args: readonly string[]): Promise<void> {
    const cli = new Commands(this.file('.'), { ...cleanEnvironment(), ...this.variables }, [
      '--cadre',
      'hotel',
    ]);
    try {
      await cli.values(args);
    } finally {
      await cli.close();
    }
  }
}
