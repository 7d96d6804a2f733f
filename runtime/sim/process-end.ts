// The exceptions that end a simulated process.

const STACK_LINES = 5;

/** Unwinds a step when the process exits between two effects. */
export class ProcessExited extends Error {}

/** Any other exception is a bug in Systole. */
export function describeBug(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return (error.stack ?? error.message).split("\n").slice(0, STACK_LINES).join(" ");
}
