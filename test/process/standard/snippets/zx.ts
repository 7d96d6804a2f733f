// Snippets for zx.

import { $, type Options } from "zx";
import { failureOf, pick, type Snippets, unsupported } from "./snippet.ts";

const STATUS = ["exitCode", "signal", "ok"];
const refusal = (options: Partial<Options>) => unsupported(() => $(options)`true`);

export const ZX: Snippets = {
  "Options: cwd env input": async ({ directory }) => [
    await $({ cwd: directory })`pwd`.text(),
    await $({ env: { ...process.env, A: "1" } })`printenv A`.text(),
    await $({ input: "text" })`cat`.text(),
  ],
  "Options: nothrow": async () => [
    pick(await $({ nothrow: true })`false`, ...STATUS),
    await $`false`.catch(() => "thrown"),
  ],
  "Options: timeout timeoutSignal": async () =>
    pick(await $({ timeout: "20ms", timeoutSignal: "SIGKILL", nothrow: true })`sleep 60`, ...STATUS),
  "Options: killSignal": async () => {
    const command = $({ killSignal: "SIGKILL", nothrow: true })`sleep 60`;
    await command.kill();
    return pick(await command, ...STATUS);
  },
  "Options: signal ac": async () => {
    const ac = new AbortController();
    const commands = [$({ ac })`sleep 60`, $({ signal: ac.signal })`sleep 60`];
    setTimeout(() => ac.abort(), 20);
    return await Promise.all(commands.map((command) => command.catch(() => "aborted")));
  },
  "Options: halt": async () => {
    const command = $({ halt: true })`echo a`;
    return [command.stage, await command.run().text()];
  },
  "Options: stdio delimiter shell": async () => [
    await $({ stdio: ["ignore", "pipe", "ignore"] })`cat`.text(),
    await $({ delimiter: ",", shell: "/bin/bash" })`printf a,b`.lines(),
  ],
  "Options: verbose quiet": async () => {
    const command = $({ verbose: true, quiet: true })`true`;
    return [command.isVerbose(), command.isQuiet(), (await command).ok];
  },
  "Options: sync": refusal({ sync: true }),
  "Options: detached": refusal({ detached: true }),
  "Options: prefix": refusal({ prefix: "set -x;" }),
  "Options: postfix": refusal({ postfix: "; true" }),
  "Options: preferLocal": refusal({ preferLocal: true }),
  "Options: quote": refusal({ quote: String }),
  "Options: log": refusal({ log: Object(String) }),
  "Options: kill": refusal({ kill: async () => undefined }),
  "Options: spawn": refusal({ spawn: Object(String) }),
  "Options: spawnSync": refusal({ spawnSync: Object(String) }),
  "Options: store": refusal({ store: { stdout: [], stderr: [], stdall: [] } }),
  "ProcessOutput: stdout stderr stdall exitCode signal ok duration cause message": async () => {
    const output = await $({ quiet: true, nothrow: true })`sh -c ${"echo a >&2; exit 3"}`;
    return [
      pick(output, "stdout", "stderr", "stdall", "cause", ...STATUS),
      output.duration >= 0,
      /exit code:? 3/.test(output.message),
    ];
  },
  "a pipeline fails with any of its programs": () =>
    failureOf(() => $`false | cat`.then(), "exitCode").then((failure) => pick(failure, "exitCode")),
};
