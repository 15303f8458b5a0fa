/**
 * Shortens a prompt that exceeds the context window and cannot be compacted: that of `context.model`, or one whose
 * latest tool results are too long. Results are shortened step by step until the provider accepts the request.
 */
import type {
  LanguageModelV3GenerateResult,
  LanguageModelV3Prompt,
  LanguageModelV3ToolResultPart,
  LanguageModelV3Usage,
} from '@ai-sdk/provider';
import { NEW_NOTES } from '../../core/prompts/board-texts';
import { CadreError, isCadreError } from '../../core/errors/failures';
import { exceedsRateLimit } from '../../core/errors/outcome';
import { isRecord } from '../../core/values/json';
import { describeContextShift, readWindowNote } from './context-window';
import { splitFiles } from '../file-tokens/split-files';
import { firstCharacters, lastCharacters } from '../../core/text/one-line';
import { splitReportLine } from '../../core/delegation/report-line';
import { CHARACTERS_PER_TOKEN_MAXIMUM } from '../providers/cut-prompt';
import { wording } from '../../util/wording';

/**
 * Maximum length of a tool result in characters, for results that the model has not seen yet (`latest`) and
 * for older ones.
 */
interface ResultLimits {
  readonly latest: number;
  readonly older: number;
}

const RESULT_LIMITS: readonly ResultLimits[] = [
  { latest: Infinity, older: 4096 },
  { latest: 65_536, older: 1024 },
  { latest: 8192, older: 512 },
];

export const OVERFLOW =
  /context.{0,3}(length|window|size)|maximum context|too many (input )?tokens|(prompt|input|request) is too long|reduce the length|(exceeds?|more than) .{0,40}tokens/i;

/** Shortens the prompts of one conversation when the model reports that they are too long. */
export class PromptShortener {
  private rooms = 0;
  private warned = false;

  constructor(private readonly onShorten: (rationale: string) => void) {}

  fit(prompt: LanguageModelV3Prompt): LanguageModelV3Prompt {
    const room = RESULT_LIMITS[this.rooms - 1];
    return room === undefined ? prompt : shortened(prompt, room);
  }

  /**
   * Returns the error for an answer that has exceeded the context window of the model `name`. Reports text that the
   * server has dropped during a usable answer.
   */
  findOverflow(name: string, answer: LanguageModelV3GenerateResult): CadreError | undefined {
    const { overflow } = readWindowNote(answer.providerMetadata);
    if (overflow !== undefined)
      return new CadreError('ModelRefused', `${name}: ${overflow}`, { details: { model: name } });
    const shift = describeContextShift(answer);
    if (shift !== undefined) this.onShorten(shift);
    return undefined;
  }

  /** Reports if Ollama seems to have read only a part of `prompt`, but the evidence is too weak to fail the step. */
  checkRead(name: string, prompt: LanguageModelV3Prompt, { inputTokens }: LanguageModelV3Usage): void {
    const { total = 0 } = inputTokens;
    if (this.warned || total === 0 || !name.startsWith('ollama/')) return;
    if (textLength(prompt) < total * CHARACTERS_PER_TOKEN_MAXIMUM) return;
    this.warned = true;
    this.onShorten(
      `Ollama read only the last ${total} tokens of the prompt. Set OLLAMA_CONTEXT_LENGTH to a higher value on its server`,
    );
  }

  /**
   * Shortens the next prompts after `error`. Throws `error` if it has another cause or if nothing can be
   * shortened any more.
   */
  shrink(error: unknown, prompt: LanguageModelV3Prompt): void {
    if (!isOverflow(error)) throw error;
    const before = textLength(this.fit(prompt));
    while (this.rooms < RESULT_LIMITS.length) {
      this.rooms += 1;
      if (textLength(this.fit(prompt)) < before) {
        this.onShorten(
          'The conversation exceeded the context window of the model, so old tool results were shortened',
        );
        return;
      }
    }
    const { type, message, details } = error;
    const fix = exceedsRateLimit(message)
      ? "One request exceeds the account's rate limit. Lower `maxOutputTokens` or `maxResultBytes` of the tools, give the step less input, or ask the provider for a higher limit."
      : 'The conversation exceeds the context window of the model. Lower `maxResultBytes` of the tools, give the step less input, or choose a model with a larger context window.';
    const hasNotes = JSON.stringify(prompt).includes(NEW_NOTES);
    const board = hasNotes
      ? ' The notes of the board are part of it, so fewer or shorter notes help too.'
      : '';
    throw new CadreError(type, `${message}. ${fix}${board}`, { details, cause: error.cause });
  }
}

/** Returns true if a request is too long for the model's context window, or for the account's tokens per minute. */
export function isOverflow(error: unknown): error is CadreError {
  if (!isCadreError(error) || error.type !== 'ModelRefused') return false;
  const code = isRecord(error.cause) ? error.cause['code'] : undefined;
  return (
    code === 'context_length_exceeded' || OVERFLOW.test(error.message) || exceedsRateLimit(error.message)
  );
}

function shortened(prompt: LanguageModelV3Prompt, { latest, older }: ResultLimits): LanguageModelV3Prompt {
  const last = prompt.findLastIndex(({ role }) => role === 'assistant');
  return prompt.map((message, index) => {
    if (message.role !== 'tool') return message;
    const room = index > last ? latest : older;
    const content = message.content.map((part) =>
      part.type === 'tool-result' ? { ...part, output: shorterOutput(part.output, room) } : part,
    );
    return { ...message, content };
  });
}

function shorterOutput(
  output: LanguageModelV3ToolResultPart['output'],
  room: number,
): LanguageModelV3ToolResultPart['output'] {
  switch (output.type) {
    case 'text':
    case 'error-text':
      return { ...output, value: shorter(output.value, room) };
    case 'content': {
      const value = output.value.map((part) =>
        part.type === 'text' ? { ...part, text: shorter(part.text, room) } : part,
      );
      return { ...output, value };
    }
    // Tool results are recorded as text.
    case 'json':
    case 'error-json':
    case 'execution-denied':
  }
  return output;
}

/** Shortens a result in the middle. The end must stay, since it closes the mark around untrusted text. So must a delegate's report. */
function shorter(result: string, room: number): string {
  const [text, report] = splitReportLine(result);
  if (text.length <= room) return result;
  const end = Math.min(200, Math.floor(room / 4));
  const left = text.length - room;
  const note = wording(`[${left} characters left out]`, { leftOut: left });
  return `${firstCharacters(text, room - end)}\n${note}\n${lastCharacters(text, end)}${report}`;
}

/** Length of the prompt as JSON, without files. */
function textLength(prompt: LanguageModelV3Prompt): number {
  return JSON.stringify(splitFiles(prompt).text).length;
}
