// A libvirt host for the fence device. Mimics virsh 9.

import { createFakeWorld, type ScriptedRun, type TruthfulWorld } from "systole/sdk/testing";

const RUNNING = "running (booted)";
const DESTROYED = "shut off (destroyed)";
const SAVED = "shut off (saved)";

export function virshWorld(): TruthfulWorld {
  const states = new Map(["victim", "bystander"].map((name) => [name, RUNNING]));
  const images = new Set<string>();
  const refused = (text: string) => ({ code: 1, stderr: `error: ${text}\n` });

  const virsh: ScriptedRun = (words) => {
    const [command, name = ""] = [words[3], words.at(-1)];
    const state = states.get(name);
    if (command === "list") return { stdout: `${[...states.keys()].join("\n")}\n` };
    if (state === undefined) return refused(`failed to get domain '${name}'`);
    if (command === "domstate") return { stdout: `${state}\n` };
    if (command === "dominfo") return { stdout: `Managed save:   ${images.has(name) ? "yes" : "no"}\n` };

    const isActive = !state.startsWith("shut off");
    if (command === "start" && isActive) return refused("Domain is already active");
    if (command === "destroy" && !isActive) return refused("Requested operation is not valid: domain is not running");
    if (command === "managedsave-remove") images.delete(name);
    else states.set(name, command === "start" ? RUNNING : DESTROYED);
    return {};
  };

  const save = (name: string, state: string) => {
    states.set(name, state);
    images.add(name);
  };
  const isOff = (name: string) => /^shut off \((?!migrated)/.test(states.get(name) ?? "") && !images.has(name);
  return {
    world: createFakeWorld({ commands: { virsh } }),
    power: (name) => (isOff(name) ? "off" : "on"),
    unsafeStates: {
      saved: (name) => save(name, SAVED),
      "saved, and a restore has failed": (name) => save(name, "shut off (failed)"),
      migrated: (name) => states.set(name, "shut off (migrated)"),
      "crashed and preserved": (name) => states.set(name, "crashed (crashed)"),
    },
  };
}
