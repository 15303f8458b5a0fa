/** Transcripts store files in the forms of AI SDK 6. The SDK warns of those, although the agent cannot change them. */
import type { LogWarningsFunction } from 'ai';
import { aiSdkInternals } from '../ai-sdk';

const STORED_FORM = /^"(?:image" content part|tool-result" content of type)/;

/** Returns the setting `onWarning`. Without `listen`, the other warnings go to the SDK's logger. */
export function filterDeprecations(listen: LogWarningsFunction | undefined): LogWarningsFunction {
  return (event) => {
    const warnings = event.warnings.filter(
      (warning) => warning.type !== 'deprecated' || !STORED_FORM.test(warning.setting),
    );
    return warnings.length === 0
      ? undefined
      : (listen ?? aiSdkInternals().logWarnings)({ ...event, warnings });
  };
}
