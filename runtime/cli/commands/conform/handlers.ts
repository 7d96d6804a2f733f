// Implements `systole conform` without --real. The conformance checks of the SDK (the "kit") run in a child process, so
// that a plugin that blocks can be terminated.

import { fork } from "node:child_process";
import { statSync } from "node:fs";
import { createRequire } from "node:module";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import type { Static } from "typebox";
import * as Type from "typebox";
import { Value } from "typebox/value";
import { formatReport } from "../../../../sdk/testing/conformance/summary.ts";
import type { TrustFlags } from "../../../authoring/plugin-file.ts";
import { Verdict } from "../../../authoring/verdict.ts";
import { orPluginFailure } from "../../../client/plugins/bundle.ts";
import { EXIT, SystoleError } from "../../../os/errors.ts";
import { openPackage } from "../../../plugin-host/bundling.ts";
import { releaseFile } from "../../../plugin-host/release.ts";
import { CommandExit } from "../../failure.ts";
import type { CliIo } from "../../io.ts";

const Report = Type.Object({
  plugin: Type.String(),
  verdicts: Type.Array(Verdict),
  advice: Type.Optional(Type.Array(Type.String())),
});
const KitResult = Type.Union([
  Type.Object({ reports: Type.Array(Report), note: Type.Optional(Type.String()) }),
  Type.Object({ problem: Type.String() }),
]);

type KitResult = Static<typeof KitResult>;

/** Sets the exit code to 1 if a rule is broken. */
export async function conform(
  io: CliIo,
  { json, fullTrust }: { readonly json?: true } & TrustFlags,
  file: string,
): Promise<void> {
  const path = await entryOf(resolve(file));
  if (!fullTrust && (await orPluginFailure(openPackage(path, "/"))).asksFullTrust === true) {
    const text = `Plugin ${file} asks for full trust, so the kit cannot keep it from running real commands. It was not checked. With --full-trust it runs here with your rights.`;
    throw new SystoleError("plugin-trust", text);
  }

  const result = await runKit(path);
  if ("problem" in result) throw new SystoleError("plugin-invalid", result.problem);

  const isGood = result.reports.every(({ verdicts }) => verdicts.every(({ is }) => is !== "broken"));
  if (json) io.out(`${JSON.stringify({ ok: isGood, reports: result.reports })}\n`);
  else {
    const note = isGood || result.note === undefined ? [] : [result.note];
    io.out(`${[...result.reports.map(formatReport), ...note].join("\n\n")}\n`);
  }
  if (!isGood) throw new CommandExit(EXIT.failed);
}

/** The file itself, or the entry point of a project directory. */
async function entryOf(path: string): Promise<string> {
  const facts = statSync(path, { throwIfNoEntry: false });
  if (facts === undefined) throw new SystoleError("not-found", `There is no file ${path}.`);
  if (!facts.isDirectory()) return path;
  const { directory: folder, entry } = await orPluginFailure(openPackage(path, "/"));
  return join(folder, entry);
}

/** Runs the checks in a child process, which loads the plugin the way its tests would. */
async function runKit(path: string): Promise<KitResult> {
  const program = releaseFile("sdk/testing/conformance/program.ts", "conform.mjs");
  const home = pathToFileURL(releaseFile("package.json", "../package.json")).href;
  const loader = pathToFileURL(createRequire(home).resolve("tsx")).href;
  const child = fork(program, [path, home], {
    // Skips the file's own tests: none is marked `only`.
    execArgv: ["--import", loader, "--test-only"],
    stdio: ["ignore", "ignore", "pipe", "ipc"],
  });

  let stderr = "";
  child.stderr?.setEncoding("utf8").on("data", (text: string) => {
    stderr += text;
  });
  let result: unknown;
  child.once("message", (message) => {
    result = message;
  });
  await new Promise((done) => child.once("close", done));

  if (Value.Check(KitResult, result)) return result;
  const blocked = watchdogVerdict(stderr);
  if (blocked !== undefined) return { reports: [{ plugin: path, verdicts: [blocked] }] };
  return { problem: stderr.trim() === "" ? `${path} ended before its rules were checked.` : stderr.trim() };
}

/** When a plugin blocks, the kit's watchdog ends stderr with a line of JSON. */
function watchdogVerdict(stderr: string): Verdict | undefined {
  try {
    const finding: unknown = JSON.parse(stderr.trimEnd().split("\n").at(-1) ?? "");
    const verdict = { rule: "lets-others-run", is: "broken", finding };
    return Value.Check(Verdict, verdict) ? verdict : undefined;
  } catch {
    return undefined;
  }
}
