// The cluster property of the unfenced mode. model/unfenced.ts has its conditions and its edits.

import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { isTrue, sameText } from "../values/text.ts";
import { literalPropertyIn } from "./literal-properties.ts";

export const UNFENCED = "systole-unfenced";
/** The value of the property with which the mode also allows stateful resources. */
export const FORCE = "force";

export type UnfencedMode = "off" | "on" | "forced";

/**
 * The mode of a <configuration>. Rules are ignored, because all nodes must count votes alike, whatever their clocks
 * say.
 */
export function unfencedModeIn(configuration: Element | undefined): UnfencedMode {
  const value = literalPropertyIn(configuration, UNFENCED);
  if (value !== undefined && sameText(value, FORCE)) return "forced";
  return isTrue(value) ? "on" : "off";
}

export function unfencedMode(cib: Element): UnfencedMode {
  return unfencedModeIn(childNamed(cib, "configuration"));
}

export function isUnfenced(cib: Element): boolean {
  return unfencedMode(cib) !== "off";
}
