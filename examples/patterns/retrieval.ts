// Finds the passages that are closest to a question, and lets a model answer from them. Embeddings count in the cost.
import { type EmbeddingModel, cosineSimilarity, embed, embedMany } from 'ai';
import { defineAgent, defineTask, defineTeam, modelAgent } from 'cadre';
import { z } from 'zod';

/** Replaces a document store. A real application embeds its passages once and keeps the vectors in a database. */
const PASSAGES = [
  'Refunds reach your account within five working days.',
  'Parcels leave our warehouse one day after the order.',
  'Our support team answers from Monday to Friday, 9 to 17.',
  'All devices have a warranty of two years.',
];

/** Returns the team. `embeddings`: `provider/model`, or an embedding model of the AI SDK. */
export function retrieval(embeddings: Exclude<EmbeddingModel, { specificationVersion: 'v2' }>) {
  const search = defineAgent({
    name: 'search',
    description: 'Finds the two passages that are closest to a question',
    input: z.string(),
    output: z.array(z.string()),
    async act(question, context) {
      const model = context.embeddingModel(embeddings);
      const [{ embedding }, { embeddings: vectors }] = await Promise.all([
        embed({ model, value: question }),
        embedMany({ model, values: PASSAGES }),
      ]);
      return PASSAGES.map((text, index) => ({
        text,
        score: cosineSimilarity(embedding, vectors[index] ?? []),
      }))
        .sort((one, other) => other.score - one.score)
        .slice(0, 2)
        .map(({ text }) => text);
    },
  });

  const answerer = modelAgent({
    name: 'answerer',
    description: 'Answers a question from passages',
    instructions: 'Answer the question from the passages alone. If they do not answer it, say so.',
  });

  const ask = defineTask({
    name: 'ask',
    description: 'Answers a question from the help pages',
    input: z.object({ question: z.string() }),
    run: async ({ question }, { call }) =>
      call(answerer, { question, passages: await call(search, question) }),
  });

  return defineTeam({ agents: [search, answerer], tasks: [ask] });
}

export default retrieval('openai/text-embedding-3-small');
