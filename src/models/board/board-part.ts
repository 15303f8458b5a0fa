/** The board as a part of a model agent: a tool that posts notes, and the notes of other steps before each call. */
import type { AgentPart } from '../loop/agent-part';
import type { PartSetup } from '../part-setup';
import { NoteDelivery } from './note-delivery';
import { BOARD_TOOLS } from './post-note';

export function openBoardPart<Input, Output>({
  agent,
  attempt: { board },
}: PartSetup<Input, Output>): AgentPart | undefined {
  if (!agent.definition.board) return undefined;
  return {
    tools: { owner: 'the board', byName: BOARD_TOOLS },
    beforeCall: async (conversation) =>
      board !== undefined && new NoteDelivery(conversation, board).deliver(),
  };
}
