// Checks a resource agent against its real service from `node:test`. It runs `systole conform --real`, so the test and
// the command check the same rules.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { adviceOnEdition, NotConforming } from "../../sdk/testing/conformance/report.ts";
import { formatNotes } from "../../sdk/testing/conformance/summary.ts";
import type { ConformanceReport, KitSetup, Verdict } from "../../sdk/testing/mod.ts";

/** What the check of a real service needs to know. */
export interface RealServiceSetup extends KitSetup {
  /** As they are written in a configuration. */
  readonly parameters?: Readonly<Record<string, string | number | boolean>>;
  /** The parameters in which a second instance on the same machine differs. */
  readonly sibling?: Readonly<Record<string, string | number | boolean>>;
  /**
   * A shell script that prepares the service inside the isolation. What it leaves running is not counted as the
   * service.
   */
  readonly setup?: string;
  /** Checks only these rules. */
  readonly rules?: readonly string[];
  /** Rules that are not checked, each with its reason. */
  readonly skip?: Readonly<Record<string, string>>;
  /** Allows a plugin that asks for full trust. */
  readonly fullTrust?: boolean;
}

/** The result of the check. For a rule that was not checked, `because` gives the reason as a clause. */
export interface RealServiceReport extends ConformanceReport {
  /** What the service lacked in the isolation, so that it did not start: "systemd". */
  readonly needs?: string;
}

/** The program is beside this module in a release. */
const PROGRAM = new URL(import.meta.url.endsWith(".ts") ? "../../dist/systole.mjs" : "./systole.mjs", import.meta.url);

function flagsOf({ parameters = {}, sibling, setup, rules = [], skip = {}, fullTrust }: RealServiceSetup): string[] {
  const pairs = (values: object): string[] => Object.entries(values).map(([name, value]) => `${name}=${value}`);
  return [
    ...pairs(parameters).map((pair) => `--params=${pair}`),
    ...(sibling === undefined ? [] : ["--sibling", ...pairs(sibling)]),
    ...(setup === undefined ? [] : [`--setup=${setup}`]),
    ...rules.map((rule) => `--rule=${rule}`),
    ...Object.keys(skip).map((rule) => `--skip=${rule}`),
    ...(fullTrust === true ? ["--full-trust"] : []),
  ];
}

function pathOf(agent: string | URL): string {
  return agent instanceof URL ? fileURLToPath(agent) : agent;
}

/**
 * Checks an agent against its real service, in isolation. `agent`: its file or directory, or the name of a bundled one.
 * Rejects if it cannot be isolated or loaded, or if the setup fails.
 */
export async function conformRealService(
  agent: string | URL,
  setup: RealServiceSetup = {},
): Promise<RealServiceReport> {
  const args = [fileURLToPath(PROGRAM), "conform", pathOf(agent), "--real", "--json", ...flagsOf(setup)];
  const child = spawn("deno" in process.versions ? "node" : process.execPath, args, {
    stdio: ["ignore", "pipe", "pipe"],
  });
  const [out, err] = await Promise.all([text(child.stdout), text(child.stderr), once(child, "close")]);

  const printed: { reports?: RealServiceReport[]; error?: { code: string; message: string } } = JSON.parse(out || "{}");
  const report = printed.reports?.[0];
  if (report === undefined)
    throw Object.assign(new Error(printed.error?.message ?? err), { code: printed.error?.code });

  const verdicts = report.verdicts.map(
    (verdict): Verdict =>
      verdict.is === "unchecked" ? { ...verdict, because: setup.skip?.[verdict.rule] ?? verdict.because } : verdict,
  );
  const advice = [...adviceOnEdition(setup), ...(report.advice ?? [])];
  return { ...report, verdicts, ...(advice.length === 0 ? {} : { advice }) };
}

/** Registers a test with one subtest for each rule. A rule that was not checked is skipped, with its reason. */
export function testRealService(agent: string | URL, setup: RealServiceSetup = {}): void {
  test(`${pathOf(agent)} with its real service`, async (t) => {
    const report = await conformRealService(agent, setup);
    const { verdicts, needs } = report;
    for (const note of formatNotes(report)) t.diagnostic(note);

    for (const verdict of verdicts)
      await t.test(verdict.rule, { skip: verdict.is === "unchecked" && verdict.because }, () => {
        if (verdict.is === "broken") throw new NotConforming(verdict.finding);
      });
    if (needs !== undefined) throw new Error(`The service cannot start in the isolation without ${needs}.`);
  });
}
