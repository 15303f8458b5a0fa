/** Layout of `cadre --help`. */
import type { Command } from 'commander';

/** Commands by heading, in the order of the help. */
const GROUPS: Readonly<Record<string, readonly string[]>> = {
  'Everyday commands:': ['init', 'dev', 'run', 'ui', 'list', 'show'],
  'Start work:': ['tasks', 'chat', 'batch', 'eval', 'schedules', 'saga'],
  'Answer and steer:': ['inbox', 'answer', 'send', 'cancel', 'undo', 'resume'],
  'Explain a task:': ['files', 'log', 'why', 'state', 'diff', 'fork', 'export', 'verify'],
  'Watch the team:': ['status', 'cost', 'budget', 'breakers', 'breaker', 'leader'],
  'Shared knowledge:': ['knowledge', 'agents', 'agent'],
  'Deploy and operate:': ['worker', 'server', 'build', 'deploy', 'doctor', 'codec', 'delete', 'prune'],
};

const EXAMPLE = `
Example:
  cadre init my-team                  writes a project, and names the next steps
  cadre run article --topic tides     runs the project's task "article"
  cadre ui                            shows the task on a page

cadre COMMAND --help shows the options of a command.`;

/** Names of all commands, in the order of the help. */
export const COMMAND_NAMES: readonly string[] = Object.values(GROUPS).flat();

/** Puts each command of `program` under its heading, and adds an example. */
export function groupHelp(program: Command): void {
  for (const command of program.commands) {
    const heading = Object.keys(GROUPS).find((one) => GROUPS[one]?.includes(command.name()));
    if (heading !== undefined) command.helpGroup(heading);
  }
  program
    .commandsGroup('Deploy and operate:')
    .helpCommand('help [command]', 'show the help of a command')
    .addHelpText('after', EXAMPLE);
}
