const FENCED = /^```(?:json)?\s*\n([\s\S]*?)\n?```$/;

/** Removes a Markdown code fence, which some models put around JSON despite the instructions. */
export function removeFence(text: string): string {
  const trimmed = text.trim();
  return FENCED.exec(trimmed)?.[1] ?? trimmed;
}
