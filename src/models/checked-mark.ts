/** The mark that keeps a `CheckedAgent` on its agent. It has no imports, so the files on which that type depends can read it. */

/** A registered symbol, because the command line and the project may use different copies of Cadre. */
export const CHECKED = Symbol.for('cadre.checked-agent');

/** Returns undefined unless `modelAgent` has made `agent`. */
export function readMark(agent: object): unknown {
  return (agent as { [CHECKED]?: () => unknown })[CHECKED]?.();
}
