// Finds deprecated parameters and former names in a configuration. Each warning names the command that ends it.

import { writtenNames } from "../../model/cib/own-parameters.ts";
import { oneLine } from "../../model/one-line.ts";
import { doubledNames, renamesIn } from "../../model/records/renamed-parameters.ts";
import type { Found } from "../../model/validate/structure.ts";
import type { Manifest } from "./manifest.ts";
import type { CheckState } from "./parameter-check.ts";
import { describeParameters, doubledText } from "./parameters.ts";

/**
 * Reports the deprecated names of one resource or alert. `owners` are its element, and the others with parameters for
 * it.
 */
export function checkDeprecations(
  { element, place }: Found,
  owners: readonly Pick<Found, "element">[],
  { kind, name: plugin, parameters }: Manifest,
  { survey, problems }: CheckState,
): void {
  const described = describeParameters(parameters);
  const renames = renamesIn(described);
  if (renames.size === 0 && described.every(({ deprecated }) => deprecated === undefined)) return;

  const names = writtenNames(
    owners.map((owner) => owner.element),
    (other) => survey.byId.get(other)?.element,
  );
  const { id = "" } = element.attributes;
  const rename = `systole plugin rename-parameters ${plugin}`;

  const doubled = doubledNames(names, renames);
  if (doubled !== undefined) {
    const text = `${id}: ${doubledText(doubled)} To switch to the current name: ${rename}`;
    problems.add("error", "invalid-parameter", place, text);
    return;
  }

  const warn = (text: string) => problems.add("warning", "deprecated-parameter", place, text);
  for (const name of names) {
    const current = renames.get(name) ?? name;
    const advice = described.find((one) => one.name === current)?.deprecated;
    const remove =
      kind === "alert"
        ? ""
        : ` To remove it: systole ${kind === "fence-device" ? kind : "resource"} update ${id} --param ${name}=`;

    if (advice !== undefined) warn(`The parameter ${name} of ${id} is deprecated: ${oneLine(advice)}${remove}`);
    else if (current !== name) warn(`The parameter ${name} of ${id} is now called ${current}. To rename it: ${rename}`);
  }
}
