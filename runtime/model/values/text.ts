// Parsing and comparison of CIB attribute values: booleans, roles, JSON, names and versions.

const TRUE_WORDS = new Set(["true", "on", "yes", "y", "1"]);
const FALSE_WORDS = new Set(["false", "off", "no", "n", "0"]);

export function parseBoolean(text: string | undefined): boolean | undefined {
  if (text === undefined) return undefined;
  const word = text.toLowerCase();
  if (TRUE_WORDS.has(word)) return true;
  return FALSE_WORDS.has(word) ? false : undefined;
}

export function isTrue(text: string | undefined): boolean {
  return text !== undefined && parseBoolean(text) === true;
}

export type Role = "Stopped" | "Started" | "Unpromoted" | "Promoted";

const ROLES = new Map<string, Role>([
  ["stopped", "Stopped"],
  ["started", "Started"],
  ["unpromoted", "Unpromoted"],
  ["slave", "Unpromoted"],
  ["promoted", "Promoted"],
  ["master", "Promoted"],
]);

export function parseRole(text: string | undefined): Role | undefined {
  return text === undefined ? undefined : ROLES.get(text.toLowerCase());
}

export const isPromotedRole = (role?: string): boolean => parseRole(role) === "Promoted";
export const isUnpromotedRole = (role?: string): boolean => parseRole(role) === "Unpromoted";

/** Undefined for invalid JSON. */
export function tryParseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Case-insensitive equality. */
export function sameText(one: string | undefined, other: string | undefined): boolean {
  if (one === other) return true;
  if (one === undefined || other === undefined || one.length !== other.length) return false;
  return one.toLowerCase() === other.toLowerCase();
}

/** Compares by code unit, so that every node sorts alike regardless of its locale. */
export function compareText(one: string, other: string): number {
  return one < other ? -1 : one > other ? 1 : 0;
}

const NUMBER_AT = /\d+/y;

function numberAt(text: string, position: number): string | undefined {
  if (text.charAt(position) > "9") return undefined;
  NUMBER_AT.lastIndex = position;
  return NUMBER_AT.exec(text)?.[0];
}

/** Natural, case-insensitive order: node2 comes before node10. */
export function compareNames(one: string, other: string): number {
  let at = 0;
  while (at < one.length && at < other.length) {
    const leftNumber = numberAt(one, at);
    const rightNumber = leftNumber && numberAt(other, at);
    const areNumbers = leftNumber !== undefined && rightNumber !== undefined;
    const order = areNumbers
      ? Number(leftNumber) - Number(rightNumber) ||
        leftNumber.length - rightNumber.length ||
        compareText(leftNumber, rightNumber)
      : compareText(one.charAt(at).toLowerCase(), other.charAt(at).toLowerCase());
    if (order !== 0) return Math.sign(order);
    at += areNumbers ? leftNumber.length : 1;
  }
  return Math.sign(one.length - other.length);
}

/** The parts of a leading dotted number. The rest is ignored; no number means version 0. */
function versionParts(text: string): number[] {
  return (/^\s*(\d+(?:\.\d+)*)/.exec(text)?.[1] ?? "").split(".").map(Number);
}

/** Compares dotted version numbers part by part; a missing part counts as 0. */
export function compareVersions(one: string, other: string): number {
  const left = versionParts(one);
  const right = versionParts(other);
  for (let i = 0; i < Math.max(left.length, right.length); i += 1) {
    const difference = (left[i] ?? 0) - (right[i] ?? 0);
    if (difference !== 0) return difference < 0 ? -1 : 1;
  }
  return 0;
}
