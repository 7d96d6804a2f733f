// Names of OCF exit codes. Source: OCF Resource Agent API 1.1, "Exit Status Codes".

const TEXTS: Readonly<Record<number, string>> = {
  0: "ok",
  1: "error",
  2: "wrong parameters",
  3: "not implemented",
  4: "insufficient privileges",
  5: "not installed",
  6: "not configured",
  7: "not running",
  8: "promoted",
  9: "failed while promoted",
  190: "degraded",
  191: "degraded while promoted",
};

export function ocfResultText(code: number): string {
  return TEXTS[code] ?? `exit code ${code}`;
}
