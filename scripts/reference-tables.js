/** Makes the reference pages of commands, errors and sizes from a built package and its source. */
const { readFileSync } = require('node:fs');
const { join } = require('node:path');
const { runInNewContext } = require('node:vm');
const { Command, Help } = require('commander');

const KIB = 1024;
const MIB = 1024 * KIB;
/** Options that the page explains once. A command that gives one another meaning still gets its row. */
const COMMON_FLAGS = ['--address', '--namespace', '--profile', '--cadre', '--config', '--json'];

const help = new Help();

/** Escapes plain text for Markdown, and keeps its code spans. */
function escapeText(text) {
  return text.replace(/`[^`]*`|[<*]/g, (match) => (match.startsWith('`') ? match : `\\${match}`));
}

function formatRow(...cells) {
  return `| ${cells.map((cell) => escapeText(cell).replaceAll('|', '\\|')).join(' | ')} |`;
}

function formatOption(option) {
  return formatRow(`\`${option.flags}\``, help.optionDescription(option));
}

function formatTable(rows) {
  return ['| name | meaning |', '|---|---|', ...rows].join('\n');
}

/** Returns the paragraphs for a command and its subcommands. */
function describeCommand(command, parent, commonRows, notes = []) {
  const name = `${parent} ${command.name()}`;
  const description = command.description().replace(/^./, (first) => first.toUpperCase());
  const paragraphs = [
    `### ${name}`,
    `\`\`\`\n${name} ${command.usage()}\n\`\`\``,
    `${escapeText(description)}.`,
  ];

  // The help of `cadre run` adds options that the command parses itself.
  const visible = command.createHelp().visibleOptions(command);
  const options = visible.filter(({ long }) => long !== '--help');
  const common = options.filter((option) => commonRows.includes(formatOption(option)));
  const rows = [
    ...help
      .visibleArguments(command)
      .map((one) => formatRow(`\`${one.name()}\``, help.argumentDescription(one))),
    ...options.filter((option) => !common.includes(option)).map(formatOption),
  ];
  if (rows.length > 0) paragraphs.push(formatTable(rows));
  if (common.length > 0)
    paragraphs.push(`Common options: ${common.map(({ long }) => `\`${long}\``).join(', ')}.`);
  paragraphs.push(...notes.map(escapeText));

  return [...paragraphs, ...command.commands.flatMap((child) => describeCommand(child, name, commonRows))];
}

/** Appends the help of each command. */
async function addCommands(template, root) {
  const { COMMANDS } = require(join(root, 'dist/cli/command-table.js'));
  const { HELP_NOTES } = require(join(root, 'dist/cli/help-notes.js'));
  const program = new Command('cadre');
  for (const { description, heading, load } of COMMANDS) {
    const addCommand = await load();
    addCommand(program);
    program.commands.at(-1).description(description).helpGroup(heading);
  }

  const { options } = program.commands.find((command) => command.name() === 'show');
  const commonRows = options.filter(({ long }) => COMMON_FLAGS.includes(long)).map(formatOption);
  const paragraphs = [formatTable(commonRows)];
  for (const command of program.commands) {
    const heading = `## ${command.helpGroup().replace(/:$/, '')}`;
    if (!paragraphs.includes(heading)) paragraphs.push(heading);
    const notes = HELP_NOTES[command.name()] ?? [];
    paragraphs.push(...describeCommand(command, 'cadre', commonRows, notes));
  }
  return `${template}\n${paragraphs.join('\n\n')}\n`;
}

/** Completes the row of each error with its fix, and with whether it is retried. */
function addFixes(template, root) {
  const { FAILURES, fixFor } = require(join(root, 'dist/core/errors/failures.js'));
  // Temporal raises `TimedOut`, so FAILURES lacks it.
  const failures = { ...FAILURES, TimedOut: { retryable: true, fix: fixFor('TimedOut') } };
  return template.replace(/^\| `(\w+)` \| (.*) \|$/gm, (_, type, meaning) => {
    if (failures[type] === undefined) throw new Error(`The template names ${type}, but FAILURES lacks it.`);
    const { fix, retryable } = failures[type];
    return formatRow(`\`${type}\``, meaning, fix, retryable ? 'yes' : 'no');
  });
}

/** Reads a numeric constant from the text of a source file, because most limits are not exported. */
function readConstant(file, name) {
  const match = new RegExp(`^(?:export )?const ${name} = ([\\dA-Z_ *]+);`, 'm').exec(
    readFileSync(file, 'utf8'),
  );
  if (match === null) throw new Error(`Expected a numeric constant ${name} in ${file}.`);
  return runInNewContext(match[1].replace(/\b[A-Z][A-Z_]*/g, (other) => readConstant(file, other)));
}

function formatBytes(bytes) {
  if (bytes % MIB === 0) return `${bytes / MIB} MiB`;
  if (bytes % KIB === 0) return `${bytes / KIB} KiB`;
  return `${bytes} bytes`;
}

/** Replaces each `{{FILE CONSTANT}}` with its value. */
function addSizes(template, root) {
  return template.replace(/\{\{(\S+) (\w+)\}\}/g, (_, file, name) => {
    const value = readConstant(join(root, 'src', file), name);
    return name.includes('BYTES') ? formatBytes(value) : value.toLocaleString('en-US');
  });
}

const PAGES = { 'commands.md': addCommands, 'errors.md': addFixes, 'sizes.md': addSizes };

/** Returns the text of each page by its path. */
async function referenceTables(root) {
  const pages = new Map();
  for (const [name, complete] of Object.entries(PAGES)) {
    const template = `scripts/templates/${name}`;
    const header = `<!-- \`npm run api-report\` writes this file from the source and ${template}. -->`;
    const text = await complete(readFileSync(join(root, template), 'utf8'), root);
    pages.set(`docs/reference/${name}`, `${header}\n\n${text}`);
  }
  return pages;
}

module.exports = { referenceTables };
