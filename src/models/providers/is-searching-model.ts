const SEARCHING_MODEL = /:online\b|-search-(?:preview|api)|\bperplexity[/.]/;

/** Returns true for a model that searches the web without a tool in the request, and may not report that. */
export function isSearchingModel(name: string): boolean {
  return SEARCHING_MODEL.test(name);
}
