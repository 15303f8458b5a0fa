/** Upper bounds for the input tokens of an image, by the rules that the providers publish. */
import { baseModel } from '../providers/base-model';
import type { ImageSize } from './image-header';

/** Size that is assumed if the real one is unknown. It reaches the limit of every rule. */
const LARGEST: ImageSize = { width: 8192, height: 8192 };
/** Tokens that a provider adds around an image. */
const WRAPPER_TOKENS = 100;

/** The first rule that matches a model applies. Providers scale larger images down to the limits. */
const RULES: readonly (readonly [models: RegExp, tokens: (size: ImageSize) => number])[] = [
  [/^anthropic\//, (size) => Math.min(4784, Math.max(squares(size, 28), (size.width * size.height) / 750))],
  [/^google\/gemini-[12]\b/, () => 25 * 258],
  [/^google\/gemini/, () => 2240],
  [/^openai\/gpt-4o-mini/, (size) => 2833 + 5667 * Math.min(8, squares(size, 512))],
  [/^openai\/(?:gpt-(?:4\.1|5)-(?:mini|nano)|o4-mini)/, (size) => 2.46 * Math.min(1536, squares(size, 32))],
  [/^openai\/(?:gpt-4|o[13]|gpt-5(?:\.1)?(?:$|-chat|-\d))/, () => 85 + 170 * 8],
  [/^openai\//, (size) => 1.62 * Math.min(30_000, squares(size, 32))],
];

/** Returns the maximum number of tokens that `model` (`provider/model`) counts for an image. */
export function imageTokens(model: string, size: ImageSize = LARGEST): number {
  const { name } = baseModel(model);
  const [, tokens = otherModels] = RULES.find(([models]) => models.test(name)) ?? [];
  return Math.ceil(tokens(size)) + WRAPPER_TOKENS;
}

/** Estimate for models without a known rule. Some of them scale small images up. */
function otherModels(size: ImageSize): number {
  return Math.min(16_384, Math.max(4096, squares(size, 28)));
}

/** Returns the number of squares with this side length that cover the image. */
function squares({ width, height }: ImageSize, side: number): number {
  return Math.ceil(width / side) * Math.ceil(height / side);
}
