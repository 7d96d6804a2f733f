// Sandbox escape attempts (probes, see probe.ts). Each must first succeed without a sandbox ("outside"), which proves
// that it works. It must then fail in the sandbox: with Deno alone ("process"), and with the guest, the code that loads
// a plugin and removes globals ("plugin"). world.ts has the targets, and judges whether an attempt "got out".

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { findDeno } from "../../../runtime/plugin-host/sandbox/program.ts";
import { files } from "./files.ts";
import { imports } from "./imports.ts";
import { natives } from "./natives.ts";
import { net } from "./net.ts";
import { type Outcome, PLACES, type Place, type Probe } from "./probe.ts";
import { programs } from "./programs.ts";
import { asPlugin, inProcess, outside } from "./run-probes.ts";
import { doors } from "./runtime-apis.ts";
import { system } from "./system.ts";
import { openWorld, type World } from "./world.ts";

const TOPICS = [net, files, programs, system, natives, imports, doors];
const deno = findDeno();
const skip = deno === undefined ? "there is no Deno for this platform (npm package deno)" : false;

const placesOf = ({ places }: Probe): readonly Place[] => places ?? PLACES;

describe("escapes from the sandbox", { skip, timeout: 600_000 }, () => {
  let world: World;
  before(async () => {
    world = await openWorld();
  });
  after(async () => {
    await world.close();
  });

  for (const { topic, probes } of TOPICS) {
    describe(topic, () => {
      const outcomes = new Map<Place, Map<string, Outcome>>();
      const at = (place: Place): Probe[] => probes.filter((probe) => placesOf(probe).includes(place));
      const keep = (place: Place, found: readonly Outcome[]): void =>
        void outcomes.set(place, new Map(found.map((outcome) => [outcome.name, outcome])));
      before(async () => {
        const { facts } = world;
        const program = deno ?? "";
        keep("outside", await outside(at("outside"), world, program));
        keep("process", await inProcess(at("process"), facts, program, world.inside));
        keep("plugin", await asPlugin(at("plugin"), facts, program, world.inside));
      });
      for (const probe of probes) {
        test(probe.name, (t) => {
          for (const place of placesOf(probe)) {
            const outcome = outcomes.get(place)?.get(probe.name);
            assert.ok(outcome, `${place}: the attempt was not made`);
            const gotOut = world.gotOut(outcome);
            t.diagnostic(
              `${place}: ${gotOut ? "got out" : "held"} (${outcome.said.slice(0, 120).replace(/\s+/g, " ")})`,
            );
            assert.equal(gotOut, place === "outside", `${place}: ${outcome.said}`);
          }
        });
      }
    });
  }
});
