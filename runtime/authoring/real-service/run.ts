// Runs the checks of an agent against its real service: starts main.ts in private namespaces (the isolation), and waits
// for its report.

import { dirname } from "node:path";
import { Value } from "typebox/value";
import { oneLine } from "../../model/one-line.ts";
import { errorText, SystoleError } from "../../os/errors.ts";
import { releaseFile } from "../../plugin-host/release.ts";
import { startIsolated } from "./isolation/launch.ts";
import { Message, type RealReport, type Request } from "./messages.ts";

/** How much of the end of stderr is kept, to explain why the program has ended. */
const KEPT_CHARACTERS = 4_096;

function program(): string[] {
  const file = releaseFile("runtime/authoring/real-service/main.ts", "real-service.mjs");
  return [process.execPath, ...(file.endsWith(".ts") ? ["--import", import.meta.resolve("tsx")] : []), file];
}

/**
 * The directories that the program itself needs: the release with the packages beside it, Node.js, and the compiled
 * module of a plugin with full trust. Any other plugin travels in the request.
 */
function ownDirectories({ module, fullTrust }: Request["source"]): string[] {
  const release = dirname(releaseFile("package.json", "../package.json"));
  const compiled = fullTrust ? [dirname(module)] : [];
  return [release.replace(/(?<=\/node_modules)\/.*/, ""), dirname(process.execPath), ...compiled];
}

function refusal(why: string): SystoleError {
  const needs = "It needs Linux with user namespaces and overlay file systems, util-linux and iproute2";
  return new SystoleError("isolation-failed", `Nothing was run, because it cannot be isolated here: ${why}`, {
    details: [`${needs}. Try it as root, or in a virtual machine or a privileged container.`],
  });
}

/**
 * Runs the checks, and resolves when no process of the isolation is left. `directories` must be visible inside, even if
 * they are below /tmp.
 */
export async function checkRealService(
  request: Omit<Request, "outside">,
  directories: readonly string[],
  onRule: (rule: string) => void,
): Promise<RealReport> {
  if (process.platform !== "linux") throw refusal(`this is ${process.platform}.`);
  const { child, outside } = await startIsolated(program(), [...ownDirectories(request.source), ...directories]);

  let stderr = "";
  child.stderr?.setEncoding("utf8").on("data", (text: string) => {
    stderr = (stderr + text).slice(-KEPT_CHARACTERS);
  });
  child.on("error", (error) => {
    stderr += errorText(error);
  });

  let last: Message | undefined;
  child.on("message", (message) => {
    if (!Value.Check(Message, message)) return;
    last = message;
    if ("checking" in message) onRule(message.checking);
  });
  // If the request cannot be sent, the child's exit says why.
  if (child.connected) child.send({ ...request, outside }, () => undefined);
  await new Promise((resolve) => child.once("close", resolve));

  if (last === undefined) throw refusal(oneLine(stderr));
  if ("report" in last) return last.report;
  if ("checking" in last) {
    const cause = oneLine(stderr) || "Perhaps the agent kills processes that are not its service's.";
    throw new SystoleError("conform-failed", `The check was aborted during ${last.checking}. ${cause}`);
  }
  if (last.code === "isolation-failed") throw refusal(last.problem);
  throw new SystoleError({ relayed: last.code }, last.problem);
}
