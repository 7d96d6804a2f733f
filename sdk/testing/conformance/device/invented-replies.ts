// Derives replies that mean neither "on" nor "off" from those that a device gives for the two: errors, other states,
// and replies without the state.

import { isDeepStrictEqual } from "node:util";
import type { Message } from "./conversation.ts";

/** Replies of busy or broken devices. */
export const GARBAGE_REPLIES = [
  "",
  "<html><body>The service is offline. Try again later.</body></html>",
  "{}",
  "ERROR 17",
];
export const OTHER_STATES = ["paused", "suspended", "stopping", "migrating", "unknown", "shutting-down", "PoweringOff"];
const FURTHER_STATES = ["starting", "PoweringOn", "pending", "error"];
/** In the styles of common line protocols. */
const ERROR_LINES = ["ERR DATA-STALE", "ERROR 17", "-ERR busy", "E102: Parameter Error", "500 Command failed", "FAIL"];

/** Words and numbers, except JSON member names and the keys of `key=value` pairs. */
const VALUES = /(?<![\w-])[A-Za-z0-9][\w-]*(?![\w-]|"\s*:|=)/g;
/** Boolean values have no third state to substitute. */
const BINARY = /^(true|false|null|0|1|yes|no)$/i;

/** Formats a state in the style of the value that it replaces. */
function formatLike(word: string, state: string): string {
  if (/^\d+$/.test(word)) return "99";
  if (word === word.toUpperCase()) return state.toUpperCase();
  return /^[A-Z]/.test(word) ? `${state.charAt(0).toUpperCase()}${state.slice(1)}` : state;
}

/** The values of each reply from the first difference to the last. */
function differenceOf(on: string, off: string) {
  const before = [...on.matchAll(VALUES)];
  const after = [...off.matchAll(VALUES)].map(([word]) => word);
  const first = before.findIndex(([word], at) => word !== after[at]);
  const last = before.findLastIndex(([word], at) => word !== after[at + after.length - before.length]);
  return {
    onValues: first < 0 ? [] : before.slice(first, Math.max(first, last) + 1),
    offValues: first < 0 ? after.slice(before.length) : after.slice(first, last + 1 + after.length - before.length),
  };
}

/**
 * Invents a reply with a third state: takes the reply for "on", and substitutes `state` wherever it differs from the
 * reply for "off". The `names` of the targets are left as they are.
 */
export function inState(on: string, off: string, state: string, names: readonly string[]): string {
  const { onValues, offValues } = differenceOf(on, off);
  return onValues.reduceRight((text, { 0: word, index }) => {
    const isName = names.some((name) => (name.includes(word) && word.length > 2) || name === word);
    if (BINARY.test(word) || offValues.includes(word) || isName) return text;
    return `${text.slice(0, index)}${formatLike(word, state)}${text.slice(index + word.length)}`;
  }, on);
}

/** Undefined for binary data. */
export function textOf(bytes: Uint8Array): string | undefined {
  const text = Buffer.from(bytes).toString();
  return /[^\P{Cc}\t\r\n]|\ufffd/u.test(text) ? undefined : text;
}

export function formatReply(bytes: Uint8Array): string {
  const start = bytes.subarray(0, 200);
  return JSON.stringify(textOf(start)) ?? `0x${Buffer.from(start).toString("hex")}`;
}

/** Ends a line as the usual reply does, with its line break and prompt, so that the plugin sees it as complete. */
function framedLike(usual: string, line: string): string {
  return `${line}${/[\r\n]+(?:[^\r\n]*[>#$:] ?)?$/.exec(usual)?.[0] ?? ""}`;
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Copies of `on`, each without one of the members, at any depth, that have another value in `off`. */
function withoutMembers(on: unknown, off: unknown): unknown[] {
  if (typeof on !== "object" || on === null) return [];
  const entries: [string, unknown][] = Object.entries(on);

  return entries.flatMap(([key, value], at) => {
    const offValue: unknown = Reflect.get(Object(off), key);
    if (offValue === undefined || offValue === null || isDeepStrictEqual(value, offValue)) return [];
    const inner = withoutMembers(value, offValue);
    if (Array.isArray(on)) return [on.toSpliced(at, 1), ...inner.map((element) => on.with(at, element))];
    return [undefined, null, ...inner].map((member) => ({ ...on, [key]: member }));
  });
}

/** Invents replies in place of `on`. `off`: its counterpart when the machine is off. `names`: those of the targets. */
export type Inventor = (on: Message, off: Message | undefined, names: readonly string[]) => readonly Uint8Array[];

const encodeAll = (texts: readonly string[]): Uint8Array[] => [...new Set(texts)].map((text) => Buffer.from(text));

/** Invents the error replies of line protocols. Empty for HTTP and programs, which report errors by a code. */
export function errorLines({ framing, bytes }: Message): readonly Uint8Array[] {
  const text = textOf(bytes);
  if (framing === "whole" || text === undefined) return [];
  const lines = text.startsWith("{") ? ['{"error":"busy"}'] : ERROR_LINES;
  return encodeAll(lines.map((line) => framedLike(text, line)));
}

export const otherStates: Inventor = (on, off, names) => {
  const onText = textOf(on.bytes);
  const offText = off && textOf(off.bytes);
  if (onText === undefined || offText === undefined) return [];

  // These contain the device's word for "off", which a search for a substring mistakes for the state.
  const offWords = differenceOf(onText, offText).offValues.filter((word) => /^[a-z]+$/i.test(word));
  const transitions = offWords.slice(0, 3).map((word) => `powering-${word}`);
  const states = [...OTHER_STATES, ...FURTHER_STATES, ...transitions];
  return encodeAll(states.map((state) => inState(onText, offText, state, names)));
};

/** Garbage, and replies that lack the state or end before it. */
export const unreadableReplies: Inventor = (on, off) => {
  const onText = textOf(on.bytes);
  if (onText === undefined) {
    const stateAt = on.bytes.findLastIndex((byte, at) => byte !== off?.bytes[at]);
    return stateAt > 0 ? [on.bytes.subarray(0, stateAt)] : [];
  }

  const offText = (off && textOf(off.bytes)) ?? onText;
  const { onValues, offValues } = differenceOf(onText, offText);
  // This device reports "off" by an omission, as in a list of running machines.
  if (onText !== offText && offValues.length === 0) return [];

  const incomplete = withoutMembers(parseJson(onText), parseJson(offText)).map((value) => JSON.stringify(value));
  const lines = [...GARBAGE_REPLIES, ...incomplete].map((line) => framedLike(onText, line));
  const stateless = onValues.slice(0, 1).flatMap(({ 0: word, index }) => {
    const start = onText.slice(0, index);
    return [start, `${start}${onText.slice(index + word.length)}`];
  });
  return encodeAll([...lines, ...stateless].filter((text) => text !== "" || on.framing !== "stream"));
};
