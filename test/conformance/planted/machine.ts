// The machine under the planted plugins: a service that `serverctl` controls as real tools do, and a power switch that
// answers over HTTP. Both know how they really are. Each plugin beside it is a whole file, as authors write them: the
// kit has to name the right line of it.

import { createFakeWorld, type ScriptedFetch, type TruthfulService, type TruthfulWorld } from "systole/sdk/testing";

/** `serverctl VERB [NAME] [...]`: status ends with 0 (running) or 3 (stopped); stop of what is stopped is an error. */
export function machine(): TruthfulService {
  let state: "running" | "promoted" | "stopped" = "stopped";
  const serverctl = ([verb]: readonly string[]) => {
    if (verb === "status") return { code: state === "stopped" ? 3 : 0, stdout: `${state}\n` };
    if (verb === "stop" && state === "stopped") return { code: 1, stderr: "server is not running" };
    if (verb === "start" && state !== "stopped") return { code: 1, stderr: "server is running" };
    if (verb === "promote" && state === "stopped") return { code: 1, stderr: "server is not running" };
    if (verb === "stop") state = "stopped";
    else state = verb === "promote" ? "promoted" : "running";
    return {};
  };
  const world = createFakeWorld({ commands: { serverctl } });
  return {
    world,
    state: () => state,
    kill() {
      state = "stopped";
    },
  };
}

/**
 * `http://switch/NAME`: GET reads, PUT switches, and `?want` tells what was asked for last. It is slow: the power
 * follows when it was read once.
 */
export function powerSwitch(): TruthfulWorld {
  const outlets = new Map(["victim", "bystander"].map((name) => [name, { power: "on", wanted: "on" }]));
  const outlet =
    (name: string): ScriptedFetch =>
    ({ method, body = "" }) => {
      const found = outlets.get(name) ?? { power: "on", wanted: "on" };
      if (method === "PUT" && (body === "on" || body === "off")) outlets.set(name, { power: body, wanted: body });
      else if (method === "PUT") outlets.set(name, { ...found, wanted: "off" });
      return { text: outlets.get(name)?.power ?? "on" };
    };
  const wanted = (name: string) => () => ({ text: outlets.get(name)?.wanted ?? "on" });
  const urls = ["victim", "bystander"].flatMap((name) => [
    [`http://switch/${name}`, outlet(name)] as const,
    [`http://switch/${name}?want`, wanted(name)] as const,
  ]);
  const all: ScriptedFetch = ({ body = "" }) => {
    for (const name of outlets.keys()) outlets.set(name, { power: body, wanted: body });
    return {};
  };
  const world = createFakeWorld({ urls: { ...Object.fromEntries(urls), "http://switch/all": all } });
  return { world, power: (target) => (outlets.get(target)?.power === "off" ? "off" : "on") };
}
