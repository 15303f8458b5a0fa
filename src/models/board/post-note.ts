/** The tool with which a model posts on the board of its task. */
import type { StandardSchemaV1 } from '@standard-schema/spec';
import { z } from 'zod';
import { deferSchema } from '../../activities/schemas/defer-schema';
import type { AnyTools, ModelTool } from '../tools/model-tools';
import type { WithBoard } from '../../activities/board/board';
import { fixedWording, wording } from '../../util/wording';

export const POST_NOTE = 'postNote';
const TEXT_MAXIMUM_LENGTH = 1000;

const input = deferSchema(() => z.object({ text: z.string().trim().min(1).max(TEXT_MAXIMUM_LENGTH) }));

const postNote: ModelTool<StandardSchemaV1.InferOutput<typeof input>, WithBoard> = {
  description: fixedWording(
    'Tells the other agents that work on this task a finding, or what you are working on. Their notes come to you without a call.',
  ),
  input,
  // A note changes nothing outside the task, and its readers get it as untrusted text.
  effect: 'read',
  trusted: true,
  async run({ text }, { board }) {
    await board.post(text);
    return wording('Posted.', { outcome: 'posted' });
  },
};

export const BOARD_TOOLS: AnyTools = { [POST_NOTE]: postNote };
