// crm_rule: whether the date expression of a rule is in effect, has expired, or lies in the future.

import { formatXml } from "../../formats/xml.ts";
import { childNamed, type Element, element } from "../../kernel/cib/element.ts";
import { subtree } from "../../model/cib/elements.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { parseInstant } from "../../model/values/iso8601.ts";
import { dateHolds, dateSpecOf, liesAhead, specMatches } from "../../model/values/rule-dates.ts";
import { localZone, momentNow } from "../../os/time-zone.ts";
import { parseDocument } from "../cib-store.ts";
import type { ToolContext } from "../context.ts";
import { type Exit, exitCode, ToolError } from "../exit-codes.ts";
import { defineTool } from "../tool.ts";

interface Verdict {
  readonly exit: Exit;
  /** Follows "Rule ID", or gives the reason why there is no answer. */
  readonly text: string;
  readonly isUndetermined?: true;
}

const EXPIRED: Verdict = { exit: "expired", text: "is expired" };
const NOT_YET: Verdict = { exit: "notYetInEffect", text: "has not yet taken effect" };

export const tool = defineTool({
  summary: "Checks whether rules with a date are in effect. Exit code: 0 in effect, 110 expired, 111 not yet.",
  options: {
    check: { aliases: "c", help: "Check the rules" },
    rule: { aliases: "r", value: "ID", help: "A rule; may be repeated" },
    date: { aliases: "d", value: "DATE", help: "The time of the check (ISO 8601; default: now)" },
    "xml-text": { aliases: "X", value: "XML", help: "Use this CIB; - is the standard input" },
  },
  supportsXml: () => true,
  run: async (options, context) => {
    if (!options.has("check")) throw new ToolError("usage", "Give --check and --rule.");
    if (!options.has("rule")) throw new ToolError("usage", "--check needs a --rule.");
    const moment = parseMoment(options.get("date"));
    const rules = descendants(await readCib(options.get("xml-text"), context), "rule");
    let exit: Exit = "ok";
    for (const id of options.all("rule")) {
      const rule = rules.find(({ attributes }) => attributes["id"] === id);
      const verdict = checkRule(rule, moment);
      exit = verdict.exit;
      if (verdict.isUndetermined) context.printError(`The rule ${id} cannot be evaluated: ${verdict.text}\n`);
      if (options.get("output-as") === "xml")
        context.print(`${formatXml(element("rule-check", { "rule-id": id, rc: `${exitCode(verdict.exit)}` }))}\n`);
      else if (!verdict.isUndetermined) context.print(`Rule ${id} ${verdict.text}\n`);
    }
    return exit;
  },
});

function parseMoment(date: string | undefined): Moment {
  if (date === undefined) return momentNow();
  const nowEpochSeconds = parseInstant(date, localZone);
  if (nowEpochSeconds === undefined) throw new ToolError("invalidData", `"${date}" is not a date in ISO 8601.`);
  return { nowEpochSeconds, zoneMinutes: localZone };
}

async function readCib(xml: string | undefined, context: ToolContext): Promise<Element> {
  if (xml === undefined) return context.cib.read();
  const text = xml === "-" ? await context.process().readFile("-") : xml;
  try {
    return parseDocument(text, "--xml-text");
  } catch (error) {
    throw error instanceof ToolError ? new ToolError("invalidData", error.message) : error;
  }
}

function descendants({ children }: Element, name: string): Element[] {
  return children.flatMap(subtree).filter((part) => part.name === name);
}

function checkRule(rule: Element | undefined, moment: Moment): Verdict {
  const unsupported = (text: string): Verdict => ({ exit: "unimplemented", text, isUndetermined: true });
  if (rule === undefined) return { exit: "noSuchObject", text: "Rule not found", isUndetermined: true };

  const [expression, second] = descendants(rule, "date_expression");
  if (expression === undefined) return unsupported("Rule does not have a date expression");
  if (second !== undefined) return unsupported("Rule has more than one date expression");

  if (expression.attributes["operation"] === "date_spec") {
    const spec = childNamed(expression, "date_spec");
    if (spec?.attributes["years"] === undefined || spec.attributes["moon"] !== undefined)
      return unsupported("Its date_spec has no years, or has a moon phase");

    const ranges = dateSpecOf(spec);
    if (specMatches(ranges, moment)) return { exit: "ok", text: "satisfies conditions" };
    return liesAhead(ranges, moment) ? NOT_YET : EXPIRED;
  }

  // `dateHolds` calls `changesAt` if the result of the expression will change at a later time.
  let changesLater = false;
  const changesAt = () => (changesLater = true);
  if (dateHolds(expression, { ...moment, changesAt })) return { exit: "ok", text: "is still in effect" };
  if (changesLater) return NOT_YET;

  const { start, end } = expression.attributes;
  const isValid = [start, end].every((date) => date === undefined || parseInstant(date) !== undefined);
  if (isValid && (start ?? end) !== undefined) return EXPIRED;
  return { exit: "indeterminate", text: "Its dates are missing or not valid", isUndetermined: true };
}
