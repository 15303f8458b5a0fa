/** Finds retired models, so that workers and `cadre doctor` can warn. They are never refused: a proxy may serve them. */
import { listModels, namedModelOf } from './agent-model';
import { modelFacts } from './model-facts';

/** Number of days before its retirement from which a model is reported. */
const NOTICE_DAYS = 30;
const DAY = 86_400_000;

export interface RetiredModel {
  readonly message: string;
  readonly fix: string;
}

/** Returns a warning for each model of `agents` or in CADRE_MODEL that is retired at `now`, or will be soon. */
export function retiredModels(
  agents: readonly { readonly name: string }[],
  now: number = Date.now(),
  environment: Readonly<Record<string, string | undefined>> = process.env,
): RetiredModel[] {
  const chosen = environment['CADRE_OFFLINE'] === '1' ? undefined : environment['CADRE_MODEL'];
  const uses = [
    { user: 'CADRE_MODEL', model: chosen },
    ...agents.flatMap((agent) =>
      listModels(agent).map((one) => ({ user: `agent "${agent.name}"`, model: namedModelOf(one) })),
    ),
  ];
  return [...new Set(uses.map(({ model }) => model))].flatMap((model) => {
    const day = model === undefined ? undefined : modelFacts(model)?.retires;
    if (day === undefined || Date.parse(day) > now + NOTICE_DAYS * DAY) return [];
    const users = uses.filter((use) => use.model === model).map(({ user }) => user);
    return {
      message: `${model} ${Date.parse(day) <= now ? 'was' : 'will be'} retired on ${day}`,
      fix: `Choose a current model for ${users.join(', ')}, unless your server continues to offer this one.`,
    };
  });
}
