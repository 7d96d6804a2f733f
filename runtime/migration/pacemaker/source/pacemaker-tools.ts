// Runs Pacemaker's own commands, also where the package systole-pacemaker-tools has put Systole's in their place.

import { execFile } from "node:child_process";
import { existsSync, realpathSync } from "node:fs";
import { delimiter, join } from "node:path";
import { MAX_CIB_FILE_BYTES } from "../../../formats/text.ts";
import { errorText, SystoleError } from "../../../os/errors.ts";

/** See runtime/packaging/pacemaker-tools/links. */
const PACKAGE_DIRECTORY = "/usr/lib/systole-pacemaker-tools";
/** Generous, because crm_simulate plans a whole CIB. The timeout only keeps a hung daemon from hanging the command. */
const TIMEOUT_MS = 120_000;
/** Environment variables with which a tool would read a file or another machine instead of the running cluster. */
const REDIRECTION = /^CIB_/;

export interface ToolOptions {
  readonly input?: string;
  readonly env?: Readonly<Record<string, string>>;
}

export interface ToolResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

export type RunTool = (name: string, args: readonly string[], options?: ToolOptions) => Promise<ToolResult>;

export function findPacemakerTool(
  name: string,
  searchPath = process.env["PATH"] ?? "",
  packageDirectory = PACKAGE_DIRECTORY,
): string | undefined {
  const directories = [join(packageDirectory, "original"), ...searchPath.split(delimiter), "/usr/sbin"];
  return directories
    .filter((directory) => directory !== "")
    .map((directory) => join(directory, name))
    .find((path) => existsSync(path) && realpathSync(path) !== join(packageDirectory, "dispatch"));
}

/** Resolves with any exit code. @throws SystoleError `pacemaker-unreachable` if the tool is missing, or does not end */
export const runPacemakerTool: RunTool = async (name, args, { input = "", env = {} } = {}) => {
  const path = findPacemakerTool(name);
  if (path === undefined) {
    const text = `Pacemaker's ${name} is not installed here. Run this on a node of the Pacemaker cluster.`;
    throw new SystoleError("pacemaker-unreachable", text);
  }

  const inherited = Object.entries(process.env).filter(([variable]) => !REDIRECTION.test(variable));
  const options = {
    env: { ...Object.fromEntries(inherited), ...env },
    timeout: TIMEOUT_MS,
    maxBuffer: MAX_CIB_FILE_BYTES,
  };
  return await new Promise((resolve, reject) => {
    const child = execFile(path, args, options, (error, stdout, stderr) => {
      const code = error === null ? 0 : error.code;
      if (typeof code === "number") return resolve({ code, stdout, stderr });
      const why = error?.signal ? `it ended with ${error.signal}` : errorText(code);
      reject(new SystoleError("pacemaker-unreachable", `${path} gave no result: ${why}. Check Pacemaker's log.`));
    });
    // A tool may exit without reading its input.
    child.stdin?.on("error", () => undefined).end(input);
  });
};
