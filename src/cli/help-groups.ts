/** Layout of `cadre --help`. */
import type { Command } from 'commander';
import { EVERYDAY } from './command-table';

const EXAMPLE = `
Example:
  cadre init my-team                  writes a project, and names the next steps
  cadre run article --topic tides     runs the project's task "article"
  cadre ui                            shows the task in the workbench

cadre COMMAND --help shows the options of a command.`;

const MORE = 'cadre --help --all shows all commands, including those for batches and deployments.';

/** Adds an example to the help, and shortens it unless `--all` is given. `args`: the command line. */
export function groupHelp(program: Command, args: readonly string[]): void {
  program
    .commandsGroup('Deploy and operate:')
    .helpCommand('help [command]', 'show the help of a command')
    .addHelpText('after', EXAMPLE);
  // Commander suggests only visible commands, so they all stay visible after a misspelt one.
  if (args.includes('--all') || !['--help', '-h', 'help'].includes(args[0] ?? 'help')) return;
  program
    .configureHelp({
      visibleCommands: ({ commands }) => commands.filter((one) => one.name() in EVERYDAY),
    })
    .addHelpText('after', MORE);
}
