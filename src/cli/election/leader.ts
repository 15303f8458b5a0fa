import type { Command } from 'commander';
import type { CadreClient } from '../../assembly/cadre-client';
import { type Candidacy, type LeaderReport, sleepsWell } from '../../client/election/leader';
import type { PastTerm } from '../../core/election/election';
import { NEXT_DECISION_ELECTS, formatTermEnd } from '../../core/election/details';
import { type CommonFlags, withCommonOptions } from '../../cli-kit/options/connection-options';
import type { Execute } from '../../cli-kit/execute';
import { EXIT } from '../../cli-kit/exit';
import { webUiLink } from '../../cli-kit/links';
import { type Output, duration, stamp } from '../../cli-kit/output';
import { type Session, openSession } from '../../cli-kit/session';
import { decidersText } from '../status-format';
import { instant, watchUntilInterrupted } from '../watch';
import { omitUndefined } from '../../core/values/omit-undefined';

/** Time limit in ms for the next leader after a resignation. */
const SUCCESSION_TIME_LIMIT = 10_000;
/** Number of past terms shown. `--json` has all that the election remembers. */
const TERMS_SHOWN = 5;

interface LeaderFlags extends CommonFlags {
  readonly watch?: boolean;
}

export function leaderCommand(program: Command, execute: Execute): void {
  const leader = withCommonOptions(
    program
      .command('leader')
      .option('--watch', 'keep running and print a line for each change, until Ctrl-C'),
  ).action((flags: LeaderFlags) =>
    execute(flags, (output) => (flags.watch ? watch(flags, output) : show(flags, output))),
  );
  const resign = leader.command('resign').description('ask the leader to resign, and show the next leader');
  withCommonOptions(resign).action(() => {
    // Options may come before or after the name of the subcommand.
    const flags: CommonFlags = resign.optsWithGlobals();
    return execute(flags, (output) => handOver(flags, output));
  });
}

async function show(flags: CommonFlags, output: Output): Promise<number> {
  await using session = await openSession(flags);
  const report = await session.client.leader.read();
  const link = webUiLink(session.at, report.election);
  output.value({ ...report, ...omitUndefined({ webUi: link }) });
  write(report, link, output);
  return EXIT.done;
}

function write(report: LeaderReport, link: string | undefined, output: Output): void {
  output.line(headline(report, output));
  if (link !== undefined && report.status === 'running') output.line(`  Web UI  ${link}`);
  if (report.candidates.length > 0) {
    output.table([['CANDIDATE', 'STATE'], ...report.candidates.map(candidateRow)]);
  }
  if (report.past.length > 0) {
    const past = report.past.slice(0, TERMS_SHOWN).map(termRow);
    output.table([['TERM', 'LEADER', 'LED', 'UNTIL (UTC)', 'ENDED'], ...past]);
  }
}

function headline(report: LeaderReport, output: Output): string {
  const { cadre, term, leader, candidates, status, past, deciders } = report;
  if (leader !== undefined) {
    const led = duration(Math.max(0, Date.now() - leader.since));
    return `${output.paint('green', '✓')} ${leader.identity} leads ${cadre} in term ${term}, for ${led}`;
  }
  if (deciders !== undefined) {
    return `${output.paint('green', '✓')} ${cadre} has ${decidersText(deciders.length)}`;
  }
  if (sleepsWell(report)) return `${output.paint('green', '✓')} ${cadre} is idle: ${NEXT_DECISION_ELECTS}`;
  const mark = output.paint('yellow', '!');
  if (candidates.length === 0) {
    return `${mark} ${cadre} has no leader and no candidates: start one with \`cadre worker\`.`;
  }
  if (status === 'running') {
    return past[0]?.term === term
      ? `${mark} ${cadre} has no leader: term ${term} has ended, and a worker that runs workflows (\`cadre worker\`) starts the next.`
      : `${mark} ${cadre} has no leader: term ${term} waits for a candidate.`;
  }
  return `${mark} ${cadre} has no leader: its election has ended, and a candidate starts it again within 10 s.`;
}

function candidateRow({ identity, leads, age }: Candidacy): string[] {
  return [
    identity,
    leads
      ? `leads, renewed its lease ${duration(age)} ago`
      : `candidate, asked for a term ${duration(age)} ago`,
  ];
}

function termRow(past: PastTerm): string[] {
  return [
    String(past.term),
    past.leader ?? '–',
    past.from === undefined ? '–' : duration(past.to - past.from),
    stamp(past.to),
    formatTermEnd(past),
  ];
}

function watch(flags: CommonFlags, output: Output): Promise<number> {
  const changeLines = new ChangeLines();
  return watchUntilInterrupted(flags, output, {
    changes: (client, signal) => client.leader.watch({ signal }),
    onChange(report) {
      output.value(report);
      for (const line of changeLines.next(report)) output.line(line);
    },
    noAnswerText: () => 'the server does not answer',
  });
}

/** Finds the changes since the last report, so that each change is written once. */
class ChangeLines {
  private ended: Set<number> | undefined;
  private last = '';

  /**
   * Returns the lines for the changes in `report`, oldest first. Terms that ended before the watch are left
   * out.
   */
  next(report: LeaderReport): string[] {
    const news = report.past.filter(({ term }) => this.ended?.has(term) === false);
    this.ended = new Set(report.past.map(({ term }) => term));
    const lines = news.sort((a, b) => a.term - b.term).map((past) => `${instant(past.to)}  ${endLine(past)}`);
    const now = watchLine(report);
    if (now !== this.last) lines.push(`${instant(report.leader?.since ?? Date.now())}  ${now}`);
    this.last = now;
    return lines;
  }
}

function endLine(past: PastTerm): string {
  return `term ${past.term} ended: ${past.leader === undefined ? '' : `${past.leader} `}${formatTermEnd(past)}`;
}

function watchLine(report: LeaderReport): string {
  const { cadre, term, leader, past, status, deciders } = report;
  if (leader !== undefined) return `${leader.identity} leads ${cadre} in term ${term}`;
  if (deciders !== undefined) return `${cadre} has ${decidersText(deciders.length)}`;
  if (sleepsWell(report)) return `${cadre} is idle: ${NEXT_DECISION_ELECTS}`;
  if (status === 'none') return `${cadre} has no leader: there is no election`;
  return `${cadre} has no leader: term ${term} ${past[0]?.term === term ? 'has ended' : 'is vacant'}`;
}

async function handOver(flags: CommonFlags, output: Output): Promise<number> {
  await using session = await openSession(flags);
  const asked = await session.client.leader.resign();
  output.line(`Asked ${asked.identity} to resign from term ${asked.term}.`);
  const next = await successor(session.client, asked.term);
  const leader = next?.leader?.identity;
  output.value({
    resigned: asked,
    ...(next?.leader === undefined ? {} : { next: { term: next.term, identity: leader } }),
  });
  output.line(successionLine(asked.identity, next, session, output));
  return EXIT.done;
}

/** Returns the first report with a leader in a later term, or undefined if there is none in time. */
async function successor(client: CadreClient, term: number): Promise<LeaderReport | undefined> {
  const signal = AbortSignal.timeout(SUCCESSION_TIME_LIMIT);
  for await (const report of client.leader.watch({ signal, interval: 100 })) {
    if (report.term > term && report.leader !== undefined) return report;
  }
  return undefined;
}

function successionLine(
  before: string,
  next: LeaderReport | undefined,
  { config }: Session,
  output: Output,
): string {
  if (next?.leader === undefined) {
    return `${output.paint('yellow', '!')} There is no new leader yet: see \`cadre leader\`.`;
  }
  const { identity } = next.leader;
  const alone = identity === before ? ' again, because there was no other candidate' : '';
  return `${output.paint('green', '✓')} ${identity} leads ${config.cadre} in term ${next.term}${alone}`;
}
