// Validates a CIB before it is accepted from outside. It reports all problems, each with element, id, path, cause and
// remedy. One error rejects the whole document.
//
// The phases are: survey (grammar, values, ids), references, rules, options. Each is linear in the size of the
// document.
//
// The status section belongs to the cluster and is not validated; the reader only bounds its size.

import type { Element } from "../kernel/cib/element.ts";
import { didYouMean } from "./nearest.ts";
import { oneLine } from "./one-line.ts";
import { isKnownSchema, NEWEST_GENERATION } from "./upgrade.ts";
import { type Diagnostic, Diagnostics, type Place } from "./validate/diagnostic.ts";
import { CIB_COUNTERS } from "./validate/grammar.ts";
import { IncrementalValidator } from "./validate/incremental.ts";
import { checkOptions } from "./validate/options.ts";
import { checkReferences } from "./validate/references.ts";
import { checkRules } from "./validate/rules.ts";
import { foundNamed, invalidValueText, type Survey, surveyConfiguration } from "./validate/structure.ts";

export type { Diagnostic } from "./validate/diagnostic.ts";

/** Sections that Pacemaker's schemas require even when they are empty. */
const EXPECTED_SECTIONS = ["crm_config", "nodes", "resources", "constraints"];

export function validateCib(cib: Element): Diagnostic[] {
  const problems = new Diagnostics();
  const place: Place = { parent: undefined, name: cib.name.slice(0, 80), id: undefined };
  if (cib.name !== "cib") {
    const text = `The document is a <${cib.name.slice(0, 80)}>, but a <cib> is expected. Give a whole CIB, as "systole cib query" prints it.`;
    problems.add("error", "not-a-cib", place, text);
    return problems.list();
  }

  for (const name in CIB_COUNTERS) {
    const kind = CIB_COUNTERS[name];
    const value = cib.attributes[name];
    if (kind === undefined || value === undefined || kind.accepts(value)) continue;
    problems.add("error", "invalid-value", place, invalidValueText(name, value, kind));
  }

  const schema = cib.attributes["validate-with"];
  if (schema !== undefined && !isKnownSchema(schema)) {
    const text = `validate-with="${schema.slice(0, 80)}" is an unknown schema, so the document may be misread. The newest known is pacemaker-${NEWEST_GENERATION}.0.`;
    problems.add("error", "unknown-schema", place, text);
  }

  const configurations = cib.children.filter((child) => child.name === "configuration");
  for (const child of cib.children) {
    if (child.name === "configuration" || child.name === "status") continue;
    const text = `<cib> cannot hold <${child.name.slice(0, 80)}>.${didYouMean(child.name, ["configuration", "status"])}`;
    const childPlace = { parent: place, name: child.name.slice(0, 80), id: child.attributes["id"] };
    problems.add("error", "unknown-element", childPlace, text);
  }

  const [configuration] = configurations;
  if (configuration === undefined) {
    problems.add("error", "empty", place, "There is no <configuration> in it. Give a whole CIB.");
  } else if (configurations.length > 1) {
    const text = `<configuration> occurs ${configurations.length} times, but is allowed only once.`;
    problems.add("error", "repeated-element", place, text);
  } else check(configuration, place, problems);

  return problems.list();
}

/** Errors that `previous` already had become warnings, so that a cluster imported with errors can still be changed. */
export function validateConfiguration(next: Element, previous?: Element): Diagnostic[] {
  const found = runChecks(next).problems;
  if (previous === undefined || !found.some((problem) => problem.severity === "error")) return found;
  const before = new Set(runChecks(previous).problems.map(problemKey));
  return found.map((problem) =>
    before.has(problemKey(problem))
      ? { ...problem, severity: "warning", text: `${problem.text} (This problem existed before.)` }
      : problem,
  );
}

/**
 * A validator for a running cluster: returns only new errors, and while there are none, checks only the change
 * (validate/incremental.ts).
 */
export function createConfigurationCheck(): (next: Element, previous: Element | undefined) => Diagnostic[] {
  const incremental = new IncrementalValidator();
  return (next, previous) => {
    if (previous !== undefined && incremental.advanceTo(previous) && incremental.advanceTo(next)) return [];
    const { problems, survey } = runChecks(next);
    const errors = problems.filter(isError);
    if (errors.length === 0 && survey !== undefined) incremental.setBaseline(next, survey);
    if (errors.length === 0 || previous === undefined) return errors;
    return validateConfiguration(next, previous).filter(isError);
  };
}

function isError({ severity }: Diagnostic): boolean {
  return severity === "error";
}

export function problemKey(problem: Diagnostic): string {
  return `${problem.code} ${problem.path} ${problem.text}`;
}

function runChecks(configuration: Element): { readonly problems: Diagnostic[]; readonly survey: Survey | undefined } {
  const problems = new Diagnostics();
  if (configuration.name !== "configuration") {
    const place = { parent: undefined, name: configuration.name.slice(0, 80), id: undefined };
    problems.add("error", "unknown-element", place, `<${place.name}> is not a <configuration>.`);
    return { problems: problems.list(), survey: undefined };
  }
  const survey = check(configuration, { parent: undefined, name: "cib", id: undefined }, problems);
  return { problems: problems.list(), survey };
}

function check(configuration: Element, above: Place, problems: Diagnostics): Survey {
  const survey = surveyConfiguration(configuration, above, problems);
  if (survey.tooLarge) return survey;
  for (const name of EXPECTED_SECTIONS) {
    if (foundNamed(survey, name).length > 0) continue;
    const place = { parent: above, name: "configuration", id: undefined };
    const text = `There is no <${name}>. It counts as empty here; Pacemaker's tools require <${name}/>.`;
    problems.add("warning", "missing-section", place, text);
  }
  checkReferences(survey, problems);
  checkRules(survey, problems);
  checkOptions(survey, problems);
  return survey;
}

/** Enough for every message, unless it quotes a very long value. */
const MAX_PROBLEM_CHARACTERS = 4_096;

export function problemText(problem: Diagnostic<string>): string {
  const id = problem.id === undefined ? "" : ` id="${problem.id}"`;
  return oneLine(`<${problem.element}${id}> (${problem.path}): ${problem.text}`, MAX_PROBLEM_CHARACTERS);
}
