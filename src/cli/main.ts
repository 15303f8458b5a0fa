#!/usr/bin/env node
/** Entry point of `cadre`. Normally, only this file ends the process. */
import { readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { Command } from 'commander';
import { keepCompiled } from './compile-cache';
import type { AddCommand, Execute } from './execute';
import { EXIT } from './exit';
import { Output } from './output';
import { warnOfIgnoredFlags } from './options/ignored-flags';
import { COMMAND_NAMES, groupHelp } from './help-groups';
import { PACKAGE } from '../util/package-folders';

/** Functions that add the commands. Only the modules of the called command are loaded. */
const COMMANDS: Readonly<Record<string, () => Promise<AddCommand>>> = {
  init: async () => (await import('./commands/init.js')).initCommand,
  run: async () => (await import('./commands/run.js')).runCommand,
  chat: async () => (await import('../features/thread/cli/chat.js')).chatCommand,
  thread: async () => (await import('../features/thread/cli/thread.js')).threadCommand,
  batch: async () => (await import('../features/batch/cli/batch.js')).batchCommand,
  eval: async () => (await import('../features/evaluation/cli/eval.js')).evalCommand,
  rehearse: async () => (await import('../features/rehearsal/cli/rehearse.js')).rehearseCommand,
  tasks: async () => (await import('./commands/tasks.js')).tasksCommand,
  schedules: async () => (await import('./commands/schedules.js')).schedulesCommand,
  ui: async () => (await import('../features/page/cli/ui.js')).uiCommand,
  codec: async () => (await import('./commands/codec.js')).codecCommand,
  status: async () => (await import('./commands/status.js')).statusCommand,
  list: async () => (await import('./commands/list.js')).listCommand,
  show: async () => (await import('./commands/show.js')).showCommand,
  files: async () => (await import('../features/workspace/cli/files.js')).filesCommand,
  log: async () => (await import('./commands/log.js')).logCommand,
  state: async () => (await import('./commands/state.js')).stateCommand,
  diff: async () => (await import('./commands/diff.js')).diffCommand,
  why: async () => (await import('./commands/why.js')).whyCommand,
  cancel: async () => (await import('./commands/cancel.js')).cancelCommand,
  retry: async () => (await import('../features/bulk/cli/retry.js')).retryCommand,
  undo: async () => (await import('../features/undo/cli/undo.js')).undoCommand,
  fork: async () => (await import('./commands/fork.js')).forkCommand,
  inbox: async () => (await import('./commands/inbox.js')).inboxCommand,
  answer: async () => (await import('./commands/answer.js')).answerCommand,
  send: async () => (await import('./commands/send.js')).sendCommand,
  resume: async () => (await import('./commands/resume.js')).resumeCommand,
  saga: async () => (await import('./commands/saga/index.js')).sagaCommand,
  export: async () => (await import('./commands/export.js')).exportCommand,
  verify: async () => (await import('./commands/verify.js')).verifyCommand,
  delete: async () => (await import('../features/deletion/cli/delete.js')).deleteCommand,
  erase: async () => (await import('../features/deletion/cli/erase.js')).eraseCommand,
  prune: async () => (await import('../features/deletion/cli/delete.js')).pruneCommand,
  'move-storage': async () =>
    (await import('../features/storage-move/cli/move-storage.js')).moveStorageCommand,
  worker: async () => (await import('./commands/worker.js')).workerCommand,
  dev: async () => (await import('../features/dev-server/cli/dev.js')).devCommand,
  leader: async () => (await import('./commands/leader.js')).leaderCommand,
  agents: async () => (await import('./commands/agents.js')).agentsCommand,
  agent: async () => (await import('./commands/agents.js')).agentCommand,
  knowledge: async () => (await import('./commands/knowledge.js')).knowledgeCommand,
  breakers: async () => (await import('./commands/breakers.js')).breakersCommand,
  breaker: async () => (await import('./commands/breakers.js')).breakerCommand,
  cost: async () => (await import('./commands/cost.js')).costCommand,
  budget: async () => (await import('./commands/budget.js')).budgetCommand,
  deploy: async () => (await import('./commands/deploy.js')).deployCommand,
  server: async () => (await import('../features/dev-server/cli/server.js')).serverCommand,
  build: async () => (await import('./commands/build.js')).buildCommand,
  doctor: async () => (await import('./commands/doctor/index.js')).doctorCommand,
};

/** A file of variables with Windows line ends leaves a carriage return in each value. This removes them. */
function removeCarriageReturns(environment: NodeJS.ProcessEnv): void {
  for (const [name, value] of Object.entries(environment)) {
    if (value?.endsWith('\r')) environment[name] = value.slice(0, -1);
  }
}

const execute: Execute = async (flags, body) => {
  const output = new Output(flags.json ?? false);
  try {
    const { loadEnvFile } = await import('../storage/env-file.js');
    loadEnvFile(flags.config === undefined ? process.cwd() : dirname(resolve(flags.config)));
    process.exitCode = await body(output);
  } catch (error) {
    const { reportError } = await import('./report-error.js');
    process.exitCode = reportError(error, output);
  }
};

/**
 * Creates the program. If `argument`, the first one on the command line, names a command, only that command
 * is loaded.
 */
async function makeProgram(argument: string | undefined): Promise<Command> {
  const { version } = JSON.parse(readFileSync(join(PACKAGE, 'package.json'), 'utf8')) as {
    version: string;
  };
  const program = new Command('cadre')
    .description('Durable teams of AI agents, on Temporal')
    .version(version)
    // In `cadre run NAME --version 1.2.3`, the version is a field of the task. `cadre build lambda` has
    // options with the same names as those of `build`.
    .enablePositionalOptions(argument === 'run' || argument === 'build')
    .showHelpAfterError('(run cadre <command> --help for its options)')
    .exitOverride();
  for (const name of commandsFor(argument)) (await COMMANDS[name]?.())?.(program, execute);
  groupHelp(program, process.argv.slice(2));
  warnOfIgnoredFlags(program);
  return program;
}

function commandsFor(argument: string | undefined): readonly string[] {
  if (argument === '--version' || argument === '-V') return [];
  return argument !== undefined && COMMAND_NAMES.includes(argument) ? [argument] : COMMAND_NAMES;
}

async function main(): Promise<void> {
  removeCarriageReturns(process.env);
  keepCompiled();
  const program = await makeProgram(process.argv[2]).catch(failedToLoad);
  try {
    await program?.parseAsync();
  } catch (error) {
    // Commander has already written its message. Help and version exit with 0, and all usage errors with 2.
    process.exitCode = (error as { exitCode?: number }).exitCode === 0 ? EXIT.done : EXIT.usage;
  }
  // Exit now: open handles, such as a poll of a closed connection, must not delay the shell.
  await flushed(process.stdout);
  process.exit();
}

/**
 * Reports that the Temporal SDK is missing. Package managers other than npm and pnpm do not install peer
 * dependencies.
 */
async function failedToLoad(error: unknown): Promise<undefined> {
  const { installedSdkProblem } = await import('../client/sdk.js');
  const message = installedSdkProblem();
  if (message === undefined) throw error;
  const output = new Output(process.argv.includes('--json'));
  output.line(`${output.paint('red', '✗')} ${message}`);
  output.value({ error: { type: 'SdkMismatch', message } });
  process.exitCode = EXIT.failed;
}

function flushed(stream: NodeJS.WriteStream): Promise<void> {
  return new Promise((done) => stream.write('', () => done()));
}

for (const stream of [process.stdout, process.stderr]) {
  stream.on('error', ({ code }: NodeJS.ErrnoException) => {
    // The terminal was closed. The handler of SIGHUP ends the process in order.
    if (code === 'EIO') return;
    // A reader that stops early, as in `cadre list | head -1`, is not a failure.
    process.exit(code === 'EPIPE' ? EXIT.done : EXIT.failed);
  });
}

void main();
