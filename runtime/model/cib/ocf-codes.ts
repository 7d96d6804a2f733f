// The OCF exit codes, and their names. Source: OCF Resource Agent API 1.1, "Exit Status Codes".

export const OCF = {
  ok: 0,
  genericError: 1,
  invalidParameter: 2,
  unimplemented: 3,
  insufficientPrivileges: 4,
  notInstalled: 5,
  notConfigured: 6,
  notRunning: 7,
  promoted: 8,
  failedPromoted: 9,
  degraded: 190,
  degradedPromoted: 191,
  /** Not of OCF: Pacemaker records it for a result that is not known yet. */
  unknown: 193,
} as const;

/** A degraded service counts as running. */
export function withoutDegradation(code: number): number {
  if (code === OCF.degraded) return OCF.ok;
  return code === OCF.degradedPromoted ? OCF.promoted : code;
}

/** Whether this exit code of a monitor reports a state of the service (running, stopped or promoted), and no error. */
export function isPlainState(code: number | undefined): boolean {
  return code === OCF.ok || code === OCF.notRunning || code === OCF.promoted;
}

const TEXTS: Readonly<Record<number, string>> = {
  [OCF.ok]: "ok",
  [OCF.genericError]: "error",
  [OCF.invalidParameter]: "wrong parameters",
  [OCF.unimplemented]: "not implemented",
  [OCF.insufficientPrivileges]: "insufficient privileges",
  [OCF.notInstalled]: "not installed",
  [OCF.notConfigured]: "not configured",
  [OCF.notRunning]: "not running",
  [OCF.promoted]: "promoted",
  [OCF.failedPromoted]: "failed while promoted",
  [OCF.degraded]: "degraded",
  [OCF.degradedPromoted]: "degraded while promoted",
};

export function ocfResultText(code: number): string {
  return TEXTS[code] ?? `exit code ${code}`;
}
