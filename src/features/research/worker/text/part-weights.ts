import type { Question, QuestionPart } from './question';
import { type PassageStatistics, conceptWeights } from './rank';

/**
 * Weight of the rest of the question, for a part that depends on it (`CONTEXT_NEEDED`) and for one that does
 * not (`CONTEXT`).
 */
const CONTEXT_NEEDED = 0.5;
const CONTEXT = 0.2;
/** A concept is common if it occurs in this many times more documents than the rarest one. */
const COMMON = 2;
/** Minimum weight of the topic relative to all common concepts together. */
const TOPIC_LEAD = 2;

/** Returns the weight of each concept of the question for one of its parts. */
export function partWeights(part: QuestionPart, question: Question, statistics: PassageStatistics): number[] {
  const context = part.leansOnOthers ? CONTEXT_NEEDED : CONTEXT;
  const weights = conceptWeights(statistics).map((rarity, index) => {
    const weight = rarity * (question.concepts[index]?.weight ?? 1);
    return part.concepts.includes(index) ? weight : weight * context;
  });
  return favourTopic(
    weights,
    part.concepts.filter((index) => question.concepts[index]?.weight === 1),
    statistics,
  );
}

/**
 * Raises the weight of the topic: the rarest concept, if a document is about it. That document mentions it in
 * many passages, so the passage frequency alone would treat it as common.
 */
function favourTopic(
  weights: readonly number[],
  concepts: readonly number[],
  { documents = [], about = [] }: PassageStatistics,
): number[] {
  const fewest = Math.min(...concepts.map((index) => documents[index] ?? 0).filter((count) => count > 0));
  const topic = concepts.filter((index) => documents[index] === fewest);
  if (!topic.some((index) => (about[index] ?? 0) > 0)) return [...weights];
  const common = concepts.filter((index) => (documents[index] ?? 0) >= COMMON * fewest);
  const total = (indexes: readonly number[]): number =>
    indexes.reduce((sum, index) => sum + (weights[index] ?? 0), 0);
  const factor = Math.max(1, (TOPIC_LEAD * total(common)) / total(topic));
  return weights.map((weight, index) => (topic.includes(index) ? weight * factor : weight));
}
