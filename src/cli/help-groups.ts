/** Layout of `cadre --help`. */
import type { Command } from 'commander';
import { EVERYDAY } from './command-table';
import { HELP_NOTES } from './help-notes';

const EXAMPLE = `
Example:
  cadre init my-team                  writes a project, and names the next steps
  cadre run article --topic tides     runs the project's task "article"
  cadre ui                            shows the task in the workbench

cadre COMMAND --help shows the options of a command.`;

const MORE = 'cadre --help --all shows all commands, including those for batches and deployments.';

const NOTE_WIDTH = 80;

function addNotes(command: Command): void {
  for (const note of HELP_NOTES[command.name()] ?? [])
    command.addHelpText('after', () => `\n${command.createHelp().boxWrap(note, NOTE_WIDTH)}`);
}

/** Adds notes and an example to the help, and shortens it unless `--all` is given. `args`: the command line. */
export function groupHelp(program: Command, args: readonly string[]): void {
  for (const command of program.commands) addNotes(command);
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
