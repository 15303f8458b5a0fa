/** Layout of `cadre --help`. */
import type { Command } from 'commander';

/** Commands that the help shows without `--all`. */
const EVERYDAY = [
  'init',
  'dev',
  'run',
  'chat',
  'ui',
  'list',
  'show',
  'log',
  'inbox',
  'answer',
  'cancel',
  'cost',
];

/** Commands by heading, in the order of the help. */
const GROUPS: Readonly<Record<string, readonly string[]>> = {
  'Everyday commands:': EVERYDAY,
  'Start work:': ['tasks', 'batch', 'eval', 'rehearse', 'schedules', 'saga', 'thread'],
  'Steer a task:': ['send', 'retry', 'undo', 'resume'],
  'Explain a task:': ['files', 'why', 'state', 'diff', 'fork', 'export', 'verify'],
  'Watch the team:': ['status', 'budget', 'breakers', 'breaker', 'leader'],
  'Shared knowledge:': ['knowledge', 'agents', 'agent'],
  'Deploy and operate:': [
    'worker',
    'server',
    'build',
    'deploy',
    'doctor',
    'codec',
    'delete',
    'erase',
    'prune',
    'move-storage',
  ],
};

const EXAMPLE = `
Example:
  cadre init my-team                  writes a project, and names the next steps
  cadre run article --topic tides     runs the project's task "article"
  cadre ui                            shows the task in the workbench

cadre COMMAND --help shows the options of a command.`;

/** Names of all commands, in the order of the help. */
export const COMMAND_NAMES: readonly string[] = Object.values(GROUPS).flat();

const MORE = 'cadre --help --all shows all commands, including those for batches and deployments.';

/** Puts each command of `program` under its heading, and adds an example. `args`: the command line. */
export function groupHelp(program: Command, args: readonly string[]): void {
  for (const command of program.commands) {
    const heading = Object.keys(GROUPS).find((one) => GROUPS[one]?.includes(command.name()));
    if (heading !== undefined) command.helpGroup(heading);
  }
  program
    .commandsGroup('Deploy and operate:')
    .helpCommand('help [command]', 'show the help of a command')
    .addHelpText('after', EXAMPLE);
  // Commander suggests only visible commands, so they all stay visible after a misspelt one.
  if (args.includes('--all') || !['--help', '-h', 'help'].includes(args[0] ?? 'help')) return;
  program
    .configureHelp({
      visibleCommands: ({ commands }) => commands.filter((one) => EVERYDAY.includes(one.name())),
    })
    .addHelpText('after', MORE);
}
