/** Number of this release of Cadre, by which workers and clients compare releases. `npm run release` raises it. */
export const GENERATION = 2;
