// A scripted PostgreSQL server with its data directory, for the agent's kit.

import { createFakeWorld, type FakeWorld } from "systole/sdk/testing";

const SIGNAL = "/data/standby.signal";
const SETTINGS = "/data/postgresql.auto.conf";

export function postgresWorld(): FakeWorld {
  let timeline = 1;
  const reading = () => ({
    isPrimary: !world.files.has(SIGNAL),
    database: "7",
    history: `0000000${timeline}`,
    offset: 500,
    applied: 500,
    isSettled: true,
    isStreaming: false,
    silenceMs: 0,
    standbyNames: "",
    isSlotWalUnbounded: false,
    hasSlots: false,
    heldBytes: 0,
    isPaused: false,
    links: [],
  });
  const answer = (text: string): string => {
    if (text.includes("'isPrimary'")) return JSON.stringify(reading());
    if (text.includes("pg_promote") && world.files.delete(SIGNAL)) timeline += 1;
    if (text.includes("pg_is_in_recovery")) return world.files.has(SIGNAL) ? "" : `500|${reading().history}`;
    return "0";
  };
  const write = (path: string, text: string) => {
    world.files.set(path, text);
    return {};
  };
  const world: FakeWorld = createFakeWorld({
    files: { "/data/PG_VERSION": "15" },
    commands: {
      touch: ([path = ""]) => write(path, ""),
      dd: (_, { input = "" }) => write(SETTINGS, input),
      mv: () => ({}),
      find: () => ({}),
      stat: () => ({ stdout: "12:34\n" }),
      df: () => ({ stdout: "Avail\n1000000000\n" }),
      "/bin/pg_controldata": () => ({ stdout: "Database system identifier: 7\n" }),
      "/bin/psql": (args) =>
        world.daemon()?.program === "/bin/postgres"
          ? { stdout: answer(args.at(-1) ?? "") }
          : { code: 2, stderr: "Connection refused" },
    },
  });
  return world;
}
