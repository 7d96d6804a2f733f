// Runs either crm_resource on a copy of a CIB, and returns what can be compared.

import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { formatXml, parseXml } from "../../runtime/formats/xml.ts";
import { childNamed } from "../../runtime/kernel/cib/element.ts";
import { callTool } from "../unit/pacemaker-tools/call-tool.ts";

export const PACEMAKER_TOOL = "/usr/sbin/crm_resource";

function callPacemaker(path: string, args: readonly string[]) {
  const env = { CIB_file: path, TZ: process.env["TZ"] };
  const { status, stdout } = spawnSync(PACEMAKER_TOOL, args, {
    env,
    argv0: "crm_resource",
    encoding: "utf8",
    timeout: 60_000,
    maxBuffer: 2 ** 28,
  });
  return { code: status, out: stdout };
}

/** Without the end of a lifetime, and the wording of advice and errors. */
function comparable(text: string): string {
  return text
    .replace(/\d{4}-\d\d-\d\d \d\d:\d\d:\d\d(Z| [+-]\d\d:\d\d)/g, "TIME")
    .replace(/^(\t(This will|\S+ cannot) |Using '|Performing |A value for ).*\n/gm, "")
    .replace(/<error>[^<]*<\/error>/g, "<error/>");
}

export async function outcomeOf(whose: "systole" | "pacemaker", original: string, args: readonly string[]) {
  const directory = mkdtempSync(join(tmpdir(), "systole-crm-resource-"));
  try {
    const [path, before] = [join(directory, "cib.xml"), readFileSync(original, "utf8")];
    writeFileSync(path, before);
    const { code, out } =
      whose === "pacemaker"
        ? callPacemaker(path, args)
        : await callTool("crm_resource", args, { env: { CIB_file: path } });
    const configurationIn = (text: string): string => {
      const cib = parseXml(text);
      return formatXml(childNamed(cib, "configuration") ?? cib, { indent: " " });
    };
    const after = readFileSync(path, "utf8");
    const isSame = after === before || configurationIn(after) === configurationIn(before);
    return { code, out: comparable(out), configuration: isSame ? "unchanged" : comparable(configurationIn(after)) };
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
