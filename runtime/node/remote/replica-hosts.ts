// Adds the names of new replicas to the /etc/hosts of a running container, which Podman keeps in a file of the node.

import { appendFile, readFile, stat } from "node:fs/promises";
import type { OcfContext } from "../../plugin-host/contracts.ts";

const HOST_OPTION = / --add-host=([^\s:]+):(\S+)/g;
/** The size is limited, because the container can write the file. */
const MAX_FILE_BYTES = 1024 * 1024;

/** `started`: the options with which the container was created. */
export async function addNewHosts(container: string, started: string, { configured, run }: OcfContext): Promise<void> {
  const known = hostLines(started);
  const added = [...hostLines(configured?.["run_opts"] ?? "")].filter(([name]) => !known.has(name));
  if (added.length === 0) return;

  const { code, stdout, stderr } = await run("podman", ["container", "inspect", "--format={{.HostsPath}}", container]);
  const file = stdout.trim();
  if (code !== 0) throw new Error(stderr.trim());
  // There is no path if the user's options provide the file.
  if (file === "") return;
  if ((await stat(file)).size > MAX_FILE_BYTES) throw new Error(`${file} is too large.`);

  // The file is bind-mounted, so it must be changed in place.
  const lines = (await readFile(file, "utf8")).split("\n");
  const missing = added.map(([, line]) => line).filter((line) => !lines.includes(line));
  if (missing.length > 0) await appendFile(file, `${lines.at(-1) === "" ? "" : "\n"}${missing.join("\n")}\n`);
}

/** By host name. */
function hostLines(options: string): Map<string, string> {
  return new Map([...options.matchAll(HOST_OPTION)].map(([, name = "", address]) => [name, `${address}\t${name}`]));
}
