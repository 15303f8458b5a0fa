/** Tells a model the rules of its role, and sends back an answer that breaks them. */
import type { Role } from '../../activities/election/role';
import { failureInfo } from '../../core/errors/failure-info';
import { BROKEN_RULE, ROLE_RULES } from '../../core/prompts/role-texts';
import { canRepair } from '../loop/read-answer';
import type { WithParts } from '../loop/part-list';
import { readSupplied, wording } from '../../util/wording';

type Opened<Value> = Omit<WithParts<Value>, 'prompt'>;

export function followRole<Value>(conversation: Opened<Value>, role: Role): Opened<Value> {
  const { settings, system, transcript } = conversation;
  // The role needs an object, and no repair can make an agent without `output` return one.
  if (settings.output === undefined && role.acceptsText !== true) return conversation;
  return {
    ...conversation,
    system: [...system, describeRole(role)],
    async read(answer, text, output) {
      const reading = await conversation.read(answer, text, output);
      // After the last repair, the activity's own check fails the agent, as it does for an agent in code.
      if ('problem' in reading || !canRepair(transcript.state)) return reading;
      try {
        role.read(reading.value);
        return reading;
      } catch (error) {
        return { problem: `${BROKEN_RULE} ${failureInfo(error).message}` };
      }
    },
  };
}

function describeRole({ rules }: Role): string {
  return wording(`${ROLE_RULES} ${rules}`, readSupplied(rules) ?? { rules });
}
