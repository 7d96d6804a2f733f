// crm_verify: checks a CIB. crmsh runs it before each commit, reports each line, and refuses to commit unless it
// succeeds. So the advice that only Systole gives is printed from -VVV on, and never fails the check.

import { namesCloneMember, OF_STATE } from "../../advice/checks/configuration/scheduler-problems.ts";
import { scheduleNow } from "../../client/change/plan.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { problemText, validateCib } from "../../model/validate.ts";
import { withStoredDeviceType } from "../agents/device-names.ts";
import { INPUT_OPTIONS, inputSource, readXml } from "../cib/input.ts";
import { ToolError } from "../exit-codes.ts";
import { indentedXml } from "../output.ts";
import { defineTool } from "../tool.ts";

/** The number of -V from which each kind is printed. */
const VERBOSITY = { error: 1, warning: 2, notice: 3 } as const;

interface Message {
  readonly level: keyof typeof VERBOSITY;
  readonly text: string;
  readonly fails: boolean;
}

/** The scheduler's problems that do not fail the check. A running cluster may have them, and must stay editable. */
const TOLERATED: ReadonlySet<string> = new Set([...OF_STATE, "agent-not-promotable", "constraint-enforced"]);

export const tool = defineTool({
  summary: "Checks a CIB. -V prints its errors, -VV also its warnings, and -VVV also advice.",
  options: {
    "live-check": { aliases: "L", help: "Check the CIB of the running cluster" },
    ...INPUT_OPTIONS,
    "save-xml": { aliases: "S", value: "FILE", help: "Also write the CIB to this file" },
  },
  unsupported: { "--output-to --text-fancy": "Redirect the output instead." },
  supportsXml: () => true,
  run: async (options, context) => {
    const source = options.has("live-check") ? "live" : inputSource(options);
    if (source === undefined) throw new ToolError("error", "No CIB is given. Use --live-check or --xml-file.");
    const cib = source === "live" ? await context.cib.read() : await readXml(context.process(), source, "error");
    if (cib.name !== "cib") throw new ToolError("protocol", `The input is a <${cib.name}>. Give a whole <cib>.`);
    const copy = options.get("save-xml");
    if (copy !== undefined) context.process().writeFile(copy, indentedXml(cib));

    const verbosity = options.all("verbose").length;
    const findings = findingsOf(withStoredDeviceType(cib));
    for (const { level, text } of findings)
      if (verbosity >= VERBOSITY[level]) context.printError(`${level}: ${text}\n`);

    const failures = findings.filter(({ fails }) => fails);
    if (failures.length === 0) return "ok";
    const verdict = failures.some(({ level }) => level === "error")
      ? "The configuration has errors."
      : "The configuration has warnings.";
    const isHidden = failures.some(({ level }) => verbosity < VERBOSITY[level]);
    const hint = isHidden ? `\n${verbosity === 0 ? "-V" : "-V -V"} may provide more details` : "";
    throw new ToolError("invalidConfiguration", `${verdict}${hint}`);
  },
});

function findingsOf(cib: Element): Message[] {
  const problems = validateCib(cib);
  const findings = problems.map((problem): Message => {
    const text = problemText(problem);
    if (problem.severity === "error") return { level: "error", text, fails: true };
    // A constraint that names a member of a clone is only a warning. Earlier releases wrote such constraints, and they
    // must not keep crmsh from committing other changes.
    return { level: problem.code === "clone-member" ? "warning" : "notice", text, fails: false };
  });
  if (findings.some(({ fails }) => fails)) return findings;
  const scheduled = scheduleNow(cib).problems.filter(({ element }) => !namesCloneMember(element, problems));
  return [
    ...findings,
    ...scheduled.map(
      ({ severity, code, text }): Message =>
        TOLERATED.has(code) ? { level: "warning", text, fails: false } : { level: severity, text, fails: true },
    ),
  ];
}
