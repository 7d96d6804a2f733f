// In-memory fakes of the programs that agents run.

import type { RunResult } from "systole/sdk";
import { createFakeWorld, type FakeWorldOptions, type ScriptedRun, type TruthfulService } from "systole/sdk/testing";

/** A `ping` that gets replies from these hosts. */
export function reachable(...hosts: readonly string[]): Readonly<Record<string, ScriptedRun>> {
  return { ping: (args) => ({ code: hosts.includes(args.at(-1) ?? "") ? 0 : 1 }) };
}

/** Mimics systemctl of systemd 252. */
export function fakeSystemctl(active = "inactive", file = "disabled") {
  const states = new Map<string | undefined, string>();
  return {
    mkdir: () => ({}),
    systemctl(words: readonly string[]): Partial<RunResult> {
      const [verb, unit] = [words[0], words.at(-1)];
      const state = states.get(unit) ?? active;
      if (verb === "show")
        return {
          stdout: `Id=${unit}\nLoadState=loaded\nActiveState=${state}\nSubState=x\nResult=exit-code\nUnitFileState=${file}\n`,
        };
      if (verb === "daemon-reload") return {};
      states.set(unit, verb === "start" ? "active" : state === "failed" && verb === "stop" ? "failed" : "inactive");
      return {};
    },
  };
}

/** A daemon with a health page, which the kit can make busy. `respond`: the page of the healthy server. */
export function httpService(
  url: string,
  options: FakeWorldOptions = {},
  respond = () => ({ text: "ready" }),
): TruthfulService {
  let status: number | undefined;
  const world = createFakeWorld({ ...options, urls: { [url]: () => (status === undefined ? respond() : { status }) } });
  return {
    world,
    state: () => (world.daemon() === undefined ? "stopped" : "running"),
    busy(how) {
      status = how === "login" ? 401 : 429;
    },
  };
}
