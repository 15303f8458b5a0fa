/** Prints a tree as an indented script. */
import { assertNever } from '../../src/core/values/json';
import type { Action, Actor, Tree } from './tree';

export function formatTree({ actions, budget }: Tree): string {
  const title = budget === undefined ? 'run' : `run, resumed after a budget of ${budget} model calls`;
  return formatBlock(title, actions).join('\n');
}

function formatBlock(title: string, actions: readonly Action[]): string[] {
  return [title, ...indent(actions.flatMap(formatAction))];
}

function formatAction(action: Action): string[] {
  switch (action.kind) {
    case 'change':
      return [`#${action.id} ${action.operation} ${action.key} in ${action.way}`];
    case 'call':
      return formatActor('call', action.actor);
    case 'handoff':
      return formatActor('hand off to', action.actor);
    case 'parallel':
      return ['in parallel', ...indent(action.branches.flatMap((branch) => formatBlock('branch', branch)))];
    case 'map':
      return ['map', ...indent(action.rows.flatMap((row) => formatBlock('row', row)))];
    case 'vote': {
      const arbiter = action.arbiter === undefined ? '' : `, settled by #${action.arbiter}`;
      return [`vote of ${action.voters.map((id) => `#${id}`).join(' and ')}${arbiter}`];
    }
    case 'stumble':
      return ['fail one attempt'];
    default:
      return assertNever(action);
  }
}

function formatActor(verb: string, { role, actions, fails, replacement }: Actor): string[] {
  return [
    ...formatBlock(`${verb} ${role}`, actions),
    ...(fails ? indent(['fail for good']) : []),
    ...(replacement === undefined ? [] : formatActor('replace it with', replacement)),
  ];
}

function indent(lines: readonly string[]): string[] {
  return lines.map((line) => `  ${line}`);
}
