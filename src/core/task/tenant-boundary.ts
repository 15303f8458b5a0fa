/** Decides which data a task or a caller shares with others. Stored names depend on this file. */

/** The boundary of everything without a tenant. It is not a valid name of a tenant. */
export const TEAM_BOUNDARY = '';

/**
 * Returns the boundary of a task, a step or a caller: its tenant, or {@link TEAM_BOUNDARY} if it has none.
 * Only equal boundaries share data, so the key of shared data must include the result.
 */
export function boundaryOf({ tenant }: { readonly tenant?: string | undefined }): string {
  return tenant ?? TEAM_BOUNDARY;
}
