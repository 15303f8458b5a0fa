import { Cassette } from '../../../testing/cassette';

/** Opens a cassette, and sends the model calls of this process to it. */
export async function useCassette(path: string): Promise<Cassette> {
  const cassette = await Cassette.open(path);
  process.env['OPENAI_BASE_URL'] = cassette.openai;
  process.env['ANTHROPIC_BASE_URL'] = cassette.anthropic;
  process.env['CADRE_MODEL_URL'] = cassette.compatible;
  // The cassette has read the real keys. The client of Anthropic does not start without one.
  process.env['ANTHROPIC_API_KEY'] ||= 'cadre-cassette';
  return cassette;
}
