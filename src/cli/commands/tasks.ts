import type { Command } from 'commander';
import { jsonSchemaOf } from '../../activities/schemas/json-schema';
import { type CommonFlags, withCommonOptions } from '../../cli-kit/options/connection-options';
import type { Execute } from '../../cli-kit/execute';
import { EXIT } from '../../cli-kit/exit';
import type { Output } from '../../cli-kit/output';
import { configOf } from '../../cli-kit/session';
import { choiceLines, fieldsUsage } from '../task/task-fields';
import { omitUndefined } from '../../core/values/omit-undefined';

export function tasksCommand(program: Command, execute: Execute): void {
  withCommonOptions(program.command('tasks')).action((flags: CommonFlags) =>
    execute(flags, (output) => list(flags, output)),
  );
}

async function list(flags: CommonFlags, output: Output): Promise<number> {
  const { tasks: listed = [], file } = await configOf(flags);
  output.value({
    tasks: listed.map((task) => ({
      name: task.name,
      description: task.description,
      ...omitUndefined({ workflow: task.workflow }),
      input: jsonSchemaOf(task.input) ?? null,
    })),
  });
  if (output.json) return EXIT.done;
  if (listed.length === 0) {
    output.line(file === undefined ? 'There is no configuration file here.' : `${file} has no \`tasks\`.`);
    return EXIT.done;
  }
  for (const task of listed) {
    output.line(`cadre run ${task.name} ${fieldsUsage(task)}`);
    output.line(`  ${task.description}`);
    for (const line of choiceLines(task)) output.line(`  ${line}`);
  }
  return EXIT.done;
}
