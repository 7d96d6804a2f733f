// Derives test names: unrelated ones as controls, and similar ones that a sloppy comparison would confuse.

import { type CapabilityCall, serializeRequest } from "./capability-call.ts";
import type { FaultInjector } from "./recorded-context.ts";

function changedAt(text: string, at: number): string {
  const letter = text.charAt(at);
  const other = /[0-9]/.test(letter) ? (letter === "7" ? "8" : "7") : letter === "q" ? "k" : "q";
  return `${text.slice(0, at)}${other}${text.slice(at + 1)}`;
}

/** A text of the same form that does not contain the original. */
export function changed(text: string): string {
  return changedAt(text, text.search(/[A-Za-z0-9][^A-Za-z0-9]*$/));
}

/** Names of the same length, the most plausible first. A schema may accept only some of them. */
export function unrelatedNames(name: string): string[] {
  const places = [...name.matchAll(/[A-Za-z0-9](?![A-Za-z0-9])/g)].map(({ index }) => index).reverse();
  return [
    ...places.map((at) => changedAt(name, at)),
    ...places.map((at) => `${name.slice(0, at)}b${name.slice(at + 1)}`),
  ];
}

/** Plausible names that contain this one, or that it matches as a regular expression. */
export function longerNames(name: string): string[] {
  if (/^[\d.]+$/.test(name) || name.includes("::")) return [`${name}0`, `1${name}`];
  if (name.startsWith("/")) return name.endsWith("/") ? [`/old${name}`] : [`${name}2`, `${name}-old`, `/old${name}`];
  // Nothing follows a domain or a type, as in `postfix.service`.
  if (/\.[a-z]+$/i.test(name)) return [`my${name}`, `old-${name}`];
  return [`${name}2`, `${name}-old`, `my${name}`, `old-${name}`];
}

/** Substrings of the name. */
export function shorterNames(name: string): string[] {
  return [
    ...(/[A-Za-z0-9]{2}$/.test(name) ? [name.slice(0, -1)] : []),
    // Without a leading zero it would be the same number.
    ...(/^[A-Za-z1-9][A-Za-z0-9]/.test(name) ? [name.slice(1)] : []),
  ];
}

/** Replaces whole occurrences of the name. */
export function renamed(text: string, name: string, other: string): string {
  const literal = name.replace(/[^\w\s]/g, "\\$&");
  return text.replace(new RegExp(`(?<![A-Za-z0-9])${literal}(?![A-Za-z0-9])`, "g"), () => other);
}

/** Whether the request contains the name, in which case the server may do the comparison. */
export function mentions(call: CapabilityCall, name: string): boolean {
  const request = serializeRequest(call);
  return [name, encodeURIComponent(name)].some((spelling) => renamed(request, spelling, "") !== request);
}

/** Presents the fake world's `name` to the plugin as `other`. */
export function renaming(name: string, other: string): FaultInjector {
  return () => ({
    rewrite: (reply) => ({ ...reply, text: renamed(reply.text, name, other) }),
    request: (text) => renamed(text, other, name),
  });
}
