// Formats and parses Pacemaker's operation keys (RESOURCE_OPERATION_INTERVAL) and transition keys
// (ACTION:TRANSITION:EXPECTED:UUID).
// Source of the formats: `operation_key` and `transition-key` in the lrm_rsc_op elements of any CIB.

export interface OperationKey {
  readonly resource: string;
  readonly operation: string;
  readonly intervalMs: number;
}

export function operationKey(resource: string, operation: string, intervalMs: number): string {
  return `${resource}_${operation}_${intervalMs}`;
}

/** `kind` is pre, post, confirmed-pre or confirmed-post. */
export function notifyKey(resource: string, kind: string, operation: string): string {
  return `${resource}_${kind}_notify_${operation}_0`;
}

const NOTIFY_SUFFIX = /^(.+)_(pre|post)_notify_([a-z-]+)$/;

/** Undefined if malformed. Resource ids may contain underscores, and so does "migrate_to". */
export function parseOperationKey(key: string): OperationKey | undefined {
  const intervalStart = key.lastIndexOf("_");
  const intervalText = key.slice(intervalStart + 1);
  if (intervalStart <= 0 || !/^\d{1,15}$/.test(intervalText)) return undefined;
  const intervalMs = Number(intervalText);
  const rest = key.slice(0, intervalStart);
  for (const two of ["_migrate_to", "_migrate_from", "_clear_failcount"]) {
    if (rest.endsWith(two) && rest.length > two.length) {
      return { resource: rest.slice(0, -two.length), operation: two.slice(1), intervalMs };
    }
  }
  const notify = NOTIFY_SUFFIX.exec(rest);
  if (notify?.[1] !== undefined) return { resource: notify[1], operation: "notify", intervalMs };
  const operationStart = rest.lastIndexOf("_");
  if (operationStart <= 0 || operationStart === rest.length - 1) return undefined;
  return { resource: rest.slice(0, operationStart), operation: rest.slice(operationStart + 1), intervalMs };
}

/** Identifies the transition action that ran an operation, and its expected result. */
export interface TransitionKey {
  readonly transition: number;
  readonly action: number;
  readonly expectedResult: number;
  /** Identifies the coordinator's run, 36 characters. */
  readonly coordinator: string;
}

export function formatTransitionKey(key: TransitionKey): string {
  return `${key.action}:${key.transition}:${key.expectedResult}:${key.coordinator.padEnd(36)}`;
}

export function parseTransitionKey(text: string): TransitionKey | undefined {
  const match = /^(-?\d+):(-?\d+):(-?\d+):(\S.{0,63})$/.exec(text);
  if (match === null) return undefined;
  return {
    action: Number(match[1]),
    transition: Number(match[2]),
    expectedResult: Number(match[3]),
    coordinator: (match[4] ?? "").trimEnd(),
  };
}
