import { randomUUID } from 'node:crypto';
import type { Command } from 'commander';
import { isDaily } from '../../../core/budget/account';
import { CadreError, inputInvalid } from '../../../core/errors/failures';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { STOP_REASONS, readStopReason } from '../../../core/thread/stop-reason';
import { BUDGET_FLAG, BUDGET_HELP, budgetOf } from '../../../cli-kit/options/budget-flag';
import type { TaskHandle } from '../../../assembly/task-handle';
import { ChatNotices, RECENT_MESSAGES, formatNoticeLine } from './chat-notices';
import { Keyboard } from './keyboard';
import { followTurn } from './follow-turn';
import { type CommonFlags, withCommonOptions } from '../../../cli-kit/options/connection-options';
import { WORKER_OPTION, type WorkerFlags } from '../../../cli-kit/options/worker-flags';
import type { Repair } from '../../../cli-kit/repair/repair';
import { nextTurnWorkflowId, threadKey } from '../../../core/thread/turn';
import type { Execute } from '../../../cli-kit/execute';
import { EXIT } from '../../../cli-kit/exit';
import { withTeam } from '../../../cli-kit/task/follow';
import type { Output } from '../../../cli-kit/output';
import {
  CONTEXT_OPTION,
  type ScopeFlags,
  TENANT_OPTION,
  scopeOfFlags,
} from '../../../cli-kit/options/scope-flags';
import type { Advise } from '../../../cli-kit/report-error';
import { type Session, configOf } from '../../../cli-kit/session';

interface ChatFlags extends CommonFlags, ScopeFlags, WorkerFlags {
  readonly thread?: string;
  readonly budget?: string;
  readonly owner?: string;
  readonly replaces?: string;
  readonly undo?: true | string;
}

const ALL_QUESTIONS = ['browser', 'approval', 'untrusted', 'delegate', 'question'] as const;
const EARLIER_MESSAGES_SHOWN = 10;

export function chatCommand(program: Command, execute: Execute): void {
  withCommonOptions(
    program
      .command('chat')
      .usage('[options] <agent>')
      .argument('[agent]', 'name of an agent')
      .option('--thread <id>', 'the conversation to start or continue (default: a new one)')
      .option('--owner <user>', 'the user to whom the thread belongs (see cadre list --owner)')
      .option(
        '--replaces <id>',
        'the first message replaces this one and all later ones; `last` for the last one',
      )
      .option('--undo [all]', 'with --replaces: first undo the last turn, or all replaced turns')
      .option(BUDGET_FLAG, `limits for all turns together, ${BUDGET_HELP}`)
      .option(...CONTEXT_OPTION)
      .option(...TENANT_OPTION)
      .option(...WORKER_OPTION)
      .option('--no-worker', 'start no worker here, and use those that run elsewhere'),
  ).action((named: string | undefined, given: ChatFlags, command: Command) => {
    // In `cadre chat --undo AGENT`, the parser takes the agent for the value of the flag.
    const agent = named ?? given.undo;
    if (typeof agent !== 'string')
      return command.error("error: missing required argument 'agent'", { code: 'commander.missingArgument' });
    const flags: ChatFlags = named === undefined ? { ...given, undo: true } : given;
    return execute(flags, (output) => chat(agent, flags, output));
  });
}

/** Returns advice for failures whose general fix cannot be applied from a chat. */
function chatAdvice(thread: string): Advise {
  return ({ type, step, short }) => {
    if (short !== undefined && !isDaily(short.account))
      return `End the chat, and start it again with --thread ${thread} and a higher \`${short.limit}\` in --budget.`;
    return type === 'AgentInputInvalid' && step === 'answer'
      ? 'A chat sends text. Choose an agent whose input schema accepts a string.'
      : undefined;
  };
}

function readUndoFlag(value: ChatFlags['undo']): true | 'all' | undefined {
  if (value === undefined || value === true || value === 'all') return value;
  throw inputInvalid('--undo', '`all`, or without a value', value);
}

async function chat(agent: string, flags: ChatFlags, output: Output): Promise<number> {
  const { thread: id = `chat-${randomUUID().slice(0, 8)}` } = flags;
  const budget = flags.budget === undefined ? undefined : budgetOf(flags.budget);
  const options = { agent, ...omitUndefined({ budget, owner: flags.owner }), ...scopeOfFlags(flags) };
  const undo = readUndoFlag(flags.undo);
  if (undo && flags.replaces === undefined)
    throw new CadreError('InputInvalid', '--undo needs a message: add --replaces last');
  const names = (await configOf(flags)).agents.map(({ name }) => name);
  if (flags.worker !== false && !names.includes(agent))
    throw inputInvalid('the agent', `one of ${names.join(', ')}`, agent);
  const repair = async ({ client }: Session): Promise<Repair> => {
    const turns = await client.thread(id, options).openTurns();
    const key = threadKey(client.temporal.options.namespace, client.cadre, id);
    return { ids: [nextTurnWorkflowId(client.cadre, key), ...turns.map((turn) => turn.id)] };
  };
  return withTeam(
    flags,
    output,
    async ({ client }, signal) => {
      const thread = client.thread(id, options);
      output.line(`  thread  ${id}\n`);
      const earlier = await thread.messages({ limit: RECENT_MESSAGES });
      for (const { role, text, notice, ...ending } of earlier.slice(-EARLIER_MESSAGES_SHOWN)) {
        const stopReason = readStopReason(ending);
        if (notice) output.line(formatNoticeLine(notice));
        const lines = [text, stopReason && `  · ${STOP_REASONS[stopReason]}`].filter(Boolean);
        output.line(role === 'user' ? `> ${text}` : `${lines.join('\n')}\n`);
      }
      const last = flags.replaces === 'last' ? earlier.findLast(({ role }) => role === 'user') : undefined;
      let sendOptions = omitUndefined({ replaces: last?.id ?? flags.replaces, undo });
      const keyboard = new Keyboard(output, signal);
      const shown = new Set(earlier.map(({ turn }) => turn));
      const notices = new ChatNotices(thread, shown);
      /** Returns the turns to show next, and none at the end of the input. */
      const readTurns = async (): Promise<TaskHandle<unknown>[]> => {
        const reading = new AbortController();
        const arriving = notices.wait(reading.signal);
        const text = await keyboard.read('> ', arriving).finally(() => reading.abort());
        if (text === undefined) return arriving;
        const turn = await thread.submit({ text, request: 'send', answers: ALL_QUESTIONS, ...sendOptions });
        sendOptions = {};
        return [...(await notices.list(turn.id)), turn];
      };
      const open: TaskHandle<unknown>[] = await thread.openTurns();
      let code: number = EXIT.done;
      try {
        while (code !== EXIT.interrupted) {
          if (open.length === 0) open.push(...(await readTurns()));
          const turn = open.shift();
          if (turn === undefined) break;
          shown.add(turn.id);
          const notice = await thread.readNotice(turn.id);
          if (notice) {
            output.line(formatNoticeLine(notice));
            output.value({ turn: turn.id, notice });
          }
          code = (await followTurn(client, thread, turn, keyboard, output, signal, chatAdvice(id))) || code;
        }
      } finally {
        keyboard.close();
      }
      output.line(`To continue this conversation, add --thread ${id} to the command.`);
      output.line(`To see its turns and their cost, run \`cadre cost ${id}\`.`);
      return signal.aborted ? EXIT.interrupted : code;
    },
    { leader: true, keepsLinks: false, repair: undo || flags.worker ? repair : undefined },
  );
}
