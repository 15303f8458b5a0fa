/** The model of all model agents. It follows the script in its instructions, with one action per answer. */
import type { ScriptedReply, ScriptedRequest, ScriptedToolCall } from '../../src/testing/scripted-model';
import type { Journal } from './journal';
import { type Part, nameAgent, pack, unpack } from './part';
import type { Action, Actor } from './tree';

export function answerAsScripted({ system, turn }: ScriptedRequest, journal: Journal): ScriptedReply {
  // Cadre adds its own paragraphs to the instructions.
  const input = JSON.parse(system.split('\n').find((line) => line.startsWith('{"tree"')) ?? '') as Part;
  const { actions, fails } = unpack(input) as Actor;
  let answers = 0;
  for (const action of actions) {
    if (action.kind !== 'stumble') answers += 1;
    else if (answers === turn - 1 && journal.isFirstVisit(input.tree, action.id))
      return { kind: 'error', status: 500 };
    if (answers === turn) return { kind: 'answer', toolCalls: listToolCalls(input, action) };
  }
  return fails ? { kind: 'error', status: 400 } : 'done';
}

function listToolCalls(input: Part, action: Action): ScriptedToolCall[] {
  const { tree, level } = input;
  switch (action.kind) {
    case 'change':
      return [{ name: action.way, input: pack(tree, level, action) }];
    case 'call':
      return [{ name: nameAgent(action.actor.role, level + 1), input: pack(tree, level + 1, action.actor) }];
    case 'handoff':
      return [
        {
          name: `transfer_to_${nameAgent(action.actor.role, level)}`,
          input: pack(tree, level, action.actor),
        },
      ];
    case 'parallel':
      return action.branches.flat().flatMap((one) => listToolCalls(input, one));
    default:
      throw new Error(`A model cannot play the action "${action.kind}"`);
  }
}
