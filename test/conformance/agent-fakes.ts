// Programs that agents run, in memory.

import type { RunResult } from "systole/sdk";
import { createFakeWorld, type FakeWorld, type FakeWorldOptions, type ScriptedRun } from "systole/sdk/testing";

/** A `ping` that gets an answer from these hosts. */
export function reachable(...hosts: readonly string[]): Readonly<Record<string, ScriptedRun>> {
  return { ping: (args) => ({ code: hosts.includes(args.at(-1) ?? "") ? 0 : 1 }) };
}

/** As systemctl of systemd 252 answers. */
export function fakeSystemctl(active = "inactive", file = "disabled") {
  let state = active;
  return {
    mkdir: () => ({}),
    systemctl([verb = ""]: readonly string[]): Partial<RunResult> {
      if (verb === "show")
        return {
          stdout: `LoadState=loaded\nActiveState=${state}\nSubState=x\nResult=exit-code\nUnitFileState=${file}\n`,
        };
      state = verb === "start" ? "active" : state === "failed" && verb === "stop" ? "failed" : "inactive";
      return {};
    },
  };
}

/** A node with a PostgreSQL server in memory. `hasData`: there is a database from the beginning. */
export function postgresWorld(options: FakeWorldOptions & { readonly hasData?: boolean } = {}): FakeWorld {
  const version = "/data/PG_VERSION";
  let isStandby = false;
  let follows = "";
  const world = createFakeWorld({
    ...(options.hasData === false ? {} : { files: { [version]: "15" } }),
    ...options,
    commands: {
      touch() {
        isStandby = true;
        return {};
      },
      rm: () => ({}),
      mv: ([, from = ""]) => {
        if (from === "/data") return { code: 1, stderr: "mv: cannot stat '/data': No such file or directory" };
        world.files.set(version, "15");
        return {};
      },
      "/bin/pg_basebackup": () => ({}),
      "/bin/psql"(args) {
        // That is for the primary.
        if (args.includes("CHECKPOINT")) return {};
        if (world.daemon()?.program !== "/bin/postgres") return { code: 2, stderr: "connection refused" };
        const text = args.at(-1) ?? "";
        follows = /primary_conninfo = '(.*)'/.exec(text)?.[1] ?? follows;
        if (text.includes("pg_promote")) isStandby = false;
        if (text.includes("pg_promote")) return { stdout: "t\n" };
        return { stdout: `${isStandby ? "t" : "f"}|${follows === "" ? "" : "streaming"}|500|${follows}\n` };
      },
      ...options.commands,
    },
  });
  return world;
}
