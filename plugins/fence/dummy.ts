// Dummy fence device for trials and tests: it only writes a file, and can inject faults. Never use it with real data.

import { AgentError, defineFenceDevice, type FileReader, Type } from "systole/sdk";

const modes = ["ok", "fail", "lie", "hang", "unknown"] as const;

/** A target without a file has never been switched, so it is on. */
async function readPower(files: FileReader, path: string): Promise<"on" | "off" | "unknown"> {
  const text = (await files.readText(path))?.trim();
  if (text === undefined) return "on";
  return text === "on" || text === "off" ? text : "unknown";
}

export default defineFenceDevice({
  name: "dummy",
  summary: "Dummy device that stores a node's power in a file; can fail, lie or hang on request",
  parameters: Type.Object({
    directory: Type.String({ description: "Directory with one file NODE.power for each node, holding on or off" }),
    mode: Type.Enum(modes, {
      description:
        "ok; fail: switching is refused; lie: switching is claimed and not done; hang: calls never return; unknown: the power cannot be read",
      default: "ok",
    }),
  }),
  permissions: { read: ["{directory}/*.power"], write: ["{directory}/*.power"] },
  timeouts: { power: "5s", setPower: "10s" },
  traits: { switchTime: "4s", failsWith: "nothing" },
  async power(target, { fs, params }) {
    if (params.mode === "hang") await new Promise(() => undefined);
    if (params.mode === "unknown") return "unknown";
    return await readPower(fs, `${params.directory}/${target}.power`);
  },
  async setPower(target, want, { fs, params }) {
    if (params.mode === "hang") await new Promise(() => undefined);
    if (params.mode === "fail")
      throw new AgentError(
        "generic",
        `The device refuses to switch ${target} ${want}, because its parameter mode is fail.`,
      );
    if (params.mode === "lie") return;
    await fs.writeText(`${params.directory}/${target}.power`, `${want}\n`);
  },
  async check({ fs, node, params }) {
    if (params.mode === "hang") await new Promise(() => undefined);
    await readPower(fs, `${params.directory}/${node}.power`);
  },
});
