// Names of agent results and execution statuses, and the formats of times.
// Source of the texts: the output of crm_mon 2.1.5.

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

/** For `rc-code`. */
export const resultName = (code: number): string => RESULTS[code] ?? "unknown";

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

/** For `op-status`. */
export const statusName = (status: number): string => STATUSES[status] ?? "UNKNOWN!";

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

/** Local time with its offset: "2026-11-23 08:05:00 +01:00", or "2026-11-23 07:05:00Z". */
export function zonedText(epochSeconds: number): string {
  const moment = new Date(epochSeconds * 1000);
  const date = [moment.getFullYear(), moment.getMonth() + 1, moment.getDate()].map(twoDigits).join("-");
  const ahead = -moment.getTimezoneOffset();
  const offset = [Math.floor(Math.abs(ahead) / 60), Math.abs(ahead) % 60].map(twoDigits).join(":");
  return `${date} ${timeOfDay(moment)}${ahead === 0 ? "Z" : ` ${ahead < 0 ? "-" : "+"}${offset}`}`;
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
