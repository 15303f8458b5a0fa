/** The default number of rows at once for a local model, whose server answers only a few requests at a time. */
import type { AnyAgent } from '../../../activities/define-agent';
import { LOCAL_AT_ONCE } from '../../../core/task/rows';
import { modelOf, namedModelOf } from '../../../models/agent-model';
import { isLocalModel } from '../../../models/providers/is-local-model';
import type { RangeRequest } from '../core/batch';

/**
 * Returns the request with its share of {@link LOCAL_AT_ONCE} slots, if the user has not set `atOnce` and an agent
 * has a local model. Every agent of the team counts, because a task's function can call any of them.
 */
export function limitLocalRows(request: RangeRequest, agents: ReadonlyMap<string, AnyAgent>): RangeRequest {
  const { batch } = request;
  if (!batch.hasDefaultAtOnce || ![...agents.values()].some(hasLocalModel)) return request;
  const atOnce = Math.ceil((LOCAL_AT_ONCE * request.atOnce) / batch.atOnce);
  return { ...request, atOnce, hasLocalLimit: true };
}

function hasLocalModel(agent: AnyAgent): boolean {
  const name = namedModelOf(agent) ?? (modelOf(agent) && process.env['CADRE_MODEL']);
  return name !== undefined && isLocalModel(name);
}
