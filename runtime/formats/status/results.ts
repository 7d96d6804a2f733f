// Names of agent results and execution statuses, and the formats of times.
// Source of the texts: the output of crm_mon 2.1.5, and of crm_simulate and crm_error 3.0.

/** The release of Pacemaker whose wording is used: the tools emulate 2.1, `systole simulate` 3.0. */
export type Release = "2.1" | "3.0";

const RESULTS: Readonly<Record<number, string>> = {
  0: "ok",
  1: "error",
  2: "invalid parameter",
  3: "unimplemented feature",
  4: "insufficient privileges",
  5: "not installed",
  6: "not configured",
  7: "not running",
  8: "promoted",
  9: "promoted (failed)",
  190: "OCF_DEGRADED",
  191: "promoted (degraded)",
};

/** 3.0 names a result as it names the exit code of a program. */
const RESULTS_3_0: Readonly<Record<number, string>> = {
  0: "OK",
  1: "Error occurred",
  2: "Invalid parameter",
  3: "Unimplemented",
  4: "Insufficient privileges",
  5: "Not installed",
  6: "Not configured",
  7: "Not running",
  8: "Promoted",
  9: "Failed in promoted role",
  64: "Incorrect usage",
  65: "Invalid data given",
  66: "Input file not available",
  67: "User does not exist",
  68: "Host does not exist",
  69: "Necessary service unavailable",
  70: "Internal software bug",
  71: "Operating system error occurred",
  72: "System file not available",
  73: "Cannot create output file",
  74: "I/O error occurred",
  75: "Temporary failure, try again",
  76: "Protocol violated",
  77: "Insufficient privileges",
  78: "Invalid configuration",
  100: "Fatal error occurred, will not respawn",
  101: "System panic required",
  102: "Not connected",
  103: "Update was older than existing configuration",
  104: "Digest mismatch",
  105: "No such object",
  106: "Quorum required",
  107: "Operation not safe",
  108: "Requested item already exists",
  109: "Multiple items match request",
  110: "Requested item has expired",
  111: "Requested item is not yet in effect",
  112: "Could not determine status",
  113: "Not applicable under current conditions",
  114: "DC is not yet elected",
  124: "Timeout occurred",
  190: "Service is active but might fail soon",
  191: "Service is promoted but might fail soon",
  193: "No exit status available",
  255: "Error occurred",
};

/** For `rc-code`. */
export function resultName(code: number, release: Release = "2.1"): string {
  if (release === "2.1") return RESULTS[code] ?? "unknown";
  return RESULTS_3_0[code] ?? (code > 128 && code < 255 ? "Interrupted by signal" : "Unknown exit status");
}

const STATUSES: Readonly<Record<number, string>> = {
  [-1]: "pending",
  0: "complete",
  1: "Cancelled",
  2: "Timed Out",
  3: "NOT SUPPORTED",
  4: "Error",
  5: "Hard error",
  6: "Fatal error",
  7: "Not installed",
  8: "Internal communication failure",
  9: "Cannot execute now",
  10: "No fence device",
  11: "CIB secrets unavailable",
};

const STATUSES_3_0: typeof STATUSES = { ...STATUSES, [-1]: "Pending", 0: "Done", 2: "Timed out", 3: "Unsupported" };

/** For `op-status`. */
export function statusName(status: number, release: Release = "2.1"): string {
  return release === "2.1" ? (STATUSES[status] ?? "UNKNOWN!") : (STATUSES_3_0[status] ?? "Unrecognized status (bug?)");
}

const DAYS = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"];
const MONTHS = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];

const twoDigits = (part: number): string => String(part).padStart(2, "0");
const timeOfDay = (moment: Date): string =>
  [moment.getHours(), moment.getMinutes(), moment.getSeconds()].map(twoDigits).join(":");

/** Local time in ctime format: "Mon Nov 23 08:05:00 2026". */
export function clockText(epochSeconds: number): string {
  const moment = new Date(epochSeconds * 1000);
  const day = String(moment.getDate()).padStart(2);
  return `${DAYS[moment.getDay()]} ${MONTHS[moment.getMonth()]} ${day} ${timeOfDay(moment)} ${moment.getFullYear()}`;
}

/** Local time: "2026-11-23 08:05:00". */
export function localText(moment: Date): string {
  const date = [moment.getFullYear(), moment.getMonth() + 1, moment.getDate()].map(twoDigits).join("-");
  return `${date} ${timeOfDay(moment)}`;
}

/** Local time with its offset: "2026-11-23 08:05:00 +01:00", or "2026-11-23 07:05:00Z". */
export function zonedText(epochSeconds: number): string {
  const moment = new Date(epochSeconds * 1000);
  const ahead = -moment.getTimezoneOffset();
  const offset = [Math.floor(Math.abs(ahead) / 60), Math.abs(ahead) % 60].map(twoDigits).join(":");
  return `${localText(moment)}${ahead === 0 ? "Z" : ` ${ahead < 0 ? "-" : "+"}${offset}`}`;
}

/** Unlike `formatInterval`, 2.1.5 uses a unit only for more than one of it: "60s", "1m30s", "1000ms". */
export function durationText(milliseconds: number): string {
  let rest = milliseconds;
  let text = "";
  for (const [unit, sizeMs] of Object.entries({ d: 86_400_000, h: 3_600_000, m: 60_000 })) {
    if (rest <= sizeMs) continue;
    text += `${Math.floor(rest / sizeMs)}${unit}`;
    rest %= sizeMs;
  }
  if (rest > 1000) return `${text}${rest % 1000 === 0 ? rest / 1000 : (rest / 1000).toFixed(3)}s`;
  return rest > 0 ? `${text}${rest}ms` : text;
}
